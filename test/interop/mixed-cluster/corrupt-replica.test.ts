// Checks that a corrupt Odradek replica is repaired under an Apache Kafka controller.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Cli } from '../../harness/clients/cli.ts';
import { NodeCluster } from '../../harness/cluster/node-cluster.ts';
import { kafkaProgram, ODRADEK_NODE } from '../../harness/cluster/node-program.ts';
import { replicasAreEqual, corruptBatch } from '../../harness/cluster/replica-files.ts';
import { KafkaTools } from '../../harness/brokers/kafka-tools.ts';
import { eventually } from '../../harness/wait.ts';
import { expectErrors } from '../../harness/error-guard.ts';

const TOPIC = 'orders';

test("Apache Kafka's controller moves leadership off a corrupt replica, which rejoins the ISR after repair", async (t) => {
  expectErrors('replica.corrupt');
  const tools = await KafkaTools.orSkip(t);
  if (tools === null) return;
  const cluster = await NodeCluster.prepare(t, {
    voters: 'configured',
    settings: { 'default.replication.factor': '3', 'min.insync.replicas': '2' },
    nodes: [
      { id: 4, roles: 'controller', program: kafkaProgram(tools) },
      ...[1, 2, 3].map((id) => ({ id, roles: 'broker', program: ODRADEK_NODE }) as const),
    ],
  });
  await cluster.format();
  await cluster.start();
  const cli = new Cli(cluster.node(1).process.bootstrap);
  await cli.text(['topics', 'create', TOPIC, '--partitions', '1', '--replication-factor', '3']);
  const lines = Array.from({ length: 20 }, (_, i) => `${i} ${'x'.repeat(i * 1_000)}`);
  // Produce the first lines separately so that offset 2 is a batch of its own.
  for (const line of lines.slice(0, 5)) await cli.text(['produce', TOPIC], { input: `${line}\n` });
  await cli.text(['produce', TOPIC], { input: `${lines.slice(5).join('\n')}\n` });
  const partition = async () => {
    const [topic] = (await cli.json(['topics', 'describe', TOPIC])) as {
      readonly partitions: readonly { readonly leader: number; readonly isr: readonly number[] }[];
    }[];
    return topic?.partitions[0];
  };
  const leader = (await partition())?.leader ?? 0;
  corruptBatch(cluster, leader, { topic: TOPIC, offset: 2 });
  await eventually(
    'leadership has moved and the ISR is complete',
    async () => {
      // The leader detects the corruption only when it reads the batch.
      await cli.call(['consume', TOPIC]);
      const current = await partition();
      return current?.leader !== leader && current?.isr.length === 3;
    },
    { timeoutMs: 60_000, intervalMs: 200 },
  );
  await eventually('all replicas are identical', () => replicasAreEqual(cluster, TOPIC), {
    timeoutMs: 20_000,
  });
  assert.deepEqual((await cli.text(['consume', TOPIC])).trimEnd().split('\n'), lines);
});
