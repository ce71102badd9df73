import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { AbortedTransaction } from '../index/transaction-index.ts';
import { mergeAborted } from './compacted-replay.ts';

function aborted(firstOffset: number, lastOffset: number): AbortedTransaction {
  return { producerId: 7, firstOffset, lastOffset, lastStableOffset: lastOffset + 1 };
}

test('aborted transactions are merged without a copy', () => {
  const replayed = [aborted(3, 4), aborted(5, 6)];
  assert.equal(mergeAborted([aborted(0, 1), aborted(2, 4), aborted(7, 8)], replayed, 0), replayed);
  assert.deepEqual(replayed, [aborted(0, 1), aborted(2, 4), aborted(5, 6), aborted(7, 8)]);
});
