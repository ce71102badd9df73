// Runs the built-in client against Apache Kafka, which separates client bugs from broker bugs.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../../src/base/errors.ts';
import { Admin } from '../../../src/client/admin/admin.ts';
import type { ClientPorts } from '../../../src/client/cluster.ts';
import { Consumer } from '../../../src/client/consumer/consumer.ts';
import { OffsetSpec } from '../../../src/client/list-offsets.ts';
import { Producer } from '../../../src/client/producer/producer.ts';
import type { CompressionCodec } from '../../../src/io/compute.ts';
import type { RecordView } from '../../../src/records/reader.ts';
import { waitUntilApplied } from '../../harness/brokers/applied-metadata.ts';
import { toolOrSkip } from '../../harness/environment.ts';
import { prepareKafka } from '../../harness/brokers/kafka-broker.ts';
import { KafkaTools } from '../../harness/brokers/kafka-tools.ts';
import { produceThroughCrashes, readWithBuiltInClient } from '../../harness/clients/numbered-clients.ts';
import { isNumberedValue, numberedValue } from '../../harness/data/numbered-records.ts';
import { realPorts } from '../../harness/clients/real-ports.ts';
import { run } from '../../harness/run.ts';
import { temporaryDirectory } from '../../harness/temporary.ts';

const COUNT = 3_000;
const CODECS: readonly (readonly [CompressionCodec, string])[] = [
  [0, 'none'],
  [1, 'gzip'],
  [2, 'snappy'],
  [3, 'lz4'],
  [4, 'zstd'],
];
const HEADERS = [
  { key: 'a', value: Buffer.from('1') },
  { key: 'a', value: null },
];

interface Fixture {
  readonly address: string;
  readonly port: number;
  readonly bootstrap: readonly string[];
  readonly ports: ClientPorts;
  readonly admin: Admin;
}

test('the built-in client manages topics, produces and consumes on Apache Kafka', async (t) => {
  const tools = await KafkaTools.orSkip(t);
  if (tools === null) return;
  const directory = temporaryDirectory('kafka');
  t.after(directory.remove);
  const kafka = await prepareKafka(tools, directory.path);
  t.after(() => kafka.process.dispose());
  await kafka.process.start();
  const address = kafka.process.bootstrap;
  const { ports, close } = realPorts();
  t.after(close);
  const admin = new Admin(ports, { bootstrap: [address] });
  t.after(() => admin.close());
  const fixture: Fixture = { address, port: kafka.process.port, bootstrap: [address], ports, admin };

  await t.test('topics are created, described and deleted, with errors reported per topic', () =>
    checkTopics(fixture),
  );
  for (const [codec, name] of CODECS) {
    await t.test(`records with keys and headers round-trip with codec ${name}`, () =>
      checkCodec(fixture, codec, name),
    );
  }
  await t.test("kcat and the built-in client read each other's compressed batches", async (step) => {
    const kcat = toolOrSkip(step, 'kcat');
    if (kcat !== null) for (const [, name] of CODECS.slice(1)) await checkKcat(fixture, kcat, name);
  });
  await t.test('listOffsets resolves special offsets and timestamps', () => checkOffsets(fixture));
  await t.test('an idempotent producer writes each record exactly once across a broker crash', async () => {
    const topic = { bootstrap: address, topic: 'crash', count: 4_000, file: '', workDirectory: '' };
    await produceThroughCrashes(topic, kafka.process, { crashes: 1, batchBytes: 16_384 });
    assert.equal(await readWithBuiltInClient(topic), null);
  });
});

async function checkTopics({ admin, port }: Fixture): Promise<void> {
  const [created, rejected] = await admin.createTopics([
    { name: 'created', numPartitions: 3, configs: { 'retention.ms': '600000' } },
    { name: 'not a name', numPartitions: 1 },
  ]);
  assert.equal(created?.error, null);
  assert.equal(rejected?.error?.errorCode, ErrorCode.INVALID_TOPIC_EXCEPTION);
  await waitUntilApplied(port);
  const [duplicate] = await admin.createTopics([{ name: 'created' }]);
  assert.equal(duplicate?.error?.errorCode, ErrorCode.TOPIC_ALREADY_EXISTS);
  const [topic, absent] = await admin.describeTopics(['created', 'absent']);
  assert.equal(topic?.topicId, created?.topicId);
  assert.deepEqual(
    topic?.partitions.map(({ leader }) => leader),
    [1, 1, 1],
  );
  assert.equal(absent?.errorCode, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION);
  assert.ok((await admin.describeTopics(null)).some(({ name }) => name === 'created'));
  assert.equal((await admin.describeCluster()).brokers.length, 1);
  const [deleted] = await admin.deleteTopics(['created']);
  assert.equal(deleted?.error, null);
}

async function checkCodec(fixture: Fixture, compression: CompressionCodec, name: string): Promise<void> {
  const topic = `codec-${name}`;
  // The timestamps are from 1970, so the next retention check would otherwise delete the records.
  await fixture.admin.createTopics([{ name: topic, numPartitions: 1, configs: { 'retention.ms': '-1' } }]);
  const producer = new Producer(fixture.ports, { bootstrap: fixture.bootstrap, compression });
  const record = (i: number) => ({
    topic,
    partition: 0,
    key: `k${i}`,
    value: numberedValue(i),
    headers: HEADERS,
  });
  const sent = Array.from({ length: COUNT }, (_, i) =>
    producer.send({ ...record(i), timestampMs: 1_000 + i }),
  );
  for (const [i, { offset }] of (await Promise.all(sent)).entries()) assert.equal(offset, i);
  producer.close();

  // Start in the middle of a batch, so that the consumer has to skip its first records.
  const from = 7;
  const records = await readRecords(fixture, topic, from, COUNT - from);
  for (const [i, { offset, timestampMs, key, value, headers }] of records.entries()) {
    const number = from + i;
    assert.equal(offset, number);
    assert.equal(timestampMs, 1_000 + number);
    assert.equal(String(key), `k${number}`);
    assert.ok(isNumberedValue(value, number));
    if (number % 500 === 0) assert.deepEqual(headers, HEADERS);
  }
}

async function checkKcat(fixture: Fixture, kcat: string, codec: string): Promise<void> {
  const call = async (args: string, input = '') =>
    (await run(kcat, ['-b', fixture.address, ...args.split(' ')], { timeoutMs: 30_000, input })).stdout;
  const keys = await call(`-C -t codec-${codec} -p 0 -e -q -c 500 -f %k,`);
  assert.equal(keys, Array.from({ length: 500 }, (_, i) => `k${i},`).join(''));

  const lines = Array.from({ length: 2_000 }, (_, i) => `line ${i}`);
  await call(`-P -t kcat-${codec} -p 0 -z ${codec}`, `${lines.join('\n')}\n`);
  const records = await readRecords(fixture, `kcat-${codec}`, 0, lines.length);
  assert.deepEqual(
    records.map(({ value }) => String(value)),
    lines,
  );
}

async function checkOffsets({ admin }: Fixture): Promise<void> {
  const queryFor = (timestampMs: number) => ({ topic: 'codec-none', partition: 0, timestampMs });
  const found = await admin.listOffsets([
    queryFor(OffsetSpec.EARLIEST),
    queryFor(OffsetSpec.LATEST),
    queryFor(OffsetSpec.MAX_TIMESTAMP),
    queryFor(1_500),
  ]);
  assert.deepEqual(
    found.map(({ offset }) => offset),
    [0, COUNT, COUNT - 1, 500],
  );
}

/** Reads at least `count` records from partition 0, starting at `offset`. */
async function readRecords(
  { ports, bootstrap }: Fixture,
  topic: string,
  offset: number,
  count: number,
): Promise<RecordView[]> {
  const consumer = new Consumer(ports, { bootstrap });
  consumer.assign([{ topic, partition: 0, offset }]);
  const found: RecordView[] = [];
  while (found.length < count) {
    for (const { records } of await consumer.fetch(10_000)) found.push(...records);
  }
  consumer.close();
  return found;
}
