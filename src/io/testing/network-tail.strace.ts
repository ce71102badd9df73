/**
 * Runs under strace for network-send.test.ts, which checks that tail reads do not touch the file. The server
 * appends twenty times, alternating between 1 KB and 16 KB, and sends each append.
 */
import assert from 'node:assert/strict';
import { limits } from './network-fixture.ts';
import { pattern } from '../../../test/conformance/support/conformance-env.ts';
import { serveFile } from './strace-fixture.ts';

const { file, network, port, server, client, shutdown } = await serveFile(1);
const appends = Array.from({ length: 20 }, (_, i) => pattern(i % 2 === 0 ? 1024 : 16_384, i));
file.lease(0, 1).release();

function appendAndSend(connection: number, index: number): void {
  const bytes = appends[index];
  if (bytes === undefined) return;
  const position = file.sizeBytes;
  const prefix = Buffer.alloc(4);
  prefix.writeInt32BE(bytes.length);
  file.append([bytes], () => {
    network.send(connection, [prefix, file.lease(position, bytes.length)]);
    appendAndSend(connection, index + 1);
  });
}

client.onOpenHook = (connection) => network.setCredits(connection, 100);
server.onOpenHook = (connection) => appendAndSend(connection, 0);
client.onFrameHook = () => {
  if (client.frames.length < appends.length) return;
  assert.deepEqual(
    client.frames.map(({ bytes }) => bytes),
    appends,
  );
  shutdown();
};
network.connect({ host: '127.0.0.1', port, limits: limits(), handler: client });
