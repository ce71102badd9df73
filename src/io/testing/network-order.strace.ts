/**
 * Runs under strace for network-send.test.ts, which checks that a small response overtakes a large one. One
 * client requests 4 MB of a file and another requests four bytes; both responses are queued in the same
 * callback.
 */
import type { ConnectionId } from '../network.ts';
import { framed, limits } from './network-fixture.ts';
import { serveFile } from './strace-fixture.ts';

const RANGE_BYTES = 4 << 20;
const LARGE_REQUEST = 'large';
const SMALL_REQUEST = 'small';

const { file, network, port, server, client, shutdown } = await serveFile(RANGE_BYTES);
const requests: { readonly connection: ConnectionId; readonly payload: string }[] = [];
server.onOpenHook = (connection) => network.setCredits(connection, 100);
server.onFrameHook = (connection) => {
  requests.push({ connection, payload: String(server.frames.at(-1)?.bytes) });
  if (requests.length < 2) return;
  // Queue the large response first.
  for (const { connection: to, payload } of requests.toSorted((a) =>
    a.payload === LARGE_REQUEST ? -1 : 1,
  )) {
    const prefix = Buffer.alloc(4);
    prefix.writeInt32BE(payload === LARGE_REQUEST ? RANGE_BYTES : 4);
    network.send(
      to,
      payload === LARGE_REQUEST ? [prefix, file.lease(0, RANGE_BYTES)] : [prefix, Buffer.from('done')],
    );
  }
};
client.onOpenHook = (connection) => network.setCredits(connection, 100);
client.onFrameHook = () => {
  if (client.frames.length < 2) return;
  shutdown();
};
for (const payload of [LARGE_REQUEST, SMALL_REQUEST]) {
  const connection = network.connect({ host: '127.0.0.1', port, limits: limits(), handler: client });
  network.send(connection, [framed(payload)]);
}
