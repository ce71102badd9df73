// Apache Kafka's controller clears a partition's eligible leader replicas (ELR, KIP-966) whenever a broker
// reports a replica's directory. A broker that lost its replica must therefore delay that report until a
// member of the ELR has become the leader.
import assert from 'node:assert/strict';
import { rmSync, truncateSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { Cli } from '../../harness/clients/cli.ts';
import { NodeCluster } from '../../harness/cluster/node-cluster.ts';
import { kafkaProgram, ODRADEK_NODE } from '../../harness/cluster/node-program.ts';
import { expectErrors } from '../../harness/error-guard.ts';
import { KafkaTools } from '../../harness/brokers/kafka-tools.ts';
import { eventually } from '../../harness/wait.ts';

expectErrors('log.records_missing_at_end', 'replica.corrupt', 'replica.unrepairable', 'log.offline');

const WAIT = { timeoutMs: 30_000, intervalMs: 200 };

test("the return of a lost replica does not make Apache Kafka's controller clear the ELR", async (t) => {
  const tools = await KafkaTools.orSkip(t);
  if (tools === null) return;
  const cluster = await NodeCluster.prepare(t, {
    voters: 'configured',
    settings: { 'min.insync.replicas': '2' },
    nodes: [
      { id: 4, roles: 'controller', program: kafkaProgram(tools) },
      ...[1, 2, 3].map((id) => ({ id, roles: 'broker', program: ODRADEK_NODE }) as const),
    ],
  });
  await cluster.format();
  await cluster.start();
  const cli = (id: number): Cli => new Cli(cluster.node(id).process.bootstrap);
  const partition = async (id: number) => {
    const [topic] = (await cli(id).json(['topics', 'describe', 't'])) as {
      readonly partitions: readonly { readonly leader: number; readonly isr: readonly number[] }[];
    }[];
    return topic?.partitions[0];
  };
  await cli(1).text(['topics', 'create', 't', '--partitions', '1', '--replication-factor', '3']);
  await cli(1).text(['produce', 't'], { input: 'a\n' });
  rmSync(join(cluster.node(1).dataDirectory, 't-0'), { recursive: true });
  await cli(2).text(['produce', 't'], { input: 'b\n' });
  await eventually('broker 1 has left the ISR', async () => (await partition(2))?.isr.length === 2, WAIT);

  // Brokers 2 and 3 end up in the ELR, with broker 3 as the last known leader.
  for (const id of [1, 2, 3]) await cluster.node(id).process.stop();
  // Broker 1 returns first. If its report cleared the ELR, broker 2 could not become the leader.
  await cluster.start([1]);
  await cluster.start([2]);
  await eventually('brokers 1 and 2 are in sync', async () => (await partition(2))?.isr.length === 2, WAIT);
  assert.equal(await cli(2).text(['consume', 't']), 'a\nb\n');

  // This controller ignores log reports, so a leader that lost records must not wait for it to react.
  for (const id of [1, 2]) await cluster.node(id).process.stop();
  truncateSync(join(cluster.node(2).dataDirectory, 't-0', '00000000000000000000.log'));
  await cluster.start([2]);
  await cluster.start([1]);
  await eventually('the partition is back', async () => (await partition(2))?.isr.length === 2, WAIT);
});
