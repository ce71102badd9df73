import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { LogHarness } from '../testing/log-harness.ts';

/** Each read of an uncached segment restarts the scan, and a share fetch blocks after this many. */
const MAX_READS = 8;

/** Opens a compacted log with a record every `stride` offsets. Only the last batch has timestamp 2. */
function open(t: TestContext, count: number, sizeBytes: number, stride: number) {
  const harness = new LogHarness({ config: { cleanupPolicy: ['compact'] } }).open();
  const log = harness.log();
  for (let i = 0; i <= count; i++) {
    const input = { baseOffset: stride * i, partitionLeaderEpoch: 0, timestampMs: i < count ? 1 : 2 };
    harness.produce(log, harness.batchOf(sizeBytes, input), { origin: 'replica' });
  }
  const { file } = log.segments[0] ?? assert.fail();
  return { harness, log, reads: t.mock.method(file, 'read').mock };
}

for (const [count, sizeBytes] of [
  [50, 5000],
  [2, 4_000_000],
] as const) {
  test(`a header scan checks compacted batches of ${sizeBytes} bytes in a few reads`, (t) => {
    const { log, reads } = open(t, count, sizeBytes, 2);
    const options = { upperBoundOffset: log.logEndOffset, nonBlocking: true };
    const range = log.read(0, { ...options, maxBytes: 1 << 20, minOneBatch: true }).range ?? assert.fail();
    reads.resetCalls();
    const headers = log.batchHeaders({ ...options, fetchOffset: 0, range, untilOffset: log.logEndOffset });
    range.release();
    assert.ok(Array.isArray(headers));
    assert.ok(reads.callCount() < MAX_READS, `${reads.callCount()} reads`);
  });

  test(`a timestamp lookup checks batches of ${sizeBytes} bytes in a few reads`, (t) => {
    const { harness, log, reads } = open(t, count, sizeBytes, 1);
    const offsets: unknown[] = [];
    log.offsetForTimestamp(2, (_errorCode, found) => offsets.push(found?.offset));
    harness.clock.runFor(100);
    assert.deepEqual(offsets, [count]);
    const ranges = new Set(reads.calls.map(({ arguments: [position] }) => position));
    assert.ok(ranges.size < MAX_READS, `reads at ${ranges.size} positions`);
  });
}
