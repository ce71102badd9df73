// Replays the dead letters that Kafka Connect and Spring for Apache Kafka write, and replays on Apache Kafka.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { test, type TestContext } from 'node:test';
import { Broker } from '../../../src/index.ts';
import { prepareKafka } from '../../harness/brokers/kafka-broker.ts';
import { KafkaTools } from '../../harness/brokers/kafka-tools.ts';
import { Cli } from '../../harness/clients/cli.ts';
import { ROOT_DIRECTORY } from '../../harness/environment.ts';
import { temporaryDirectory } from '../../harness/temporary.ts';
import { eventually } from '../../harness/wait.ts';

const WAIT = { timeoutMs: 120_000 };
const HEADERS = { trace: Buffer.of(0xff, 0) };
const SETTINGS = {
  'offsets.topic.num.partitions': '1',
  'transaction.state.log.num.partitions': '1',
  'group.initial.rebalance.delay.ms': '0',
};

async function startBroker(t: TestContext, topics: readonly string[]): Promise<Broker> {
  const broker = await Broker.start({ topics: [...topics], settings: { ...SETTINGS, 'num.partitions': 3 } });
  t.after(() => broker.close());
  return broker;
}

/** Runs a Java program until each topic has the given number of dead letters. */
async function collectDeadLetters(
  broker: Broker,
  [java = '', ...args]: readonly string[],
  counts: Readonly<Record<string, number>>,
): Promise<void> {
  const child = spawn(java, args, { stdio: ['ignore', 'ignore', 'pipe'] });
  const exited = once(child, 'exit');
  let log = '';
  child.stderr.on('data', (chunk: Buffer) => (log = (log + String(chunk)).slice(-10_000)));
  try {
    for (const [topic, count] of Object.entries(counts)) {
      const hasAll = async (): Promise<boolean> => {
        assert.equal(child.exitCode, null, log);
        return (await broker.records(topic)).length === count;
      };
      await eventually(`${topic} has ${count} dead letters`, hasAll, WAIT);
    }
  } finally {
    child.kill('SIGKILL');
    await exited;
  }
}

/** Replays twice, and checks that exactly the records with these keys came back as they were. */
async function replayAndCheck(broker: Broker, topic: string, keys: readonly string[]): Promise<void> {
  const cli = new Cli(broker.bootstrapServers);
  const contents = async () =>
    (await broker.records(topic)).map(({ partition, key, value, headers }) => ({
      partition,
      key: String(key),
      value,
      headers,
    }));
  const before = await contents();
  for (const written of [keys.length, 0]) {
    const report = await cli.json(['replay', 'dead-letters', `${topic}-dlt`, '--yes']);
    assert.partialDeepStrictEqual(report, { outcome: 'complete', written, skipped: 0 });
  }
  const returned = before.filter(({ key }) => keys.includes(key));
  assert.deepEqual(
    await contents(),
    [...before, ...returned].sort((a, b) => a.partition - b.partition),
  );
}

test("Kafka Connect's dead letters return to their source once, and so does a corrected one", async (t) => {
  const tools = await KafkaTools.orSkip(t, 'dead-letters.xml', '4.4.0');
  if (tools === null) return;
  const directory = temporaryDirectory('replay-connect');
  t.after(directory.remove);
  const broker = await startBroker(t, ['orders', 'orders-dlt']);
  await broker.produce('orders', [
    { partition: 0, key: 'valid', value: '{"id":1}', headers: HEADERS },
    { partition: 1, key: 'truncated', value: '{"id":', headers: HEADERS },
    { partition: 2, key: 'binary', value: Buffer.of(0xff, 0xfe, 0x7b), headers: HEADERS },
  ]);
  const files = Object.entries({
    worker: {
      'bootstrap.servers': broker.bootstrapServers,
      listeners: 'http://127.0.0.1:0',
      'plugin.discovery': 'service_load',
      'offset.storage.file.filename': join(directory.path, 'offsets'),
      'key.converter': 'org.apache.kafka.connect.storage.StringConverter',
      'value.converter': 'org.apache.kafka.connect.json.JsonConverter',
      'value.converter.schemas.enable': false,
    },
    sink: {
      name: 'orders',
      'connector.class': 'org.apache.kafka.connect.file.FileStreamSinkConnector',
      topics: 'orders',
      file: join(directory.path, 'orders.txt'),
      'errors.tolerance': 'all',
      'errors.deadletterqueue.topic.name': 'orders-dlt',
      'errors.deadletterqueue.context.headers.enable': true,
    },
  }).map(([name, properties]) => {
    const path = join(directory.path, `${name}.properties`);
    writeFileSync(
      path,
      Object.entries(properties)
        .map((entry) => `${entry.join('=')}\n`)
        .join(''),
    );
    return path;
  });
  const connect = tools.javaArguments('org.apache.kafka.connect.cli.ConnectStandalone', files);
  await collectDeadLetters(broker, [tools.java, ...connect], { 'orders-dlt': 2 });
  await replayAndCheck(broker, 'orders', ['truncated', 'binary']);

  const letter = (await broker.records('orders-dlt')).find(({ key }) => String(key) === 'truncated');
  const resend = `replay record orders-dlt -p ${letter?.partition} -o ${letter?.offset} --set-value {"id":2} --yes`;
  await new Cli(broker.bootstrapServers).text(resend.split(' '));
  const [original, , corrected] = (await broker.records('orders')).filter(({ partition }) => partition === 1);
  assert.deepEqual([String(corrected?.value), corrected?.headers], ['{"id":2}', original?.headers]);
});

test("Spring's dead letters return to their source once, also from retry topics", async (t) => {
  const tools = await KafkaTools.orSkip(t, 'dead-letters.xml', '4.4.0');
  if (tools === null) return;
  const topics = ['payments', 'shipments'];
  const broker = await startBroker(t, [...topics, 'payments-dlt', 'shipments-retry', 'shipments-dlt']);
  for (const topic of topics)
    await broker.produce(topic, [
      { partition: 0, key: 'valid', value: Buffer.of(0, 0, 0, 1), headers: HEADERS },
      { partition: 1, key: 'negative', value: Buffer.of(0xff, 0, 0, 1), headers: HEADERS },
      { partition: 2, key: 'malformed', value: 'not an integer', headers: HEADERS },
    ]);
  const program = join(ROOT_DIRECTORY, 'test/java/SpringDeadLetters.java');
  const spring = [tools.java, ...tools.javaArguments(program, [broker.bootstrapServers])];
  await collectDeadLetters(broker, spring, { 'payments-dlt': 2, 'shipments-dlt': 2 });
  for (const topic of topics) await replayAndCheck(broker, topic, ['negative', 'malformed']);
});

test('on Apache Kafka, a killed import and a killed copy write each record once', async (t) => {
  const tools = await KafkaTools.orSkip(t, 'broker.xml', '4.4.0');
  if (tools === null) return;
  const directory = temporaryDirectory('replay-kafka');
  t.after(directory.remove);
  const { process: kafka } = await prepareKafka(tools, directory.path, SETTINGS);
  await kafka.start();
  const cli = new Cli(kafka.bootstrap);
  const path = join(directory.path, 'records.csv');
  const values = Array.from({ length: 3000 }, (_, i) => `v${i}\n`).join('');
  writeFileSync(path, `value\n${values}`);
  for (const [to, ...source] of [
    ['imported', 'import', path],
    ['copied', 'copy', 'imported'],
  ] as const) {
    await cli.text(['topics', 'create', to, '--partitions', '1']);
    const read = (): Promise<string> => cli.text(['consume', to, '--isolation', 'read_committed']);
    const command = ['replay', ...source, '--to', to, '--yes'];
    const args = cli.arguments([...command, '--rate', '20']);
    const child = spawn(process.execPath, args, { signal: t.signal, stdio: 'ignore' });
    const exited = once(child, 'exit');
    await eventually('a record is committed', async () => (await read()) !== '', WAIT);
    child.kill('SIGKILL');
    assert.deepEqual(await exited, [null, 'SIGKILL']);
    await cli.text(command);
    if (source[0] === 'copy')
      assert.partialDeepStrictEqual(await cli.json(command), { written: 0, writtenEarlier: 3000 });
    assert.equal(await read(), values);
  }
});
