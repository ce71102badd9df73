// Covers admin, metadata and offset requests from third-party clients and Apache Kafka's tools.
import { Admin as PlatformaticAdmin } from '@platformatic/kafka';
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { Kafka, logLevel } from 'kafkajs';
import { Admin } from '../../../src/client/admin/admin.ts';
import { Consumer } from '../../../src/client/consumer/consumer.ts';
import { Producer } from '../../../src/client/producer/producer.ts';
import { RECORD_COUNT, STEP_TIMEOUT_MS, toolOrSkip } from '../../harness/environment.ts';
import { KafkaTools } from '../../harness/brokers/kafka-tools.ts';
import {
  produceWithKcat,
  produceWithBuiltInClient,
  readWithConsoleConsumer,
  readWithKcat,
  readWithBuiltInClient,
} from '../../harness/clients/numbered-clients.ts';
import { writeNumberedFile } from '../../harness/data/numbered-records.ts';
import { realPorts } from '../../harness/clients/real-ports.ts';
import { run } from '../../harness/run.ts';
import { startTarget, TARGET_NODES } from '../../harness/brokers/interop-target.ts';
import { IS_FULL } from '../../harness/rounds.ts';

const TOOL_TIMEOUT_MS = 60_000;

/** Capped because this many records are produced and read several times for each codec. */
const CODEC_RECORD_COUNT = Math.min(RECORD_COUNT, 5_000);

/** The JSON output of LogDirsCommand. */
interface LogDirectories {
  readonly brokers: readonly {
    readonly logDirs: readonly {
      readonly error: string | null;
      readonly logDir: string;
      readonly partitions: readonly { readonly partition: string; readonly size: number }[];
    }[];
  }[];
}

interface Offsets {
  readonly partition: number;
  readonly offset: string;
  readonly high: string;
}

test('kafkajs creates and describes topics, produces, fetches offsets and deletes records', async (t) => {
  const target = await startTarget(t);
  const kafka = new Kafka({ brokers: [target.process.bootstrap], logLevel: logLevel.NOTHING });
  const admin = kafka.admin();
  await admin.connect();
  t.after(() => admin.disconnect());
  const topic = {
    topic: 'orders',
    numPartitions: 3,
    configEntries: [{ name: 'retention.ms', value: '5000000' }],
  };
  assert.equal(await admin.createTopics({ topics: [topic] }), true);
  assert.equal(await admin.createTopics({ topics: [topic] }), false, 'the topic already exists');
  assert.deepEqual(await admin.listTopics(), ['orders']);
  const { topics } = await admin.fetchTopicMetadata({ topics: ['orders'] });
  const ids = topics[0]?.partitions.map(({ partitionId }) => partitionId).sort((a, b) => a - b);
  assert.deepEqual(ids, [0, 1, 2]);
  const producer = kafka.producer();
  await producer.connect();
  t.after(() => producer.disconnect());
  const [sent] = await producer.send({
    topic: 'orders',
    messages: [0, 1, 2].map((i) => ({ partition: 1, key: 'k', value: `v${i}`, headers: { h: 'x' } })),
  });
  assert.deepEqual([sent?.partition, sent?.errorCode, sent?.baseOffset], [1, 0, '0']);
  const offsets: Offsets[] = await admin.fetchTopicOffsets('orders');
  assert.deepEqual(
    offsets.sort((a, b) => a.partition - b.partition).map(({ partition, high }) => [partition, high]),
    [
      [0, '0'],
      [1, '3'],
      [2, '0'],
    ],
  );
  const cluster = await admin.describeCluster();
  assert.equal(cluster.brokers.length, TARGET_NODES);
  await admin.deleteTopicRecords({ topic: 'orders', partitions: [{ partition: 1, offset: '2' }] });
  const after: (Offsets & { low: string })[] = await admin.fetchTopicOffsets('orders');
  assert.equal(after.find(({ partition }) => partition === 1)?.low, '2');
});

test('@platformatic/kafka creates and lists topics and fetches their offsets', async (t) => {
  const target = await startTarget(t);
  const admin = new PlatformaticAdmin({
    clientId: 'platformatic',
    bootstrapBrokers: [target.process.bootstrap],
  });
  t.after(() => admin.close());
  const created = await admin.createTopics({ topics: ['orders'], partitions: 2, replicas: 1 });
  assert.deepEqual(
    created.map(({ name, partitions }) => [name, partitions]),
    [['orders', 2]],
  );
  await assert.rejects(admin.createTopics({ topics: ['orders'], partitions: 2, replicas: 1 }));
  assert.deepEqual(await admin.listTopics(), ['orders']);
  const listed = await admin.listOffsets({
    topics: [{ name: 'orders', partitions: [{ partitionIndex: 1, timestamp: -1n }] }],
  });
  assert.equal(listed[0]?.partitions[0]?.offset, 0n);
});

test("Apache Kafka's tools create, describe, produce to and delete records from a topic", {
  skip: !IS_FULL,
}, async (t) => {
  const tools = await KafkaTools.orSkip(t);
  if (tools === null) return;
  const target = await startTarget(t);
  const server = ['--bootstrap-server', target.process.bootstrap];
  const topics = (args: string[], expectCodes: readonly number[] = [0]) =>
    tools.run('org.apache.kafka.tools.TopicCommand', [...server, ...args], {
      timeoutMs: TOOL_TIMEOUT_MS,
      expectCodes,
    });

  await t.test('TopicCommand', async () => {
    const created = await topics([
      '--create',
      '--topic',
      'orders',
      '--partitions',
      '2',
      '--config',
      'retention.ms=5000000',
    ]);
    assert.match(created.stdout, /Created topic orders/);
    const duplicate = await topics(['--create', '--topic', 'orders'], [1]);
    assert.match(duplicate.stdout + duplicate.stderr, /already exists/);
    const bad = await topics(['--create', '--topic', 'x', '--config', 'retention.ms=soon'], [1]);
    assert.match(bad.stdout + bad.stderr, /retention\.ms/);
    assert.equal((await topics(['--list'])).stdout.trim(), 'orders');
    const described = (await topics(['--describe', '--topic', 'orders'])).stdout;
    assert.match(described, /PartitionCount: 2\s+ReplicationFactor: \d\s+Configs: .*retention\.ms=5000000/);
    assert.match(described, new RegExp(`ReplicationFactor: ${TARGET_NODES}\\s`));
    assert.match(described, /Partition: 1\s+Leader: \d+\s+Replicas: [\d,]+\s+Isr: [\d,]+/);
  });

  await t.test('ProducerPerformance and GetOffsetShell', async () => {
    const load = await tools.run(
      'org.apache.kafka.tools.ProducerPerformance',
      [
        '--topic',
        'orders',
        '--num-records',
        String(RECORD_COUNT),
        '--record-size',
        '1024',
        '--throughput',
        '-1',
        '--bootstrap-server',
        target.process.bootstrap,
      ],
      { timeoutMs: STEP_TIMEOUT_MS },
    );
    assert.match(load.stdout, new RegExp(`${RECORD_COUNT} records sent`));
    assert.equal(await sumOffsets(tools, server, 'latest'), RECORD_COUNT);
    assert.equal(await sumOffsets(tools, server, 'earliest'), 0);
  });

  await t.test('LogDirsCommand', async () => {
    const { stdout } = await tools.run(
      'org.apache.kafka.tools.LogDirsCommand',
      [...server, '--describe', '--topic-list', 'orders'],
      { timeoutMs: TOOL_TIMEOUT_MS },
    );
    const described = JSON.parse(stdout.slice(stdout.indexOf('{'))) as LogDirectories;
    const [directory] = described.brokers[0]?.logDirs ?? [];
    assert.equal(directory?.error, null);
    assert.equal(directory.logDir, target.dataDirectory);
    assert.deepEqual(directory.partitions.map(({ partition }) => partition).sort(), ['orders-0', 'orders-1']);
    assert.ok(directory.partitions.reduce((sum, { size }) => sum + size, 0) > RECORD_COUNT * 1024);
  });

  await t.test('DeleteRecordsCommand', async () => {
    const file = join(target.workDirectory, 'delete.json');
    // An offset of -1 stands for the high watermark.
    const partitions = [0, 1].map((partition) => ({ topic: 'orders', partition, offset: -1 }));
    writeFileSync(file, JSON.stringify({ partitions, version: 1 }));
    const { stdout } = await tools.run(
      'org.apache.kafka.tools.DeleteRecordsCommand',
      [...server, '--offset-json-file', file],
      { timeoutMs: TOOL_TIMEOUT_MS },
    );
    assert.match(stdout, /partition: orders-0\s+low_watermark: \d+/);
    assert.equal(await sumOffsets(tools, server, 'earliest'), RECORD_COUNT);
    assert.equal(await sumOffsets(tools, server, 'latest'), RECORD_COUNT);
  });
});

/** Sums the offsets from GetOffsetShell, which prints one `topic:partition:offset` line per partition. */
async function sumOffsets(tools: KafkaTools, server: readonly string[], time: string): Promise<number> {
  const args = [...server, '--topic', 'orders', '--time', time];
  const { stdout } = await tools.run('org.apache.kafka.tools.GetOffsetShell', args, {
    timeoutMs: TOOL_TIMEOUT_MS,
  });
  const offsets = stdout
    .trim()
    .split('\n')
    .map((line) => Number(line.split(':')[2]));
  assert.equal(offsets.length, 2);
  return offsets.reduce((sum, offset) => sum + offset, 0);
}

test('records produced with every codec by kcat and the built-in client can be consumed', async (t) => {
  const target = await startTarget(t);
  const { bootstrap } = target.process;
  const { workDirectory } = target;
  const file = join(workDirectory, 'numbered');
  writeNumberedFile(file, CODEC_RECORD_COUNT);
  const numbered = (topic: string) => ({ bootstrap, topic, count: CODEC_RECORD_COUNT, file, workDirectory });
  for (const [codec, name] of [
    [1, 'gzip'],
    [2, 'snappy'],
    [3, 'lz4'],
    [4, 'zstd'],
  ] as const) {
    await t.test(`the built-in client produces with ${name}`, async (step) => {
      const topic = numbered(`built-in-${name}`);
      await produceWithBuiltInClient(topic, { compression: codec });
      assert.equal(await readWithBuiltInClient(topic), null);
      const kcat = toolOrSkip(step, 'kcat');
      if (kcat !== null) assert.equal(await readWithKcat(kcat, topic), null);
    });
    await t.test(`kcat produces with ${name}`, async (step) => {
      const kcat = toolOrSkip(step, 'kcat');
      if (kcat === null) return;
      const topic = numbered(`kcat-${name}`);
      await produceWithKcat(kcat, topic, ['-z', name]);
      assert.equal(await readWithBuiltInClient(topic), null);
      assert.equal(await readWithKcat(kcat, topic), null);
      const tools = await KafkaTools.orSkip(step);
      if (tools !== null) assert.equal(await readWithConsoleConsumer(tools, topic), null);
    });
  }
});

test('kcat lists brokers, auto-creates topics and looks up offsets by timestamp', async (t) => {
  const kcat = toolOrSkip(t, 'kcat');
  if (kcat === null) return;
  const target = await startTarget(t);
  const base = ['-b', target.process.bootstrap];
  const call = async (args: string[], input = '') =>
    (await run(kcat, [...base, ...args], { timeoutMs: TOOL_TIMEOUT_MS, input })).stdout;

  const listing: unknown = JSON.parse(await call(['-L', '-J']));
  assert.ok(listing !== null && typeof listing === 'object' && 'brokers' in listing);
  assert.ok(Array.isArray(listing.brokers) && listing.brokers.length === TARGET_NODES);

  await call(['-P', '-t', 'fresh', '-K', ':', '-H', 'color=red'], 'a:one\nb:two\nc:three\n');
  await call(['-P', '-t', 'fresh', '-K', ':', '-Z'], 'a:\n');
  const format = '%k|%s|%S|%o|%h\n';
  const read = await call(['-C', '-t', 'fresh', '-p', '0', '-o', 'beginning', '-e', '-q', '-f', format]);
  assert.deepEqual(read.trim().split('\n'), [
    'a|one|3|0|color=red',
    'b|two|3|1|color=red',
    'c|three|5|2|color=red',
    'a||-1|3|',
  ]);

  const timestamps = await call(['-C', '-t', 'fresh', '-p', '0', '-e', '-q', '-f', '%T\n']);
  const last = Number(timestamps.trim().split('\n').at(-1));
  assert.ok(Math.abs(Date.now() - last) < 60_000);
  // The timestamps -1 and -2 select the latest and the earliest offset.
  assert.match(await call(['-Q', '-t', 'fresh:0:-1']), /fresh \[0\] offset 4/);
  assert.match(await call(['-Q', '-t', 'fresh:0:-2']), /fresh \[0\] offset 0/);
  assert.match(await call(['-Q', '-t', `fresh:0:${last}`]), /fresh \[0\] offset 3/);
  assert.match(await call(['-C', '-t', 'fresh', '-p', '0', '-o', '2', '-e', '-q']), /^three\n\n?$/);
});

test('a delayed fetch waits while there is no data and completes as soon as a record arrives', async (t) => {
  const target = await startTarget(t);
  const { ports, close } = realPorts();
  t.after(close);
  const bootstrap = [target.process.bootstrap];
  await createTopic(t, bootstrap, 'slow');
  const consumer = new Consumer(ports, { bootstrap, maxWaitMs: 100_000 });
  t.after(() => consumer.close());
  consumer.assign([{ topic: 'slow', partition: 0, offset: 'latest' }]);
  const started = performance.now();
  assert.deepEqual(await consumer.fetch(700), []);
  assert.ok(performance.now() - started >= 690);
  const producer = new Producer(ports, { bootstrap, lingerMs: 0 });
  t.after(() => producer.close());
  const pendingFetch = consumer.fetch(90_000);
  const sent = performance.now();
  await producer.send({ topic: 'slow', partition: 0, value: 'now' });
  const [chunk] = await pendingFetch;
  assert.equal(String(chunk?.records[0]?.value), 'now');
  assert.ok(performance.now() - sent < 20_000, `it took ${performance.now() - sent} ms`);
});

async function createTopic(t: TestContext, bootstrap: readonly string[], name: string): Promise<void> {
  const { ports, close } = realPorts();
  t.after(close);
  const admin = new Admin(ports, { bootstrap });
  const [outcome] = await admin.createTopics([{ name, numPartitions: 1 }]);
  assert.equal(outcome?.error, null);
  admin.close();
}
