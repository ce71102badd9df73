import assert from 'node:assert/strict';
import { test } from 'node:test';
import { growthBetween, type PartitionReading } from './partition-growth.ts';

const BEFORE: PartitionReading = { timeMs: 0, leader: 1, startOffset: 0, endOffset: 100, sizeBytes: 1_000 };

function ratesAfter(changes: Partial<PartitionReading>): number[] {
  const { recordsPerSecond, bytesPerSecond } = growthBetween(BEFORE, {
    ...BEFORE,
    timeMs: 2_000,
    ...changes,
  });
  return [recordsPerSecond, bytesPerSecond];
}

test('a growing log gives its exact rates', () => {
  assert.deepEqual(ratesAfter({ endOffset: 120, sizeBytes: 1_600 }), [10, 300]);
});

test('retention does not hide appended bytes, even if the log still grows', () => {
  assert.deepEqual(ratesAfter({ startOffset: 100, endOffset: 120, sizeBytes: 200 }), [10, 100]);
  assert.deepEqual(ratesAfter({ startOffset: 10, endOffset: 120, sizeBytes: 1_100 }), [10, 100]);
  assert.deepEqual(ratesAfter({ startOffset: 120, endOffset: 120, sizeBytes: 0 }), [10, 100]);
});

test('compaction, truncation and a new leader with a larger log are not throughput', () => {
  assert.deepEqual(ratesAfter({ sizeBytes: 10 }), [0, 0]);
  assert.deepEqual(ratesAfter({ endOffset: 50, sizeBytes: 500 }), [0, 0]);
  assert.deepEqual(ratesAfter({ leader: 2, sizeBytes: 9_000 }), [0, 0]);
});

test('the size of a tiered partition covers only its local records', () => {
  assert.deepEqual(ratesAfter({ localStartOffset: 100, endOffset: 120, sizeBytes: 200 }), [10, 100]);
  assert.deepEqual(ratesAfter({ localStartOffset: 10, endOffset: 120, sizeBytes: 1_100 }), [10, 100]);
});
