import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DRAIN_CONFIG, MAINTENANCE_CONFIG } from '../../placement/balancer-status.ts';
import { ApiKey } from '../../protocol/api-keys.ts';
import { BalancerHarness, striped } from '../testing/balancer-harness.ts';
import { workerOf } from '../testing/controller-harness.ts';
import { UNASSIGNED_DIRECTORY } from '../../metadata/cluster/directory-id.ts';
import { metadataRecord } from '../../metadata/metadata-record.ts';
import { NO_PARTITION_CHANGE } from '../../metadata/topics/partition-registration.ts';

const BALANCED = '123 234 134 124';

function fourBrokers(mode = 'auto'): BalancerHarness {
  const cluster = new BalancerHarness(mode, [1, 2, 3, 4]);
  cluster.createTopic('t', striped(4, [1, 2, 3, 4], 3));
  return cluster;
}

/** Twelve partitions on brokers 1 to 3, and an empty broker 4. */
function grown(mode = 'auto'): BalancerHarness {
  const cluster = new BalancerHarness(mode, [1, 2, 3, 4]);
  cluster.createTopic('t', striped(12, [1, 2, 3], 2));
  return cluster;
}

const counts = (cluster: BalancerHarness): number[] =>
  cluster.status.brokers.map((each) => each.replicaCount);
const unmet = (cluster: BalancerHarness): string =>
  cluster.status.unmet.map(({ message }) => message).join('\n');

test('the replicas of a broker are replaced 15 minutes after its loss or a failover, not earlier', () => {
  const cluster = fourBrokers();
  cluster.running.delete(4);
  cluster.runMinutes(14);
  cluster.failOver();
  cluster.runMinutes(14);
  assert.equal(cluster.replicasOf('t'), BALANCED);
  assert.match(cluster.status.pause ?? '', /broker 4 is down/);
  cluster.runMinutes(2);
  assert.deepEqual([cluster.replicasOf('t'), cluster.leftovers], ['123 123 123 123', []]);
});

test('advise mode explains the moves without making them, and off mode has none', () => {
  const cluster = fourBrokers('advise');
  cluster.running.delete(4);
  cluster.runMinutes(17);
  assert.deepEqual(
    cluster.status.proposed.map(({ reason }) => reason),
    Array(3).fill('broker 4 has been down for too long'),
  );
  assert.equal(cluster.replicasOf('t'), BALANCED);
  cluster.setConfig('odradek.balancer.mode', 'off');
  assert.deepEqual(cluster.status.proposed, []);
});

test('nothing is replaced while over a third of the machines are down, or for a broker in maintenance', () => {
  const cluster = fourBrokers();
  for (const id of [3, 4]) cluster.running.delete(id);
  cluster.runMinutes(17);
  assert.match(cluster.status.pause ?? '', /over a third/);
  cluster.setConfig(MAINTENANCE_CONFIG, '4');
  cluster.start(3);
  cluster.runMinutes(17);
  assert.deepEqual([cluster.status.pause, cluster.replicasOf('t')], ['broker 4 is in maintenance', BALANCED]);
});

test('replicas that cannot be replaced are reported and kept', () => {
  const cluster = new BalancerHarness('auto', [1, 2, 3]);
  cluster.createTopic('wide', [[1, 2, 3]]);
  cluster.createTopic('single', [[3]]);
  cluster.running.delete(3);
  cluster.runMinutes(17);
  assert.match(unmet(cluster), /\(single:0\): there is no leader.*\n.*\(wide:0\): no other machine/);
  assert.deepEqual([cluster.replicasOf('wide'), cluster.replicasOf('single')], ['123', '3']);
});

test('the replicas in a failed log directory are replaced', () => {
  const cluster = new BalancerHarness('auto', [1, 2]);
  const [good, bad] = ['good', 'bad'].map((name) => `${name.padEnd(21, 'x')}A`) as [string, string];
  cluster.start(3, { logDirs: [good, bad] });
  cluster.createTopic('t', [[1, 3]]);
  const { topics, cluster: nodes } = cluster.controller.image;
  cluster.send(ApiKey.ASSIGN_REPLICAS_TO_DIRS, {
    brokerId: 3,
    brokerEpoch: nodes.broker(3)?.epoch ?? -1,
    directories: [
      { id: bad, topics: [{ topicId: topics.byName('t')?.id ?? '', partitions: [{ partitionIndex: 0 }] }] },
    ],
  });
  cluster.runMinutes(16);
  cluster.heartbeat(3, { offlineLogDirs: [bad] });
  cluster.runMinutes(14);
  assert.equal(cluster.replicasOf('t'), '13');
  cluster.runMinutes(3);
  assert.equal(cluster.replicasOf('t'), '12');
});

test('a new broker is filled after the settle delay, two replicas at a time, across a failover', () => {
  const cluster = grown();
  cluster.isCopying = false;
  cluster.runMinutes(4);
  assert.deepEqual([cluster.status.running.length, /settle/.test(cluster.status.pause ?? '')], [0, true]);
  cluster.runMinutes(4);
  assert.equal(cluster.status.running.length, 2);
  assert.ok(cluster.leftovers.includes('4:4 follower.replication.throttled.rate=104857600'));
  cluster.failOver();
  cluster.isCopying = true;
  cluster.runMinutes(9);
  assert.deepEqual([counts(cluster), cluster.leftovers, unmet(cluster)], [[6, 6, 6, 6], [], '']);
});

test('a rolling restart causes no move, even if the cluster is unbalanced', () => {
  const cluster = grown();
  const before = cluster.replicasOf('t');
  for (const id of [1, 2, 3]) {
    cluster.running.delete(id);
    cluster.runMinutes(7);
    cluster.start(id);
    cluster.runMinutes(3);
  }
  assert.equal(cluster.replicasOf('t'), before);
});

test('a move to a lost broker is canceled, and its throttle removed', () => {
  const cluster = grown();
  const before = cluster.replicasOf('t');
  cluster.isCopying = false;
  cluster.runMinutes(7);
  cluster.running.delete(4);
  cluster.runMinutes(3);
  assert.match(unmet(cluster), /reassignment of 2 partitions .* waits for broker 4/);
  cluster.runMinutes(14);
  assert.deepEqual([cluster.replicasOf('t'), cluster.leftovers], [before, []]);
});

test("an operator's reassignment is never canceled, even if it repeats a move of the balancer", () => {
  const cluster = grown();
  cluster.isCopying = false;
  cluster.runMinutes(7);
  const { partition, replicas } = cluster.status.running[0] ?? assert.fail();
  cluster.reassign('t', partition, [...replicas]);
  cluster.running.delete(4);
  cluster.runMinutes(18);
  assert.deepEqual(
    cluster.partitionsOf('t').flatMap((each, i) => (each.addingReplicas.length > 0 ? i : [])),
    [partition],
  );
});

test('a broker that does not report its disks pauses balancing', () => {
  const cluster = fourBrokers();
  cluster.start(5, {}, false);
  cluster.runMinutes(8);
  assert.deepEqual(
    [cluster.status.pause, cluster.replicasOf('t')],
    ['broker 5 does not report its disk usage', BALANCED],
  );
});

test('replicas that share a rack are separated', () => {
  const cluster = new BalancerHarness('auto', []);
  for (const id of [1, 2, 3]) cluster.start(id, { rack: id < 3 ? 'a' : 'b' });
  cluster.createTopic('t', [[1, 2]]);
  cluster.runMinutes(7);
  assert.equal(cluster.replicasOf('t'), '13');
});

test('a full disk is relieved, and the resulting imbalance is reported', () => {
  const cluster = new BalancerHarness('auto', [1, 2, 3]);
  cluster.capacities.set(1, 10);
  cluster.createTopic('t', striped(27, [1, 2, 3], 1));
  cluster.runMinutes(15);
  assert.deepEqual(counts(cluster), [7, 10, 10]);
  assert.match(unmet(cluster), /has 10 GiB, and broker 1 has 7 GiB/);
});

test('a drain runs in off mode, one replica of a partition at a time, and ends with unregistration', () => {
  const cluster = new BalancerHarness('off', [1, 2, 3, 4]);
  cluster.createTopic('t', striped(3, [3, 4], 2));
  cluster.setConfig(DRAIN_CONFIG, '3,4');
  cluster.runMinutes(1);
  assert.deepEqual([cluster.replicasOf('t'), cluster.leftovers], ['12 12 12', []]);
  cluster.send(ApiKey.UNREGISTER_BROKER, { brokerId: 4 });
  assert.deepEqual(cluster.status.draining, [{ id: 3, replicaCount: 0 }]);
});

test('canceling a move ends the drain instead of starting a fight', () => {
  const cluster = new BalancerHarness('advise', [1, 2]);
  cluster.createTopic('t', [[2]]);
  cluster.isCopying = false;
  cluster.setConfig(DRAIN_CONFIG, '2');
  cluster.runMinutes(1);
  cluster.reassign('t', 0, null);
  cluster.runMinutes(2);
  assert.deepEqual([cluster.replicasOf('t'), cluster.status.draining, cluster.leftovers], ['2', [], []]);
});

test('one lost worker does not count as a lost machine, and its replicas stay on its machine', () => {
  const cluster = new BalancerHarness('auto', []);
  for (const id of [1, 2, 101, 102]) cluster.start(id, { worker: workerOf(id, 2) });
  cluster.createTopic('t', [[1, 102]]);
  cluster.running.delete(102);
  cluster.runMinutes(17);
  assert.equal(cluster.replicasOf('t'), '12');
});

test('replicas that another controller placed on one machine are separated', () => {
  const cluster = new BalancerHarness('auto', []);
  for (const id of [1, 101, 2]) cluster.start(id, { worker: workerOf(id, 2) });
  cluster.createTopic('t', [[1, 2]]);
  const topicId = cluster.controller.image.topics.byName('t')?.id ?? '';
  const directories = [UNASSIGNED_DIRECTORY, UNASSIGNED_DIRECTORY];
  const change = {
    ...NO_PARTITION_CHANGE,
    topicId,
    partitionId: 0,
    replicas: [1, 101],
    isr: [1, 101],
    directories,
  };
  cluster.append([metadataRecord('PartitionChangeRecord', change, 2)]);
  cluster.runMinutes(2);
  assert.equal(cluster.status.proposed[0]?.reason, 'two replicas share a machine');
  cluster.runMinutes(5);
  assert.equal(cluster.replicasOf('t'), '12');
});
