// A truncation near a corrupt batch header must leave the loss for a repair to find.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { expectErrors } from '../../../test/harness/error-guard.ts';
import { BatchField } from '../../records/batch.ts';
import { buildControlBatch } from '../../records/control-records.ts';
import { Follower } from '../testing/scripted-follower.ts';
import { MARK_SPAN_BYTES } from './gap-digests.ts';

expectErrors('log.records_missing_in_segment', 'log.records_missing_between_segments');

const SPARSE = [1, 3, 5, 7];
const DENSE = [0, 1, 2, 3, 4, 5, 6];

test('later gaps do not hide the records that were removed with a corrupt batch', () => {
  for (const history of [SPARSE, DENSE])
    for (const later of [[12], [6, 'roll', 12], [12, 'restart'], [12, 'process'], [12, 'power']] as const) {
      const follower = new Follower()
        .run(...history)
        .move(3, 90)
        .run('truncate 6', ...later);
      // Without a digest, recovery takes the gap for an unflushed tail, so replication resumes there.
      if (later[1] === 'power' && history === DENSE) {
        assert.equal(follower.harness.log().logEndOffset, 3);
        follower.run(3, 4, 5, 12);
      } else assert.ok(!follower.canRead(3), later.join());
      follower.repair().assertIntact();
    }
});

test('a moved batch is not kept without the one that it overlaps', () => {
  for (const history of [SPARSE, DENSE]) {
    const follower = new Follower()
      .run(...history)
      .move(3, 5)
      .run('truncate 6');
    assert.deepEqual([follower.canRead(3), follower.canRead(5)], [false, false]);
    follower.run('roll', 12).repair().assertIntact();
  }
});

test('a second truncation below the loss lets the segment take appends again', () => {
  const follower = new Follower()
    .run(...DENSE)
    .move(3, 90)
    .run('truncate 6', 'truncate 0', 0, 1);
  assert.equal(follower.assertIntact().harness.log().segments.length, 1);
});

test('a corrupt last offset delta does not pass for a batch that contains the truncation offset', () => {
  new Follower()
    .run(...DENSE)
    .corrupt(1, BatchField.lastOffsetDelta + 3, 4)
    .run('truncate 5', 5)
    .repair()
    .assertIntact();
});

test('a corrupt length does not extend a legal tail gap', () => {
  const follower = new Follower().run(0, 1, 2, 7, 'truncate 6', 'roll', 6);
  follower
    .corrupt(1, BatchField.batchLength + 1, 1)
    .run('truncate 3', 3)
    .repair()
    .assertIntact();
});

test('a batch that has moved past the truncation offset is found beyond the last digest mark', () => {
  for (const roll of [[], ['roll']] as const)
    for (const offset of [2, 3]) {
      const follower = new Follower();
      follower.replicate(1, follower.harness.batchOf(MARK_SPAN_BYTES + 100, { key: '1' }));
      follower.run(offset, 7, 9, ...roll).move(offset, 5);
      follower
        .run(`truncate ${offset + 1}`, 12)
        .repair()
        .assertIntact();
    }
});

test('a transaction whose abort marker was removed is undecided until the repair', () => {
  const follower = new Follower();
  const { harness } = follower;
  const producer = { producerId: 1, producerEpoch: 0 };
  const data = (baseSequence: number) => harness.batch(1, { ...producer, baseSequence, transactional: true });
  const marker = (type: 'ABORT' | 'COMMIT') =>
    buildControlBatch(
      { ...producer, records: [{ type, coordinatorEpoch: 0 }], timestampMs: 0 },
      harness.compute,
    );
  const abortedOffsets = () => {
    const log = harness.log();
    const range = log.read(0, { maxBytes: 1, upperBoundOffset: 7, minOneBatch: true }).range ?? assert.fail();
    const aborted = log.abortedTransactions(0, range, 7);
    range.release();
    return Array.isArray(aborted) ? aborted.map(({ firstOffset }) => firstOffset) : aborted;
  };
  follower.replicate(0, data(0)).run(1, 2).replicate(3, marker('ABORT')).run(4, 5);
  follower.move(2, 90).run('truncate 5').replicate(5, data(1)).replicate(6, marker('COMMIT'));
  assert.equal(abortedOffsets(), null);
  follower.repair();
  assert.deepEqual(abortedOffsets(), [0]);
});
