import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LeaderEpochCache } from '../log/index/leader-epoch-cache.ts';
import type { PartitionLog } from '../log/partition-log.ts';
import { assignOffsetAndEpoch } from '../records/batch.ts';
import { createHarness, ReplicaPair } from './testing/replica-pair.ts';

const BATCH_BYTES = 300;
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

test('a truncation waits for an append that is checkpointing its epochs', () => {
  const { harness, followerLog: log } = new ReplicaPair(createHarness({ cleanupPolicy: ['compact'] }));
  const buffer = harness.batchOf(BATCH_BYTES, { key: 'k' });
  assignOffsetAndEpoch(buffer, 0, 5, 2);
  const sourceEpochs = new LeaderEpochCache([{ epoch: 2, startOffset: 1 }]);
  harness.produce(log, harness.batchOf(BATCH_BYTES, { key: 'k' }), { leaderEpoch: 1 });
  const request = { buffer, start: 0, end: buffer.length, leaderEpoch: 2, produceVersion: 0, nowMs: 0 };
  log.append({ ...request, origin: 'replica', sourceEpochs }, ({ errorCode }) => assert.equal(errorCode, 0));
  log.truncateTo(0, assert.ifError);
  harness.clock.runFor(2000);
  assert.deepEqual([log.logEndOffset, log.latestEpoch], [0, -1]);
});
