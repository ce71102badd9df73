import assert from 'node:assert/strict';
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { type TestContext, test } from 'node:test';
import type { ConnectionId } from '../../network.ts';
import { createPorts } from '../ports.ts';
import {
  addonOrSkip,
  connectClient,
  createFile,
  framed,
  limits,
  Recorder,
} from '../../testing/network-fixture.ts';
import { pattern } from '../../../../test/conformance/support/conformance-env.ts';

const { skip } = addonOrSkip();
const RESPONSE_BYTES = 1 << 20;
const RESPONSES = 100;
/**
 * How long the event loop stalls before each response. In total, this is long enough to trigger any pacing
 * based on the measured send rate.
 */
const STALL_MS = 12;

/** Fakes kernel counters to report that the process is mostly throttled or losing CPU time to steal. */
function reportCpuStarvation(t: TestContext): void {
  const { readFileSync } = fs;
  const mock = t.mock.method(fs, 'readFileSync', (...args: Parameters<typeof readFileSync>) => {
    const nowMs = Math.floor(performance.now());
    if (args[0] === '/proc/stat') return `cpu 1 0 1 0 0 0 0 ${Math.floor(nowMs / 10)}\n`;
    return String(args[0]).endsWith('/cpu.stat') ? `throttled_usec ${nowMs * 900}\n` : readFileSync(...args);
  });
  syncBuiltinESMExports();
  t.after(() => {
    mock.mock.restore();
    syncBuiltinESMExports();
  });
}

// Measures progress in round trips of a second client, each at least one event loop iteration, instead of in
// time.
test('after CPU stalls, a large response never waits while its socket is empty', { skip }, async (t) => {
  reportCpuStarvation(t);
  const { network } = createPorts();
  t.after(() => new Promise<void>((done) => network.shutdown(done)));
  const file = await createFile(t, pattern(RESPONSE_BYTES));
  const server = new Recorder();
  server.onOpenHook = (connection) => network.setCredits(connection, 1_000_000_000);
  server.onFrameHook = (connection) => network.send(connection, [framed('pong')]);
  const { port } = network.listen({ host: '127.0.0.1', port: 0, limits: limits(), handler: server });
  const consumer = await connectClient(t, port);
  const { socket: producer } = await connectClient(t, port);
  const roundTrip = (): Promise<unknown> =>
    new Promise((done) => producer.once('data', done).write(framed('ping')));
  await roundTrip();
  const id = server.opened[0] as ConnectionId;

  let sentBytes = 0;
  for (let response = 0; response < RESPONSES; response++) {
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, STALL_MS);
    await roundTrip();
    network.send(id, [file.lease(0, RESPONSE_BYTES)]);
    sentBytes += RESPONSE_BYTES;
    while (consumer.receivedBytes < sentBytes) {
      const unsentBytes = network.unsentBytes(id);
      const isSocketEmpty = consumer.receivedBytes === sentBytes - unsentBytes;
      await roundTrip();
      await roundTrip();
      if (isSocketEmpty)
        assert.ok(
          network.unsentBytes(id) < unsentBytes,
          `response ${response} stalled although the socket was empty`,
        );
    }
  }
});
