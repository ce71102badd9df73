import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readAll } from '../log/testing/log-harness.ts';
import { assignOffsetAndEpoch } from '../records/batch.ts';
import { createHarness, ReplicaPair } from './testing/replica-pair.ts';

const BATCH_BYTES = 300;
const FOLLOWER_OFFSETS = [0, 1, 2, 3, 4, 5];

/** The leader has a compacted copy, in which the follower's epoch appears to last until offset 8. */
function offsetsAfterCatchUp(survivors: number[], highWatermark: number, maxBytes: number, minIsr: number) {
  const pair = new ReplicaPair(createHarness({ cleanupPolicy: ['compact'] }));
  const { harness, leaderLog, followerLog } = pair;
  for (const offset of [...FOLLOWER_OFFSETS, 8, 9]) {
    const batch = harness.batchOf(BATCH_BYTES, { key: String(offset) });
    assignOffsetAndEpoch(batch, 0, offset, offset < 8 ? 1 : 2);
    const options = { origin: 'replica', leaderEpoch: -1 } as const;
    if (offset < 8) harness.produce(followerLog, Buffer.from(batch), options);
    if (offset >= 8 || survivors.includes(offset)) harness.produce(leaderLog, batch, options);
  }
  followerLog.highWatermark = highWatermark;
  pair.catchUp(pair.becomeLeader(minIsr), maxBytes);
  return readAll(followerLog).map(({ offset }) => offset);
}

for (const [behavior, survivors, highWatermark, kept] of [
  ['drops the uncommitted batches after the last one that the leader has', [0, 2], 1, [0, 1, 2]],
  ['keeps compacted batches if the leader has its last one', [0, 5], 1, FOLLOWER_OFFSETS],
  ['keeps compacted batches below its high watermark', [0], 4, [0, 1, 2, 3]],
] as const)
  test(`a follower of a compacted log ${behavior}`, () => {
    // Below min.insync.replicas, the leader's high watermark stays at 0.
    const expected = [...kept, 8, 9];
    assert.deepEqual(offsetsAfterCatchUp([...survivors], highWatermark, BATCH_BYTES, 1), expected);
    // Below min.insync.replicas, the leader's high watermark stays at 0.
    for (const minIsr of [1, 2])
      assert.deepEqual(offsetsAfterCatchUp([...survivors], highWatermark, 1 << 20, minIsr), expected);
  });
