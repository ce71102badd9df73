// Tests the planning that the CLI and the HTTP API share, and the balancer's health findings.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../src/base/errors.ts';
import { fetchAssignments } from '../../src/client/admin/assignments.ts';
import { changeBrokerList } from '../../src/client/admin/balancer-admin.ts';
import { describeBrokers } from '../../src/client/admin/cluster-description.ts';
import { findHealthProblems, uncachedSource } from '../../src/client/admin/cluster-health.ts';
import { alterConfigs, ConfigOperation, ResourceType } from '../../src/client/admin/configs.ts';
import {
  describePlanningState,
  type PlanRequest,
  planReassignments,
} from '../../src/client/admin/reassignment-plan.ts';
import { alterReassignments, listOngoingReassignments } from '../../src/client/admin/reassignments.ts';
import { responseError } from '../../src/client/client-error.ts';
import { DRAIN_CONFIG, MAINTENANCE_CONFIG } from '../../src/placement/balancer-status.ts';
import { VirtualBrokers } from '../harness/cluster/virtual-brokers.ts';

async function plan(cluster: VirtualBrokers, request: Partial<PlanRequest> = {}) {
  const { admin, clock } = cluster;
  const state = await cluster.wait(
    describePlanningState(admin, clock, await cluster.wait(describeBrokers(admin))),
  );
  const partitions = await cluster.wait(fetchAssignments(admin, null));
  return planReassignments(state, partitions, { scope: 'cluster', leaving: [], ...request });
}

async function configure(cluster: VirtualBrokers, name: string, value: string, broker = ''): Promise<void> {
  const change = { name, value, operation: ConfigOperation.SET };
  const [result] = await cluster.wait(
    alterConfigs(cluster.admin, [{ type: ResourceType.BROKER, name: broker }], [change]),
  );
  assert.equal(result?.error, null);
  await cluster.runFor(5000);
}

test('an empty broker receives its share of the bytes, and not just the smallest partitions', async () => {
  const cluster = await VirtualBrokers.start({ 'odradek.balancer.tolerance.bytes': '1000' });
  await cluster.createTopic(
    't',
    Array.from({ length: 12 }, (_, i) => [1 + (i % 2)]),
  );
  const producer = cluster.producer();
  for (let partition = 0; partition < 6; partition++)
    await cluster.wait(producer.send({ topic: 't', partition, value: Buffer.alloc(100_000) }));
  const { loadsAfter, unmet } = await plan(cluster);
  assert.deepEqual(
    loadsAfter.map(({ sizeBytes }) => Math.floor(Number(sizeBytes) / 1000)),
    [200, 200, 200],
  );
  assert.deepEqual(unmet, []);
});

test('no planned assignment names a cordoned broker', async () => {
  const cluster = await VirtualBrokers.start();
  await cluster.createTopic('pinned', [
    [1, 3],
    [1, 3],
  ]);
  await cluster.createTopic('free', [[1], [1], [1], [1]]);
  await configure(cluster, 'cordoned.log.dirs', '*', '3');
  const { moves } = await plan(cluster);
  assert.deepEqual(
    moves.map(({ topic, replicas }) => `${topic} ${replicas.join()}`),
    ['free 2', 'free 2'],
  );
  await assert.rejects(plan(cluster, { leaving: [1] }), /no other machine .* Broker 3 is cordoned/);
  const forced = await plan(cluster, { leaving: [1], replicationFactor: 1 });
  assert.equal(forced.moves.at(-1)?.reason, 'broker 1 is being removed; broker 3 is cordoned');
  for (const { error } of await cluster.wait(alterReassignments(cluster.admin, forced.moves)))
    assert.ifError(error);
});

test('a running reassignment can be throttled after one of its brokers is cordoned', async () => {
  const cluster = await VirtualBrokers.start();
  await cluster.createTopic('t', [[1, 2]]);
  await cluster.stopNode(3);
  const submit = async (replicas: number[], rate: number) =>
    (
      await cluster.wait(
        alterReassignments(cluster.admin, [{ topic: 't', partition: 0, replicas }], false, rate),
      )
    )[0]?.error;
  assert.equal(await submit([1, 3], 1000), null);
  await configure(cluster, 'cordoned.log.dirs', '*', '1');
  assert.equal(await submit([1, 3], 2000), null);
  assert.equal(
    cluster.image.configs.of(ResourceType.BROKER, '1').get('leader.replication.throttled.rate'),
    '2000',
  );
  assert.match(String(await submit([1, 3], 0)), /cordoned/);
  assert.match(String(await submit([3, 1], 2000)), /cordoned/);
});

test('a broker in maintenance or in an unfinished drain receives nothing, and health reports both', async () => {
  const cluster = await VirtualBrokers.start();
  await cluster.createTopic('wide', [[1, 2, 3]]);
  await cluster.createTopic('t', [[1], [1], [1], [1], [2]]);
  await configure(cluster, MAINTENANCE_CONFIG, '2');
  await configure(cluster, DRAIN_CONFIG, '3');
  const { moves, unmet } = await plan(cluster, { refillsDrained: true });
  assert.deepEqual(moves, []);
  assert.match(unmet[0]?.message ?? '', /drain cannot complete: no other machine .* wide:0/);
  const findings = await cluster.wait(findHealthProblems(uncachedSource(cluster.admin)));
  assert.deepEqual(
    findings.map(({ severity, code }) => `${severity} ${code}`),
    ['warning broker_in_maintenance', 'warning placement_goal_unmet'],
  );
});

test('moves that start or complete while the assignments are read do not raise a replication factor', async () => {
  const cluster = await VirtualBrokers.start();
  const { admin, clock } = cluster;
  await cluster.createTopic(
    't',
    Array.from({ length: 150 }, () => [1, 3]),
  );
  await cluster.wait(changeBrokerList(admin, DRAIN_CONFIG, 'add', [3]));
  while ((await cluster.wait(listOngoingReassignments(admin))).length === 0) await cluster.runFor(5);
  // Slow metadata requests let the drain advance between the listings.
  const describe = admin.describeTopics.bind(admin);
  const delay = () =>
    new Promise<void>((resolve) => {
      clock.schedule(clock.monotonicMs() + 100, resolve);
    });
  admin.describeTopics = async (names) => {
    await delay();
    const topics = await describe(names);
    await delay();
    return topics;
  };
  for (let isDraining = true; isDraining;) {
    const partitions = await cluster.wait(fetchAssignments(admin, null));
    assert.deepEqual(
      partitions.filter(({ replicas }) => replicas.length !== 2),
      [],
    );
    isDraining = partitions.some(({ replicas }) => replicas.includes(3));
  }
});

test('the target of a move that is canceled while the assignments are read is not reported', async () => {
  const cluster = await VirtualBrokers.start();
  const { admin } = cluster;
  await cluster.createTopic('t', [[1, 2]]);
  await cluster.stopNode(3);
  const reassign = (replicas: number[] | null) =>
    alterReassignments(admin, [{ topic: 't', partition: 0, replicas }]);
  await cluster.wait(reassign([1, 3]));
  const describe = admin.describeTopics.bind(admin);
  admin.describeTopics = async (names) => {
    const topics = await describe(names);
    await reassign(null);
    return topics;
  };
  assert.deepEqual(await cluster.wait(fetchAssignments(admin, null)), [
    { topic: 't', partition: 0, replicas: [1, 2], adding: [], hasLeader: true },
  ]);
});

test('health does not take a dedicated controller in maintenance for a broker', async () => {
  const cluster = await VirtualBrokers.start();
  await configure(cluster, MAINTENANCE_CONFIG, '9');
  const [finding] = await cluster.wait(findHealthProblems(uncachedSource(cluster.admin)));
  assert.deepEqual([finding?.message, finding?.brokers], ['Node 9 is in maintenance.', undefined]);
});

test('health warns about a repair that is only advised', async () => {
  const cluster = await VirtualBrokers.start({ 'odradek.balancer.heal.delay.ms': '10000' });
  await cluster.createTopic('t', [[1, 3]]);
  await cluster.stopNode(3);
  await cluster.runFor(20_000);
  const findings = await cluster.wait(findHealthProblems(uncachedSource(cluster.admin)));
  assert.match(
    findings.find(({ code }) => code === 'placement_repair_advised')?.message ?? '',
    /t:0: broker 3 has been down/,
  );
});

test('health lists a finding once if several brokers have it', async () => {
  const cluster = await VirtualBrokers.start();
  const logDirs = () => Promise.reject(responseError('describe', ErrorCode.CLUSTER_AUTHORIZATION_FAILED));
  const findings = await cluster.wait(findHealthProblems({ ...uncachedSource(cluster.admin), logDirs }));
  assert.deepEqual(
    findings.map(({ brokers }) => brokers),
    [[1, 2, 3]],
  );
});
