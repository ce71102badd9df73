import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ErrorCode } from '../base/errors.ts';
import type { PartitionLog } from '../log/partition-log.ts';
import { LogHarness, readBatches } from '../log/testing/log-harness.ts';
import { assignOffsetAndEpoch, BatchField } from '../records/batch.ts';
import type { FollowerCallback } from './fetched-records.ts';
import { FollowerRepair, type RepairTask } from './follower-repair.ts';
import { createHarness, ReplicaPair } from './testing/replica-pair.ts';

const BATCH_BYTES = 200;
const BATCHES = 5;
/** Number of corrupt responses after which a batch is skipped. */
const ATTEMPTS = 8;

/** Starts the repair of a log of single-record batches that are corrupt at the given offsets. */
function startRepair(corruptOffsets: readonly number[]) {
  const harness = new LogHarness().open();
  const log = harness.log();
  for (let i = 0; i < BATCHES; i++) harness.produce(log, harness.batchOf(BATCH_BYTES));
  const batches = readBatches(log, 0, { maxBytes: 1 << 20, upperBoundOffset: BATCHES, minOneBatch: true });
  const corruptCopy = (offset: number): Buffer =>
    Buffer.from(batches[offset] ?? assert.fail()).fill(0xee, BATCH_BYTES - 20);
  for (const offset of corruptOffsets) log.segments[0]?.file.write(offset * BATCH_BYTES, corruptCopy(offset));
  const task: RepairTask = {
    verifiedOffset: 0,
    isComplete: false,
    mayLackRecords: false,
    replacedBatches: 0,
    unrecoverableRanges: new Map(),
    onComplete: () => undefined,
  };
  const repair = new FollowerRepair(log, task, 0);
  const step = (start: (done: FollowerCallback) => void): void => {
    let outcome: ErrorCode | null = null;
    start((errorCode) => (outcome = errorCode));
    assert.ok(harness.clock.runUntilTrue(() => outcome !== null));
  };
  step((done) => repair.advance(done));
  const respond = (kind: 'valid' | 'corrupt', times = 1): void => {
    for (let i = 0; i < times; i++) {
      const { fetchOffset } = repair.position ?? assert.fail('the repair needs no batch');
      const records = kind === 'valid' ? (batches[fetchOffset] as Buffer) : corruptCopy(fetchOffset);
      const response = { highWatermark: BATCHES, logStartOffset: 0, divergingEpoch: null, records };
      step((done) => repair.processResponse(response, done));
    }
  };
  const reportLeaderEnd = (endOffset: number): void =>
    step((done) => repair.processLeaderEndOffset(endOffset, done));
  return { log, task, respond, reportLeaderEnd };
}

test('corrupt responses for one batch do not count against the next', () => {
  const { task, respond } = startRepair([1, 3]);
  respond('corrupt', ATTEMPTS - 1);
  respond('valid');
  respond('corrupt', ATTEMPTS - 1);
  respond('valid');
  assert.deepEqual([task.isComplete, task.replacedBatches, [...task.unrecoverableRanges]], [true, 2, []]);
});

test('a batch that stays corrupt on the leader is skipped, and the next one gets all of its attempts', () => {
  const { task, respond } = startRepair([1, 3]);
  respond('corrupt', 2 * ATTEMPTS - 1);
  respond('valid');
  assert.deepEqual(
    [task.isComplete, task.replacedBatches, [...task.unrecoverableRanges]],
    [true, 1, [[1, 2]]],
  );
});

test("the log is truncated at a corrupt batch only if the leader's log ends there", () => {
  const { log, task, reportLeaderEnd } = startRepair([2]);
  reportLeaderEnd(3);
  assert.deepEqual([log.logEndOffset, task.isComplete, task.mayLackRecords], [BATCHES, false, false]);
  reportLeaderEnd(2);
  assert.deepEqual([log.logEndOffset, task.isComplete, task.mayLackRecords], [2, true, true]);
});

function append(harness: LogHarness, logs: PartitionLog[], offset: number, recordCount: number): Buffer {
  const batch = harness.batch(recordCount);
  assignOffsetAndEpoch(batch, 0, offset, 1);
  for (const log of logs) harness.produce(log, Buffer.from(batch), { origin: 'replica', leaderEpoch: -1 });
  return batch;
}

/** Repairs the committed log of a follower that cannot use one of the leader's batches. */
function repairCommitted(pair: ReplicaPair): Buffer {
  const { harness, followerLog } = pair;
  followerLog.highWatermark = followerLog.logEndOffset;
  pair.allowsRejectedBatches = true;
  const leader = pair.becomeLeader();
  const follower = pair.startRepair();
  for (let fetches = 0; follower.isRepairing; fetches++) {
    assert.ok(fetches < 4 * ATTEMPTS);
    pair.fetch(leader, follower);
  }
  return harness.disk.readFile((followerLog.segments[0] ?? assert.fail()).file.path);
}

test('a corrupt last offset delta does not cost the only valid copy of the next batch', () => {
  const pair = new ReplicaPair(createHarness({ cleanupPolicy: ['compact'] }));
  const { harness, leaderLog, followerLog } = pair;
  append(harness, [followerLog], 0, 2);
  const [batch = assert.fail()] = [2, 3, 4].map((offset) =>
    append(harness, [leaderLog, followerLog], offset, 1),
  );
  followerLog.segments[0]?.file.write(BatchField.lastOffsetDelta + 3, Buffer.of(2));
  leaderLog.segments[0]?.file.write(batch.length - 1, Buffer.of(0xee));
  assert.ok(repairCommitted(pair).includes(batch));
});

test("a repair adds no leader's batch that extends beyond the segment", () => {
  const pair = new ReplicaPair();
  const { harness, leaderLog, followerLog } = pair;
  append(harness, [leaderLog, followerLog], 0, 1);
  append(harness, [followerLog], 1, 1);
  const longer = append(harness, [leaderLog], 1, 3);
  followerLog.segments[0]?.file.write(followerLog.sizeBytes - 1, Buffer.of(0xee));
  assert.ok(!repairCommitted(pair).includes(longer));
});
