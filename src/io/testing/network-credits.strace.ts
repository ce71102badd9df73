/**
 * Runs under strace for network-send.test.ts. The server grants a credit along with each response, as it does
 * after a delayed fetch.
 */
import { framed, limits } from './network-fixture.ts';
import { serveFile } from './strace-fixture.ts';

const REQUESTS = 5;
const { network, port, server, client, shutdown } = await serveFile(1);
server.onOpenHook = (connection) => network.setCredits(connection, 1);
server.onFrameHook = (connection) => {
  network.send(connection, [framed('pong')]);
  network.setCredits(connection, 1);
};
client.onOpenHook = (connection) => {
  network.setCredits(connection, REQUESTS);
  network.send(connection, [framed('ping')]);
};
client.onFrameHook = (connection) => {
  if (client.frames.length < REQUESTS) network.send(connection, [framed('ping')]);
  else shutdown();
};
network.connect({ host: '127.0.0.1', port, limits: limits(), handler: client });
