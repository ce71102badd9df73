import assert from 'node:assert/strict';
import { test } from 'node:test';
import { expectErrors } from '../../test/harness/error-guard.ts';
import { errorName } from '../base/errors.ts';
import { LeaderEpochCache } from '../log/index/leader-epoch-cache.ts';
import type { PartitionLog } from '../log/partition-log.ts';
import type { LogHarness } from '../log/testing/log-harness.ts';
import { assignOffsetAndEpoch } from '../records/batch.ts';
import { contentOf, createHarness, ReplicaPair } from './testing/replica-pair.ts';

const BATCH_BYTES = 300;
const CHECKPOINT = '/data/follower-0/leader-epoch-checkpoint';
/** Epochs 2 and 11 have lost their first batches, and 3 to 9 all. */
const EPOCHS = [1, 1, 2, 2, 2, 3, 4, 5, 6, 7, 8, 9, 11, 11, 11];
const REMAINING_OFFSETS = [0, 3, 13, 14];

function copyCompactedLog(maxBytes: number): ReplicaPair {
  const pair = new ReplicaPair(createHarness({ cleanupPolicy: ['compact'] }));
  const { harness, leaderLog } = pair;
  for (const [offset, epoch] of EPOCHS.entries()) {
    leaderLog.assignEpoch(epoch, offset);
    if (!REMAINING_OFFSETS.includes(offset)) continue;
    const batch = harness.batchOf(BATCH_BYTES, { key: String(offset) });
    assignOffsetAndEpoch(batch, 0, offset, epoch);
    harness.produce(leaderLog, batch, { origin: 'replica', leaderEpoch: -1 });
  }
  pair.catchUp(pair.becomeLeader(), maxBytes);
  return pair;
}

const epochsOf = (log: PartitionLog) => EPOCHS.map((_, offset) => log.epochOfOffset(offset));

test('a copy of a compacted log starts each epoch where the leader does', () => {
  for (const maxBytes of [BATCH_BYTES, 1 << 20])
    assert.deepEqual(epochsOf(copyCompactedLog(maxBytes).followerLog), EPOCHS);
});

test('copied epoch starts survive a crash before the next flush, and a restart', () => {
  const { harness } = copyCompactedLog(1 << 20);
  harness.crash('process');
  assert.deepEqual(epochsOf(harness.open().log('follower')), EPOCHS);
  harness.close();
  assert.deepEqual(epochsOf(harness.open().log('follower')), EPOCHS);
});

test('a follower looks up no epochs for records without a gap', () => {
  const pair = new ReplicaPair(createHarness({ cleanupPolicy: ['compact'] }));
  for (const epoch of EPOCHS) pair.write('leader', epoch, BATCH_BYTES);
  // One fetch returns the records, and the other shows that there are no more.
  assert.equal(pair.catchUp(pair.becomeLeader(), 1 << 20), 2);
});

/** Writes offset 0 in epoch 1, and starts to append offset 5 in epoch 2, which starts at offset 1. */
function appendAfterGap(prepare: (harness: LogHarness) => void = () => {}) {
  const { harness, followerLog: log } = new ReplicaPair(createHarness({ cleanupPolicy: ['compact'] }));
  harness.produce(log, harness.batchOf(BATCH_BYTES, { key: 'k' }), { leaderEpoch: 1 });
  prepare(harness);
  const buffer = harness.batchOf(BATCH_BYTES, { key: 'k' });
  assignOffsetAndEpoch(buffer, 0, 5, 2);
  const sourceEpochs = new LeaderEpochCache([{ epoch: 2, startOffset: 1 }]);
  const request = { buffer, start: 0, end: buffer.length, leaderEpoch: 2, produceVersion: 0, nowMs: 0 };
  const results: string[] = [];
  log.append({ ...request, origin: 'replica', sourceEpochs }, ({ errorCode }) =>
    results.push(errorName(errorCode)),
  );
  return { harness, log, results };
}

test('a truncation waits for an append that is checkpointing its epochs', () => {
  const { harness, log, results } = appendAfterGap();
  log.truncateTo(0, (error) => results.push(error?.message ?? 'truncated'));
  harness.clock.runFor(2000);
  assert.deepEqual([results, log.logEndOffset, log.latestEpoch], [['NONE', 'truncated'], 0, -1]);
});

test('a batch after a gap is written only when its epochs are durable', () => {
  const { harness, log } = appendAfterGap();
  assert.ok(harness.clock.runUntilTrue(() => log.segments[0]?.file.sizeBytes !== BATCH_BYTES));
  assert.equal(harness.disk.readFile(CHECKPOINT).toString(), '0\n2\n1 0\n2 1\n');
});

test('an append fails without a write if its epochs cannot be checkpointed', () => {
  expectErrors(/log.append_failed/);
  const { harness, log, results } = appendAfterGap(({ disk }) => {
    disk.isFull = (path) => path.startsWith(CHECKPOINT);
  });
  harness.clock.runFor(2000);
  assert.deepEqual([results, log.logEndOffset, log.sizeBytes], [['KAFKA_STORAGE_ERROR'], 1, BATCH_BYTES]);
});

/** Restarts both logs after the follower has lost every record of its epochs. */
function loseEpochs({ harness }: ReplicaPair): ReplicaPair {
  harness.close();
  harness.disk.remove(CHECKPOINT);
  harness.removeEvidence('/data/follower-0');
  return new ReplicaPair(harness.open());
}

test('a follower that rebuilt its epochs takes the missing starts from the leader, even after restarts', () => {
  for (const restarts of [0, 2]) {
    let pair = loseEpochs(copyCompactedLog(1 << 20));
    const { harness } = pair;
    for (let i = 0; i < restarts; i++) {
      harness.close();
      pair = new ReplicaPair(harness.open());
    }
    assert.notDeepEqual(epochsOf(pair.followerLog), EPOCHS);
    pair.catchUp(pair.becomeLeader());
    assert.deepEqual(epochsOf(pair.followerLog), EPOCHS);
    harness.clock.runFor(1000);
    assert.equal(harness.disk.exists('/data/follower-0/epochs-rebuilt'), false);
    harness.crash('power');
    assert.deepEqual(epochsOf(harness.open().log('follower')), EPOCHS);
  }
});

test("a follower that rebuilt its epochs keeps those that are higher than the leader's", () => {
  const pair = new ReplicaPair();
  for (const [offset, leaderEpoch] of [1, 2, 2, 3].entries()) {
    const batch = pair.harness.batchOf(BATCH_BYTES);
    pair.harness.produce(pair.followerLog, Buffer.from(batch), { leaderEpoch });
    pair.harness.produce(pair.leaderLog, batch, { leaderEpoch: offset === 1 ? 1 : leaderEpoch });
  }
  const restarted = loseEpochs(pair);
  restarted.catchUp(restarted.becomeLeader());
  assert.deepEqual(epochsOf(restarted.followerLog).slice(0, 4), [1, 2, 2, 3]);
});

test("a follower that rebuilt its epochs drops diverged records before it takes the leader's", () => {
  const pair = new ReplicaPair();
  pair.write('both', 1, BATCH_BYTES);
  for (const leaderEpoch of [1, 3]) pair.write('follower', leaderEpoch, BATCH_BYTES);
  for (const leaderEpoch of [2, 2, 4]) pair.write('leader', leaderEpoch, BATCH_BYTES);
  const restarted = loseEpochs(pair);
  restarted.catchUp(restarted.becomeLeader());
  assert.deepEqual(contentOf(restarted.followerLog), contentOf(restarted.leaderLog));
});

test('a checkpoint that is lost before the first flush is detected too', () => {
  const { harness, leaderLog } = copyCompactedLog(1 << 20);
  leaderLog.flush(assert.ifError);
  harness.clock.runFor(100);
  harness.crash('process');
  harness.disk.remove(CHECKPOINT);
  const pair = new ReplicaPair(harness.open());
  pair.catchUp(pair.becomeLeader());
  assert.deepEqual(epochsOf(pair.followerLog), EPOCHS);
});

test('a crash before the first flush needs no comparison of epochs', () => {
  const pair = new ReplicaPair();
  pair.write('follower', 1, BATCH_BYTES);
  pair.harness.crash('process');
  const log = pair.harness.open().log('follower');
  assert.deepEqual([log.latestEpoch, log.corruption.hasRebuiltEpochs], [1, false]);
});
