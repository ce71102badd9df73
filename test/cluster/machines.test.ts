/** Workers in virtual time. Worker k of node n has the ID n + 100 k. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../src/base/errors.ts';
import { checkLeavingWorkers, waitUntilEmpty } from '../../src/cli/cluster/leaving-workers.ts';
import { createAcls } from '../../src/client/admin/acls.ts';
import { describeBrokers } from '../../src/client/admin/cluster-description.ts';
import { findHealthProblems, uncachedSource } from '../../src/client/admin/cluster-health.ts';
import { unregisterBroker } from '../../src/client/admin/quorum-admin.ts';
import { alterReassignments } from '../../src/client/admin/reassignments.ts';
import { produce } from '../control/requests.ts';
import { VirtualBrokers } from '../harness/cluster/virtual-brokers.ts';

const INDEX = 'odradek.worker.index';

function machines(
  brokers: number[],
  controllers: number[],
  features: Record<string, number> = {},
): VirtualBrokers {
  return new VirtualBrokers({
    brokers,
    controllers,
    features,
    settings: { 'odradek.worker.id.step': '100' },
    nodeSettings: (id) =>
      brokers.includes(id) ? { 'odradek.workers': '2', [INDEX]: String(Math.floor(id / 100)) } : {},
  });
}

async function findingCodes(cluster: VirtualBrokers): Promise<string[]> {
  return (await cluster.wait(findHealthProblems(uncachedSource(cluster.admin)))).map(({ code }) => code);
}

test('the workers of a killed machine are fenced early, and two copies on another do not satisfy min ISR', async () => {
  const cluster = await machines([1, 2, 3, 101, 102, 103], [1, 2, 3]).startAll();
  const dead = (await cluster.activeController()).id;
  const live = (dead % 3) + 1;
  await cluster.createTopic('t', [[live, dead]], { 'min.insync.replicas': '2' });
  await cluster.wait(cluster.producer().send({ topic: 't', value: 'v' }));
  for (const id of [dead, dead + 100]) cluster.node(id).kill();
  await cluster.waitUntil('the worker is fenced', () => !cluster.image.cluster.isUnfenced(dead + 100), 8_000);
  await cluster.wait(
    alterReassignments(cluster.admin, [{ topic: 't', partition: 0, replicas: [live + 100, dead + 100] }]),
  );
  await cluster.runFor(2_000);
  assert.deepEqual(cluster.partition('t').isr, [live + 100]);
  assert.equal(
    await cluster.wait(produce(await cluster.connect(live + 100), 't')),
    ErrorCode.NOT_ENOUGH_REPLICAS,
  );
  const worker = (await cluster.wait(describeBrokers(cluster.admin))).find(
    ({ nodeId }) => nodeId === dead + 100,
  );
  assert.partialDeepStrictEqual(worker, { isFenced: true, machineId: dead, workerIndex: 1 });
  assert.ok(!(await findingCodes(cluster)).includes('replicas_share_machine'));
});

test('a worker stays unfenced when only the active controller on its machine crashes', async () => {
  const cluster = await machines([1, 2, 3, 101, 102, 103], [1, 2, 3]).startAll();
  const { id } = await cluster.activeController();
  await cluster.createTopic('t', [[id + 100]]);
  cluster.node(id).kill();
  await cluster.runFor(8_000);
  assert.ok(!cluster.image.cluster.isUnfenced(id));
  assert.partialDeepStrictEqual(cluster.partition('t'), { leader: id + 100, leaderEpoch: 0 });
});

test('the only machine restarts promptly after a kill, and reports no leader for a stopped worker', async () => {
  const cluster = await machines([1, 101], [1]).startAll();
  await cluster.createTopic('t', [[101]]);
  for (const node of cluster.nodes) node.kill();
  assert.ok((await cluster.timed(Promise.all(cluster.nodes.map((node) => node.start())))) < 3_000);
  await cluster.stopNode(101);
  const [topic] = await cluster.wait(cluster.admin.describeTopics(['t']));
  assert.equal(topic?.partitions[0]?.leader, -1);
  assert.equal(topic.partitions[0].errorCode, ErrorCode.LEADER_NOT_AVAILABLE);
  assert.ok((await findingCodes(cluster)).includes('offline_partitions'));
});

test('a decommission must include the higher workers, and waits for their logs to be deleted', async () => {
  const cluster = await machines([1, 101], [1]).startAll();
  const { admin, clock } = cluster;
  await cluster.createTopic('t', [[101]]);
  const registered = await cluster.wait(describeBrokers(admin));
  assert.throws(() => checkLeavingWorkers(registered, [1]), /"odradek cluster decommission 1 101"/);
  for (const leaving of [[101], [1, 101]]) checkLeavingWorkers(registered, leaving);
  const wait = (): Promise<void> => cluster.wait(waitUntilEmpty({ admin, timeoutMs: 2_000 }, clock, 101));
  await assert.rejects(wait(), /broker 101 still has 1 replica on disk/);
  await cluster.wait(alterReassignments(admin, [{ topic: 't', partition: 0, replicas: [1] }]));
  await wait();
});

test('an ID changes machines only after it is unregistered, and health reports the replicas that then share one', async () => {
  const cluster = machines([1, 101], [1]);
  const { settings } = cluster.node(101);
  settings[INDEX] = '0';
  await cluster.startAll();
  await cluster.createTopic('t', [[1, 101]]);
  await cluster.stopNode(101);
  settings[INDEX] = '1';
  await assert.rejects(
    cluster.startNode(101),
    /worker 1 of node 1 needs ID 101, which belongs to another broker/,
  );
  cluster.node(101).kill();
  await cluster.wait(unregisterBroker(cluster.admin, 101));
  await cluster.startNode(101);
  assert.ok((await findingCodes(cluster)).includes('replicas_share_machine'));
  await cluster.stopNode(101);
  settings[INDEX] = '0';
  await assert.rejects(cluster.startNode(101), /node.id 101 belongs to worker 1 of node 1/);
});

test('a worker needs a rack if the controllers are not known to respect machines', async () => {
  const cluster = machines([1, 101], [9], { 'metadata.version': 14 });
  await assert.rejects(cluster.startAll(), /metadata.version is below 3.7.*set broker.rack/);
  cluster.node(101).kill();
  cluster.node(101).settings['broker.rack'] = 'a';
  await cluster.startNode(101);
});

test('health does not mistake a move for a shared machine if it may not list reassignments', async () => {
  const cluster = machines([1, 101], [1]);
  for (const { settings } of cluster.nodes) {
    settings['authorizer.class.name'] = 'org.apache.kafka.metadata.authorizer.StandardAuthorizer';
    settings['allow.everyone.if.no.acl.found'] = 'true';
  }
  await cluster.startAll();
  await cluster.createTopic('t', [[1]]);
  await cluster.stopNode(101);
  await cluster.wait(alterReassignments(cluster.admin, [{ topic: 't', partition: 0, replicas: [101] }]));
  // Allowing only ClusterAction on the cluster denies Describe.
  const resource = { resourceType: 4, resourceName: 'kafka-cluster', patternType: 3 };
  const grant = { principal: 'User:*', host: '*', operation: 9, permission: 'allow' } as const;
  assert.deepEqual(await cluster.wait(createAcls(cluster.admin, [{ ...resource, ...grant }])), [null]);
  assert.ok(!(await findingCodes(cluster)).includes('replicas_share_machine'));
});

for (const { from, to, delayMs } of [
  { from: [101], to: [1], delayMs: 0 },
  { from: [101, 102], to: [1, 2], delayMs: 0 },
  // The controller removes an in-sync replica without waiting for the others to flush.
  { from: [102, 1], to: [1], delayMs: 500 },
])
  test(`flushed records survive a power loss after a move from ${from.join()} to ${to.join()}`, async () => {
    const cluster = await machines([...new Set([...to, ...from])], [1]).startAll();
    const { admin } = cluster;
    const partitions = [0, 1, 2, 3].map((partition) => ({ topic: 't', partition }));
    const haveLeaderAmong = (ids: readonly number[]): boolean =>
      partitions.every(({ partition }) => {
        const { leader, replicas } = cluster.partition('t', partition);
        return ids.includes(leader) && replicas.length === ids.length;
      });
    await cluster.createTopic(
      't',
      partitions.map(() => from),
    );
    const producer = cluster.producer();
    const value = 'v'.repeat(20_000);
    await cluster.wait(Promise.all(partitions.map((entry) => producer.send({ ...entry, value }))));
    // A clean shutdown flushes the logs.
    await cluster.stopNode(from[0] as number);
    await cluster.startNode(from[0] as number);
    await cluster.wait(
      alterReassignments(
        admin,
        partitions.map((entry) => ({ ...entry, replicas: to })),
      ),
    );
    await cluster.waitUntil('the partitions have moved', () => haveLeaderAmong(to));
    if (delayMs > 0) await cluster.runFor(delayMs);
    for (const id of to) cluster.node(id).kill('power');
    for (const id of to) await cluster.startNode(id);
    await cluster.waitUntil('the partitions are online', () => haveLeaderAmong(to));
    const ends = await cluster.wait(
      admin.listOffsets(partitions.map((entry) => ({ ...entry, timestampMs: -1 }))),
    );
    assert.deepEqual(
      ends.map(({ offset }) => offset),
      [1, 1, 1, 1],
    );
  });
