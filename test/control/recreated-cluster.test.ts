// Controllers with empty disks create a second metadata log under the same cluster ID.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { addVoter, describeQuorum } from '../../src/client/admin/quorum-admin.ts';
import { parseInitialVoters } from '../../src/node/format/initial-voters.ts';
import { CreateTopics } from '../broker/helpers/apis.ts';
import { LOG_DIR, VirtualBrokers } from '../harness/cluster/virtual-brokers.ts';
import { expectErrors } from '../harness/error-guard.ts';

const NODES = [1, 2, 3];
const METADATA = `${LOG_DIR}/__cluster_metadata-0`;
const SEGMENT = `${METADATA}/00000000000000000000.log`;
const SECOND_CLUSTER = /created a second cluster with the same ID/;
/** Replaces the start of the log with a snapshot within about a minute. */
const SHORT_RETENTION = {
  'metadata.log.max.snapshot.interval.ms': '5000',
  'metadata.log.segment.ms': '5000',
  'metadata.max.retention.ms': '5000',
};

function start(cluster: VirtualBrokers, ids: number[]) {
  return cluster.wait(Promise.all(ids.map((id) => cluster.node(id).start())));
}

async function restartEmpty(cluster: VirtualBrokers, ids: number[]): Promise<void> {
  for (const id of ids) {
    cluster.node(id).kill();
    cluster.disk(id).removeTree(LOG_DIR);
    await cluster.wait(cluster.node(id).format());
  }
  await start(cluster, ids);
}

async function waitForRetention(cluster: VirtualBrokers, ids: number[]): Promise<void> {
  await cluster.runFor(70_000);
  for (const id of ids) assert.ok(!cluster.disk(id).exists(SEGMENT));
}

for (const variant of ['the same epochs', 'later epochs', 'snapshots', 'an unknown origin']) {
  test(`an intact voter stops and can restore the cluster that the others recreated, with ${variant}`, async () => {
    expectErrors('controller.offline');
    const hasSnapshots = !variant.endsWith('epochs');
    const settings = hasSnapshots ? SHORT_RETENTION : {};
    const cluster = await VirtualBrokers.startWith({ brokers: NODES, controllers: NODES, settings });
    await cluster.createTopic('old', [[2]]);
    await cluster.wait(cluster.producer().send({ topic: 'old', value: 'v' }));
    if (hasSnapshots) await waitForRetention(cluster, [2]);
    for (const node of cluster.nodes) node.kill();
    // As in a directory from Kafka or an earlier release.
    if (variant === 'an unknown origin') cluster.disk(2).remove(`${METADATA}/log-origin`);
    await restartEmpty(cluster, [1, 3]);
    if (variant !== 'the same epochs') {
      for (const id of [1, 3]) cluster.node(id).kill();
      await start(cluster, [1, 3]);
    }
    await cluster.runFor(15_000);
    if (hasSnapshots) await waitForRetention(cluster, [1, 3]);
    await assert.rejects(start(cluster, [2]), SECOND_CLUSTER);

    for (const node of cluster.nodes) node.kill();
    for (const id of [1, 3]) cluster.disk(id).removeTree(METADATA);
    await start(cluster, [2, 1, 3]);
    for (const node of cluster.nodes) assert.ok(node.image.topics.byName('old'));
    assert.equal(cluster.broker(2).partition('old', 0)?.log?.logEndOffset, 1);
  });
}

/** Starts broker 1 and checks that it neither applies nor stores any of the controller's records. */
async function assertStaysOut(cluster: VirtualBrokers): Promise<void> {
  const original = cluster.disk(1).readFile(SEGMENT);
  cluster
    .node(1)
    .start()
    .catch(() => undefined);
  await cluster.runFor(10_000);
  assert.ok(cluster.node(1).loggedEvents('warn').includes('raft.cluster_id_mismatch'));
  assert.deepEqual(cluster.disk(1).readFile(SEGMENT), original);
  assert.ok(cluster.disk(1).exists(`${LOG_DIR}/old-0`));
}

test('a broker keeps its metadata and partitions if its only controller returns empty', async () => {
  const cluster = await VirtualBrokers.startWith({ brokers: [1], controllers: [9] });
  await cluster.createTopic('old', [[1]]);
  cluster.node(1).kill();
  await restartEmpty(cluster, [9]);
  await cluster.runFor(15_000);
  await assertStaysOut(cluster);
});

test('a broker does not splice its log with that of a controller restored from a backup', async () => {
  const cluster = new VirtualBrokers({ brokers: [1, 2], controllers: [9] });
  await start(cluster, [1, 9]);
  const disk = cluster.disk(9);
  await cluster.stopNode(9);
  const backup = disk.list(METADATA).map(({ name }) => [name, disk.readFile(`${METADATA}/${name}`)] as const);
  await start(cluster, [9]);
  await cluster.createTopic('old', [[1]]);
  for (const node of cluster.nodes) node.kill();
  disk.removeTree(METADATA);
  disk.makeDirectory(METADATA);
  for (const [name, bytes] of backup)
    await cluster.wait(new Promise((resolve) => disk.replaceFile(`${METADATA}/${name}`, bytes, resolve)));
  await start(cluster, [9]);
  await assertStaysOut(cluster);
  // Another broker takes the controller's log past that of the first.
  cluster.node(1).kill();
  await start(cluster, [2]);
  await cluster.runFor(15_000);
  await assertStaysOut(cluster);
});

/** Starts a dynamic quorum that has grown from the standalone controller 1. */
async function grownQuorum(seed: number, brokers = [2, 4]): Promise<VirtualBrokers> {
  const initialVoters = parseInitialVoters('1@n1:9093:q1Sh-9_ISia_zwGINzRvyA');
  assert.ok(Array.isArray(initialVoters));
  const cluster = await VirtualBrokers.startWith({ brokers, controllers: NODES, initialVoters, seed });
  await cluster.runFor(2000);
  const { replicas } = await cluster.wait(describeQuorum(cluster.admin));
  for (const replica of replicas.filter(({ nodeId }) => nodeId === 2 || nodeId === 3))
    await cluster.wait(
      addVoter(cluster.admin, replica, [{ name: 'CONTROLLER', host: `n${replica.nodeId}`, port: 9093 }]),
    );
  return cluster;
}

test('a leader that was formatted as standalone again stops, and the others continue', async () => {
  expectErrors('controller.offline', 'node.storage_failed');
  for (const seed of [1, 2, 3]) {
    const cluster = await grownQuorum(seed);
    await restartEmpty(cluster, [1]);
    await cluster.createTopic('later', [[2, 4]]);
    await cluster.runFor(2000);
    assert.match(cluster.node(1).failure?.message ?? '', SECOND_CLUSTER);
    for (const id of [2, 3, 4]) assert.equal(cluster.node(id).failure, null);
  }
});

test('brokers without a quorum forward nothing to the second cluster', async () => {
  const cluster = await grownQuorum(1, [2, 1]);
  cluster.node(3).kill();
  await restartEmpty(cluster, [1]);
  await cluster.runFor(5000);
  const topics = [{ name: 'lost', numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] }];
  (await cluster.connect(2)).call(CreateTopics, 7, { topics, timeoutMs: 5000 }).catch(() => undefined);
  await cluster.runFor(10_000);
  assert.equal(cluster.node(1).image.topics.size, 0);
});

test('a node that joins from a snapshot learns the origin from the leader', async () => {
  const cluster = new VirtualBrokers({ brokers: [1], controllers: [8, 9], settings: SHORT_RETENTION });
  await start(cluster, [8, 9]);
  await waitForRetention(cluster, [8, 9]);
  await start(cluster, [1]);
  await cluster.runFor(1000);
  const [learned, original] = [1, 9].map((id) => cluster.disk(id).readFile(`${METADATA}/log-origin`));
  assert.deepEqual(learned, original);
});

test('partitions that the second cluster set aside can be renamed back', async () => {
  const cluster = await VirtualBrokers.startWith({ brokers: NODES, controllers: NODES });
  await cluster.createTopic('old', [[1, 3]]);
  await cluster.wait(cluster.producer().send({ topic: 'old', value: 'v' }));
  const loseMetadata = (): void => {
    for (const node of cluster.nodes) node.kill();
    for (const id of [1, 3]) cluster.disk(id).removeTree(METADATA);
  };
  loseMetadata();
  await start(cluster, [1, 3]);
  await cluster.runFor(70_000);
  loseMetadata();
  for (const disk of [cluster.disk(1), cluster.disk(3)]) {
    const stray = disk.list(LOG_DIR).find(({ name }) => name.endsWith('-stray')) ?? assert.fail();
    disk.rename(`${LOG_DIR}/${stray.name}`, `${LOG_DIR}/old-0`);
  }
  await start(cluster, [2, 1, 3]);
  const { offset } = await cluster.wait(cluster.producer().send({ topic: 'old', value: 'w' }));
  assert.equal(offset, 1);
});
