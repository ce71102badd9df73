import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LOST_DIRECTORY } from '../../metadata/cluster/directory-id.ts';
import { DRAIN_CONFIG, MAINTENANCE_CONFIG } from '../../placement/balancer-status.ts';
import { ApiKey } from '../../protocol/api-keys.ts';
import { BalancerHarness, striped } from '../testing/balancer-harness.ts';

/** The only partition is moving from broker 1 to 2, and broker 3 could also take it. */
function draining(): BalancerHarness {
  const cluster = new BalancerHarness('auto', [1, 2, 3]);
  cluster.createTopic('t', [[1]]);
  cluster.isCopying = false;
  cluster.setConfig(DRAIN_CONFIG, '1');
  cluster.runMinutes(1);
  assert.equal(cluster.replicasOf('t'), '12');
  return cluster;
}

test('a move does not wait for a destination that is stopped for maintenance beyond the heal delay', () => {
  const cluster = draining();
  cluster.setConfig(MAINTENANCE_CONFIG, '2');
  cluster.runMinutes(5);
  cluster.running.delete(2);
  cluster.runMinutes(14);
  assert.equal(cluster.replicasOf('t'), '12');
  cluster.runMinutes(4);
  assert.equal(cluster.replicasOf('t'), '13');
});

test('a move whose destination has run out of space goes to another broker', () => {
  const cluster = draining();
  cluster.createTopic('filler', [[2]]);
  cluster.capacities.set(2, 1);
  cluster.runMinutes(3);
  assert.equal(cluster.replicasOf('t'), '13');
});

test('a move whose destination cannot create the log goes to another broker', () => {
  const cluster = draining();
  const { topics, cluster: nodes } = cluster.controller.image;
  const failed = [{ topicId: topics.byName('t')?.id ?? '', partitions: [{ partitionIndex: 0 }] }];
  cluster.send(ApiKey.ASSIGN_REPLICAS_TO_DIRS, {
    brokerId: 2,
    brokerEpoch: nodes.broker(2)?.epoch ?? -1,
    directories: [{ id: LOST_DIRECTORY, topics: failed }],
  });
  cluster.runMinutes(3);
  assert.equal(cluster.replicasOf('t'), '13');
});

test('a move that has lost its only source is kept and reported, and does not stop the balancer', () => {
  const cluster = draining();
  cluster.running.delete(1);
  cluster.isCopying = true;
  cluster.createTopic('other', striped(4, [3], 1));
  cluster.capacities.set(3, 4);
  cluster.runMinutes(10);
  assert.equal(cluster.replicasOf('other').match(/3/g)?.length, 2);
  assert.equal(cluster.replicasOf('t'), '12');
  assert.match(cluster.status.unmet[0]?.message ?? '', /\(t:0\).* leader/);
});

test('a drain keeps the running moves that already take replicas off the broker', () => {
  const cluster = new BalancerHarness('auto', [1, 2]);
  cluster.createTopic('t', striped(6, [1], 1));
  cluster.isCopying = false;
  cluster.runMinutes(7);
  const { running } = cluster.status;
  assert.equal(running.length, 2);
  cluster.setConfig(DRAIN_CONFIG, '1');
  cluster.runMinutes(1);
  assert.deepEqual(cluster.status.running, running);
});
