import assert from 'node:assert/strict';
import { test } from 'node:test';
import { expectErrors } from '../../../test/harness/error-guard.ts';
import { errorName } from '../../base/errors.ts';
import { assignOffsetAndEpoch } from '../../records/batch.ts';
import { DEFAULT_CLEANER_SETTINGS } from '../cleaner/log-cleaner.ts';
import { LogHarness } from '../testing/log-harness.ts';
import { repairWith } from '../testing/run-repair.ts';

const BATCH_BYTES = 100;
const SEGMENT = `/data/t-0/${'0'.repeat(20)}.log`;
const SCRUB = { scrub: { intervalMs: 10_000, bytesPerSecond: 1e12 } };
const CLEAN = { cleaner: DEFAULT_CLEANER_SETTINGS };
const KEPT_OFFSETS = [0, 4, 7];

/** Returns a closed log whose first segment has only `KEPT_OFFSETS`, and that segment's content. */
function sparseLog(origin: 'cleaner' | 'leader' | 'Kafka'): { harness: LogHarness; original: Buffer } {
  const harness = new LogHarness({ config: { segmentBytes: 800, cleanupPolicy: ['compact'] } }).open();
  for (let offset = 0; offset <= 8; offset++) {
    const key = KEPT_OFFSETS.find((kept) => kept >= offset) ?? offset;
    const batch = harness.batchOf(offset < 8 ? BATCH_BYTES : 800, { key: String(key) });
    assignOffsetAndEpoch(batch, 0, offset, 0);
    if (origin === 'cleaner' || key === offset) harness.produce(harness.log(), batch, { origin: 'replica' });
  }
  harness.log().highWatermark = 9;
  harness.close();
  for (const { name } of harness.disk.list('/data/t-0'))
    if (origin === 'Kafka' && name.includes('-evidence')) harness.disk.remove(`/data/t-0/${name}`);
  if (origin !== 'leader') assert.deepEqual(run(harness, origin === 'cleaner' ? CLEAN : SCRUB), []);
  return { harness, original: Buffer.from(harness.disk.readFile(SEGMENT)) };
}

/** Opens the log for a minute and returns the offsets that were reported as corrupt. */
function run(harness: LogHarness, options: LogHarness['managerOptions']): number[] {
  const reports = new Set<number>();
  harness.managerOptions = options;
  harness.open().manager?.onCorruption(({ offset }) => void reports.add(offset));
  harness.clock.runFor(60_000);
  harness.close();
  harness.managerOptions = {};
  return [...reports];
}

function moveBatch({ disk }: LogHarness, from: number, to: number): void {
  const bytes = Buffer.from(disk.readFile(SEGMENT));
  assignOffsetAndEpoch(bytes, KEPT_OFFSETS.indexOf(from) * BATCH_BYTES, to, 0);
  disk.replaceFile(SEGMENT, bytes, assert.ifError);
}

for (const origin of ['cleaner', 'leader', 'Kafka'] as const)
  for (const [from, to] of [
    [0, 2],
    [4, 5],
    [7, 5],
  ] as const)
    test(`a batch that moves from ${from} to ${to} is found and repaired (gaps from ${origin})`, () => {
      const { harness, original } = sparseLog(origin);
      moveBatch(harness, from, to);
      assert.equal(run(harness, SCRUB).length, 1);
      repairWith(harness.open(), original);
      harness.close();
      assert.deepEqual(harness.disk.readFile(SEGMENT), original);
      assert.deepEqual(run(harness, SCRUB), []);
    });

test('a moved batch is found in a segment that contains the log start offset', () => {
  const { harness } = sparseLog('cleaner');
  harness.open().log().advanceLogStart(2);
  harness.close();
  assert.deepEqual(run(harness, SCRUB), []);
  moveBatch(harness, 4, 5);
  assert.deepEqual(run(harness, SCRUB), [2]);
});

test('neither the cleaner nor a failed repair accepts a moved batch', () => {
  expectErrors('cleaner.uncleanable');
  const { harness } = sparseLog('leader');
  moveBatch(harness, 4, 5);
  assert.deepEqual(run(harness, CLEAN), [0]);
  repairWith(harness.open(), null);
  harness.close();
  assert.deepEqual(run(harness, SCRUB), [0]);
});

for (const origin of ['cleaner', 'leader', 'Kafka'] as const)
  test(`a fetch fails only near a moved batch of a large segment (gaps from ${origin})`, () => {
    expectErrors('log.records_missing_in_segment');
    const batchBytes = 300_000;
    const removed = new Set([1, 14, 15, 17, 25]);
    const config = { segmentBytes: 30 * batchBytes, cleanupPolicy: ['compact'] } as const;
    const harness = new LogHarness({ config }).open();
    const offsets = Array.from({ length: 40 }, (_, offset) => offset);
    for (const offset of offsets) {
      const batch = harness.batchOf(batchBytes, { key: String(removed.has(offset) ? 29 : offset) });
      assignOffsetAndEpoch(batch, 0, offset, 0);
      if (origin === 'cleaner' || !removed.has(offset))
        harness.produce(harness.log(), batch, { origin: 'replica' });
    }
    harness.log().highWatermark = offsets.length;
    harness.close();
    for (const { name } of harness.disk.list('/data/t-0'))
      if (origin === 'Kafka' && name.includes('-evidence')) harness.disk.remove(`/data/t-0/${name}`);
    if (origin !== 'leader') assert.deepEqual(run(harness, origin === 'cleaner' ? CLEAN : SCRUB), []);
    const failingOffsets = (maxBytes: number): number[] =>
      offsets.filter((offset) => {
        harness.disk.evict();
        const options = {
          maxBytes,
          upperBoundOffset: 99,
          minOneBatch: true,
          checkOffsets: 'untrusted',
        } as const;
        const { range, errorCode } = harness.log().read(offset, options);
        range?.release();
        return errorName(errorCode) !== 'NONE';
      });
    harness.open();
    assert.deepEqual([...failingOffsets(1), ...failingOffsets(2_500_000)], []);
    const file = harness.disk.open(SEGMENT, 'read-write');
    file.write(13 * batchBytes + 7, Buffer.of(14));
    file.close();
    assert.deepEqual(failingOffsets(1), [14, 15, 16, 17, 18, 19, 20]);
  });
