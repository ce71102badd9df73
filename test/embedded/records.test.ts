// The embedded broker's API for topics, records and settings.
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { CompressionTypes, Kafka, logLevel } from 'kafkajs';
import { encodeRecord } from '../../src/cli/fixture/json-records.ts';
import { Broker, type BrokerError, type Producible, type StartOptions } from '../../src/index.ts';

let broker: Broker;

before(async () => {
  broker = await Broker.start({
    topics: {
      orders: { partitions: 3 },
      large: { configs: { 'max.message.bytes': 2_000_000 } },
      empty: {},
    },
    settings: { 'num.partitions': 2, 'auto.create.topics.enable': false },
  });
});
after(() => broker.close());

test('configured topics exist after startup, and no others are created', async () => {
  const kafka = new Kafka({ brokers: [broker.bootstrapServers], logLevel: logLevel.NOTHING });
  const admin = kafka.admin();
  await admin.connect();
  const { topics } = await admin.fetchTopicMetadata();
  const counts = topics.map(({ name, partitions }): [string, number] => [name, partitions.length]);
  await admin.disconnect();
  assert.deepEqual(
    new Map(counts),
    new Map([
      ['empty', 2],
      ['large', 2],
      ['orders', 3],
    ]),
  );
  await assert.rejects(broker.produce('unknown', 'x'), { code: 'UNKNOWN_TOPIC_OR_PARTITION' });
  await assert.rejects(broker.records('unknown'), { code: 'UNKNOWN_TOPIC_OR_PARTITION' });
});

test('records are read back exactly as produced', async () => {
  const timestamp = Date.now() - 60_000;
  const input: Producible[] = [
    { key: 'a', value: 'text', headers: { trace: '7', none: null }, timestamp, partition: 1 },
    { key: Buffer.from([255]), value: null, timestamp: new Date(timestamp + 1), partition: 1 },
    {
      value: new Uint8Array([1, 2]),
      headers: [
        { key: 'h', value: 'x' },
        { key: 'h', value: 'y' },
      ],
      partition: 0,
    },
  ];
  assert.deepEqual(await broker.produce('orders', input), [
    { partition: 1, offset: 0 },
    { partition: 1, offset: 1 },
    { partition: 0, offset: 0 },
  ]);
  const records = await broker.records('orders');
  const locations = records.map(({ topic, partition, offset }) => `${topic}-${partition}@${offset}`);
  assert.deepEqual(locations, ['orders-0@0', 'orders-1@0', 'orders-1@1']);
  const [bytes, text, tombstone] = records;
  assert.deepEqual(bytes?.value, Buffer.from([1, 2]));
  assert.deepEqual(
    bytes?.headers.map(({ key, value }) => `${key}=${String(value)}`),
    ['h=x', 'h=y'],
  );
  assert.equal(String(text?.key), 'a');
  assert.equal(String(text?.value), 'text');
  assert.equal(text?.timestamp, timestamp);
  assert.deepEqual(text?.headers, [
    { key: 'trace', value: Buffer.from('7') },
    { key: 'none', value: null },
  ]);
  assert.deepEqual(
    [tombstone?.key, tombstone?.value, tombstone?.timestamp],
    [Buffer.from([255]), null, timestamp + 1],
  );
  assert.equal((await broker.records('orders', { partition: 1, from: 1 })).length, 1);
  assert.equal((await broker.records('orders', { partition: 1, from: 2 })).length, 0);
  assert.deepEqual(await broker.records('empty'), []);
  await assert.rejects(broker.records('orders', { partition: 3 }), /partitions 0 to 2/);
});

test('1 MB records and large batches can be written and read concurrently', async () => {
  const values = Array.from({ length: 12 }, (_, i) => Buffer.alloc(1_000_000, i));
  await broker.produce(
    'large',
    values.map((value) => ({ value, partition: 0 })),
  );
  const small = Array.from({ length: 20_000 }, (_, i) => ({ value: `value ${i}`, partition: 1 }));
  await broker.produce('large', small);
  const [large, others] = await Promise.all([
    broker.records('large', { partition: 0 }),
    broker.records('large', { partition: 1 }),
  ]);
  assert.ok(
    large.length === values.length && large.every(({ value }, i) => value?.equals(values[i] as Buffer)),
  );
  assert.deepEqual(
    others.map(({ value }) => String(value)),
    small.map(({ value }) => value),
  );
  await assert.rejects(broker.produce('large', Buffer.alloc(2_100_000)), { code: 'MESSAGE_TOO_LARGE' });
});

test('compressed records from another client can be read', async () => {
  const kafka = new Kafka({ brokers: [broker.bootstrapServers], logLevel: logLevel.NOTHING });
  const producer = kafka.producer();
  await producer.connect();
  const messages = [{ value: 'a'.repeat(5_000) }, { value: 'b' }];
  await producer.send({
    topic: 'empty',
    messages: messages.map((m) => ({ ...m, partition: 1 })),
    compression: CompressionTypes.GZIP,
  });
  await producer.disconnect();
  const records = await broker.records('empty');
  assert.deepEqual(
    records.map(({ value }) => ({ value: String(value) })),
    messages,
  );
});

test('a timestamp that a number cannot hold is never rounded', async () => {
  await broker.createTopic('nanos', {
    partitions: 1,
    configs: { 'message.timestamp.after.max.ms': String(2n ** 63n - 1n) },
  });
  const producer = new Kafka({ brokers: [broker.bootstrapServers], logLevel: logLevel.NOTHING }).producer();
  await producer.connect();
  await producer.send({ topic: 'nanos', messages: [{ value: 'a', timestamp: String(2n ** 60n) }] });
  await producer.disconnect();
  const [record] = await broker.records('nanos');
  assert.deepEqual([String(record?.value), record?.exactTimestamp], ['a', 2n ** 60n]);
  const error = { code: 'RECORD_INVALID', message: /1152921504606846976 at offset 0 of nanos-0/ };
  assert.throws(() => record?.timestamp, error);
  assert.throws(() => record && encodeRecord(record), error);
});

test('an object or array value is serialized as JSON', async () => {
  await broker.createTopic('json');
  await broker.produce('json', [{ value: { id: 1 } }, { value: ['é'] }]);
  const values = (await broker.records('json')).map(({ value }) => String(value));
  assert.deepEqual(values, ['{"id":1}', '["é"]']);
});

test('createTopic rejects a topic that exists', async () => {
  await assert.rejects(broker.createTopic('orders'), { code: 'TOPIC_ALREADY_EXISTS' });
});

test('invalid records are rejected', async () => {
  const invalid: unknown[] = [
    7,
    null,
    { value: new Map() },
    { value: { a: 1n } },
    { value: 'x', timestamp: Number.NaN },
    {},
  ];
  for (const record of invalid)
    await assert.rejects(broker.produce('orders', record as Producible), { code: 'RECORD_INVALID' });
  const unknownPartition = broker.produce('orders', { value: 'x', partition: 9 });
  await assert.rejects(unknownPartition, { code: 'UNKNOWN_TOPIC_OR_PARTITION' });
});

test('produce and records use the bound listener, not the advertised address', async () => {
  await using other = await Broker.start({
    settings: { 'advertised.listeners': 'PLAINTEXT://broker.invalid:9092' },
  });
  await other.produce('orders', 'x');
  assert.equal((await other.records('orders')).length, 1);
});

const INVALID_OPTIONS: readonly (readonly [StartOptions, RegExp])[] = [
  [{ requestTimeoutMs: 0 }, /Invalid value 0 for requestTimeoutMs/],
  [{ settings: { 'num.partition': 3 } }, /Unknown setting num\.partition; did you mean num\.partitions\?/],
  [{ settings: { 'num.partitions': 'three' } }, /num\.partitions = "three" .* allowed: an integer/],
  [{ settings: { 'num.partitions': 1.5 } }, /num\.partitions = "1\.5" .* allowed: an integer/],
  [{ settings: { 'retention.ms': 5 } }, /did you mean log\.retention\.ms\?/],
  [
    { topics: { a: { configs: { 'cleanup.polic': 'compact' } } } },
    /Topic a: .*did you mean cleanup\.policy\?/,
  ],
  [{ topics: { a: { configs: { 'cleanup.policy': 'none' } } } }, /Topic a: .*allowed: compact, delete/],
  [{ topics: { a: { partitions: 0 } } }, /Topic a: Invalid value 0 for partitions/],
  [{ topics: [{ name: 'a' } as never] }, /topics must be a list of names/],
  [{ topics: ['no spaces'] }, /Topic no spaces: .*INVALID_TOPIC_EXCEPTION/],
];
for (const [options, message] of INVALID_OPTIONS)
  test(`starting with ${JSON.stringify(options)} fails with a descriptive error`, async () => {
    await assert.rejects(Broker.start(options), (error: BrokerError) => {
      assert.equal(error.code, 'CONFIG_INVALID');
      assert.match(error.message, message);
      return true;
    });
  });

test('a fetch of 150,000 compressed records is read completely', async () => {
  await broker.createTopic('dense', { partitions: 1 });
  const producer = new Kafka({ brokers: [broker.bootstrapServers], logLevel: logLevel.NOTHING }).producer();
  await producer.connect();
  const messages = Array.from({ length: 1_000 }, () => ({ value: '', timestamp: '1' }));
  for (let i = 0; i < 150; i++)
    await producer.send({ topic: 'dense', messages, compression: CompressionTypes.GZIP });
  await producer.disconnect();
  assert.equal((await broker.records('dense')).length, 150_000);
});
