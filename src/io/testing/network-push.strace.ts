/**
 * Runs under strace for network-send.test.ts, which checks when the socket is corked. The server sends three
 * responses with a file range in the middle, each after the previous one has arrived, and then a small
 * response.
 */
import { limits } from './network-fixture.ts';
import { serveFile } from './strace-fixture.ts';

const RANGE_BYTES = 32_000;
const RANGES = 3;
const { file, network, port, server, client, shutdown } = await serveFile(RANGE_BYTES);
const respond = (): void => {
  const isRange = client.frames.length < RANGES;
  const prefix = Buffer.alloc(4);
  prefix.writeInt32BE(isRange ? RANGE_BYTES + 3 : 4);
  const body = isRange ? [file.lease(0, RANGE_BYTES), Buffer.from('end')] : [Buffer.from('done')];
  network.send(server.opened[0] as number, [prefix, ...body]);
};
client.onOpenHook = (connection) => network.setCredits(connection, 100);
server.onOpenHook = respond;
client.onFrameHook = () => {
  if (client.frames.length <= RANGES) respond();
  else shutdown();
};
network.connect({ host: '127.0.0.1', port, limits: limits(), handler: client });
