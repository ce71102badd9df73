// A truncation near a corrupt batch header must leave the loss for a repair to find.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { expectErrors } from '../../../test/harness/error-guard.ts';
import { assignOffsetAndEpoch, BatchField } from '../../records/batch.ts';
import { ScriptedFollower } from '../testing/scripted-follower.ts';
import { BatchScanner } from './batch-scanner.ts';
import { MARK_SPAN_BYTES } from './gap-digests.ts';

expectErrors(
  'index.rebuild_failed',
  'log.records_missing_in_segment',
  'log.records_missing_between_segments',
  'log.records_missing_at_end',
);

const SPARSE = [1, 3, 5, 7];
const DENSE = [0, 1, 2, 3, 4, 5, 6];

test('later gaps do not hide the records that were removed with a corrupt batch', () => {
  for (const history of [SPARSE, DENSE])
    for (const later of [[12], [6, 'roll', 12], [12, 'restart'], [12, 'process'], [12, 'power']] as const) {
      const follower = new ScriptedFollower()
        .run(...history)
        .move(5, 90)
        .run('truncate 6', ...later);
      // Without a digest, recovery takes the gap for an unflushed tail, so replication resumes there.
      if (later[1] === 'power' && history === DENSE) {
        assert.equal(follower.harness.log().logEndOffset, 5);
        follower.run(5, 12);
      } else assert.ok(!follower.canRead(5), later.join());
      follower.repair().assertIntact();
    }
});

test('the valid batches between a corrupt header and the truncation offset are kept', () => {
  for (const [position, value] of [
    [BatchField.baseOffset + 7, 0],
    [BatchField.baseOffset + 7, 2],
    [BatchField.baseOffset + 7, 90],
    [BatchField.batchLength + 2, 0x70],
    [BatchField.batchLength + 3, 70],
    [BatchField.magic, 9],
    [BatchField.lastOffsetDelta + 3, 1],
    [BatchField.lastOffsetDelta + 3, 3],
    [BatchField.lastOffsetDelta + 3, 9],
  ] as const) {
    const follower = new ScriptedFollower()
      .run(...DENSE)
      .corrupt(1, position, value)
      .run('truncate 5');
    assert.deepEqual(follower.storedOffsets(), [0, 2, 3, 4], `byte ${position} = ${value}`);
    assert.ok(follower.run(5).canRead(5));
    follower.repair().assertIntact();
  }
});

test('a moved batch is not kept without the one that it overlaps', () => {
  const follower = new ScriptedFollower()
    .run(...SPARSE)
    .move(3, 5)
    .run('truncate 6');
  assert.deepEqual([follower.canRead(3), follower.canRead(5)], [false, false]);
  follower.run('roll', 12).repair().assertIntact();
});

test('a marker that has moved below the truncation offset does not end a transaction', () => {
  const follower = new ScriptedFollower();
  const producer = { producerId: 1, producerEpoch: 0, baseSequence: 0, transactional: true };
  follower.replicate(0, follower.harness.batch(1, producer)).run(5).replicate(9, follower.marker('ABORT'));
  follower.move(9, 5).run('truncate 6');
  follower.harness.log().highWatermark = 6;
  assert.equal(follower.harness.log().lastStableOffset, 0);
});

test('a second truncation below the loss lets the segment take appends again', () => {
  const follower = new ScriptedFollower()
    .run(...DENSE)
    .move(3, 90)
    .run('truncate 6', 'truncate 0', 0, 1);
  assert.equal(follower.assertIntact().harness.log().segments.length, 1);
});

test('a corrupt last offset delta does not pass for a batch that contains the truncation offset', () => {
  new ScriptedFollower()
    .run(...DENSE)
    .corrupt(1, BatchField.lastOffsetDelta + 3, 4)
    .run('truncate 5', 5)
    .repair()
    .assertIntact();
});

test('a corrupt length does not extend a legal tail gap', () => {
  const follower = new ScriptedFollower().run(0, 1, 2, 7, 'truncate 6', 'roll', 6);
  follower
    .corrupt(1, BatchField.batchLength + 1, 1)
    .run('truncate 3', 3)
    .repair()
    .assertIntact();
});

test('a batch that has moved past the truncation offset is found beyond the last digest mark', () => {
  for (const roll of [[], ['roll']] as const)
    for (const offset of [2, 3]) {
      const follower = new ScriptedFollower();
      follower.replicate(1, follower.harness.batchOf(MARK_SPAN_BYTES + 100, { key: '1' }));
      follower.run(offset, 7, 9, ...roll).move(offset, 5);
      follower
        .run(`truncate ${offset + 1}`, 12)
        .repair()
        .assertIntact();
    }
});

test('a batch that has moved down does not leave a legal gap at the cut', () => {
  for (const history of [
    [6, 7, 8],
    [6, 12, 'truncate 7', 7],
  ] as const) {
    const follower = new ScriptedFollower()
      .run(...history)
      .move(6, 1)
      .run('truncate 7', 'roll', 7);
    assert.equal(follower.canRead(6), false);
    follower.repair().assertIntact();
  }
});

test('an indexed batch that has moved down is not read in place of its predecessor', () => {
  const follower = new ScriptedFollower();
  follower.batchBytes = 10_000;
  follower.run(...DENSE, 'restart').move(1, 0);
  assert.ok(follower.fetch(0)?.batch.equals(follower.batches.get(0) ?? assert.fail()));
});

test('a kept batch whose corrupt header hides later offsets does not leave a legal gap at the cut', () => {
  // The corrupt length is 256 bytes too long, and so covers the batch at offset 4.
  for (const [position, value] of [
    [BatchField.lastOffsetDelta + 3, 0],
    [BatchField.batchLength + 2, 1],
  ] as const) {
    const follower = new ScriptedFollower().run(0);
    const isLength = value === 1;
    follower.replicate(1, follower.harness.batch(isLength ? 3 : 4));
    follower.batchBytes = 256;
    follower
      .run(...(isLength ? [4] : []), 5, 6)
      .corrupt(1, position, value)
      .run('truncate 5', 'roll', 5);
    assert.equal(follower.canRead(4), false);
    follower.repair().assertIntact();
  }
});

test('a batch that has moved to a fetch offset within it is not served there', () => {
  const follower = new ScriptedFollower().run(0, 1, 2, 3);
  follower.replicate(4, follower.harness.batch(4)).run(8, 9).move(4, 6);
  assert.equal(follower.canRead(6), false);
});

test('a lookup in a gap starts at an index entry that covers several batches, as in Kafka 3', (t) => {
  const follower = new ScriptedFollower();
  const { harness } = follower;
  const offsets = Array.from({ length: 100 }, (_, i) => 10 * i);
  for (const offset of offsets) follower.replicate(offset, harness.batch(4));
  follower.run('roll', 1000);
  harness.close();
  // Each entry has the position of one batch and an offset within the next.
  const index = Buffer.alloc(8 * 49);
  const segment = harness.disk.readFile('/data/t-0/00000000000000000000.log');
  for (let i = 1; i < 50; i++) {
    index.writeInt32BE(20 * i + 11, 8 * i - 8);
    index.writeInt32BE(segment.indexOf(follower.batches.get(20 * i) ?? assert.fail()), 8 * i - 4);
  }
  harness.disk.replaceFile('/data/t-0/00000000000000000000.index', index, assert.ifError);
  harness.clock.runFor(100);
  const log = harness.open().log();
  const next = t.mock.method(BatchScanner.prototype, 'next');
  const { range } = log.read(975, { maxBytes: 1, upperBoundOffset: 1001, minOneBatch: true });
  range?.release();
  assert.equal(range?.position, index.readInt32BE(8 * 49 - 4));
  assert.ok(next.mock.callCount() < 20, `${next.mock.callCount()} headers were read`);
});

test('a replica that restarts cleanly right after the loss knows that it lacks records', () => {
  const follower = new ScriptedFollower()
    .run(...DENSE)
    .move(5, 90)
    .run('truncate 6', 'restart', 'restart');
  const log = follower.harness.log();
  assert.deepEqual([log.logEndOffset, log.corruption.hasLostRecords], [5, true]);
  follower.catchUp().assertIntact();
});

/** Whether a transaction that ends with `first` reads as aborted after the next one ends the other way. */
function twoTransactions(
  first: 'ABORT' | 'COMMIT',
  damage: (follower: ScriptedFollower) => void,
  batchBytes = 100,
) {
  const follower = new ScriptedFollower();
  follower.batchBytes = batchBytes;
  const { harness } = follower;
  const data = (baseSequence: number) =>
    harness.batch(1, { producerId: 1, producerEpoch: 0, baseSequence, transactional: true });
  const isAborted = () =>
    follower.fetch(0)?.aborted?.some(({ firstOffset }) => firstOffset === 0) ?? 'undecided';
  damage(follower.replicate(0, data(0)).run(1, 2).replicate(3, follower.marker(first)).run(4, 5, 6));
  const { logEndOffset } = harness.log();
  follower.replicate(logEndOffset, data(1));
  follower.replicate(logEndOffset + 1, follower.marker(first === 'ABORT' ? 'COMMIT' : 'ABORT'));
  const beforeRepair = isAborted();
  follower.repair().assertIntact();
  return { beforeRepair, afterRepair: isAborted() };
}

test('a transaction whose marker was removed is undecided until the repair', () => {
  for (const first of ['ABORT', 'COMMIT'] as const)
    for (const steps of [
      ['truncate 5'],
      ['truncate 5', 'truncate 4'],
      ['truncate 5', 5, 'truncate 4'],
    ] as const)
      assert.deepEqual(
        twoTransactions(first, (follower) =>
          follower
            .move(2, 90)
            .move(3, 91)
            .run(...steps),
        ),
        { beforeRepair: 'undecided', afterRepair: first === 'ABORT' },
      );
});

test('a transaction whose marker the rebuild cannot read is undecided until the repair', () => {
  // The index entries keep the cut from meeting the corrupt batch.
  const damage = (follower: ScriptedFollower) =>
    follower
      .replicate(7, follower.marker('ABORT', 2))
      .corrupt(3, BatchField.lastOffsetDelta + 3, 1)
      .run('truncate 7');
  assert.deepEqual(twoTransactions('COMMIT', damage, 10_000), {
    beforeRepair: 'undecided',
    afterRepair: false,
  });
});

test('an aborted transaction does not read as committed while the producer state is rebuilt', () => {
  const follower = new ScriptedFollower();
  const { harness } = follower;
  follower.replicate(
    0,
    harness.batch(1, { producerId: 1, producerEpoch: 0, baseSequence: 0, transactional: true }),
  );
  // Enough batches for the rebuild to take several event loop iterations.
  for (let offset = 1; offset <= 500; offset++) follower.replicate(offset, harness.batch(1));
  follower.replicate(501, follower.marker('ABORT')).run(502).move(501, 90);
  const log = harness.log();
  const abortedCounts = new Set<number | undefined>();
  log.truncateTo(502, assert.ifError);
  harness.clock.runUntilTrue(() => {
    abortedCounts.add(follower.fetch(0)?.aborted?.length);
    return log.logEndOffset === 502 && !log.isTruncating;
  });
  assert.deepEqual([...abortedCounts], [undefined]);
});

test('a loss without transactions does not block READ_COMMITTED fetches before it', () => {
  const follower = new ScriptedFollower()
    .run(...DENSE)
    .move(3, 90)
    .run('truncate 6');
  assert.deepEqual(follower.fetch(0)?.aborted, []);
});

test('an indexed batch that has moved below an abort marker does not undo the abort', () => {
  assert.deepEqual(
    twoTransactions('ABORT', (follower) => follower.move(5, 2).run('truncate 6'), 10_000),
    { beforeRepair: true, afterRepair: true },
  );
});

test('a batch within the record value of a corrupt one is not taken for part of the log', () => {
  for (const innerOffset of [0, 2, 1000]) {
    const follower = new ScriptedFollower();
    const { harness } = follower;
    const value = harness.batch(1);
    assignOffsetAndEpoch(value, 0, innerOffset, 0);
    follower.run(0).replicate(1, harness.batch([{ key: Buffer.from('backup'), value, timestampMs: 0 }]));
    follower.run(2, 3, 4, 5).harness.log().highWatermark = 5;
    follower.run('restart').corrupt(1, BatchField.batchLength + 2, 0x70);
    assert.deepEqual(follower.run('truncate 5', 'restart').storedOffsets(), [0, 2, 3, 4]);
    follower.repair().assertIntact();
  }
});

test('a transaction that starts behind a corrupt header is undecided until the repair', () => {
  const follower = new ScriptedFollower();
  const producer = { producerId: 1, producerEpoch: 0, baseSequence: 0, transactional: true };
  follower.run(0).replicate(1, follower.harness.batch(1, producer)).run(2, 3);
  follower.corrupt(0, BatchField.batchLength + 2, 0x70).run('truncate 3');
  // The restart salvages the transaction's batch, which the truncation's replay could not reach.
  follower.replicate(3, follower.marker('ABORT')).run('restart');
  assert.equal(follower.fetch(1)?.aborted, null);
  assert.equal(follower.repair().fetch(1)?.aborted?.length, 1);
});
