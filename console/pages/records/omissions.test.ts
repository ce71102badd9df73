import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Omission } from '../../../src/gateway/api/records/model.ts';
import { addOmissions } from './omissions.ts';

function omission(reason: Omission['reason'], count: number, offset: string): Omission {
  return { reason, count, partition: 0, offset, message: '' };
}

test('omissions accumulate across requests, except for a transaction that has ended', () => {
  const earlier = [
    omission('truncated', 2, '5'),
    omission('undecodable', 1, '3'),
    omission('open-transaction', 4, '9'),
  ];
  assert.deepEqual(addOmissions(earlier, [omission('undecodable', 2, '11')]), [
    omission('truncated', 2, '5'),
    omission('undecodable', 3, '3'),
  ]);
});
