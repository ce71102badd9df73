/**
 * Runs under strace for network-send.test.ts, which checks that small ranges are copied and large ones use
 * sendfile. The server sends ten 4 KB ranges and four 1 MB ranges.
 */
import { limits } from './network-fixture.ts';
import { serveFile } from './strace-fixture.ts';

const { file, network, port, server, client, shutdown } = await serveFile(1 << 20);
client.onOpenHook = (connection) => network.setCredits(connection, 100);
server.onOpenHook = (connection) => {
  for (const lengthBytes of [...Array.from({ length: 10 }, () => 4096), 1 << 20, 1 << 20, 1 << 20, 1 << 20]) {
    const prefix = Buffer.alloc(4);
    prefix.writeInt32BE(lengthBytes);
    network.send(connection, [prefix, file.lease(0, lengthBytes)]);
  }
};
client.onFrameHook = () => {
  if (client.frames.length < 14) return;
  shutdown();
};
network.connect({ host: '127.0.0.1', port, limits: limits(), handler: client });
