import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ControllerHarness } from '../../controller/testing/controller-harness.ts';
import { LogHarness } from '../../log/testing/log-harness.ts';
import type { DiskReport } from '../../protocol/extensions/balancer-messages.ts';
import { DiskReporter } from './disk-reporter.ts';

test('a report lists the largest replicas, and totals the others', () => {
  const cluster = new ControllerHarness();
  cluster.startBroker(1);
  cluster.createTopic('t', [[1]]);
  const harness = new LogHarness().open();
  const batches = [100, 400, 200, 500, 300].map((bytes) => harness.batchOf(bytes));
  for (const [partition, batch] of batches.entries()) harness.produce(harness.log('t', partition), batch);
  const reports: (DiskReport | null)[] = [];
  new DiskReporter({
    clock: harness.clock,
    logs: harness.manager ?? assert.fail(),
    image: () => cluster.controller.image,
    isStalled: () => false,
    maxListedReplicas: 2,
  }).measure(
    () => true,
    (report) => reports.push(report),
  );
  harness.clock.runUntilTrue(() => reports.length > 0);
  const { replicas, unlistedCount, unlistedBytes } = reports[0] ?? assert.fail();
  assert.deepEqual(
    [replicas.map(({ partition }) => partition), unlistedCount, unlistedBytes],
    [[1, 3], 3, 600],
  );
});
