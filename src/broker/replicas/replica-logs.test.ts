import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LogHarness } from '../../log/testing/log-harness.ts';
import type { PartitionRegistration } from '../../metadata/topics/partition-registration.ts';
import { placementOrder } from './replica-logs.ts';

test('with multiple log directories, the logs of led partitions are created first', () => {
  const partitions = new Map([2, 1, 2, 1].map((leader, id) => [id, { leader } as PartitionRegistration]));
  const orderWith = (paths: string[]): number[] => {
    const { manager } = new LogHarness({ paths }).open();
    assert.ok(manager !== null);
    return [...placementOrder(partitions, 1, manager)].map(([id]) => id);
  };
  assert.deepEqual(orderWith(['/a']), [0, 1, 2, 3]);
  assert.deepEqual(orderWith(['/a', '/b']), [1, 3, 0, 2]);
});
