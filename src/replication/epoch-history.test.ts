// A follower restores the leader epochs of a lost segment from the leader's epoch cache.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { expectErrors } from '../../test/harness/error-guard.ts';
import { runSteps } from '../base/steps.ts';
import { LeaderEpochCache } from '../log/index/leader-epoch-cache.ts';
import { isHeaderEvidenceFile } from '../log/segment/header-evidence.ts';
import { LogHarness } from '../log/testing/log-harness.ts';
import { assignOffsetAndEpoch, BatchField } from '../records/batch.ts';
import { EpochHistory } from './epoch-history.ts';
import { Follower } from './follower.ts';

expectErrors('log.records_missing_between_segments');

const EPOCHS = [0, 0, 1, 1, 1, 3, 3, 5];
const LEADER_EPOCH = 7;
const RECORDS_PER_BATCH = 20;
const MAX_STEPS = 50;

/** The follower has lost batches 2 to 6 and every copy of their epochs. */
function createReplicas(latestEpoch = LEADER_EPOCH) {
  const leader = new LogHarness().open();
  const harness = new LogHarness().open();
  const batches = EPOCHS.map((leaderEpoch, i) => {
    const batch = leader.batch(RECORDS_PER_BATCH);
    assignOffsetAndEpoch(batch, 0, i * RECORDS_PER_BATCH, leaderEpoch);
    for (const replica of [leader, harness])
      replica.produce(replica.log(), Buffer.from(batch), { origin: 'replica', leaderEpoch });
    if (i === 1 || i === 6) runSteps(harness.clock, harness.log().sealActive(), assert.ifError);
    harness.clock.runFor(50);
    return batch;
  });
  leader.log().assignEpoch(latestEpoch, leader.log().logEndOffset);
  const lostSegment = harness.log().segments[1]?.file.path ?? assert.fail();
  harness.crash('process');
  harness.disk.remove(lostSegment);
  for (const { name } of harness.disk.list('/data/t-0'))
    if (name === 'leader-epoch-checkpoint' || isHeaderEvidenceFile(name))
      harness.disk.remove(`/data/t-0/${name}`);
  assert.equal(
    harness
      .open()
      .log()
      .epochOfOffset(6 * RECORDS_PER_BATCH),
    0,
  );
  return { leaderLog: leader.log(), harness, batches };
}

/** Repairs the follower's log with two batches per fetch, and returns the epoch of each batch. */
function repair({ leaderLog, harness, batches }: ReturnType<typeof createReplicas>): number[] {
  const log = harness.log();
  const follower = new Follower(log, { leaderId: 1, leaderEpoch: LEADER_EPOCH, beganInSync: false });
  const progress = { verifiedOffset: 0, replacedBatches: 0, unrecoverableRanges: new Map() };
  follower.setRepairTask({ ...progress, isComplete: false, mayLackRecords: false, onComplete: () => {} });
  const done = (errorCode: number): void => assert.equal(errorCode, 0);
  let fetches = 0;
  for (let steps = 0; follower.isRepairing; steps++) {
    assert.ok(steps < MAX_STEPS, 'the repair never completed');
    const epoch = follower.epochToConfirm;
    if (!follower.isReady) follower.prepare(done);
    else if (epoch !== null)
      follower.processEpochEnd(leaderLog.endOffsetForEpoch(epoch) ?? { epoch: -1, endOffset: -1 });
    else {
      const { fetchOffset, lastFetchedEpoch } = follower.position;
      const epochEnd = leaderLog.endOffsetForEpoch(lastFetchedEpoch);
      assert.ok(
        epochEnd?.epoch === lastFetchedEpoch && epochEnd.endOffset >= fetchOffset,
        'the fetch diverges',
      );
      const first = fetchOffset / RECORDS_PER_BATCH;
      fetches++;
      const records = Buffer.concat(batches.slice(first, first + 2));
      const highWatermark = leaderLog.logEndOffset;
      follower.processResponse({ records, highWatermark, logStartOffset: 0, divergingEpoch: null }, 0, done);
    }
    harness.clock.runFor(100);
  }
  assert.equal(fetches, 3);
  assert.equal(log.logEndOffset, leaderLog.logEndOffset);
  return EPOCHS.map((_, i) => log.epochOfOffset(i * RECORDS_PER_BATCH));
}

test('a follower restores the leader epochs of a lost segment', () => {
  assert.deepEqual(repair(createReplicas()), EPOCHS);
});

test("a follower restores leader epochs although the leader's cache lacks its current epoch", () => {
  assert.deepEqual(repair(createReplicas(5)), EPOCHS);
});

test("a follower ignores a batch's epoch if the leader's epoch cache contradicts it", () => {
  for (const batch of [2, 3, 5, 6]) {
    for (const epoch of [-1, 0, 2, 3, 5, LEADER_EPOCH, 2 ** 31 - 1]) {
      const replicas = createReplicas();
      replicas.batches[batch]?.writeInt32BE(epoch, BatchField.partitionLeaderEpoch);
      assert.deepEqual(repair(replicas), EPOCHS, `batch ${batch}, epoch ${epoch}`);
    }
  }
});

test("the lookups stop below the leader's first epoch", () => {
  const entries = [
    { epoch: 3, startOffset: 40 },
    { epoch: LEADER_EPOCH, startOffset: 60 },
  ];
  const leader = new LeaderEpochCache(entries);
  const copy = new LeaderEpochCache();
  const history = new EpochHistory(LEADER_EPOCH, copy);
  for (const epoch of [6, 2, 1]) {
    assert.equal(history.nextLookup(0), epoch);
    history.processEpochEnd(leader.endOffsetFor(epoch, 80) ?? assert.fail());
  }
  assert.equal(history.nextLookup(0), null);
  assert.deepEqual(copy.entries, entries);
});
