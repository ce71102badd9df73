/**
 * Runs under strace. One client requests 4 MB of a file and another requests four bytes; both responses are
 * queued in the same callback.
 */
import type { ConnectionId } from '../../network.ts';
import { framed, limits } from './network-fixture.ts';
import { serveFile } from './strace-fixture.ts';

const RANGE_BYTES = 4 << 20;
const { file, network, port, server, client, end } = await serveFile(RANGE_BYTES);
const asked: { readonly connection: ConnectionId; readonly what: string }[] = [];
server.whenOpen = (connection) => network.setCredits(connection, 100);
server.whenFrame = (connection) => {
  asked.push({ connection, what: String(server.frames.at(-1)?.bytes) });
  if (asked.length < 2) return;
  // Queue the large response first.
  for (const { connection: to, what } of asked.toSorted((a) => (a.what === 'much' ? -1 : 1))) {
    const prefix = Buffer.alloc(4);
    prefix.writeInt32BE(what === 'much' ? RANGE_BYTES : 4);
    network.send(to, what === 'much' ? [prefix, file.lease(0, RANGE_BYTES)] : [prefix, Buffer.from('done')]);
  }
};
client.whenOpen = (connection) => network.setCredits(connection, 100);
client.whenFrame = () => {
  if (client.frames.length < 2) return;
  end();
};
for (const what of ['much', 'some']) {
  const connection = network.connect({ host: '127.0.0.1', port, limits: limits(), handler: client });
  network.send(connection, [framed(what)]);
}
