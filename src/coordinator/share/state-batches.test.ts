import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { combineBatches, type StateBatch } from './state-batches.ts';

const batches = fc.array(
  fc
    .tuple(fc.nat(30), fc.nat(12), fc.constantFrom(0, 2, 3, 4), fc.nat(3))
    .map(([firstOffset, span, deliveryState, deliveryCount]) => ({
      firstOffset,
      lastOffset: firstOffset + span,
      deliveryState,
      deliveryCount,
    })),
  { maxLength: 12 },
);

/** The highest rank of each offset. */
function ranks(list: readonly StateBatch[], startOffset: number): [number, number][] {
  const byOffset = new Map<number, number>();
  for (const { firstOffset, lastOffset, deliveryState, deliveryCount } of list)
    for (let offset = Math.max(firstOffset, startOffset); offset <= lastOffset; offset++)
      byOffset.set(offset, Math.max(byOffset.get(offset) ?? -1, deliveryCount * 10 + deliveryState));
  return [...byOffset].sort(([a], [b]) => a - b);
}

test('each offset gets its highest delivery count and then its highest state, in the fewest batches', async () => {
  await fc.assert(
    fc.property(batches, fc.integer({ min: -1, max: 20 }), (list, startOffset) => {
      const combined = combineBatches(list, startOffset);
      assert.deepEqual(ranks(combined, -1), ranks(list, startOffset));
      for (const [i, batch] of combined.slice(1).entries()) {
        const previous = combined[i] as StateBatch;
        const isSame =
          previous.deliveryState === batch.deliveryState && previous.deliveryCount === batch.deliveryCount;
        assert.ok(batch.firstOffset > previous.lastOffset + (isSame ? 1 : 0));
      }
    }),
    { numRuns: 1000 },
  );
});
