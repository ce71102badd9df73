// Tests multi-process clusters in which controllers elect a leader and brokers follow the metadata log.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import type { NodeCluster } from '../harness/cluster/node-cluster.ts';
import { eventOf, isEvent } from '../harness/logged-events.ts';
import { eventually, retryUntilPasses } from '../harness/wait.ts';
import { cliOf, metricsOf, prepareCluster } from './odradek-cluster.ts';

interface ClusterDescription {
  readonly controllerId: number;
}

/** Waits until the broker lists exactly these topics. Its metadata may lag behind that of other brokers. */
async function waitForTopics(cluster: NodeCluster, id: number, expected: readonly string[]): Promise<void> {
  await retryUntilPasses(async () => {
    const topics = (await cliOf(cluster, id).json(['topics', 'list'])) as { readonly name: string }[];
    assert.deepEqual(topics.map(({ name }) => name).sort(), expected);
  });
}

test('two of three nodes form a cluster, which survives the loss and return of its active controller', async (t) => {
  const cluster = await prepareCluster(t, ['broker,controller', 'broker,controller', 'broker,controller']);
  await cluster.format();
  await cluster.start([1, 2]);
  await cliOf(cluster, 1).text(['topics', 'create', 'a', '--partitions', '4']);
  await waitForTopics(cluster, 2, ['a']);
  await cluster.start([3]);
  await waitForTopics(cluster, 3, ['a']);

  const { controllerId } = (await cliOf(cluster, 1).json(['cluster'])) as ClusterDescription;
  const others = [1, 2, 3].filter((id) => id !== controllerId);
  const [first = 0, second = 0] = others;
  await cluster.node(controllerId).process.kill();
  await cliOf(cluster, first).text(['topics', 'create', 'b']);
  await waitForTopics(cluster, second, ['a', 'b']);

  await cluster.start([controllerId]);
  await waitForTopics(cluster, controllerId, ['a', 'b']);
  for (const { process: node } of cluster.nodes) assert.equal((await node.stop()).code, 0);
});

test('broker-only nodes follow a controller-only node', async (t) => {
  const settings = { 'odradek.admin.port': '0' };
  const cluster = await prepareCluster(t, ['controller', 'broker', 'broker'], settings);
  await cluster.format();
  await cluster.start();
  await cliOf(cluster, 2).text(['topics', 'create', 'spread', '--partitions', '6']);
  const lines = Array.from({ length: 200 }, (_, i) => `line ${i}`);
  await cliOf(cluster, 2).text(['produce', 'spread'], { input: `${lines.join('\n')}\n` });
  await waitForTopics(cluster, 3, ['spread']);
  const read = await cliOf(cluster, 3).text(['consume', 'spread']);
  assert.deepEqual(read.trimEnd().split('\n').sort(), [...lines].sort());

  const rejected = await cliOf(cluster, 3).failure([
    'topics',
    'create',
    'thrice',
    '--replication-factor',
    '3',
  ]);
  assert.match(rejected.stderr, /replication factor of 3 cannot be reached because only 2 broker/);
  assert.deepEqual(await metricsOf(cluster, 1, /_(active_|fenced_|offline_part|raft_current_st|timed)/), {
    active_broker_count: '2',
    active_controller_count: '1',
    fenced_broker_count: '0',
    offline_partitions_count: '0',
    'raft_current_state{state="leader"}': '1',
    timed_out_broker_heartbeat_count: '0',
  });
  await cluster.node(3).process.kill();
  const names = /_(fenced_|offline_part|timed)/;
  await eventually(
    'the dead broker is fenced',
    async () => (await metricsOf(cluster, 1, names))['fenced_broker_count'] === '1',
    { timeoutMs: 10_000, intervalMs: 100 },
  );
  const afterFencing = { fenced_broker_count: '1', offline_partitions_count: '3' };
  await retryUntilPasses(async () =>
    assert.deepEqual(await metricsOf(cluster, 1, names), {
      ...afterFencing,
      timed_out_broker_heartbeat_count: '1',
    }),
  );
  assert.deepEqual(await metricsOf(cluster, 2, /raft_current_state/), {
    'raft_current_state{state="observer"}': '1',
  });
  await cliOf(cluster, 2).text(['topics', 'delete', 'spread', '--yes']);
  assert.deepEqual(await metricsOf(cluster, 1, /offline_part|global_part/), {
    global_partition_count: '0',
    offline_partitions_count: '0',
  });
  for (const id of [2, 1]) assert.equal((await cluster.node(id).process.stop()).code, 0);
});

test('a node that is waiting for the other controllers shuts down on request', async (t) => {
  const cluster = await prepareCluster(t, ['broker,controller', 'controller', 'controller']);
  await cluster.format();
  const { process: node } = cluster.node(1);
  node.launch();
  await eventually('the node is starting', () => node.lines.some(isEvent('node.starting')), {
    timeoutMs: 10_000,
  });
  await sleep(500);
  assert.equal((await node.stop()).code, 0);
  assert.equal(eventOf(node.lines.at(-1) ?? ''), 'node.startup_aborted');
});
