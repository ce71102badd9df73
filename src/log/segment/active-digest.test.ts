import assert from 'node:assert/strict';
import { test } from 'node:test';
import { expectErrors } from '../../../test/harness/error-guard.ts';
import { ErrorCode } from '../../base/errors.ts';
import { assignOffsetAndEpoch } from '../../records/batch.ts';
import { repairWith } from '../testing/run-repair.ts';
import { ScriptedFollower, type Step } from '../testing/scripted-follower.ts';
import { GapEvidence } from './gap-evidence.ts';

expectErrors('log.records_missing_in_segment', 'log.records_missing_between_segments');

const STOPS = ['restart', 'process', 'power'] as const;

/** Each history leaves offset 28 after a gap. */
const HISTORIES: readonly (readonly Step[])[] = [
  [23, 28, 29],
  [23, 28, 29, 33, 34],
  [23, 28, 29, 'roll'],
  [23, 28, 'roll'],
  [23, 'restart', 28, 29],
  [23, 'process', 28, 29],
  ['restart', 23, 28, 29],
  [0, 1, 'restart', 23, 28, 29],
  [0, 1, 'restart', 'truncate 0', 23, 28, 29],
  [23, 28, 29, 30, 'restart', 'truncate 30'],
  [23, 28, 29, 35, 'roll', 'restart', 'truncate 30'],
  [23, 26, 'truncate 24', 28, 29],
  [23, 30, 'truncate 28', 28, 29],
  [23, 30, 'truncate 26', 28, 29],
];

for (const history of HISTORIES)
  test(`a batch that moves within a replicated gap is found and repaired after ${history.join(', ')}`, () => {
    for (const stop of [[], ...STOPS.map((step) => [step])]) {
      const follower = new ScriptedFollower().run(...history).assertIntact();
      follower.harness.flush(follower.harness.log());
      follower.move(28, 24).run(...stop);
      const { logEndOffset } = follower.harness.log();
      // After a power loss, the active segment ends at a corrupt batch above the recovery point.
      if (stop[0] === 'power' && history.at(-1) !== 'roll' && logEndOffset === 24)
        follower.run(...[...follower.batches.keys()].filter((offset) => offset > 24));
      else assert.deepEqual([follower.canRead(24), follower.canRead(28)], [false, false], stop[0]);
      follower.repair().assertIntact().run('restart').assertIntact();
    }
  });

test('recovery reports a moved batch without waiting for a fetch', () => {
  for (const stop of ['process', 'power'] as const) {
    const { harness } = new ScriptedFollower().run(3, 8, 12).move(8, 5).run(stop);
    assert.equal(harness.log().corruption.takeMissingOffset(), 0);
  }
});

test('a last batch that moved down does not decide the log end offset', () => {
  expectErrors('log.records_missing_at_end');
  for (const stop of STOPS) {
    const follower = new ScriptedFollower().run(3, 8).move(8, 4).run(stop);
    assert.equal(follower.harness.log().logEndOffset, 4);
    follower.run(8).assertIntact();
  }
});

test('a truncation does not adopt the offset of a moved batch', () => {
  for (const roll of [[], ['roll']] as const) {
    const follower = new ScriptedFollower()
      .run(3, 8, 12, 16, ...roll)
      .move(8, 5)
      .run('truncate 13');
    assert.ok(!follower.canRead(5));
    assert.ok(!follower.run('restart').canRead(5));
    follower.repair().assertIntact();
  }
});

test('a moved batch stays unreadable if the leader cannot replace it', () => {
  for (const last of [9, 12]) {
    const follower = new ScriptedFollower().run(3, 8, last).move(8, 5);
    repairWith(follower.harness, null);
    assert.ok(!follower.canRead(5));
    assert.ok(!follower.run('restart').canRead(5));
    follower.repair().assertIntact();
  }
});

test('a moved batch fails only nearby fetches of a large segment that was truncated and recovered', () => {
  const follower = new ScriptedFollower();
  follower.batchBytes = 400_000;
  follower
    .run(2, 4, 6, 8, 10, 12, 14, 16, 18, 20, 'truncate 17', 19, 'process', 21)
    .assertIntact()
    .move(10, 9);
  assert.deepEqual(
    [...follower.batches.keys()].filter((offset) => !follower.canRead(offset)),
    [8, 10, 12],
  );
  follower.repair().assertIntact();
});

test('a truncation leaves no stale digest if the disk is full', () => {
  for (const roll of [[], ['roll']] as const) {
    const follower = new ScriptedFollower().run(
      3,
      8,
      9,
      ...roll,
      'full disk',
      'truncate 4',
      6,
      9,
      ...roll,
      'process',
    );
    assert.equal(follower.harness.log().corruption.takeMissingOffset(), null);
    follower.assertIntact();
  }
});

test('a loss survives the removal of the evidence from a full disk', () => {
  const follower = new ScriptedFollower().run(0, 'roll', 1, 'roll', 2, 5);
  const { harness } = follower;
  harness.close();
  harness.disk.remove('/data/t-0/00000000000000000001.log');
  harness.open();
  follower.run('full disk', 'truncate 3', 'process');
  assert.ok(!follower.canRead(1));
});

test('replicated gaps do not keep a full disk from shutting down cleanly', () => {
  const { harness } = new ScriptedFollower().run(3, 8, 9, 'full disk', 'restart');
  assert.ok(harness.directories.every(({ hadCleanShutdown }) => hadCleanShutdown));
});

test('a batch that moves far does not take a valid neighbor out of the log', () => {
  for (const [from, to] of [
    [8, 72],
    [8, 0],
    [16, 80],
  ] as const)
    for (const stop of ['restart', 'process'] as const) {
      const follower = new ScriptedFollower().run(3, 8, 12, 16, 17).move(from, to).run(stop);
      assert.deepEqual(
        [...follower.batches.keys()].filter((offset) => !follower.canRead(offset)),
        [from],
      );
    }
});

test('a tail gap stays legal if a crash undoes the deletion of its segment', () => {
  const follower = new ScriptedFollower().run(3, 8, 'truncate 6', 'roll', 6, 7);
  const { harness } = follower;
  const clearFault = harness.disk.faults.add({ pathPrefix: '/data/log-start-offset', code: 'EMFILE' });
  harness.log().highWatermark = 7;
  harness.log().advanceLogStart(7);
  harness.clock.runFor(50);
  clearFault();
  follower.run('process');
  assert.equal(harness.log().corruption.takeMissingOffset(), null);
  follower.assertIntact();
});

test('a truncation inside a batch is not taken for a loss if the disk is full', () => {
  const follower = new ScriptedFollower().run(0, 'roll', 1);
  const { harness } = follower;
  harness.produce(harness.log(), harness.batch(3));
  follower.run('full disk', 'truncate 3', 'roll', 3, 'process');
  assert.equal(harness.log().corruption.takeMissingOffset(), null);
  follower.assertIntact();
});

test('a digest that is ahead of the batches after a crash still covers the flushed ones', () => {
  const follower = new ScriptedFollower().run(3, 8, 12, 16).move(8, 5);
  follower.harness.log().segments[0]?.file.truncate(300);
  follower.batches.delete(16);
  assert.ok(!follower.run('process').canRead(5));
  follower.repair().assertIntact();
});

test('a crash during a truncation does not adopt the offset of a moved batch', () => {
  for (const roll of [[], ['roll']] as const) {
    const follower = new ScriptedFollower().run(3, 8, 12, 16, 20, ...roll).move(8, 5);
    const log = follower.harness.log();
    // Stalls the truncation after the file is cut.
    const clearFault = follower.harness.disk.faults.add({
      operation: 'flushDirectory',
      matches: () => log.logEndOffset === 13,
      code: 'EMFILE',
    });
    log.truncateTo(13, assert.ifError);
    follower.harness.clock.runFor(50);
    clearFault();
    assert.ok(!follower.run('process').canRead(5));
    follower.run('truncate 13').repair().assertIntact();
  }
});

test('a loss that nothing has read yet survives the removal of the evidence from a full disk', () => {
  const follower = new ScriptedFollower().run(0, 1, 'roll', 2, 5);
  const { harness } = follower;
  harness.close();
  const file = harness.disk.open('/data/t-0/00000000000000000000.log', 'read-write');
  file.truncate(100);
  file.close();
  harness.open();
  follower.run('full disk', 'truncate 3');
  // The time index would show the loss too.
  harness.disk.remove('/data/t-0/00000000000000000000.timeindex');
  assert.ok(!follower.run('process').canRead(1));
});

test('a truncation keeps the evidence while file descriptors are exhausted', () => {
  const follower = new ScriptedFollower().run(3, 8, 12, 'roll', 16, 20).move(8, 5);
  const clearFault = follower.harness.disk.faults.add({
    matches: (path) => path.includes('gap-evidence.deleted.'),
    code: 'EMFILE',
  });
  follower.run('truncate 17');
  clearFault();
  assert.ok(!follower.run('process').canRead(5));
});

test('a last batch that moved down is found after a clean shutdown although no index has it', () => {
  expectErrors('log.records_missing_at_end');
  const follower = new ScriptedFollower().run(3);
  const { harness } = follower;
  const batch = harness.batchOf(100, { key: '8', timestampMs: 1 });
  assignOffsetAndEpoch(batch, 0, 8, 0);
  follower.batches.set(8, batch);
  harness.produce(harness.log(), batch, { origin: 'replica' });
  follower.move(8, 4).run('restart');
  assert.equal(harness.log().logEndOffset, 4);
});

test('recovery does not salvage a batch that contradicts the end of the digest', () => {
  const { harness } = new ScriptedFollower().run(3, 8, 12, 16).move(8, 0).move(16, 14).run('process');
  assert.equal(harness.log().logEndOffset, 13);
});

test('a truncation inside a batch starts a gap that the digest covers', () => {
  const follower = new ScriptedFollower().run(2, 3);
  follower.harness.produce(follower.harness.log(), follower.harness.batch(3));
  follower.run('truncate 6', 6, 9).assertIntact().run('process').assertIntact();
});

test('a truncation does not lose a first batch that has moved past the truncation offset', () => {
  const follower = new ScriptedFollower().run(3, 8).move(3, 5).run('truncate 4');
  assert.ok(!follower.canRead(3));
  follower.repair().assertIntact();
});

test('a flush that completes after a roll or a mismatch does not change the flushed mark', () => {
  const segment = { baseOffset: 0, sizeBytes: 200, gapDigest: 7, digestMarks: null };
  for (const isRoll of [false, true]) {
    const gaps = new GapEvidence();
    gaps.setActiveDigest(segment, 9);
    gaps.onFlushStarted();
    if (isRoll) gaps.onRolled(segment, 9);
    else gaps.markMismatch(segment, 100, 4);
    const { flushedMark } = gaps;
    gaps.onFlushSucceeded();
    assert.equal(gaps.flushedMark, flushedMark);
  }
});

test('the batches after one with a corrupt base offset stay readable, so that followers can catch up', () => {
  const follower = new ScriptedFollower().run(0, 1, 2, 3, 'roll', 4, 'restart').move(1, 90);
  assert.deepEqual(
    [1, 2, 3].map((offset) => follower.canRead(offset)),
    [false, true, true],
  );
});

test('a batch that moves onto its predecessor is not served in its place', () => {
  const follower = new ScriptedFollower().run(3, 8, 12, 16, 'roll', 17, 'restart').move(12, 6);
  assert.ok(!follower.canRead(6));
});

test('a segment that a repair has emptied can be truncated', () => {
  const follower = new ScriptedFollower().run(0, 'roll', 3, 'roll', 4).move(3, 90);
  follower.batches.delete(3);
  follower.repair().run('truncate 1', 2).assertIntact();
});

test('a truncation does not make the place of a moved batch a legal gap', () => {
  const follower = new ScriptedFollower().run(3, 8, 'roll', 9).move(3, 0).run('restart', 'truncate 4');
  assert.ok(!follower.canRead(3));
  follower.repair().assertIntact();
});

test('a batch that moves across the log start offset is repaired', () => {
  const follower = new ScriptedFollower().run(0, 6, 7, 12, 16, 'roll', 17);
  follower.harness.log().advanceLogStart(9);
  follower.move(6, 90).run('restart').repair();
  assert.ok(follower.canRead(9));
});

test('a second power loss does not bring back a moved batch that recovery removed', () => {
  for (let seed = 0; seed < 8; seed++) {
    const follower = new ScriptedFollower(seed).run(4, 5, 'restart').move(4, 0);
    for (let i = 0; i < 2; i++) {
      follower.harness.crash('power');
      follower.harness.open().log();
    }
    follower.repair().assertIntact();
  }
});

test('a timestamp lookup does not skip the batches that another one has moved past', () => {
  const follower = new ScriptedFollower().run(0, 3);
  const { harness } = follower;
  const timestampMs = Math.floor(harness.clock.wallMs());
  follower.run(4, 7, 8, 'restart').move(3, 6);
  const errors: ErrorCode[] = [];
  harness.log().offsetForTimestamp(timestampMs, (errorCode) => errors.push(errorCode));
  harness.clock.runFor(50);
  assert.deepEqual(errors, [ErrorCode.KAFKA_STORAGE_ERROR]);
});

test('a timestamp lookup does not return the offset that a batch has moved to', () => {
  for (const to of [1, 5, 7, 8]) {
    const follower = new ScriptedFollower().run(0);
    const { harness } = follower;
    const timestampMs = Math.floor(harness.clock.wallMs());
    follower.run(3, 7, 8, 12, 'restart').move(3, to);
    harness.disk.evict();
    const errors: ErrorCode[] = [];
    harness.log().offsetForTimestamp(timestampMs, (errorCode) => errors.push(errorCode));
    harness.clock.runFor(50);
    assert.deepEqual(errors, [ErrorCode.KAFKA_STORAGE_ERROR]);
  }
});

test('a timestamp lookup does not end at a batch that has moved to the end of the log', () => {
  const follower = new ScriptedFollower();
  const { harness } = follower;
  follower.batchBytes = 5000;
  follower.run(0, 1);
  const timestampMs = Math.floor(harness.clock.wallMs());
  follower.run(2, 3, 4, 'restart').move(1, 4);
  const errors: ErrorCode[] = [];
  harness.log().offsetForTimestamp(timestampMs, (errorCode) => errors.push(errorCode));
  harness.clock.runFor(50);
  assert.deepEqual(errors, [ErrorCode.KAFKA_STORAGE_ERROR]);
});
