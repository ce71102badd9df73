// A leader cannot supply the batches below its log start offset.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { expectErrors } from '../../../test/harness/error-guard.ts';
import { runSteps } from '../../base/steps.ts';
import { BatchField } from '../../records/batch.ts';
import { ScriptedFollower, type Step } from '../testing/scripted-follower.ts';

expectErrors(
  'index.rebuild_failed',
  'log.records_missing_in_segment',
  'log.records_missing_between_segments',
);

test('a repair removes a corrupt header below the log start offset, which later lookups would meet', () => {
  const follower = new ScriptedFollower();
  const { harness } = follower;
  for (const offset of [0, 4, 8]) follower.replicate(offset, harness.batch(harness.records(4, 3000)));
  harness.log().highWatermark = 12;
  harness.log().advanceLogStart(4);
  assert.equal(follower.move(0, 90).canRead(5), false);
  assert.ok(
    follower
      .repair()
      .fetch(5)
      ?.batch.equals(follower.batches.get(4) ?? assert.fail()),
  );
});

/** Commits a transaction at offset 3, and deletes the records below offset 5. */
function withDeletedCommit(...afterFirstBatch: Step[]): ScriptedFollower {
  const follower = new ScriptedFollower();
  const { harness } = follower;
  follower.replicate(
    0,
    harness.batch(1, { producerId: 1, producerEpoch: 0, baseSequence: 0, transactional: true }),
  );
  follower
    .run(...afterFirstBatch, 1, 2)
    .replicate(3, follower.marker('COMMIT'))
    .run(4, 5, 6, 7);
  harness.log().highWatermark = 7;
  harness.log().advanceLogStart(5);
  harness.log().saveLogStart(assert.ifError);
  return follower;
}

function assertNoOpenTransaction(follower: ScriptedFollower): void {
  for (const step of ['process', 'truncate 7'] as const) {
    const log = follower.run(step).catchUp().harness.log();
    log.highWatermark = log.logEndOffset;
    assert.equal(log.lastStableOffset, log.logEndOffset, step);
  }
}

test('a repair that drops a deleted marker does not reopen a transaction from an earlier segment', () => {
  assertNoOpenTransaction(withDeletedCommit('roll').move(2, 90).repair());
});

test('a repair of a range that spans the log start offset keeps no batch without its marker', () => {
  assertNoOpenTransaction(withDeletedCommit().move(2, 90).run('truncate 7').repair());
});

function withCorruptDeletedCommit(): ScriptedFollower {
  return withDeletedCommit().corrupt(3, BatchField.crc, 0xee);
}

function reportedOffsets({ harness }: ScriptedFollower): number[] {
  const offsets: number[] = [];
  harness.manager?.onCorruption(({ offset }) => offsets.push(offset));
  return offsets;
}

function removeSnapshots({ harness: { disk } }: ScriptedFollower): void {
  for (const { name } of disk.list('/data/t-0'))
    if (name.endsWith('.snapshot')) disk.remove(`/data/t-0/${name}`);
}

test('a truncation reports a corrupt deleted marker, so that a repair ends its transaction', () => {
  const follower = withCorruptDeletedCommit();
  // Truncating a producer's batch forces a replay.
  follower.replicate(8, follower.harness.batch(1, { producerId: 2, producerEpoch: 0, baseSequence: 0 }));
  const reported = reportedOffsets(follower);
  follower.run('truncate 8');
  assert.deepEqual(reported, [5]);
  assertNoOpenTransaction(follower.repair());
});

test('a startup without snapshots reports a corrupt deleted marker', () => {
  const follower = withCorruptDeletedCommit();
  follower.harness.close();
  removeSnapshots(follower);
  assert.equal(follower.harness.open().log().corruption.takeMissingOffset(), 5);
  assertNoOpenTransaction(follower.repair());
});

/** Rebuilds the snapshot at the end of the log for tiering, and returns the error. */
function rebuildSnapshot(follower: ScriptedFollower): unknown {
  const { harness } = follower.run('roll');
  removeSnapshots(follower);
  let outcome: unknown;
  runSteps(harness.clock, harness.log().tier.secureProducerState(8), (error) => (outcome = error));
  harness.clock.runFor(1000);
  return outcome;
}

test('a corrupt deleted batch that leaves no transaction open does not block tiering', () => {
  assert.equal(rebuildSnapshot(withDeletedCommit().corrupt(0, BatchField.crc, 0xee)), null);
});

test('a lost snapshot is not rebuilt for tiering past a corrupt deleted marker', () => {
  const follower = withCorruptDeletedCommit();
  const reported = reportedOffsets(follower);
  assert.match(String(rebuildSnapshot(follower)), /the batch at offset 3 is corrupt/);
  assert.deepEqual(reported, [5]);
});

test('a harmless corrupt deleted batch does not hide a later corrupt batch from tiering', () => {
  const follower = withCorruptDeletedCommit().move(1, 90);
  assert.match(String(rebuildSnapshot(follower)), /the batch at offset 3 is corrupt/);
});

/** Loses and repairs the segment with the log start offset and a commit. The next one has an abort. */
function withRestoredFirstSegment(logStartOffset: number): ScriptedFollower {
  const follower = new ScriptedFollower();
  const { harness } = follower;
  Object.assign(harness.config, { cleanupPolicy: ['delete'] });
  follower.run('restart');
  const data = (baseSequence: number, count: number) =>
    harness.batch(count, { producerId: 1, producerEpoch: 0, baseSequence, transactional: true });
  follower.replicate(0, data(0, 1)).run('roll', 1).replicate(2, data(1, 2));
  follower.replicate(4, follower.marker('COMMIT')).run('roll');
  follower.replicate(5, data(3, 1)).replicate(6, follower.marker('ABORT')).run(7);
  harness.log().highWatermark = 8;
  harness.log().advanceLogStart(logStartOffset);
  harness.log().saveLogStart(assert.ifError);
  harness.clock.runFor(70_000);
  harness.crash('process');
  harness.disk.remove('/data/t-0/00000000000000000001.log');
  harness.open();
  return follower.repair();
}

test('restoring the segment that contains the log start offset corrects the later aborts', () => {
  assert.deepEqual(withRestoredFirstSegment(2).fetch(2)?.aborted, []);
});

test('restoring a batch that spans the log start offset does not lower that offset', () => {
  assert.equal(withRestoredFirstSegment(3).run('restart').harness.log().logStartOffset, 3);
});
