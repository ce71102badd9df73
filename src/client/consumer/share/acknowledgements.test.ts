import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Acknowledgements, selectAcquired } from './acknowledgements.ts';

const span = (firstOffset: number, lastOffset = firstOffset) => ({ firstOffset, lastOffset });

test('only acquired records are delivered, and acquired offsets without a record are gaps', () => {
  const records = [0, 1, 3, 4, 6, 8, 12].map((offset) => ({ offset }));
  const { delivered, gaps } = selectAcquired(records, [
    { ...span(7, 10), deliveryCount: 1 },
    { ...span(1, 4), deliveryCount: 2 },
    { ...span(20, 1e12), deliveryCount: 1 },
  ]);
  assert.deepEqual(
    delivered.map(({ record, deliveryCount }) => `${record.offset}x${deliveryCount}`),
    ['1x2', '3x2', '4x2', '8x1'],
  );
  assert.deepEqual(gaps, [span(2), span(7), span(9, 10), span(20, 1e12)]);
});

test('acknowledgements are sorted and merged, and a later one replaces a renewal', () => {
  const acknowledgements = new Acknowledgements();
  acknowledgements.add(span(1), 'renew');
  assert.equal(acknowledgements.hasRenewals, true);
  for (const offset of [9, 2, 0, 1, 7]) acknowledgements.add(span(offset), 'accept');
  acknowledgements.add(span(3, 5), 'gap');
  acknowledgements.add(span(6), 'reject');
  assert.equal(acknowledgements.hasRenewals, false);
  assert.deepEqual(acknowledgements.toBatches(), [
    { ...span(0, 2), acknowledgeTypes: [1] },
    { ...span(3, 5), acknowledgeTypes: [0] },
    { ...span(6), acknowledgeTypes: [3] },
    { ...span(7), acknowledgeTypes: [1] },
    { ...span(9), acknowledgeTypes: [1] },
  ]);
});
