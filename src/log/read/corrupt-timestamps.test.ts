import assert from 'node:assert/strict';
import { test } from 'node:test';
import { expectErrors } from '../../../test/harness/error-guard.ts';
import { ErrorCode } from '../../base/errors.ts';
import { BatchField } from '../../records/batch.ts';
import type { LookupCallback } from './timestamp-lookup.ts';
import { LogHarness } from '../testing/log-harness.ts';

expectErrors('index.rebuild_failed');
const BATCH_BYTES = 200;
const RETENTION_MS = 3_600_000;
const LOWERING_BIT = 40n;
const RAISING_BIT = 50n;

/** Loads a log with one batch of each age, and a flipped bit in the max timestamp of the last one. */
function open(agesMs: number[], bit: bigint) {
  const harness = new LogHarness({ config: { retentionMs: RETENTION_MS } }).open();
  const nowMs = Math.floor(harness.clock.wallMs());
  for (const ageMs of agesMs)
    harness.produce(harness.log(), harness.batchOf(BATCH_BYTES, { timestampMs: nowMs - ageMs }));
  const { file } = harness.log().segments[0] ?? assert.fail();
  const bytes = Buffer.from(harness.disk.readFile(file.path));
  const position = bytes.length - BATCH_BYTES + BatchField.maxTimestamp;
  bytes.writeBigInt64BE(bytes.readBigInt64BE(position) ^ (1n << bit), position);
  file.write(0, bytes);
  harness.close();
  const log = harness.open().log();
  log.highWatermark = log.logEndOffset;
  return { harness, log, nowMs };
}

function errorOf({ clock }: LogHarness, lookUp: (done: LookupCallback) => void): ErrorCode | undefined {
  const errors: ErrorCode[] = [];
  lookUp((errorCode) => errors.push(errorCode));
  clock.runFor(1000);
  return errors[0];
}

for (const bit of [LOWERING_BIT, RAISING_BIT])
  test(`a flip of bit ${bit} in a max timestamp does not change when the segment expires`, () => {
    const { harness, log, nowMs } = open([2 * RETENTION_MS, 0], bit);
    // A lookup compares the time index with the batches, and schedules a rebuild.
    errorOf(harness, (done) => log.offsetForTimestamp(0, done));
    log.applyRetention(nowMs + RETENTION_MS);
    assert.deepEqual([log.logStartOffset, log.hasFoundLoss], [0, true]);
    log.applyRetention(nowMs + RETENTION_MS + 1);
    assert.equal(log.logStartOffset, 2);
  });

test('a timestamp lookup does not skip a batch whose max timestamp is corrupt', () => {
  const { harness, log, nowMs } = open([1000, 0], LOWERING_BIT);
  const errorCode = errorOf(harness, (done) => log.offsetForTimestamp(nowMs, done));
  assert.equal(errorCode, ErrorCode.CORRUPT_MESSAGE);
});

test('a corrupt max timestamp does not hide the newest record above the log start offset', () => {
  const { harness, log } = open([0, 2000, 1000], LOWERING_BIT);
  log.advanceLogStart(1);
  const errorCode = errorOf(harness, (done) => log.offsetForMaxTimestamp(done));
  assert.equal(errorCode, ErrorCode.CORRUPT_MESSAGE);
});

test('recovery does not let a flushed batch with a corrupt max timestamp expire early', () => {
  const { harness, nowMs } = open([2 * RETENTION_MS, 0], LOWERING_BIT);
  harness.crash('process');
  const log = harness.open().log();
  log.highWatermark = log.logEndOffset;
  log.applyRetention(nowMs + RETENTION_MS);
  assert.deepEqual([log.logStartOffset, log.corruption.takeMissingOffset()], [0, 1]);
});

/** Recovers a flushed log whose timestamps equal their offsets, with corrupt records at `offsets`. */
function recover(count: number, offsets: number[]): LogHarness {
  const harness = new LogHarness().open();
  const batches = Array.from({ length: count }, (_, i) =>
    harness.batchOf(100, { baseOffset: i, partitionLeaderEpoch: 0, timestampMs: i }),
  );
  const bytes = Buffer.concat(batches);
  harness.produce(harness.log(), bytes, { origin: 'replica' });
  for (const offset of offsets) bytes.writeUInt8(1, offset * 100 + 99);
  harness.log().segments[0]?.file.write(0, bytes);
  harness.close();
  harness.open().log();
  harness.crash('process');
  return harness.open();
}

test('a corrupt batch that recovery keeps does not fail lookups in the rest of its segment', () => {
  const harness = recover(200, [10]);
  const lookUp = (timeMs: number) =>
    errorOf(harness, (done) => harness.log().offsetForTimestamp(timeMs, done));
  for (let run = 0; run < 2; run++) {
    assert.deepEqual([10, 150].map(lookUp), [ErrorCode.CORRUPT_MESSAGE, ErrorCode.NONE]);
    harness.close();
    harness.open();
  }
});

test('a log with more corrupt batches than a call can take arguments still loads', () => {
  const offsets = Array.from({ length: 150_000 }, (_, offset) => offset);
  assert.equal(recover(offsets.length, offsets).log().logEndOffset, offsets.length);
});
