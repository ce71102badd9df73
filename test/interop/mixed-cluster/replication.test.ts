// Replicates partitions between Odradek and Apache Kafka brokers. Each implementation acts as both leader and
// follower, and the logs must be byte-identical.
import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { Cli } from '../../harness/clients/cli.ts';
import { NodeCluster } from '../../harness/cluster/node-cluster.ts';
import { kafkaProgram, ODRADEK_NODE } from '../../harness/cluster/node-program.ts';
import { KafkaTools } from '../../harness/brokers/kafka-tools.ts';
import { eventually } from '../../harness/wait.ts';

const ODRADEK_IDS = [1, 2];
const KAFKA_ID = 3;
const SETTINGS = {
  'broker.heartbeat.interval.ms': '500',
  'broker.session.timeout.ms': '3000',
  'default.replication.factor': '3',
  'min.insync.replicas': '2',
  'offsets.topic.replication.factor': '3',
};
const WAIT = { timeoutMs: 40_000, intervalMs: 250 };

interface Partition {
  readonly partition: number;
  readonly leader: number | null;
  readonly isr: readonly number[];
}

async function partitionsOf(cli: Cli): Promise<readonly Partition[]> {
  const [topic] = (await cli.json(['topics', 'describe', 'shared'])) as {
    partitions: readonly Partition[];
  }[];
  return topic?.partitions ?? [];
}

async function waitForFullIsr(cli: Cli): Promise<void> {
  await eventually(
    'all replicas are in sync',
    async () => (await partitionsOf(cli)).every(({ isr }) => isr.length === 3),
    WAIT,
  );
}

/** Returns the concatenated segments of a replica. */
function logOf(cluster: NodeCluster, id: number, partition: number): Buffer {
  const directory = join(cluster.node(id).dataDirectory, `shared-${partition}`);
  const names = readdirSync(directory).filter((name) => name.endsWith('.log'));
  return Buffer.concat(names.sort().map((name) => readFileSync(join(directory, name))));
}

test('Odradek and Kafka brokers replicate from each other and recover after either is killed', async (t) => {
  const tools = await KafkaTools.orSkip(t);
  if (tools === null) return;
  const cluster = await NodeCluster.prepare(t, {
    voters: 'configured',
    settings: SETTINGS,
    nodes: [
      ...ODRADEK_IDS.map((id) => ({ id, roles: 'broker,controller', program: ODRADEK_NODE }) as const),
      { id: KAFKA_ID, roles: 'broker,controller', program: kafkaProgram(tools) },
    ],
  });
  await cluster.format();
  await cluster.start();
  const cliOf = (id: number): Cli => new Cli(cluster.node(id).process.bootstrap);
  await cliOf(1).text(['topics', 'create', 'shared', '--partitions', '6']);
  assert.deepEqual(new Set((await partitionsOf(cliOf(1))).map(({ leader }) => leader)), new Set([1, 2, 3]));

  const written: string[] = [];
  for (const [round, killed] of [null, KAFKA_ID, 1].entries()) {
    if (killed !== null) await cluster.node(killed).process.kill();
    const brokerId = killed === 1 ? 2 : 1;
    const lines = Array.from({ length: 500 }, (_, i) => `${round}-${i} ${'x'.repeat(i === 9 ? 800_000 : i)}`);
    await cliOf(brokerId).text(['produce', 'shared'], { input: `${lines.join('\n')}\n` });
    written.push(...lines);
    if (killed !== null) await cluster.start([killed]);
    await waitForFullIsr(cliOf(brokerId));
    const read = await cliOf(brokerId).text(['consume', 'shared']);
    assert.deepEqual(read.trimEnd().split('\n').sort(), [...written].sort());
  }
  for (const { partition } of await partitionsOf(cliOf(1))) {
    await eventually(
      `the replicas of partition ${partition} are identical`,
      () => {
        const [first, ...others] = [1, 2, KAFKA_ID].map((id) => logOf(cluster, id, partition));
        return others.every((other) => first?.equals(other));
      },
      WAIT,
    );
  }
});
