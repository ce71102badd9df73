// Follower fetching (KIP-392): third-party consumers read from the replica in their rack and recover when it
// fails.
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { waitForIsr, cliOf, metricsOf, partitionsOf, startInRacks } from '../../cluster/odradek-cluster.ts';
import type { NodeCluster } from '../../harness/cluster/node-cluster.ts';
import { kafkaProgram, ODRADEK_NODE } from '../../harness/cluster/node-program.ts';
import { toolOrSkip } from '../../harness/environment.ts';
import { KafkaTools } from '../../harness/brokers/kafka-tools.ts';
import { run } from '../../harness/run.ts';
import { MIXED, sizedValue } from '../../harness/data/sized-records.ts';
import { eventually } from '../../harness/wait.ts';

const TOPIC = 'orders';
/** Records per write. Their sizes range from a few bytes to a full batch. */
const RECORDS = 1_000;
const WAIT = { timeoutMs: 60_000, intervalMs: 250 };

/** The records that a consumer in rack `b` reads before it exits. */
interface ReadSpec {
  readonly bootstrap: string;
  readonly partition: number;
  readonly count: number;
}

/** Runs a consumer and returns its output, one value per line. */
type Reader = (spec: ReadSpec) => Promise<string>;

function kcatReader(t: TestContext): Reader | null {
  const kcat = toolOrSkip(t, 'kcat');
  if (kcat === null) return null;
  return async ({ bootstrap, partition, count }) => {
    const baseArgs = ['-b', bootstrap, '-C', '-t', TOPIC, '-p', String(partition), '-o', 'beginning'];
    const args = [...baseArgs, '-q', '-c', String(count), '-X', 'client.rack=b'];
    return (await run(kcat, args, WAIT)).stdout;
  };
}

async function javaReader(t: TestContext): Promise<Reader | null> {
  const tools = await KafkaTools.orSkip(t);
  if (tools === null) return null;
  return async ({ bootstrap, partition, count }) => {
    const baseArgs = ['--bootstrap-server', bootstrap, '--topic', TOPIC, '--partition', String(partition)];
    const args = [...baseArgs, '--offset', 'earliest', '--max-messages', String(count)];
    const consumer = 'org.apache.kafka.tools.consumer.ConsoleConsumer';
    return (await tools.run(consumer, [...args, '--command-property', 'client.rack=b'], WAIT)).stdout;
  };
}

/** Returns the record bytes that a node has served to consumers. */
async function servedBytes(cluster: NodeCluster, id: number): Promise<number> {
  const name = 'fetched_record_bytes_total';
  return Number((await metricsOf(cluster, id, /^odradek_fetched_record_bytes_total /))[name]);
}

test('librdkafka and the Java consumer fetch from the replica in their rack and miss no records when it crashes', async (t) => {
  const kcat = kcatReader(t);
  const java = await javaReader(t);
  if (kcat === null || java === null) return;
  const cluster = await startInRacks(t, { 'odradek.admin.port': '0' });
  const cli = cliOf(cluster, 1);
  await cli.text(['topics', 'create', TOPIC, '--partitions', '3']);
  await waitForIsr(cluster, 1, TOPIC);
  const partition = (await partitionsOf(cluster, 1, TOPIC)).findIndex(({ leader }) => leader === 1);
  let expected = '';
  const write = async (from: number): Promise<void> => {
    const values = Array.from({ length: RECORDS }, (_, i) => String(sizedValue(from + i, MIXED)));
    const input = `${values.join('\n')}\n`;
    await cli.text(['produce', TOPIC, '--partition', String(partition)], { input });
    expected += input;
  };
  await write(0);

  const spec = { bootstrap: cluster.bootstrap, partition, count: 2 * RECORDS };
  const [kcatOutput, javaOutput] = [kcat(spec), java(spec)];
  const bytes = expected.length;
  await eventually(
    'the follower in rack b has served all records to both consumers',
    async () => (await servedBytes(cluster, 2)) >= 2 * bytes,
    WAIT,
  );
  for (const id of [1, 3])
    assert.equal(await servedBytes(cluster, id), 0, `node ${id} must not serve any records`);
  await cluster.node(2).process.kill();
  await write(RECORDS);
  assert.ok((await javaOutput) === expected, 'Java reads every record once, in order');
  // librdkafka keeps its preferred read replica for five minutes, even while that replica is down, so kcat
  // can finish only after the restart.
  await cluster.start([2]);
  assert.ok((await kcatOutput) === expected, 'librdkafka reads every record once, in order');
});

test("Odradek and Apache Kafka leaders redirect consumers to each other's followers", async (t) => {
  const tools = await KafkaTools.orSkip(t);
  if (tools === null) return;
  const programs = [ODRADEK_NODE, kafkaProgram(tools), ODRADEK_NODE];
  const cluster = await startInRacks(t, { 'odradek.admin.port': '0' }, programs);
  const cli = cliOf(cluster, 1);
  await cli.text(['topics', 'create', TOPIC, '--partitions', '3']);
  await waitForIsr(cluster, 1, TOPIC);
  const partitions = await partitionsOf(cluster, 1, TOPIC);
  const values = Array.from({ length: RECORDS }, (_, i) => String(sizedValue(i, MIXED)));
  const input = `${values.join('\n')}\n`;
  // Nodes 1 (Odradek) and 2 (Kafka) are in racks a and b. First Kafka leads and Odradek serves the consumer,
  // then the reverse. `expectedBytes` refers to node 1.
  for (const [leader, rack, expectedBytes] of [
    [2, 'a', input.length],
    [1, 'b', 0],
  ] as const) {
    const partition = String(partitions.findIndex((candidate) => candidate.leader === leader));
    await cli.text(['produce', TOPIC, '--partition', partition], { input });
    const before = await servedBytes(cluster, 1);
    const printed = await cli.text(['consume', TOPIC, '--partition', partition, '--rack', rack]);
    assert.ok(printed === input, 'every record is read once, in order');
    const bytes = (await servedBytes(cluster, 1)) - before;
    assert.ok(expectedBytes === 0 ? bytes === 0 : bytes >= expectedBytes, `node 1 served ${bytes} bytes`);
    assert.equal(await servedBytes(cluster, 3), 0);
  }
});
