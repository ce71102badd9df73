import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BATCH_SIZE_THRESHOLDS } from '../../../sim/core/batch-sizes.ts';
import { ErrorCode, errorName } from '../../base/errors.ts';
import { expectErrors } from '../../../test/harness/error-guard.ts';
import { rounds } from '../../../test/harness/rounds.ts';
import { BatchField } from '../../records/batch.ts';
import { LogHarness } from '../testing/log-harness.ts';
import type { PartitionLog } from '../partition-log.ts';
import type { CorruptionReport } from './corruption-report.ts';
import type { UnrecoverableRanges } from './corruption-report.ts';
import type { LogRepair } from './log-repair.ts';

/** A leader and a follower log with the same records but different segment boundaries. */
class ReplicaPair {
  readonly harness: LogHarness;
  readonly leader: PartitionLog;
  readonly follower: PartitionLog;

  constructor(seed: number, segmentBytes: number) {
    this.harness = new LogHarness({ seed, config: { segmentBytes, indexIntervalBytes: 200 } }).open();
    this.leader = this.harness.log('leader');
    this.follower = this.harness.log('follower');
    this.leader.updateConfig({ ...this.leader.config, segmentBytes: 2 * segmentBytes });
  }

  write(sizeBytes: number, leaderEpoch = 0): void {
    const batch = this.harness.batchOf(sizeBytes);
    this.harness.produce(this.leader, Buffer.from(batch), { leaderEpoch });
    this.harness.produce(this.follower, Buffer.from(batch), { leaderEpoch });
  }

  /** Corrupts the follower's bytes at `position`, counted across all of its segments. */
  corrupt(position: number, sizeBytes = 1): void {
    const { random } = this.harness;
    let filePosition = position;
    for (const { file } of this.follower.segments) {
      if (filePosition < file.sizeBytes) {
        const bytes = Buffer.alloc(Math.min(sizeBytes, file.sizeBytes - filePosition));
        file.read(filePosition, bytes, 0, bytes.length);
        for (let i = 0; i < bytes.length; i++) bytes[i] = (bytes[i] as number) ^ random.between(1, 255);
        file.write(filePosition, bytes);
        return;
      }
      filePosition -= file.sizeBytes;
    }
  }

  repair(unrecoverableRanges: UnrecoverableRanges = new Map()): LogRepair {
    return this.follower.corruption.repairFrom(this.follower.logStartOffset, unrecoverableRanges);
  }

  /** Runs one repair step to completion and returns its error code. */
  step(start: (done: (errorCode: ErrorCode, reason: string | null) => void) => void): ErrorCode {
    let result = null as ErrorCode | null;
    start((errorCode) => {
      result = errorCode;
    });
    assert.ok(this.harness.clock.runUntilTrue(() => result !== null));
    return result as ErrorCode;
  }

  /** Returns the bytes that the leader would send for a fetch. */
  fetch(offset: number, maxBytes: number): Buffer {
    const { range } = this.leader.read(offset, {
      maxBytes,
      upperBoundOffset: this.leader.logEndOffset,
      minOneBatch: true,
    });
    assert.ok(range !== null);
    const bytes = Buffer.alloc(range.lengthBytes);
    range.read(bytes, 0, 0, bytes.length);
    range.release();
    return bytes;
  }

  /** Runs a repair to completion. */
  finish(repair: LogRepair, maxBytes: number): void {
    let errorCode = this.step((done) => repair.advance(done));
    for (let fetches = 0; !repair.isComplete; fetches++) {
      assert.equal(errorName(errorCode), 'NONE');
      assert.ok(repair.fetchOffset >= 0 && fetches < 10_000, 'the repair terminates');
      const records = this.fetch(repair.fetchOffset, maxBytes);
      errorCode = this.step((done) => repair.applyLeaderBatches(records, done));
      // Overwrite the response, to prove that the repair keeps no reference to it.
      records.fill(0xee);
    }
    repair.discard();
  }
}

/** Returns the concatenated bytes of all segments. */
function contentOf(log: PartitionLog): Buffer {
  return Buffer.concat(
    log.segments.map(({ file }) => {
      const bytes = Buffer.alloc(file.sizeBytes);
      file.read(0, bytes, 0, bytes.length);
      return bytes;
    }),
  );
}

test("a repaired log is identical to the leader's, whichever bytes were corrupt", () => {
  for (let seed = 1; seed <= rounds(120); seed++) {
    const hasLarge = seed % 10 === 0;
    const pair = new ReplicaPair(seed, hasLarge ? 2_200_000 : 20_000);
    const { random } = pair.harness;
    const sizes = Array.from({ length: random.between(5, 80) }, () => random.between(140, 3_000));
    if (hasLarge) sizes.push(...BATCH_SIZE_THRESHOLDS, 80);
    for (const [i, sizeBytes] of sizes.entries()) pair.write(sizeBytes, Math.floor(i / 20));
    const expected = contentOf(pair.leader);
    for (let i = random.between(1, 5); i > 0; i--)
      pair.corrupt(random.below(expected.length), random.pick([1, 1, 4, 200, 5_000]));
    const { logEndOffset } = pair.follower;
    pair.finish(pair.repair(), random.pick([1, 1_000, 100_000]));
    assert.ok(contentOf(pair.follower).equals(expected), `seed ${seed}`);
    assert.equal(pair.follower.logEndOffset, logEndOffset);
    pair.follower.checkInvariants();
    pair.write(500, 10);
    assert.ok(
      contentOf(pair.follower).equals(contentOf(pair.leader)),
      'the logs still match after another append',
    );
  }
});

test('corruption of any single byte of a batch is detected and repaired', () => {
  const pair = new ReplicaPair(1, 1_000_000);
  for (let i = 0; i < 3; i++) pair.write(80);
  const expected = contentOf(pair.leader);
  for (let position = 80; position < 160; position++) {
    pair.corrupt(position);
    const repair = pair.repair();
    pair.finish(repair, 100);
    assert.ok(contentOf(pair.follower).equals(expected), `byte ${position - 80}`);
    assert.ok(repair.replacedBatches >= 1);
  }
});

test('an interrupted repair leaves the log unchanged', () => {
  const pair = new ReplicaPair(3, 20_000);
  for (let i = 0; i < 40; i++) pair.write(1_000);
  pair.corrupt(5_500);
  pair.corrupt(25_500);
  const corruptBytes = contentOf(pair.follower);
  const first = pair.repair();
  pair.step((done) => first.advance(done));
  assert.equal(first.fetchOffset, 5);
  first.stop();
  first.discard();
  assert.ok(contentOf(pair.follower).equals(corruptBytes));
  pair.harness.close();
  pair.harness.open();
  const log = pair.harness.log('follower');
  assert.ok(contentOf(log).equals(corruptBytes), 'a restart leaves the log unchanged');
});

test('a batch that is also corrupt on the leader can be skipped and is left unchanged', () => {
  const pair = new ReplicaPair(4, 20_000);
  for (let i = 0; i < 10; i++) pair.write(1_000);
  pair.corrupt(3_500);
  pair.corrupt(7_500);
  const corruptBytes = contentOf(pair.follower);
  const unrecoverableRanges: UnrecoverableRanges = new Map();
  const repair = pair.repair(unrecoverableRanges);
  pair.step((done) => repair.advance(done));
  assert.equal(repair.fetchOffset, 3);
  const records = pair.fetch(3, 1);
  records[500] = (records[500] as number) ^ 1;
  assert.equal(
    pair.step((done) => repair.applyLeaderBatches(records, done)),
    ErrorCode.CORRUPT_MESSAGE,
  );
  assert.equal(repair.fetchOffset, 3, 'the batch is fetched again');
  pair.step((done) => repair.skipCorruptBatch(done));
  assert.deepEqual([...unrecoverableRanges], [[3, 4]]);
  assert.equal(repair.fetchOffset, 7);
  pair.step((done) => repair.applyLeaderBatches(pair.fetch(7, 1), done));
  assert.ok(repair.isComplete);
  const repaired = contentOf(pair.follower);
  assert.ok(repaired.subarray(0, 7_000).equals(corruptBytes.subarray(0, 7_000)));
  assert.ok(repaired.subarray(7_000).equals(contentOf(pair.leader).subarray(7_000)));
  repair.discard();
});

test("valid batches before a corrupt one in the leader's response are applied, and the corrupt one is fetched again", () => {
  const pair = new ReplicaPair(6, 20_000);
  for (let i = 0; i < 10; i++) pair.write(1_000);
  pair.corrupt(3_500);
  pair.corrupt(4_500);
  const repair = pair.repair();
  pair.step((done) => repair.advance(done));
  const records = pair.fetch(3, 10_000);
  records[1_500] = (records[1_500] as number) ^ 1;
  assert.equal(
    pair.step((done) => repair.applyLeaderBatches(records, done)),
    ErrorCode.NONE,
  );
  records.fill(0xee);
  assert.equal(repair.fetchOffset, 4);
  assert.equal(
    pair.step((done) => repair.applyLeaderBatches(records, done)),
    ErrorCode.CORRUPT_MESSAGE,
  );
  pair.step((done) => repair.skipCorruptBatch(done));
  assert.deepEqual(
    [...repair.unrecoverableRanges],
    [[4, 5]],
    'only the second corrupt batch is unrecoverable',
  );
  pair.finish(repair, 10_000);
  const [repaired, expected] = [contentOf(pair.follower), contentOf(pair.leader)];
  assert.ok(repaired.subarray(0, 4_000).equals(expected.subarray(0, 4_000)));
  assert.ok(repaired.subarray(5_000).equals(expected.subarray(5_000)) && repaired.length === expected.length);
});

test('background verification reports a batch with an invalid checksum', () => {
  const pair = new ReplicaPair(5, 20_000);
  for (let i = 0; i < 10; i++) pair.write(1_000);
  const found: CorruptionReport[] = [];
  pair.harness.manager?.onCorruption((corruption) => found.push(corruption));
  for (let offset = 0; offset <= 10; offset++) pair.follower.corruption.verifyInBackground(offset, 5_000);
  pair.harness.clock.runFor(10);
  assert.deepEqual(found, []);
  pair.corrupt(6_500);
  // Each pair is an offset and a byte limit. Only the last two reads cover the corrupt batch at offset 6.
  const reads = [
    [7, 5_000],
    [2, 4_900],
    [2, 5_000],
    [6, 1],
  ] as const;
  for (const [offset, maxBytes] of reads) pair.follower.corruption.verifyInBackground(offset, maxBytes);
  const { disk, clock } = pair.harness;
  disk.evict();
  clock.runFor(10);
  assert.equal(disk.blockingReads, 0, 'the event loop never waits for the disk');
  assert.deepEqual(
    found.map(({ offset }) => offset),
    [6, 6],
  );
});

test('a lookup that finds no batch in the active segment reports corruption', () => {
  expectErrors('log.records_missing_in_segment');
  const harness = new LogHarness({ config: { indexIntervalBytes: 1_000_000 } }).open();
  for (let i = 0; i < 3; i++) harness.produce(harness.log(), harness.batchOf(1_000));
  harness.close();
  const log = harness.open().log();
  const found: number[] = [];
  harness.manager?.onCorruption(({ offset }) => found.push(offset));
  log.segments[0]?.file.write(1_000 + BatchField.magic, Buffer.of(9));
  assert.equal(log.read(1, { maxBytes: 5_000, upperBoundOffset: 3, minOneBatch: false }).range, null);
  assert.deepEqual(found, [1]);
});
