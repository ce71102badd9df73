// Replaces the controllers of a running cluster one at a time, from Apache Kafka to Odradek and back.
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { Cli } from '../../harness/clients/cli.ts';
import { leaderOf, waitUntilRegistered } from '../../harness/cluster/elections.ts';
import { NodeCluster } from '../../harness/cluster/node-cluster.ts';
import { kafkaProgram, ODRADEK_NODE } from '../../harness/cluster/node-program.ts';
import { KafkaTools } from '../../harness/brokers/kafka-tools.ts';
import { eventually, retryUntilPasses } from '../../harness/wait.ts';

test('the controller quorum of a running cluster migrates from Apache Kafka to Odradek and back', async (t) => {
  const tools = await KafkaTools.orSkip(t);
  if (tools === null) return;
  const cluster = await NodeCluster.start(t, {
    voters: 'standalone',
    nodes: [
      { id: 1, roles: 'controller', program: kafkaProgram(tools) },
      { id: 2, roles: 'controller', program: ODRADEK_NODE },
      { id: 3, roles: 'controller', program: ODRADEK_NODE },
      { id: 4, roles: 'broker', program: ODRADEK_NODE },
    ],
  });
  const cli = new Cli(cluster.bootstrap);
  await cli.text(['topics', 'create', 'on-kafka', '-p', '3', '-c', 'retention.ms=123456']);
  await waitUntilRegistered(cli, [1, 2, 3, 4]);
  await migrateToOdradek(t, cluster, cli);
  await migrateToKafka(t, cluster, cli);
  const topics = ['on-kafka 3 123456', 'on-kafka-again 1 ', 'on-odradek 2 '];
  await retryUntilPasses(async () => assert.deepEqual(await topicsOf(cli), topics));
});

async function migrateToOdradek(t: TestContext, cluster: NodeCluster, cli: Cli): Promise<void> {
  t.diagnostic('migrating to Odradek');
  assert.deepEqual(await votersAfter(cli, 'add-controller', '2', '3'), [1, 2, 3]);
  assert.deepEqual(await votersAfter(cli, 'remove-controller', '1'), [2, 3]);
  await cluster.node(1).process.stop();
  await retryUntilPasses(async () => assert.equal((await leaderOf(cluster)).program, ODRADEK_NODE));
  await cli.text(['topics', 'create', 'on-odradek', '-p', '2']);
}

async function migrateToKafka(t: TestContext, cluster: NodeCluster, cli: Cli): Promise<void> {
  t.diagnostic('migrating back to Apache Kafka, whose controller auto-joins the quorum');
  const node = cluster.node(1);
  node.configure({ 'controller.quorum.auto.join.enable': 'true' });
  await node.process.start();
  await eventually(
    'the Kafka controller is a voter',
    async () => {
      const { quorum } = (await cli.json(['cluster'])) as {
        quorum: { replicas: readonly { nodeId: number; role: string }[] };
      };
      return quorum.replicas.some(({ nodeId, role }) => nodeId === 1 && role === 'follower');
    },
    { timeoutMs: 20_000, intervalMs: 500 },
  );
  assert.deepEqual(await votersAfter(cli, 'remove-controller', '2', '3'), [1]);
  await retryUntilPasses(async () => assert.equal((await leaderOf(cluster)).id, node.id));
  await cli.text(['topics', 'create', 'on-kafka-again']);
}

/** Runs an `odradek cluster` subcommand and returns the resulting voter IDs. */
async function votersAfter(cli: Cli, ...args: readonly string[]): Promise<readonly number[]> {
  return ((await cli.json(['cluster', ...args])) as { readonly voters: readonly number[] }).voters;
}

/** Describes each topic as `name partitionCount retentionMs`. */
async function topicsOf(cli: Cli): Promise<string[]> {
  const topics = (await cli.json(['topics', 'describe'])) as readonly {
    readonly name: string;
    readonly partitions: readonly unknown[];
    readonly configs: Readonly<Record<string, string>>;
  }[];
  return topics.map(
    ({ name, partitions, configs }) => `${name} ${partitions.length} ${configs['retention.ms'] ?? ''}`,
  );
}
