// Runs three client libraries against each broker of the README's three-node cluster. Two of the brokers are
// not the active controller and must forward admin requests.
import assert from 'node:assert/strict';
import { connect } from 'node:net';
import { join } from 'node:path';
import process from 'node:process';
import { type TestContext, test } from 'node:test';
import { Kafka, logLevel } from 'kafkajs';
import '../../harness/clients/kafkajs-stop.ts';
import { Metadata } from '../../broker/helpers/apis.ts';
import { BrokerProcess } from '../../harness/brokers/broker-process.ts';
import { ROOT_DIRECTORY, toolOrSkip } from '../../harness/environment.ts';
import { KafkaTools } from '../../harness/brokers/kafka-tools.ts';
import { isEvent } from '../../harness/logged-events.ts';
import { withClient } from '../../harness/brokers/metadata-fixtures.ts';
import { ODRADEK_PROGRAM } from '../../harness/brokers/odradek-broker.ts';
import { reservePorts } from '../../harness/system/port-reservation.ts';
import { run } from '../../harness/run.ts';
import { temporaryDirectory } from '../../harness/temporary.ts';
import { kafkajs, KAFKAJS_RETRY } from '../../harness/clients/transactional-clients.ts';
import { eventually, retryUntilPasses } from '../../harness/wait.ts';

const RUN_OPTIONS = { timeoutMs: 30_000 };
const PARTITIONS = [0, 1, 2];
const COMMITTED = PARTITIONS.map((partition) => `committed ${partition}`);

interface Node {
  readonly id: number;
  readonly port: number;
  readonly address: string;
}

test('three nodes serve topics, transactions and groups through every broker', async (t) => {
  const nodes = await startCluster(t);

  await t.test('the Java client', async (subtest) => {
    const tools = await KafkaTools.orSkip(subtest);
    if (tools === null) return;
    const args = nodes.map(({ id, address }) => `java-${id}@${address}`);
    const { stdout } = await tools.run(join(ROOT_DIRECTORY, 'test/java/EveryBroker.java'), args, RUN_OPTIONS);
    assert.equal(stdout, `${COMMITTED.join()}\n`.repeat(nodes.length));
    await waitForTopicDeletion(nodes, 'java-');
  });

  await t.test('librdkafka', async (subtest) => {
    const [python, kcat] = [toolOrSkip(subtest, 'python3'), toolOrSkip(subtest, 'kcat')];
    if (python === null || kcat === null) return;
    await Promise.all(nodes.map((node) => checkLibrdkafka(python, kcat, node)));
    await waitForTopicDeletion(nodes, 'librdkafka-');
  });

  await t.test('kafkajs', async (subtest) => {
    await Promise.all(nodes.map((node) => checkKafkajs(subtest, node)));
    await waitForTopicDeletion(nodes, 'kafkajs-');
  });
});

async function startCluster(t: TestContext): Promise<Node[]> {
  const ports = await reservePorts(3);
  const [first = 0] = ports;
  const directory = temporaryDirectory('three-nodes');
  const cluster = new BrokerProcess({
    name: 'odradek start --nodes 3',
    command: process.execPath,
    args: [ODRADEK_PROGRAM, 'start', '--nodes', '3', '--port', String(first), '--data-dir', directory.path],
    port: first,
    startTimeoutMs: RUN_OPTIONS.timeoutMs,
  });
  t.after(async () => {
    await cluster.dispose();
    directory.remove();
  });
  await cluster.start();
  const isReady = (): boolean => cluster.lines.some(isEvent('cluster.ready'));
  await eventually('the cluster is ready', isReady, RUN_OPTIONS);
  return ports.map((port, i) => ({ id: i + 1, port, address: `127.0.0.1:${port}` }));
}

async function checkLibrdkafka(python: string, kcat: string, { id, address }: Node): Promise<void> {
  const topic = `librdkafka-${id}`;
  const script = join(ROOT_DIRECTORY, 'test/harness/clients/librdkafka-topic.py');
  await run(python, [script, 'write', address, String(id), topic], RUN_OPTIONS);
  const settings = ['-X', 'isolation.level=read_committed', '-X', 'auto.offset.reset=earliest'];
  const { stdout } = await run(
    kcat,
    ['-b', address, ...settings, '-c', '3', '-G', topic, topic],
    RUN_OPTIONS,
  );
  assert.deepEqual(stdout.trim().split('\n').sort(), COMMITTED);
  await run(python, [script, 'delete', address, String(id), topic], RUN_OPTIONS);
}

async function checkKafkajs(t: TestContext, { id, port, address }: Node): Promise<void> {
  const topic = `kafkajs-${id}`;
  const options = { brokers: [address], logLevel: logLevel.NOTHING };
  // Send every request to this broker, regardless of which one the metadata names as controller.
  const admin = new Kafka({
    ...options,
    socketFactory: ({ onConnect }) => connect(port, '127.0.0.1', onConnect),
  }).admin();
  t.after(() => admin.disconnect());
  await admin.connect();
  const topics = [{ topic, numPartitions: PARTITIONS.length, replicationFactor: 3 }];
  assert.equal(await admin.createTopics({ topics }), true);

  const producer = await kafkajs(address, topic);
  t.after(() => producer.close());
  const valuesOf = (outcome: string) =>
    PARTITIONS.map((partition) => ({ partition, value: `${outcome} ${partition}` }));
  await (await producer.begin(topic, valuesOf('aborted'))).abort();
  await (await producer.begin(topic, valuesOf('committed'))).commit();

  const consumer = new Kafka({ ...options, retry: KAFKAJS_RETRY }).consumer({
    groupId: topic,
    maxWaitTimeInMs: 100,
  });
  t.after(() => consumer.disconnect());
  const values: string[] = [];
  await consumer.subscribe({ topics: [topic], fromBeginning: true });
  await consumer.run({
    eachMessage: ({ message }) => Promise.resolve(void values.push(String(message.value))),
  });
  await eventually(
    `all records of ${topic} are consumed`,
    () => values.length >= COMMITTED.length,
    RUN_OPTIONS,
  );
  await consumer.disconnect();
  await producer.close();
  assert.deepEqual(values.sort(), COMMITTED);
  await admin.deleteTopics({ topics: [topic] });
}

async function waitForTopicDeletion(nodes: readonly Node[], prefix: string): Promise<void> {
  const request = { topics: null, allowAutoTopicCreation: false };
  for (const { port } of nodes)
    await retryUntilPasses(async () => {
      const { topics } = await withClient(port, (client) => client.call(Metadata, 9, request));
      assert.deepEqual(
        topics.filter(({ name }) => name?.startsWith(prefix)),
        [],
      );
    });
}
