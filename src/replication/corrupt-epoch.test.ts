// A follower builds its epoch cache from the headers that it fetches, and no CRC covers their epochs.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { expectErrors } from '../../test/harness/error-guard.ts';
import { errorName } from '../base/errors.ts';
import type { PartitionLog } from '../log/partition-log.ts';
import { readAll } from '../log/testing/log-harness.ts';
import { assignOffsetAndEpoch, BatchField } from '../records/batch.ts';
import type { PartitionRead } from './partition-read.ts';
import { contentOf, createHarness, FETCH_OPTIONS, ReplicaPair } from './testing/replica-pair.ts';

const EPOCHS = [1, 1, 2, 2, 4, 4, 4, 6];
const BATCH_BYTES = 300;

/** Overwrites a byte of the leader's log as the device would, so that the next read reloads it. */
function corrupt({ harness, leaderLog }: ReplicaPair, batch: number, field: number, value: number): void {
  let position = batch * BATCH_BYTES + field;
  for (const { file, sizeBytes } of leaderLog.segments) {
    if (position >= 0 && position < sizeBytes) file.write(position, Buffer.of(value));
    position -= sizeBytes;
  }
  harness.disk.evict();
}

function corruptEpoch(pair: ReplicaPair, batch: number, epoch: number): void {
  corrupt(pair, batch, BatchField.partitionLeaderEpoch + 3, epoch);
}

function bytesOf({ harness }: ReplicaPair, log: PartitionLog): Buffer {
  return Buffer.concat(log.segments.map(({ file }) => harness.disk.readFile(file.path)));
}

for (const policy of ['delete', 'compact'] as const)
  for (const isCommitted of [true, false])
    test(`a follower copies no corrupt epoch: ${policy}, ${isCommitted ? 'below' : 'above'} the high watermark`, () => {
      for (const maxBytes of [BATCH_BYTES, 1 << 20])
        for (const batch of EPOCHS.keys())
          for (const epoch of [0, 2, 3, 4, 6]) {
            const pair = withEpochs(
              createHarness({ cleanupPolicy: [policy], segmentBytes: 5 * BATCH_BYTES }),
            );
            const original = bytesOf(pair, pair.leaderLog);
            const leader = pair.becomeLeader(isCommitted ? 1 : 2);
            assert.equal(leader.highWatermark, isCommitted ? EPOCHS.length : 0);
            corruptEpoch(pair, batch, epoch);
            pair.catchUp(leader, maxBytes);
            const label = `batch ${batch}, epoch ${epoch}, ${maxBytes} bytes per fetch`;
            assert.deepEqual(contentOf(pair.followerLog), contentOf(pair.leaderLog), label);
            assert.deepEqual(bytesOf(pair, pair.followerLog), original, label);
          }
    });

test('a follower copies no corrupt epoch in large batches, with a bounded check per fetch', () => {
  const MIB = 1 << 20;
  for (const isCommitted of [true, false])
    for (const [batchBytes, maxLength] of [
      [16_000, 6 * 16_000],
      [MIB, 4 * MIB],
      [5 * MIB, 5 * MIB],
    ] as const) {
      const pair = new ReplicaPair(createHarness({ segmentBytes: 64 * MIB, maxMessageBytes: 8 * MIB }));
      const { harness, leaderLog } = pair;
      const epochs = batchBytes > MIB ? [1, 2, 2] : [1, 1, 1, 1, 2, 2];
      for (const leaderEpoch of epochs) pair.write('leader', leaderEpoch, batchBytes);
      const original = bytesOf(pair, leaderLog);
      const leader = pair.becomeLeader(isCommitted ? 1 : 2);
      const position = epochs.indexOf(2) * batchBytes + BatchField.partitionLeaderEpoch + 3;
      leaderLog.segments[0]?.file.write(position, Buffer.of(1));
      harness.disk.evict();
      const result = {} as PartitionRead;
      const follower = { replicaId: 2, brokerEpoch: 12, fetchOffset: 0, logStartOffset: 0 };
      leader.read(0, { ...FETCH_OPTIONS, maxBytes: 64 * MIB, lastFetchedEpoch: -1, follower }, result);
      result.range?.release();
      assert.equal(result.lengthBytes, maxLength);
      pair.catchUp(leader, 64 * MIB);
      assert.ok(bytesOf(pair, pair.followerLog).equals(original));
    }
});

test('a read keeps a run of future epochs, which may be imported', () => {
  const pair = withEpochs();
  for (const batch of [4, 5]) corruptEpoch(pair, batch, 99);
  const stored = bytesOf(pair, pair.leaderLog);
  const options = {
    maxBytes: 1 << 20,
    upperBoundOffset: EPOCHS.length,
    minOneBatch: true,
    correctsEpochs: true,
  };
  pair.leaderLog.read(0, options).range?.release();
  assert.deepEqual(bytesOf(pair, pair.leaderLog), stored);
});

test('a replica that copied from a leader with a corrupt epoch later truncates a diverged follower', () => {
  const harness = createHarness();
  const first = new ReplicaPair(harness, 'leader', 'diverged');
  first.write('both', 1, BATCH_BYTES);
  first.write('follower', 1, BATCH_BYTES);
  for (let i = 0; i < 3; i++) first.write('leader', 2, BATCH_BYTES);
  const acknowledged = readAll(first.leaderLog);
  corruptEpoch(first, 2, 1);

  const copy = new ReplicaPair(harness, 'leader', 'copy');
  copy.catchUp(copy.becomeLeader(), 1 << 20);
  const last = new ReplicaPair(harness, 'copy', 'diverged');
  last.catchUp(last.becomeLeader(), 1 << 20);
  assert.deepEqual(readAll(last.followerLog), acknowledged);
});

/** Reads every offset from the device for a copy, which must report no corruption. */
function readEach({ harness, leaderLog }: ReplicaPair, maxBytes: number): void {
  harness.manager?.onCorruption(({ reason }) => assert.fail(reason));
  const upperBoundOffset = leaderLog.logEndOffset;
  const options = { maxBytes, upperBoundOffset, minOneBatch: true, correctsEpochs: true };
  for (let offset = leaderLog.logStartOffset; offset < upperBoundOffset; offset++) {
    harness.disk.evict();
    leaderLog.read(offset, { ...options, checkOffsets: 'untrusted' }).range?.release();
  }
}

function withEpochs(harness = createHarness()): ReplicaPair {
  const pair = new ReplicaPair(harness);
  for (const leaderEpoch of EPOCHS) pair.write('leader', leaderEpoch, BATCH_BYTES);
  return pair;
}

test("a consumer's read changes no header, and does not spare a follower the check", () => {
  const pair = withEpochs();
  const original = bytesOf(pair, pair.leaderLog);
  corruptEpoch(pair, 5, 2);
  const stored = bytesOf(pair, pair.leaderLog);
  const leader = pair.becomeLeader();
  const result = {} as PartitionRead;
  const options = { ...FETCH_OPTIONS, maxBytes: 1 << 20, lastFetchedEpoch: -1 };
  leader.read(0, { ...options, isolation: 'high-watermark' }, result);
  result.range?.release();
  assert.equal(result.lengthBytes, stored.length);
  assert.deepEqual(bytesOf(pair, pair.leaderLog), stored);
  pair.catchUp(leader, 1 << 20);
  assert.deepEqual(bytesOf(pair, pair.followerLog), original);
});

test('a leader keeps adjacent headers that contradict its epoch cache, which may be the one that is wrong', () => {
  for (const segmentBytes of [BATCH_BYTES, 5 * BATCH_BYTES, 1 << 20])
    for (const maxBytes of [BATCH_BYTES, 1 << 20]) {
      const pair = withEpochs(createHarness({ segmentBytes }));
      for (const batch of [4, 5]) corruptEpoch(pair, batch, 3);
      const stored = bytesOf(pair, pair.leaderLog);
      readEach(pair, maxBytes);
      assert.deepEqual(bytesOf(pair, pair.leaderLog), stored);
    }
});

test('a leader keeps the epoch of a batch whose CRC is invalid', () => {
  const pair = withEpochs();
  corruptEpoch(pair, 5, 2);
  corrupt(pair, 5, BATCH_BYTES - 1, 0x7b);
  const stored = bytesOf(pair, pair.leaderLog);
  readEach(pair, 1 << 20);
  assert.deepEqual(bytesOf(pair, pair.leaderLog), stored);
});

/** The follower has the batches below `copiedOffset`. */
function withGaps(segmentBytes = 4 * BATCH_BYTES, copiedOffset = 0): ReplicaPair {
  const pair = new ReplicaPair(createHarness({ cleanupPolicy: ['compact'], segmentBytes }));
  for (const offset of [0, 2, 10, 20, 21]) {
    const batch = pair.harness.batchOf(BATCH_BYTES, { key: String(offset) });
    assignOffsetAndEpoch(batch, 0, offset, offset < 10 ? 1 : 2);
    for (const log of offset < copiedOffset ? [pair.leaderLog, pair.followerLog] : [pair.leaderLog])
      pair.harness.produce(log, Buffer.from(batch), { origin: 'replica', leaderEpoch: -1 });
  }
  return pair;
}

test('a leader corrects an epoch that fits nowhere in the gaps around its batch', () => {
  const pair = withGaps();
  const original = bytesOf(pair, pair.leaderLog);
  corruptEpoch(pair, 2, 3);
  readEach(pair, 1 << 20);
  assert.deepEqual(bytesOf(pair, pair.leaderLog), original);
});

test('a leader keeps the epoch of a batch that may have moved within a gap', () => {
  for (const baseOffset of [3, 8]) {
    const { harness } = withGaps();
    harness.close();
    harness.removeEvidence('/data/leader-0');
    const pair = new ReplicaPair(harness.open());
    corrupt(pair, 2, BatchField.baseOffset + 7, baseOffset);
    const stored = bytesOf(pair, pair.leaderLog);
    readEach(pair, 1 << 20);
    assert.deepEqual(bytesOf(pair, pair.leaderLog), stored);
  }
});

test('a follower catches up above the high watermark although an earlier batch has moved on the leader', () => {
  const pair = withGaps(1 << 20, 21);
  pair.harness.clock.runFor(2000);
  const leader = pair.becomeLeader(2);
  corrupt(pair, 1, BatchField.baseOffset + 7, 3);
  pair.catchUp(leader);
  assert.equal(pair.followerLog.logEndOffset, pair.leaderLog.logEndOffset);
});

test('a leader with a stale high watermark replicates no batch that has moved within a gap', () => {
  expectErrors('log.records_missing_in_segment');
  for (const segmentBytes of [4 * BATCH_BYTES, 1 << 20])
    for (const fetchOffset of [0, 1, 3]) {
      const pair = withGaps(segmentBytes);
      pair.harness.clock.runFor(2000);
      const leader = pair.becomeLeader(2);
      assert.equal(leader.highWatermark, 0);
      corrupt(pair, 2, BatchField.baseOffset + 7, 8);
      const result = {} as PartitionRead;
      const follower = { replicaId: 2, brokerEpoch: 12, fetchOffset, logStartOffset: 0 };
      leader.read(
        fetchOffset,
        { ...FETCH_OPTIONS, maxBytes: 1 << 20, lastFetchedEpoch: -1, follower },
        result,
      );
      result.range?.release();
      assert.equal(errorName(result.errorCode), 'CORRUPT_MESSAGE');
    }
});

test('a leader corrects the epoch of the batch that contains the log start offset', () => {
  const pair = new ReplicaPair();
  const { harness, leaderLog } = pair;
  for (let i = 0; i < 3; i++) harness.produce(leaderLog, harness.batch(3), { leaderEpoch: 2 });
  const original = bytesOf(pair, leaderLog);
  const leader = pair.becomeLeader();
  leaderLog.advanceLogStart(1);
  corruptEpoch(pair, 0, 1);
  pair.catchUp(leader);
  assert.deepEqual(bytesOf(pair, pair.followerLog), original);
});

test('a leader corrects a raised epoch in an imported log, and keeps the imported ones', () => {
  const pair = new ReplicaPair();
  for (const leaderEpoch of [0, 9]) pair.write('leader', leaderEpoch, BATCH_BYTES);
  pair.leaderLog.assignEpoch(1, 2);
  for (const leaderEpoch of EPOCHS) pair.write('leader', leaderEpoch, BATCH_BYTES);
  const original = bytesOf(pair, pair.leaderLog);
  corruptEpoch(pair, 5, 4);
  readEach(pair, 1 << 20);
  assert.deepEqual(bytesOf(pair, pair.leaderLog), original);
});

test("a repair from a leader whose epoch cache is too high keeps the follower's records", () => {
  const pair = new ReplicaPair();
  for (const [i, leaderEpoch] of EPOCHS.entries()) {
    const batch = pair.harness.batchOf(BATCH_BYTES);
    pair.harness.produce(pair.followerLog, Buffer.from(batch), { leaderEpoch });
    pair.harness.produce(pair.leaderLog, batch, { leaderEpoch: i === 3 ? 4 : leaderEpoch });
  }
  const values = readAll(pair.followerLog).map(({ value }) => value);
  const follower = pair.startRepair(3);
  const records = bytesOf(pair, pair.leaderLog).subarray(follower.fetchOffset * BATCH_BYTES);
  const fetched = { records, highWatermark: EPOCHS.length, logStartOffset: 0, divergingEpoch: null };
  follower.processResponse(fetched, 0, (errorCode) => assert.equal(errorCode, 0));
  assert.ok(pair.harness.clock.runUntilTrue(() => !follower.isRepairing));
  assert.equal(pair.catchUp(pair.becomeLeader()), 1);
  assert.deepEqual(contentOf(pair.followerLog), contentOf(pair.leaderLog));
  assert.deepEqual(
    readAll(pair.followerLog).map(({ value }) => value),
    values,
  );
});
