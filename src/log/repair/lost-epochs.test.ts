// Recovery cannot see the leader epochs that start in a lost, unflushed segment, so a repair restores them.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { expectErrors } from '../../../test/harness/error-guard.ts';
import { ScriptedFollower } from '../testing/scripted-follower.ts';

expectErrors('log.records_missing_between_segments');

const EPOCHS = [0, 0, 1, 2, 2, 2];

/** Loses offsets 1 to 4, and checkpoints the epochs without those that start there. */
function withLostEpochs(logStartOffset: number): ScriptedFollower {
  const follower = new ScriptedFollower();
  const { harness } = follower;
  Object.assign(harness.config, { cleanupPolicy: ['delete'] });
  follower.run('restart');
  for (const [offset, epoch] of EPOCHS.entries()) {
    follower.replicate(offset, harness.batch(1), epoch);
    if ([0, 3, 4].includes(offset)) follower.run('roll');
  }
  harness.log().highWatermark = EPOCHS.length;
  harness.log().advanceLogStart(logStartOffset);
  harness.log().saveLogStart(assert.ifError);
  harness.clock.runFor(500);
  harness.crash('process');
  for (const offset of [1, 4]) harness.disk.remove(`/data/t-0/0000000000000000000${offset}.log`);
  harness.open();
  follower.run('restart');
  assert.equal(harness.log().epochOfOffset(4), 0);
  return follower;
}

function epochsFromLogStart({ harness }: ScriptedFollower): number[] {
  const log = harness.log();
  return EPOCHS.map((_, offset) => log.epochOfOffset(offset)).slice(log.logStartOffset);
}

test('a repair restores the leader epoch at the log start offset', () => {
  for (const offset of [2, 3])
    assert.deepEqual(epochsFromLogStart(withLostEpochs(offset).repair()), EPOCHS.slice(offset));
});

test('restored leader epochs survive a crash before the next flush', () => {
  for (const crash of ['process', 'power'] as const)
    assert.deepEqual(epochsFromLogStart(withLostEpochs(0).repair().run(crash)), EPOCHS, crash);
});
