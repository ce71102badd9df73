// A leader cannot supply the batches below its log start offset.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { expectErrors } from '../../../test/harness/error-guard.ts';
import { ScriptedFollower, type Step } from '../testing/scripted-follower.ts';

expectErrors('index.rebuild_failed', 'log.records_missing_in_segment');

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
