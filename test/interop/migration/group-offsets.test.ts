// Checks that groups and committed offsets survive switching a node from Apache Kafka to Odradek and back.
import assert from 'node:assert/strict';
import process from 'node:process';
import { test } from 'node:test';
import { Kafka, logLevel } from 'kafkajs';
import '../../harness/clients/kafkajs-stop.ts';
import { BrokerProcess } from '../../harness/brokers/broker-process.ts';
import { type KafkaBroker, prepareKafka } from '../../harness/brokers/kafka-broker.ts';
import { KafkaTools } from '../../harness/brokers/kafka-tools.ts';
import { ODRADEK_PROGRAM } from '../../harness/brokers/odradek-broker.ts';
import { temporaryDirectory } from '../../harness/temporary.ts';
import { eventually } from '../../harness/wait.ts';

const TIMEOUT_MS = 90_000;
const PARTITIONS = 3;

/**
 * Joins group `g`, consumes from topic `t` and leaves. Asserts that exactly `count` records were consumed.
 */
async function consume(bootstrap: string, count: number): Promise<void> {
  const consumer = kafkajsClient(bootstrap).consumer({ groupId: 'g' });
  await consumer.connect();
  await consumer.subscribe({ topic: 't', fromBeginning: true });
  let seen = 0;
  await consumer.run({
    eachMessage: () => {
      seen++;
      return Promise.resolve();
    },
  });
  await eventually('all records are consumed', () => seen >= count, { timeoutMs: TIMEOUT_MS });
  await consumer.disconnect();
  assert.equal(seen, count, 'no record may be consumed twice');
}

function kafkajsClient(bootstrap: string): Kafka {
  return new Kafka({
    brokers: [bootstrap],
    logLevel: logLevel.NOTHING,
    retry: { initialRetryTime: 100, retries: 50 },
  });
}

async function produce(bootstrap: string, count: number): Promise<void> {
  const producer = kafkajsClient(bootstrap).producer();
  await producer.connect();
  // If one partition of a new topic is not ready, kafkajs resends the records of all partitions.
  for (let partition = 0; partition < PARTITIONS; partition++) {
    const messages = Array.from({ length: count / PARTITIONS }, (_, i) => ({ partition, value: String(i) }));
    await producer.send({ topic: 't', messages });
  }
  await producer.disconnect();
}

/** Returns the group's state and its committed offset for each partition. */
async function describeGroupWithRetry(bootstrap: string) {
  // The kafkajs admin client does not retry while the coordinator is loading.
  return await eventually('the group can be described', () => describeGroup(bootstrap), {
    timeoutMs: TIMEOUT_MS,
  });
}

async function describeGroup(bootstrap: string) {
  const admin = kafkajsClient(bootstrap).admin();
  await admin.connect();
  try {
    const [topic] = await admin.fetchOffsets({ groupId: 'g', topics: ['t'] });
    const { groups } = await admin.describeGroups(['g']);
    const offsets = (topic?.partitions ?? [])
      .sort((a, b) => a.partition - b.partition)
      .map(({ offset }) => Number(offset));
    return { offsets, state: groups[0]?.state, protocolType: groups[0]?.protocolType };
  } finally {
    await admin.disconnect();
  }
}

function odradekReplacing(kafka: KafkaBroker): BrokerProcess {
  return new BrokerProcess({
    name: 'Odradek',
    command: process.execPath,
    args: [ODRADEK_PROGRAM, 'start', '--config', kafka.propertiesFile],
    port: kafka.process.port,
    startTimeoutMs: 30_000,
  });
}

test('a classic group keeps its offsets when a node switches from Apache Kafka to Odradek and back', async (t) => {
  const tools = await KafkaTools.orSkip(t);
  if (tools === null) return;
  const directory = temporaryDirectory('groups-move');
  t.after(directory.remove);
  const kafka = await prepareKafka(tools, directory.path, { 'offsets.topic.num.partitions': '5' });
  t.after(() => kafka.process.dispose());
  const odradek = odradekReplacing(kafka);
  t.after(() => odradek.dispose());
  const { bootstrap } = kafka.process;

  await kafka.process.start();
  const admin = kafkajsClient(bootstrap).admin();
  await admin.connect();
  await admin.createTopics({ topics: [{ topic: 't', numPartitions: PARTITIONS }] });
  await admin.disconnect();
  await produce(bootstrap, 30);
  await consume(bootstrap, 30);
  const initial = { offsets: [10, 10, 10], state: 'Empty', protocolType: 'consumer' };
  assert.deepEqual(await describeGroupWithRetry(bootstrap), initial);
  await kafka.process.stop();

  await odradek.start();
  assert.deepEqual(await describeGroupWithRetry(bootstrap), initial);
  await produce(bootstrap, 15);
  await consume(bootstrap, 15);
  const advanced = { ...initial, offsets: [15, 15, 15] };
  assert.deepEqual(await describeGroupWithRetry(bootstrap), advanced);
  await odradek.stop();

  await kafka.process.start();
  assert.deepEqual(await describeGroupWithRetry(bootstrap), advanced);
  await produce(bootstrap, 3);
  await consume(bootstrap, 3);
});

test('a consumer group keeps its epoch and stays usable when a node switches from Apache Kafka to Odradek and back', async (t) => {
  const tools = await KafkaTools.orSkip(t);
  if (tools === null) return;
  const directory = temporaryDirectory('consumer-groups-move');
  t.after(directory.remove);
  const kafka = await prepareKafka(tools, directory.path, { 'offsets.topic.num.partitions': '5' });
  t.after(() => kafka.process.dispose());
  const odradek = odradekReplacing(kafka);
  t.after(() => odradek.dispose());
  const { bootstrap } = kafka.process;
  const consumeAll = async (count: number): Promise<void> => {
    const { stdout } = await tools.run(
      'org.apache.kafka.tools.consumer.ConsoleConsumer',
      [
        '--bootstrap-server',
        bootstrap,
        '--topic',
        't',
        '--group',
        'g',
        '--from-beginning',
        '--max-messages',
        String(count),
        '--command-property',
        'group.protocol=consumer',
      ],
      { timeoutMs: TIMEOUT_MS },
    );
    assert.equal(stdout.split('\n').filter((line) => /^\d+$/.test(line)).length, count, stdout);
  };
  const groupEpoch = async (): Promise<number> => {
    const { stdout } = await tools.run(
      'org.apache.kafka.tools.consumer.group.ConsumerGroupCommand',
      ['--bootstrap-server', bootstrap, '--describe', '--group', 'g', '--state', '--verbose'],
      { timeoutMs: TIMEOUT_MS },
    );
    const row = stdout.split('\n').find((line) => /^g\s/.test(line)) ?? '';
    assert.match(row, /\sEmpty\s/, stdout);
    return Number(/\sEmpty\s+(\d+)/.exec(row)?.[1]);
  };

  await kafka.process.start();
  const admin = kafkajsClient(bootstrap).admin();
  await admin.connect();
  await admin.createTopics({ topics: [{ topic: 't', numPartitions: PARTITIONS }] });
  await admin.disconnect();
  await produce(bootstrap, 30);
  await consumeAll(30);
  const first = await groupEpoch();
  await kafka.process.stop();

  await odradek.start();
  assert.equal(await groupEpoch(), first);
  await produce(bootstrap, 15);
  await consumeAll(15);
  const second = await groupEpoch();
  assert.ok(second > first, `epoch ${second} must be greater than ${first}`);
  await odradek.stop();

  await kafka.process.start();
  assert.equal(await groupEpoch(), second);
  await produce(bootstrap, 3);
  await consumeAll(3);
});
