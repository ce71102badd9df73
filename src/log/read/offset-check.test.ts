import assert from 'node:assert/strict';
import { test } from 'node:test';
import { expectErrors } from '../../../test/harness/error-guard.ts';
import { errorName } from '../../base/errors.ts';
import { assignOffsetAndEpoch, BatchField } from '../../records/batch.ts';
import { MAX_CHECKED_RANGES, TRUST_MS, TrustedBytes } from '../segment/trusted-bytes.ts';
import { LogHarness } from '../testing/log-harness.ts';

expectErrors('log.records_missing_in_segment', 'index.rebuild_failed');

const BATCH_BYTES = 16_384;
const LOW_OFFSET_BYTE = BatchField.baseOffset + 7;

/** One record per batch, and five batches per segment. */
function logWith(offsets = [0, 1, 2, 3, 4, 5, 6, 7]): LogHarness {
  const harness = new LogHarness({ config: { segmentBytes: 5 * BATCH_BYTES } }).open();
  for (const offset of offsets) {
    const batch = harness.batchOf(BATCH_BYTES);
    assignOffsetAndEpoch(batch, 0, offset, 0);
    harness.produce(harness.log(), batch, { origin: 'replica' });
  }
  return harness;
}

function overwrite({ disk }: LogHarness, batch: number, position: number, value: number): void {
  const file = disk.open(`/data/t-0/${'0'.repeat(20)}.log`, 'read-write');
  file.write(batch * BATCH_BYTES + position, Buffer.of(value));
  file.close();
}

/** Returns the number of batches, or the error. */
function read(
  harness: LogHarness,
  offset: number,
  checkOffsets: 'first' | 'untrusted' = 'untrusted',
): number | string {
  const options = { maxBytes: 1 << 20, upperBoundOffset: 99, minOneBatch: true, checkOffsets };
  const { range, errorCode, lengthBytes } = harness.log().read(offset, options);
  range?.release();
  return range === null ? errorName(errorCode) : lengthBytes / BATCH_BYTES;
}

const LOSSES_OF_TRUST: Record<string, (harness: LogHarness) => void> = {
  'a restart': (harness) => {
    harness.close();
    harness.open();
  },
  'an eviction and a reload': (harness) => {
    harness.disk.evict();
    const options = { maxBytes: 1, upperBoundOffset: 99, minOneBatch: true, nonBlocking: true };
    harness
      .log()
      .read(0, { ...options, checkOffsets: 'first' })
      .cold?.warm(() => {});
    harness.clock.runFor(1000);
  },
  'ten minutes': (harness) => harness.clock.runFor(TRUST_MS),
  'a corruption report': (harness) => harness.log().corruption.report(0, 'a scrub failed'),
};

for (const [event, loseTrust] of Object.entries(LOSSES_OF_TRUST))
  for (const [fault, position, value] of [
    ['a raised base offset', LOW_OFFSET_BYTE, 6],
    ['a lowered base offset', LOW_OFFSET_BYTE, 0],
    ['a raised last offset delta', BatchField.lastOffsetDelta + 3, 2],
  ] as const)
    test(`after ${event}, a consumer stops at ${fault}`, () => {
      const harness = logWith();
      loseTrust(harness);
      assert.equal(read(harness, 0), 5);
      overwrite(harness, 2, position, value);
      assert.equal(read(harness, 0), 5, 'checked bytes are sent unread');
      loseTrust(harness);
      assert.deepEqual([read(harness, 0), read(harness, 2)], [2, 'CORRUPT_MESSAGE']);
    });

test('legal gaps do not shorten a read, and do not hide a corrupt base offset', () => {
  const harness = logWith([2, 4, 6, 8, 10, 30]);
  harness.clock.runFor(TRUST_MS);
  assert.equal(read(harness, 0), 5);
  overwrite(harness, 2, LOW_OFFSET_BYTE, 22);
  harness.clock.runFor(TRUST_MS);
  assert.deepEqual([read(harness, 0), read(harness, 5)], [2, 'CORRUPT_MESSAGE']);
});

test('a replica is not sent a corrupt last batch whose position is cached', () => {
  const harness = logWith();
  overwrite(harness, 4, LOW_OFFSET_BYTE, 6);
  assert.equal(read(harness, 4, 'first'), 'CORRUPT_MESSAGE');
});

test('consumers at different positions share their checks, but not the bytes between them', () => {
  const trusted = new TrustedBytes(1000, 0);
  trusted.add(30, 40);
  trusted.add(10, 20);
  trusted.add(21, 30);
  assert.deepEqual([trusted.has(10, 20), trusted.has(21, 40), trusted.has(10, 40)], [true, true, false]);
  trusted.add(20, 21);
  assert.deepEqual([trusted.has(10, 40), trusted.has(9, 40), trusted.has(10, 41)], [true, false, false]);
});

test('scattered reads evict only short checked ranges', () => {
  const trusted = new TrustedBytes(1000, 0);
  trusted.add(0, 50);
  const starts = Array.from({ length: 2 * MAX_CHECKED_RANGES }, (_, i) => 100 + 2 * i);
  for (const start of starts) trusted.add(start, start + 1);
  assert.ok(trusted.has(0, 50));
  assert.equal(starts.filter((start) => trusted.has(start, start + 1)).length, MAX_CHECKED_RANGES - 1);
});
