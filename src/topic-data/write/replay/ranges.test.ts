import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Random } from '../../../base/random.ts';
import { intersectRanges, joinRanges, subtractRanges } from './ranges.ts';

test('subtraction and intersection agree with those of sets of offsets', () => {
  const random = new Random(1);
  const toRanges = (members: ReadonlySet<number>) =>
    joinRanges(
      Array.from(members, (n) => ({ partition: n >> 4, startOffset: n & 15, endOffset: (n & 15) + 1 })),
    );
  const randomSet = () => new Set(Array.from({ length: random.below(100) }, () => random.below(48)));
  for (let round = 0; round < 300; round++) {
    const [a, b] = [randomSet(), randomSet()];
    assert.deepEqual(subtractRanges(toRanges(a), toRanges(b)), toRanges(a.difference(b)));
    assert.deepEqual(intersectRanges(toRanges(a), toRanges(b)), toRanges(a.intersection(b)));
  }
});
