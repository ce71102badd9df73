// A follower builds its epoch cache from the headers that it fetches, and no CRC covers their epochs.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { PartitionLog } from '../log/partition-log.ts';
import { readAll } from '../log/testing/log-harness.ts';
import { BatchField } from '../records/batch.ts';
import { contentOf, createHarness, ReplicaPair } from './testing/replica-pair.ts';

const EPOCHS = [1, 1, 2, 2, 4, 4, 4, 6];
const BATCH_BYTES = 300;

/** Overwrites a header as the device would, so that the next read reloads it. */
function corruptEpoch({ harness, leaderLog }: ReplicaPair, batch: number, epoch: number): void {
  const file = harness.disk.open(leaderLog.segments[0]?.file.path ?? assert.fail(), 'read-write');
  file.write(batch * BATCH_BYTES + BatchField.partitionLeaderEpoch + 3, Buffer.of(epoch));
  file.close();
  harness.disk.evict();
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
            const pair = new ReplicaPair(createHarness({ cleanupPolicy: [policy] }));
            for (const leaderEpoch of EPOCHS) pair.write('leader', leaderEpoch, BATCH_BYTES);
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

test('a leader keeps adjacent headers that contradict its epoch cache, which may be the one that is wrong', () => {
  for (const maxBytes of [BATCH_BYTES, 1 << 20]) {
    const pair = new ReplicaPair();
    for (const leaderEpoch of EPOCHS) pair.write('leader', leaderEpoch, BATCH_BYTES);
    for (const batch of [4, 5]) corruptEpoch(pair, batch, 3);
    const stored = bytesOf(pair, pair.leaderLog);
    for (const offset of EPOCHS.keys()) {
      const options = { maxBytes, upperBoundOffset: EPOCHS.length, minOneBatch: true };
      pair.leaderLog.read(offset, { ...options, checkOffsets: 'untrusted' }).range?.release();
      pair.harness.disk.evict();
    }
    assert.deepEqual(bytesOf(pair, pair.leaderLog), stored);
  }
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
