import assert from 'node:assert/strict';
import { test } from 'node:test';
import { finishSteps } from '../../base/steps.ts';
import { BalancerHarness } from '../testing/balancer-harness.ts';
import { harnessRules } from '../testing/controller-harness.ts';
import { DiskReports } from './disk-reports.ts';
import { PlacementCheck, REPLICAS_PER_GROUP } from './placement-check.ts';

test('every partition of a large topic is planned once, whichever group it is in', () => {
  const harness = new BalancerHarness('off', [1, 2, 3, 4]);
  const hosts = new Map([
    [4095, 2],
    [4096, 3],
    [8192, 4],
  ]);
  harness.createTopic(
    't',
    Array.from({ length: 8193 }, (_, partition) => [hosts.get(partition) ?? 1]),
  );
  const { image } = harness.controller;
  const drain = (draining: number[]): number[] | undefined => {
    const open = new Set([1]);
    const check = new PlacementCheck({
      image,
      replicaCount: 2 * REPLICAS_PER_GROUP,
      settings: harnessRules().balancer(image.configs),
      brokers: {
        open,
        draining,
        maintenance: [],
        down: [],
        lost: [],
        absent: [],
        withStableDirectories: open,
        isOutage: false,
      },
      reports: new DiskReports(),
      isUrgentOnly: true,
    });
    return finishSteps(check.run())
      .plan?.queue.list(10)
      .map(({ partition }) => partition)
      .sort((a, b) => a - b);
  };
  assert.deepEqual([drain([2, 4]), drain([3]), drain([2, 3])?.length], [[4095, 8192], [4096], 1]);
});
