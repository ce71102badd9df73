import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LogHarness, readAll, readBatches } from '../log/testing/log-harness.ts';
import { assignOffsetAndEpoch, BatchField } from '../records/batch.ts';
import type { FollowerCallback } from './fetched-records.ts';
import { FollowerRepair, type RepairTask } from './follower-repair.ts';
import { append, corruptLastByte, LARGE_BATCH } from './testing/replica-batches.ts';
import { createHarness, ReplicaPair } from './testing/replica-pair.ts';

const BATCH_BYTES = 200;
const BATCHES = 5;
/** Number of corrupt responses after which a batch is skipped. */
const ATTEMPTS = 8;

function runStep({ clock }: LogHarness, start: (done: FollowerCallback) => void): void {
  let isDone = false;
  start(() => (isDone = true));
  assert.ok(clock.runUntilTrue(() => isDone));
}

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
  const step = (start: (done: FollowerCallback) => void): void => runStep(harness, start);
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
  const { leaderLog, followerLog } = pair;
  append(pair, 'follower', [0, 1], ['a=1', 'a=2']);
  const [batch = assert.fail()] = [2, 3, 4].map((offset) => append(pair, 'both', [offset, 1], ['a=3']));
  followerLog.segments[0]?.file.write(BatchField.lastOffsetDelta + 3, Buffer.of(2));
  leaderLog.segments[0]?.file.write(batch.length - 1, Buffer.of(0xee));
  assert.ok(repairCommitted(pair).includes(batch));
});

test("a repair adds no leader's batch that extends beyond the segment", () => {
  const pair = new ReplicaPair();
  append(pair, 'both', [0, 1], ['a=1']);
  append(pair, 'follower', [1, 1], ['b=1']);
  const longer = append(pair, 'leader', [1, 1], ['b=2', 'c=2', 'd=2']);
  corruptLastByte(pair.followerLog);
  assert.ok(!repairCommitted(pair).includes(longer));
});

test('a repair that truncates within a diverged batch leaves no gap', () => {
  const pair = new ReplicaPair();
  append(pair, 'both', [0, 1], ['a=1']);
  append(pair, 'leader', [1, 1], ['b=1']);
  append(pair, 'leader', [2, 2], ['c=1']);
  append(pair, 'follower', [1, 1], ['b=diverged', 'c=diverged']);
  append(pair, 'follower', [3, 1], ['d=diverged']);
  corruptLastByte(pair.followerLog);
  pair.catchUp(pair.becomeLeader(), 700, pair.startRepair());
  assert.deepEqual(readAll(pair.followerLog), readAll(pair.leaderLog));
});

for (const hasRolled of [false, true])
  test(`a repair drops a diverged batch that the leader's batch spans: rolled ${hasRolled}`, () => {
    const pair = new ReplicaPair(createHarness({ segmentBytes: 1024 }));
    pair.write('both', 1, hasRolled ? 900 : 300);
    append(pair, 'leader', [1, 1], ['b=1', 'c=1', 'd=1']);
    append(pair, 'follower', [1, 1], ['b=diverged']);
    if (hasRolled) append(pair, 'follower', [2, 1], ['c=diverged']);
    assert.equal(pair.followerLog.segments.at(-1)?.baseOffset, hasRolled ? 2 : 0);
    corruptLastByte(pair.followerLog);
    pair.allowsRejectedBatches = hasRolled;
    pair.catchUp(pair.becomeLeader(), 700, pair.startRepair());
    assert.deepEqual(readAll(pair.followerLog), readAll(pair.leaderLog));
  });

test('a repair does not keep a batch that has moved onto the last one, right after a corrupt batch', () => {
  const pair = new ReplicaPair();
  for (let i = 0; i < 3; i++) pair.write('both', 1, 300);
  pair.followerLog.highWatermark = 3;
  pair.followerLog.segments[0]?.file.write(300 + BatchField.baseOffset + 7, Buffer.of(2));
  pair.catchUp(pair.becomeLeader(), 700, pair.startRepair(0));
  assert.deepEqual(readAll(pair.followerLog), readAll(pair.leaderLog));
});

test("a repair keeps its copy of a batch that overlaps its predecessor in the leader's log", () => {
  const pair = new ReplicaPair();
  const { leaderLog, followerLog } = pair;
  for (const offset of [0, 2, 4, 6]) append(pair, 'both', [offset, 1], ['a=1', 'b=1']);
  const expected = readAll(followerLog, 2);
  const leader = pair.becomeLeader();
  leaderLog.segments[0]?.file.write(leaderLog.sizeBytes / 2 + BatchField.baseOffset + 7, Buffer.of(3));
  // A corrupt batch below the log start offset makes the repair replace the whole segment.
  for (const log of [leaderLog, followerLog]) {
    log.highWatermark = Math.max(log.highWatermark, 2);
    log.advanceLogStart(2);
  }
  pair.allowsRejectedBatches = true;
  pair.catchUp(leader, 700, pair.startRepair(0));
  assert.deepEqual(readAll(followerLog, 2), expected);
});

test("a repair truncates at a leader's batch that follows a gap and extends beyond the segment", () => {
  const pair = new ReplicaPair(createHarness({ segmentBytes: 1024, cleanupPolicy: ['compact'] }));
  append(pair, 'both', [0, 1], ['a=1', 'b=1']);
  append(pair, 'leader', [4, 1], ['a=2', 'b=2', 'c=2']);
  append(pair, 'follower', [2, 1], LARGE_BATCH);
  corruptLastByte(pair.followerLog);
  append(pair, 'follower', [5, 1], LARGE_BATCH);
  pair.catchUp(pair.becomeLeader(), 1 << 20, pair.startRepair());
  assert.deepEqual(readAll(pair.followerLog), readAll(pair.leaderLog));
});

test('a repair does not keep a batch that has moved onto a corrupt one that the leader has compacted away', () => {
  const pair = new ReplicaPair(createHarness({ cleanupPolicy: ['compact'] }));
  const { followerLog, leaderLog } = pair;
  append(pair, 'both', [0, 1], ['a=1']);
  append(pair, 'follower', [1, 1], ['b=1', 'b=2']);
  corruptLastByte(followerLog);
  const position = followerLog.sizeBytes;
  append(pair, 'both', [3, 1], ['b=3']);
  followerLog.highWatermark = 4;
  followerLog.segments[0]?.file.write(position + BatchField.baseOffset + 7, Buffer.of(2));
  pair.catchUp(pair.becomeLeader(), 1 << 20, pair.startRepair());
  assert.deepEqual(readAll(followerLog), readAll(leaderLog));
});

test("a repair does not truncate at a leader's batch that has moved onto its successor", () => {
  const pair = new ReplicaPair(createHarness({ segmentBytes: 1024, cleanupPolicy: ['compact'] }));
  const { harness, followerLog } = pair;
  append(pair, 'both', [0, 1], ['a=1', 'b=1']);
  const moved = append(pair, 'both', [2, 1], LARGE_BATCH);
  corruptLastByte(followerLog);
  const next = append(pair, 'both', [5, 1], LARGE_BATCH);
  // Kafka and earlier releases serve a batch with a corrupt base offset.
  assignOffsetAndEpoch(moved, 0, 3, 1);
  const records = Buffer.concat([moved, next]);
  const response = { highWatermark: 8, logStartOffset: 0, divergingEpoch: null, records };
  const follower = pair.startRepair();
  for (let i = 0; i < ATTEMPTS; i++) {
    runStep(harness, (done) => follower.processResponse(response, 0, done));
    if (!follower.isReady) runStep(harness, (done) => follower.prepare(done));
    assert.equal(followerLog.logEndOffset, 8);
  }
  assert.equal(follower.isRepairing, false);
  assert.deepEqual(readAll(followerLog, 5), readAll(pair.leaderLog, 5));
});

test('a repair truncates at a batch that its producer retried on the leader, after a gap', () => {
  const pair = new ReplicaPair(createHarness({ segmentBytes: 1024, cleanupPolicy: ['compact'] }));
  append(pair, 'both', [0, 1], ['a=1', 'b=1']);
  append(pair, 'follower', [2, 1], LARGE_BATCH);
  corruptLastByte(pair.followerLog);
  append(pair, 'follower', [5, 1], LARGE_BATCH);
  append(pair, 'leader', [4, 1], LARGE_BATCH);
  append(pair, 'leader', [7, 1], ['a=2', 'b=2']);
  pair.catchUp(pair.becomeLeader(), 1 << 20, pair.startRepair());
  assert.deepEqual(readAll(pair.followerLog), readAll(pair.leaderLog));
});
