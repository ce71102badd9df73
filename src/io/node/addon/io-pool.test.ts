import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readdirSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import { Worker } from 'node:worker_threads';
import { buildBatch } from '../../../records/builder.ts';
import { addonOrSkip, waitUntil } from '../../testing/network-fixture.ts';
import { pattern } from '../../../../test/conformance/support/conformance-env.ts';
import { AddonCompute } from './compute.ts';

const { binding, skip } = addonOrSkip();
const LARGE_BYTES = 600_000;

function withThreads(count: number): AddonCompute {
  assert.ok(binding);
  const compute = new AddonCompute(binding);
  compute.setThreads(count);
  return compute;
}

function batchOf(compute: AddonCompute, count: number, valueBytes: number): Buffer {
  const record = { key: null, value: pattern(valueBytes), timestampMs: 1 };
  return buildBatch({ records: Array.from({ length: count }, () => record) }, compute);
}

/** Resolves with the callback's value. `inline` is true if it was called synchronously. */
function call<T>(start: (done: (value: T) => void) => void): Promise<{ value: T; inline: boolean }> {
  let inline = true;
  const result = new Promise<{ value: T; inline: boolean }>((done) =>
    start((value) => done({ value, inline })),
  );
  inline = false;
  return result;
}

function validate(compute: AddonCompute, batch: Buffer): Promise<{ value: number | null; inline: boolean }> {
  return call((done) =>
    compute.validateBatch(batch, 0, batch.length, 0, (walk) => done(walk?.count ?? null)),
  );
}

function countIoThreads(): number {
  return readdirSync('/proc/self/task').filter((thread) => {
    try {
      return readFileSync(`/proc/self/task/${thread}/comm`, 'utf8') === 'odradek-io\n';
    } catch {
      // The thread has exited since the listing.
      return false;
    }
  }).length;
}

test('threads start for large batches, up to the limit, and exit when idle', { skip }, async (t) => {
  const compute = withThreads(2);
  assert.deepEqual(await validate(compute, batchOf(compute, 3, 100)), { value: 3, inline: true });
  assert.equal(countIoThreads(), 0);
  const large = batchOf(compute, 1, LARGE_BYTES);
  for (let use = 0; use < 2; use++) {
    t.mock.timers.enable({ apis: ['setInterval'] });
    const results = Promise.all(Array.from({ length: 50 }, () => validate(compute, large)));
    // Pending jobs keep the pool open, however long they take.
    t.mock.timers.tick(10_000);
    for (const result of await results) assert.deepEqual(result, { value: 1, inline: false });
    assert.ok([1, 2].includes(countIoThreads()));
    t.mock.timers.tick(1000);
    t.mock.timers.reset();
    await waitUntil(() => countIoThreads() === 0, 'the threads to exit');
  }
});

test('concurrent jobs receive their own results while the pool is resized', { skip }, async () => {
  const compute = withThreads(3);
  const batches = [1, 2, 3, 4, 5].map((count) => batchOf(compute, count, LARGE_BYTES / count));
  batches[2]?.fill(7, 5000, 5004);
  const results = [4, 1, 0, 2].flatMap((threads) => {
    compute.setThreads(threads);
    return batches.map((batch) => validate(compute, batch));
  });
  const counts = (await Promise.all(results)).map(({ value }) => value);
  assert.deepEqual(counts, Array.from({ length: 4 }, () => [1, 2, null, 4, 5]).flat());
});

test('checksums are verified up to the first corrupt, incomplete or legacy batch', { skip }, async () => {
  const compute = withThreads(1);
  const [large, small] = [batchOf(compute, 1, LARGE_BYTES), batchOf(compute, 1, 50)];
  const verify = (...parts: Buffer[]): Promise<{ value: number; inline: boolean }> => {
    const buffer = Buffer.concat([Buffer.alloc(9), ...parts]);
    return call((done) => compute.verifyChecksums(buffer, 9, buffer.length, (end) => done(end - 9)));
  };
  const withByte = (position: number, byte: number): Buffer =>
    Buffer.from(small).fill(byte, position, position + 1);
  assert.deepEqual(await verify(large, small), { value: large.length + small.length, inline: false });
  // Incomplete, with a wrong CRC, with magic 1, with a negative length, and shorter than a header.
  const invalid = [
    small.subarray(0, -1),
    withByte(30, 9),
    withByte(16, 1),
    withByte(8, 0xff),
    withByte(11, 0),
  ];
  for (const batch of invalid) assert.equal((await verify(large, batch)).value, large.length);
  assert.equal((await verify(withByte(30, 9), large)).value, 0);
  assert.deepEqual(await verify(small), { value: 0, inline: true });
});

test('a worker can be terminated while its jobs are running and queued', { skip }, async () => {
  const source = `
    const { parentPort, workerData } = require('node:worker_threads');
    const { binding } = require(workerData.directory + '/loader.ts').loadAddon();
    const pool = binding.ioPoolOpen((id) => submit(id), new Float64Array(7), 2, 0);
    const batch = Buffer.from(workerData.batch);
    const submit = (id) => binding.ioPoolValidate(pool, id, batch, 0, batch.length, 0);
    for (let id = 0; id < 200; id++) submit(id);
    parentPort.postMessage('busy');`;
  const workerData = { directory: import.meta.dirname, batch: batchOf(withThreads(0), 1, LARGE_BYTES) };
  const worker = new Worker(source, { eval: true, workerData, execArgv: [] });
  await once(worker, 'message');
  assert.equal(await worker.terminate(), 1);
});
