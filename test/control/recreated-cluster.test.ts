// Controllers with empty disks create a second metadata log under the same cluster ID.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { addVoter, describeQuorum } from '../../src/client/admin/quorum-admin.ts';
import { parseInitialVoters } from '../../src/node/format/initial-voters.ts';
import { LOG_DIR, VirtualBrokers } from '../harness/cluster/virtual-brokers.ts';
import { expectErrors } from '../harness/error-guard.ts';

const NODES = [1, 2, 3];
const METADATA = `${LOG_DIR}/__cluster_metadata-0`;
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
  for (const id of ids) assert.ok(!cluster.disk(id).exists(`${METADATA}/00000000000000000000.log`));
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

test('a broker stops and keeps its partitions if its only controller returns empty', async () => {
  const cluster = await VirtualBrokers.startWith({ brokers: [1], controllers: [9] });
  await cluster.createTopic('old', [[1]]);
  cluster.node(1).kill();
  await restartEmpty(cluster, [9]);
  await cluster.runFor(15_000);
  await assert.rejects(start(cluster, [1]), SECOND_CLUSTER);
  assert.ok(cluster.disk(1).exists(`${LOG_DIR}/old-0`));
});

test('a controller that was formatted as standalone again stops, and the others continue', async () => {
  expectErrors('controller.offline');
  const initialVoters = parseInitialVoters('1@n1:9093:q1Sh-9_ISia_zwGINzRvyA');
  assert.ok(Array.isArray(initialVoters));
  const cluster = await VirtualBrokers.startWith({ brokers: [2], controllers: NODES, initialVoters });
  await cluster.runFor(2000);
  const { replicas } = await cluster.wait(describeQuorum(cluster.admin));
  for (const replica of replicas.filter(({ nodeId }) => nodeId !== 1))
    await cluster.wait(
      addVoter(cluster.admin, replica, [{ name: 'CONTROLLER', host: `n${replica.nodeId}`, port: 9093 }]),
    );
  await cluster.createTopic('old', [[2]]);
  for (const id of [2, 3]) cluster.node(id).kill();
  await restartEmpty(cluster, [1]);
  await start(cluster, [2, 3]);
  assert.match(cluster.node(1).failure?.message ?? '', SECOND_CLUSTER);
  assert.ok(cluster.node(2).image.topics.byName('old'));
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
