import assert from 'node:assert/strict';
import { test } from 'node:test';
import { findHealthProblems, uncachedSource } from '../../src/client/admin/cluster-health.ts';
import { VirtualBrokers } from '../harness/cluster/virtual-brokers.ts';

test("the health check reports a broker that advertises another broker's address", async () => {
  const cluster = await VirtualBrokers.startWith({ brokers: [1, 2], controllers: [1] });
  const node = cluster.node(2);
  node.kill();
  node.settings['advertised.listeners'] = 'PLAINTEXT://n1:9092';
  await cluster.startNode(2);
  await cluster.runFor(1000);
  const findings = await cluster.wait(findHealthProblems(uncachedSource(cluster.admin)));
  assert.deepEqual(
    findings.map(({ message }) => message),
    ['Brokers 1, 2 all advertise n1:9092.'],
  );
});
