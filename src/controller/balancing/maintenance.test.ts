import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../base/errors.ts';
import { MAINTENANCE_CONFIG } from '../../placement/balancer-status.ts';
import { ApiKey } from '../../protocol/api-keys.ts';
import { BalancerHarness, striped } from '../testing/balancer-harness.ts';
import { createTopics } from '../testing/controller-harness.ts';

const leaders = (cluster: BalancerHarness, topic = 't'): string =>
  cluster
    .partitionsOf(topic)
    .map(({ leader }) => leader)
    .join('');

test('a broker in maintenance stays in sync, and regains leadership only when it leaves maintenance', () => {
  const cluster = new BalancerHarness('off', [1, 2, 3]);
  cluster.createTopic('t', striped(3, [1, 2, 3], 3));
  cluster.setConfig(MAINTENANCE_CONFIG, '1');
  assert.equal(cluster.partition('t', 0), '2 e1 isr=[1,2,3] elr=[] last=[]');
  cluster.failOver();
  cluster.runMinutes(6);
  const { response } = cluster.send(ApiKey.ELECT_LEADERS, {
    electionType: 0,
    topicPartitions: null,
    timeoutMs: 0,
  });
  assert.equal(
    response.replicaElectionResults[0]?.partitionResult[0]?.errorCode,
    ErrorCode.PREFERRED_LEADER_NOT_AVAILABLE,
  );
  assert.equal(leaders(cluster), '223');
  cluster.setConfig(MAINTENANCE_CONFIG, '');
  assert.equal(leaders(cluster), '123');
});

test('it leads as the last resort, until another replica is in sync', () => {
  const cluster = new BalancerHarness('off', [1, 2]);
  cluster.createTopic('t', [[1, 2]]);
  cluster.setConfig(MAINTENANCE_CONFIG, '1');
  cluster.running.delete(2);
  cluster.runMinutes(1);
  assert.equal(leaders(cluster), '1');
  cluster.start(2);
  cluster.runMinutes(1);
  assert.equal(leaders(cluster), '2');
});

test('if all replicas are in maintenance, the last to enter leads, so that the first can stop', () => {
  const cluster = new BalancerHarness('off', [1, 2, 3]);
  cluster.createTopic('t', striped(3, [1, 2, 3], 3));
  cluster.setConfig(MAINTENANCE_CONFIG, '1,3,2');
  assert.equal(leaders(cluster), '222');
});

test('it receives new replicas only if the replication factor or the racks require it', () => {
  const cluster = new BalancerHarness('off', []);
  for (const id of [1, 2, 3, 4]) cluster.start(id, { rack: String(Math.min(id, 3)) });
  cluster.setConfig(MAINTENANCE_CONFIG, '1');
  const topics = [2, 3].map((factor) => ({
    name: `t${factor}`,
    numPartitions: 6,
    replicationFactor: factor,
  }));
  cluster.send(ApiKey.CREATE_TOPICS, createTopics(topics));
  assert.match(cluster.replicasOf('t2'), /^(2[34] ?){6}$/);
  assert.match(cluster.replicasOf('t3'), /^(12[34] ?){6}$/);
  assert.doesNotMatch(leaders(cluster, 't3'), /1/);
});

test('the list must be a cluster default with broker IDs, and does not outlive a broker, nor does a cordon', () => {
  const cluster = new BalancerHarness('off', [1, 2]);
  assert.throws(() => cluster.setConfig(MAINTENANCE_CONFIG, 'one'), /a list of broker IDs/);
  assert.throws(() => cluster.setConfig(MAINTENANCE_CONFIG, '1', 1), /cluster default/);
  cluster.setConfig(MAINTENANCE_CONFIG, '2,1');
  cluster.setConfig('cordoned.log.dirs', '*', 2);
  cluster.send(ApiKey.UNREGISTER_BROKER, { brokerId: 2 });
  assert.deepEqual([cluster.status.maintenance, cluster.controller.image.configs.of(4, '2').size], [[1], 0]);
});
