// Tests brokers with two log directories each (JBOD). The controller tracks the directory of every replica,
// and a directory failure affects only the replicas in that directory.
import assert from 'node:assert/strict';
import process from 'node:process';
import { test } from 'node:test';
import { ErrorCode } from '../../src/base/errors.ts';
import { CreateTopics } from '../broker/helpers/apis.ts';
import { AcknowledgedLoad } from '../harness/cluster/acknowledged-load.ts';
import { DirectoryCluster } from '../harness/cluster/directory-cluster.ts';
import { ODRADEK_NODE } from '../harness/cluster/node-program.ts';
import { expectErrors } from '../harness/error-guard.ts';
import { loseDirectory } from '../harness/faults/lost-directory.ts';
import { ODRADEK_PROGRAM } from '../harness/brokers/odradek-broker.ts';
import { run } from '../harness/run.ts';
import { withClient } from '../harness/brokers/metadata-fixtures.ts';
import { eventually } from '../harness/wait.ts';
import { CLUSTER_WAIT } from './odradek-cluster.ts';
import { startWithDirectories } from './jbod-cluster.ts';

expectErrors(
  { event: 'log_dir.failed', matching: /ENOENT/ },
  { event: 'log_dir.open_failed', matching: /ENOENT/ },
  { event: 'broker.log_dir_offline', matching: /ENOENT/ },
  { event: 'node.storage_failed', matching: /ENOENT/ },
);

const IDS = [1, 2, 3];
const PARTITIONS = 6;

interface LogDir {
  readonly broker: number;
  readonly path: string;
  readonly replicas: readonly unknown[];
}

test('a failed directory moves leadership only for its own partitions, and is repopulated after replacement', async (t) => {
  const cluster = await startWithDirectories(t);
  await checkReplicaPlacement(cluster);
  await cluster.cli(1).text(['topics', 'create', 'orders', '--partitions', String(PARTITIONS)]);
  await cluster.waitUntilAssignmentsMatch('orders', IDS);
  const before = await cluster.partitions('orders');
  const load = new AcknowledgedLoad({
    bootstrap: cluster.nodes.bootstrap,
    topic: 'orders',
    partitions: PARTITIONS,
  });
  t.after(() => load.close());
  await load.waitForMore(10);

  const lost = before.filter(({ partition }) => cluster.directoryOnDisk(2, `orders-${partition}`) === 'a');
  assert.ok(lost.length > 0 && lost.length < PARTITIONS);
  loseDirectory(cluster.pathOf(2, 'a'));
  const affected = new Set(lost.map(({ partition }) => partition));
  const after = await eventually(
    'the lost replicas have left the ISR',
    async () => {
      const partitions = await cluster.partitions('orders');
      // Broker 2 must be out of the ISR of exactly the affected partitions.
      return partitions.every(({ partition, isr }) => isr.includes(2) !== affected.has(partition))
        ? partitions
        : null;
    },
    CLUSTER_WAIT,
  );
  for (const { partition, leader } of after)
    if (affected.has(partition))
      assert.ok(leader >= 0 && leader !== 2, `partition ${partition} is led by node ${leader}`);
    else assert.equal(leader, before[partition]?.leader, `partition ${partition} keeps its leader`);
  await load.waitForMore(10);
  assert.equal(cluster.nodes.node(2).process.running, true);

  await cluster.nodes.node(2).process.kill();
  await cluster.nodes.format([2]);
  await cluster.nodes.start([2]);
  await cluster.waitUntilAllInSync('orders');
  await cluster.waitUntilAssignmentsMatch('orders', IDS);
  await load.waitForMore(10);

  await checkDirectoryRemoval(cluster);
  await load.waitForMore(10);
  t.diagnostic(`${await load.finish()} records`);

  await checkLossOfBothDirectories(cluster);
});

test('the controller learns directory assignments once metadata.version supports them', async (t) => {
  const cluster = await DirectoryCluster.prepare(t, {
    voters: 'configured',
    nodes: ([1, 2, 3] as const).map((id) => ({
      id,
      roles: id === 1 ? 'controller' : 'broker',
      program: ODRADEK_NODE,
    })),
  });
  const { nodes, clusterId } = cluster.nodes;
  for (const { propertiesFile } of nodes)
    await run(
      process.execPath,
      // Directory assignments require metadata.version 3.7-IV2.
      [ODRADEK_PROGRAM, 'format', '-t', clusterId, '-c', propertiesFile, '--release-version', '3.6'],
      { timeoutMs: CLUSTER_WAIT.timeoutMs },
    );
  await cluster.nodes.start();
  await cluster.cli(2).text(['topics', 'create', 'orders', '-p', '4', '-r', '2']);
  await cluster.waitUntilAllInSync('orders');
  assert.ok(cluster.assignedDirectories(2, 'orders').every((name) => name !== 'a' && name !== 'b'));
  await cluster.cli(2).text(['cluster', 'upgrade', 'metadata.version=29']);
  await cluster.waitUntilAssignmentsMatch('orders', [2, 3]);
});

/**
 * Checks that new replicas are placed as in Apache Kafka: leader replicas first, each in the directory with
 * the fewest replicas.
 */
async function checkReplicaPlacement(cluster: DirectoryCluster): Promise<void> {
  const replicas = [
    [1, 2],
    [2, 3],
    [3, 1],
  ];
  const topic = {
    name: 'placed',
    numPartitions: -1,
    replicationFactor: -1,
    assignments: replicas.map((brokerIds, partitionIndex) => ({ partitionIndex, brokerIds })),
    configs: [],
  };
  await withClient(cluster.nodes.node(1).process.port, async (client) => {
    const { topics } = await client.call(CreateTopics, 7, {
      topics: [topic],
      timeoutMs: CLUSTER_WAIT.timeoutMs,
    });
    assert.equal(topics[0]?.errorCode, ErrorCode.NONE);
  });
  const placements = await eventually(
    'the logs are created',
    () => {
      const found = replicas.map((ids, i) =>
        ids.map((id) => `${id}${cluster.directoryOnDisk(id, `placed-${i}`)}`),
      );
      return found.flat().some((placement) => placement.endsWith('null')) ? null : found;
    },
    CLUSTER_WAIT,
  );
  // Each entry is a broker ID followed by a directory name, with the leader first.
  assert.deepEqual(placements, [
    ['1a', '2b'],
    ['2a', '3b'],
    ['3a', '1b'],
  ]);
}

/**
 * Removes a directory from a broker's config and checks that its replicas are recreated in the remaining
 * directory.
 */
async function checkDirectoryRemoval(cluster: DirectoryCluster): Promise<void> {
  await cluster.nodes.node(3).process.kill();
  cluster.useDirectories(3, ['b']);
  await cluster.nodes.start([3]);
  await cluster.waitUntilAllInSync('orders');
  await eventually(
    'all replicas are assigned to the remaining directory',
    () => cluster.assignedDirectories(3, 'orders').every((name) => name === 'b'),
    CLUSTER_WAIT,
  );
  const directories = (await cluster.cli(1).json(['log-dirs', '--topic', 'orders'])) as LogDir[];
  assert.deepEqual(
    directories.map(({ broker, path }) => `${broker} ${path}`),
    [1, 2, 3].flatMap((id) =>
      (id === 3 ? (['b'] as const) : (['a', 'b'] as const)).map(
        (name) => `${id} ${cluster.pathOf(id, name)}`,
      ),
    ),
  );
  for (const id of IDS) {
    const replicas = directories
      .filter(({ broker }) => broker === id)
      .flatMap((directory) => directory.replicas);
    assert.equal(replicas.length, PARTITIONS, `broker ${id}`);
  }
}

/** Checks that a broker survives losing one directory and exits when it loses the last. */
async function checkLossOfBothDirectories(cluster: DirectoryCluster): Promise<void> {
  for (const name of ['a', 'b'] as const) {
    assert.equal(cluster.nodes.node(1).process.running, true);
    loseDirectory(cluster.pathOf(1, name));
    if (name === 'a')
      await eventually(
        'the first directory is offline',
        async () => (await cluster.cli(1).text(['log-dirs', '--summary'])).includes('OFFLINE'),
        CLUSTER_WAIT,
      );
  }
  assert.deepEqual(await cluster.nodes.node(1).process.waitForExit(CLUSTER_WAIT.timeoutMs), {
    code: 1,
    signal: null,
  });
}
