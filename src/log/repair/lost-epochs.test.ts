// Leader epochs that start in lost, unflushed batches. A repair restores those that recovery cannot.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SSD_LATENCY } from '../../../sim/virtual/disk.ts';
import { expectErrors } from '../../../test/harness/error-guard.ts';
import { BatchField } from '../../records/batch.ts';
import { isHeaderEvidenceFile } from '../segment/header-evidence.ts';
import { ScriptedFollower } from '../testing/scripted-follower.ts';

expectErrors('log.records_missing_between_segments');

const EPOCHS = [0, 0, 1, 2, 2, 2];
const pathOf = (offset: number) => `/data/t-0/0000000000000000000${offset}.log`;

/** Loses offsets 2 to 4 in a crash, as two segments or as the tail of one. */
function crashWithLoss(loss: 'segments' | 'tail'): ScriptedFollower {
  const follower = new ScriptedFollower(1, { latency: SSD_LATENCY });
  const { harness } = follower;
  Object.assign(harness.config, { cleanupPolicy: ['delete'] });
  follower.run('restart');
  for (const [offset, epoch] of EPOCHS.entries()) {
    follower.replicate(offset, harness.batch(1), epoch);
    if ((loss === 'segments' ? [1, 3, 4] : [4]).includes(offset)) follower.run('roll');
  }
  harness.log().highWatermark = EPOCHS.length;
  harness.clock.runFor(500);
  harness.crash('process');
  if (loss === 'segments') for (const offset of [2, 4]) harness.disk.remove(pathOf(offset));
  else loseTail(follower);
  return follower;
}

function loseTail({ harness }: ScriptedFollower): void {
  const file = harness.disk.open(pathOf(0), 'open-or-create');
  file.truncate(2 * harness.batch(1).length);
  file.close();
}

function removeEpochCopies({ harness }: ScriptedFollower): void {
  for (const { name } of harness.disk.list('/data/t-0'))
    if (name === 'leader-epoch-checkpoint' || isHeaderEvidenceFile(name))
      harness.disk.remove(`/data/t-0/${name}`);
}

/** Also loses the other copies of the epochs, and then checkpoints the wrong ones. */
function withLostEpochs(logStartOffset: number, loss: 'segments' | 'tail' = 'segments'): ScriptedFollower {
  const follower = crashWithLoss(loss);
  const { harness } = follower;
  removeEpochCopies(follower);
  harness.open();
  harness.log().highWatermark = EPOCHS.length;
  harness.log().advanceLogStart(logStartOffset);
  harness.log().saveLogStart(assert.ifError);
  follower.run('restart');
  assert.equal(harness.log().epochOfOffset(4), 0);
  return follower;
}

function corruptLeaderEpoch({ batches }: ScriptedFollower, offset: number, epoch: number): void {
  (batches.get(offset) ?? assert.fail()).writeInt32BE(epoch, BatchField.partitionLeaderEpoch);
}

function epochsFromLogStart({ harness }: ScriptedFollower): number[] {
  const log = harness.log();
  return EPOCHS.map((_, offset) => log.epochOfOffset(offset)).slice(log.logStartOffset);
}

test('recovery keeps the recorded leader epochs of lost batches', () => {
  for (const loss of ['tail', 'segments'] as const) {
    const follower = crashWithLoss(loss);
    follower.harness.open();
    assert.deepEqual(epochsFromLogStart(follower), EPOCHS, loss);
  }
});

test('a repair restores the leader epoch at the log start offset', () => {
  for (const offset of [2, 3])
    assert.deepEqual(epochsFromLogStart(withLostEpochs(offset).repair()), EPOCHS.slice(offset));
});

test('restored leader epochs survive a crash before the next flush', () => {
  for (const crash of ['process', 'power'] as const)
    assert.deepEqual(epochsFromLogStart(withLostEpochs(0).repair().run(crash)), EPOCHS, crash);
});

test('a repair that replaces a whole segment restores the leader epochs of its lost tail', () => {
  // A corrupt batch below the log start offset is dropped by replacing the segment.
  const withCorruptByte = (position: number) => withLostEpochs(1, 'tail').corrupt(0, position, 0x7b);
  for (const follower of [
    withCorruptByte(70),
    withCorruptByte(BatchField.batchLength),
    withCorruptByte(70).corrupt(1, BatchField.batchLength, 0x7b),
    withCorruptByte(70).move(1, 3),
    withCorruptByte(70).corrupt(1, BatchField.lastOffsetDelta + 3, 3),
  ])
    assert.deepEqual(epochsFromLogStart(follower.repair()), EPOCHS.slice(1));
});

function withAllBatchesLost(): ScriptedFollower {
  const follower = new ScriptedFollower();
  const { harness } = follower;
  for (const [offset, epoch] of EPOCHS.entries()) follower.replicate(offset, harness.batch(1), epoch);
  follower.run('roll');
  harness.close();
  harness.disk.remove(pathOf(0));
  removeEpochCopies(follower);
  harness.open();
  assert.equal(harness.log().latestEpoch, -1);
  return follower;
}

test('a repair restores the leader epochs of a log that has lost all its batches', () => {
  assert.deepEqual(epochsFromLogStart(withAllBatchesLost().repair()), EPOCHS);
});

test("a log that has lost all its batches does not take a corrupt epoch from the leader's copy", () => {
  const follower = withAllBatchesLost();
  corruptLeaderEpoch(follower, 4, 3);
  assert.deepEqual(epochsFromLogStart(follower.repair()), EPOCHS);
});

/** Corrupts a batch below the log start offset, so that a repair replaces the whole first segment. */
function withCorruptFirstBatch(epochs: readonly number[]): ScriptedFollower {
  const follower = new ScriptedFollower();
  const { harness } = follower;
  for (const [offset, epoch] of epochs.entries()) {
    follower.replicate(offset, harness.batch(1), epoch);
    if (offset === 4) follower.run('roll');
  }
  harness.log().highWatermark = 6;
  harness.log().advanceLogStart(1);
  harness.log().saveLogStart(assert.ifError);
  return follower.run('restart').corrupt(0, 70, 0x7b);
}

test('a repair that replaces a whole segment keeps the epochs of an imported log, which may decrease', () => {
  for (const hasLostTail of [false, true]) {
    const follower = withCorruptFirstBatch([1, 1, 3, 1, 1, 3]);
    const { harness } = follower;
    if (hasLostTail) {
      harness.close();
      loseTail(follower);
      harness.open();
    }
    assert.deepEqual(epochsFromLogStart(follower.repair()), [1, 1, 1, 1, 3]);
  }
});

test("a corrupt epoch in the leader's copy does not replace that of a local batch", () => {
  const create = () => withCorruptFirstBatch([1, 1, 1, 1, 1, 3]);
  for (const follower of [create(), create().move(1, 3), create().corrupt(1, BatchField.batchLength, 0x7b)]) {
    corruptLeaderEpoch(follower, 2, 3);
    assert.deepEqual(epochsFromLogStart(follower.repair()), [1, 1, 1, 1, 3]);
  }
});

test('recovery corrects the epoch of a last batch that follows several lost segments', () => {
  const follower = new ScriptedFollower();
  const { harness } = follower;
  Object.assign(harness.config, { cleanupPolicy: ['delete'] });
  follower.run('restart');
  for (const [offset, epoch] of [1, 3, 3, 3, 4].entries()) {
    follower.replicate(offset, harness.batch(1), epoch);
    harness.log().highWatermark = offset + 1;
    if (offset === 2) harness.flush(harness.log());
    // Long enough to checkpoint the recovery point.
    if (offset === 2) harness.clock.runFor(70_000);
    if (offset < 4) follower.run('roll');
  }
  follower.corrupt(4, BatchField.partitionLeaderEpoch + 3, 2);
  harness.crash('process');
  for (const offset of [1, 2, 3]) harness.disk.remove(pathOf(offset));
  const log = harness.open().log();
  assert.deepEqual([log.logEndOffset, log.latestEpoch], [5, 4]);
});

test('a repair replaces a segment whose last index entry has a negative position', () => {
  const follower = new ScriptedFollower();
  follower.batchBytes = 5000;
  const { harness } = follower.run(0, 1, 2, 'roll', 3, 'restart');
  const index = harness.disk.open(pathOf(0).replace('.log', '.index'), 'read-write');
  index.write(index.sizeBytes - 4, Buffer.of(0x80));
  index.close();
  follower.corrupt(1, 70, 0x7b).repair().assertIntact();
});

test('a repair ends if its log is deleted at any point', () => {
  for (let steps = 0, wasComplete = false; !wasComplete; steps++) {
    const { harness, batches, leaderEpochs } = withLostEpochs(0);
    const repair = harness.log().corruption.repairFrom(0, new Map());
    repair.advance((errorCode) => assert.equal(errorCode, 0));
    harness.clock.runFor(1000);
    let hasEnded = false;
    repair.leaderEpochs.replace(leaderEpochs.entries);
    repair.applyLeaderBatches(Buffer.concat([...batches.values()].slice(2)), () => (hasEnded = true));
    let remaining = steps;
    harness.clock.runUntilTrue(() => hasEnded || remaining-- === 0);
    wasComplete = hasEnded;
    (harness.manager ?? assert.fail()).delete('t', 0);
    harness.clock.runFor(1000);
    assert.ok(hasEnded, `deleted after ${steps} steps`);
  }
});
