import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LagSample } from './lag-sample.ts';

test('a sample retains only the rows that are exported, and the totals of the others', () => {
  const sample = new LagSample(2);
  for (let group = 0; group < 100; group++)
    for (let partition = 0; partition < 10; partition++)
      sample.add({ groupId: `g${group}`, topic: 't', partition, offset: 0 }, 3, group);
  assert.deepEqual(
    sample.partitions.map(({ lag }) => lag),
    [3, 3, 2994],
  );
  assert.deepEqual(
    sample.topics.map(({ lag, maxAgeMs }) => `${lag} ${maxAgeMs}`),
    ['30 0', '30 1', '2940 99'],
  );
});
