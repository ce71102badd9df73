/** confluent-kafka for Python, @confluentinc/schemaregistry and franz-go's `sr` against real nodes. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { Kafka, logLevel, Partitioners } from 'kafkajs';
import { SCHEMA_TYPES, type SchemaType } from '../../../src/schema/format.ts';
import { RegistryClient, type Schema } from '../../../src/schema/registry-client.ts';
import { NodeClock } from '../../../src/io/node/clock.ts';
import { TopicCodec } from '../../../src/topic-data/codec/topic-codec.ts';
import { ConsoleCluster } from '../../harness/console/console-cluster.ts';
import { compileProtos } from '../../harness/registry-clients/protoc.ts';
import {
  CLIENT_NAMES,
  type ClientName,
  type Codec,
  type Connection,
  RegistryClientProcess,
} from '../../harness/registry-clients/registry-client-process.ts';
import { eventually } from '../../harness/wait.ts';
import { FIXTURES } from './client-schemas.ts';

/** The first run installs the clients. */
const SETUP_TIMEOUT_MS = 900_000;
const OPTIONS = { timeout: 120_000 };

const clients = new Map<ClientName, RegistryClientProcess>();
const cleanups: (() => unknown)[] = [];
let plain: Connection;
let kafka: Kafka;
let registry: RegistryClient;
const codecOf = (topic: string): TopicCodec => new TopicCodec(topic, { registry, clock: new NodeClock() });
let descriptors: string;

before(
  async () => {
    for (const name of CLIENT_NAMES) clients.set(name, await RegistryClientProcess.start(name));
    const { customer, order } = FIXTURES.PROTOBUF;
    descriptors = (await compileProtos({ 'customer.proto': customer, 'order.proto': order })).toString(
      'base64',
    );
    const cluster = await ConsoleCluster.start({ after: (cleanup) => cleanups.push(cleanup) }, false);
    plain = { url: cluster.registryUrl, bootstrap: cluster.bootstrap };
    kafka = new Kafka({ brokers: cluster.bootstrap.split(','), logLevel: logLevel.NOTHING });
    registry = new RegistryClient(async (method, path, body) => {
      const headers = { 'Content-Type': 'application/json' };
      const response = await fetch(new URL(path, plain.url), {
        method,
        headers,
        ...(body !== undefined && { body }),
      });
      return { status: response.status, body: await response.text() };
    });
  },
  { timeout: SETUP_TIMEOUT_MS },
);

after(async () => {
  for (const client of clients.values()) client.stop();
  for (const cleanup of cleanups) await cleanup();
});

for (const format of SCHEMA_TYPES) {
  test(`every client reads the ${format} records of every other client`, OPTIONS, async () => {
    const codec: Codec = { format, descriptors, message: 'shop.Order' };
    const topics = [...CLIENT_NAMES, 'shared'].map((name) => `${name}-${format}`);
    const shared = `shared-${format}`;
    await createTopics(topics);
    const expected: object[] = [];
    const nextValue = (): object => {
      const value = { id: `order-${expected.length + 10}`, ...FIXTURES[format].value };
      expected.push(value);
      return value;
    };
    for (const client of clients.values()) {
      const topic = `${client.name}-${format}`;
      const schema = await orderSchema(client, format, topic);
      const produce = (
        target: string,
        selection: 'register' | 'lookup' | 'latest',
        value: object,
      ): Promise<unknown> =>
        client.call(plain, 'produce', { ...codec, topic: target, schema, selection, value });
      await assert.rejects(produce(topic, 'lookup', { id: 'x', ...FIXTURES[format].value }), {
        errorCode: 40401,
      });
      for (const selection of ['register', 'lookup', 'latest'] as const)
        await produce(topic, selection, nextValue());
      assert.deepEqual(await client.call(plain, 'versions', { subject: `${topic}-value` }), [1]);
      // In the shared topic, the schema is registered as text, and with a reference in every format.
      await client.call(plain, 'register', { subject: `${shared}-value`, schema });
      await produce(shared, 'latest', nextValue());
    }
    for (const topic of topics) await produceWithCodec(topic, nextValue());
    await assertEveryoneReads(codec, topics, expected);
  });

  for (const name of CLIENT_NAMES) {
    test(`the ${name} client evolves and deletes a ${format} subject`, OPTIONS, async () => {
      const client = clientNamed(name);
      const subject = `${name}-${format}-evolution`;
      const first = await orderSchema(client, format, subject);
      const evolved = { subject, schema: { ...first, schema: FIXTURES[format].evolved } };
      const incompatible = { subject, schema: { ...first, schema: FIXTURES[format].incompatible } };
      const firstId = await client.call(plain, 'register', { subject, schema: first });
      await assert.rejects(client.call(plain, 'lookup', evolved), { errorCode: 40403 });
      assert.equal(await client.call(plain, 'isCompatible', evolved), true);
      const id = await client.call(plain, 'register', evolved);
      assert.notEqual(id, firstId);
      assert.deepEqual(await client.call(plain, 'latest', { subject }), { id, version: 2 });
      assert.deepEqual(await client.call(plain, 'lookup', { subject, schema: first }), {
        id: firstId,
        version: 1,
      });

      assert.equal(await client.call(plain, 'isCompatible', incompatible), false);
      await assert.rejects(client.call(plain, 'register', incompatible), { errorCode: 409 });
      const invalid = { subject, schema: { ...first, schema: '{ invalid' } };
      await assert.rejects(client.call(plain, 'register', invalid), { errorCode: 42201 });
      await client.call(plain, 'setCompatibility', { subject, setting: 'NONE' });
      assert.equal(await client.call(plain, 'compatibility', { subject }), 'NONE');
      await client.call(plain, 'register', incompatible);

      const customer = { subject: `${subject}-customer`, permanent: false };
      await assert.rejects(client.call(plain, 'deleteSubject', customer), { errorCode: 42206 });
      await client.call(plain, 'deleteVersion', { subject, version: 2 });
      assert.deepEqual(await client.call(plain, 'versions', { subject }), [1, 3]);
      assert.ok((await subjects(client, plain)).includes(subject));
      assert.deepEqual(await client.call(plain, 'deleteSubject', { subject, permanent: false }), [1, 3]);
      assert.ok(!(await subjects(client, plain)).includes(subject));
      await client.call(plain, 'deleteSubject', { subject, permanent: true });
      await assert.rejects(client.call(plain, 'latest', { subject }), { errorCode: 40401 });
    });
  }
}

test('every client finds a nested Protobuf message by its indexes', OPTIONS, async () => {
  const codec: Codec = { format: 'PROTOBUF', descriptors, message: 'shop.Refund.Line' };
  const topics = CLIENT_NAMES.map((name) => `${name}-nested`);
  await createTopics(topics);
  const expected: object[] = [];
  for (const client of clients.values()) {
    const topic = `${client.name}-nested`;
    const schema = await orderSchema(client, 'PROTOBUF', topic);
    const [theirs, ours] = [{ id: `${topic}-1` }, { id: `${topic}-2` }];
    await client.call(plain, 'produce', { ...codec, topic, schema, selection: 'register', value: theirs });
    await produceWithCodec(topic, ours, codec.message);
    expected.push(theirs, ours);
  }
  await assertEveryoneReads(codec, topics, expected);
});

for (const name of ['python', 'go'] as const) {
  test(`the ${name} client makes a subject read-only`, OPTIONS, async () => {
    const client = clientNamed(name);
    const subject = `${name}-mode`;
    const request = { subject, schema: customerSchema('AVRO') };
    await client.call(plain, 'setMode', { subject, setting: 'READONLY' });
    assert.equal(await client.call(plain, 'mode', { subject }), 'READONLY');
    await assert.rejects(client.call(plain, 'register', request), { errorCode: 42205 });
    await client.call(plain, 'setMode', { subject, setting: 'READWRITE' });
    await client.call(plain, 'register', request);
  });
}

test('every client uses Basic authentication on a secured cluster', OPTIONS, async (t) => {
  const cluster = await ConsoleCluster.start(t, true);
  const anonymous = { url: cluster.registryUrl, caFile: join(cluster.directory, 'certificates', 'ca.crt') };
  const admin = { ...anonymous, credentials: cluster.admin };
  const impostor = { ...anonymous, credentials: { ...cluster.admin, password: 'wrong' } };
  for (const client of clients.values()) {
    const request = { subject: client.name, schema: customerSchema('PROTOBUF') };
    await client.call(admin, 'register', request);
    assert.ok((await subjects(client, admin)).includes(client.name));
    for (const connection of [anonymous, impostor]) {
      await assert.rejects(client.call(connection, 'register', request), { errorCode: 401 });
    }
  }
});

function clientNamed(name: ClientName): RegistryClientProcess {
  const client = clients.get(name);
  assert.ok(client !== undefined);
  return client;
}

async function subjects(client: RegistryClientProcess, connection: Connection): Promise<string[]> {
  return (await client.call(connection, 'subjects', {})) as string[];
}

function customerSchema(format: SchemaType): Schema {
  return { schemaType: format, schema: FIXTURES[format].customer, references: [] };
}

/** Registers the customer under `PREFIX-customer` and returns an order that refers to it. */
async function orderSchema(
  client: RegistryClientProcess,
  format: SchemaType,
  prefix: string,
): Promise<Schema> {
  const subject = `${prefix}-customer`;
  await client.call(plain, 'register', { subject, schema: customerSchema(format) });
  const { order, referenceName } = FIXTURES[format];
  return { schemaType: format, schema: order, references: [{ name: referenceName, subject, version: 1 }] };
}

async function createTopics(topics: readonly string[]): Promise<void> {
  const admin = kafka.admin();
  await admin.connect();
  const request = { topics: topics.map((topic) => ({ topic, numPartitions: 1 })), waitForLeaders: false };
  try {
    await admin.createTopics(request);
  } finally {
    await admin.disconnect();
  }
}

async function produceWithCodec(topic: string, value: object, messageName?: string): Promise<void> {
  const encoder = await codecOf(topic).encoder('value', { encoding: 'schema', messageName });
  const messages = [{ value: encoder.encode(JSON.stringify(value)) }];
  const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner });
  await producer.connect();
  try {
    await producer.send({ topic, messages });
  } finally {
    await producer.disconnect();
  }
}

async function consumeWithCodec(topics: readonly string[], count: number): Promise<unknown[]> {
  const consumer = kafka.consumer({ groupId: `serde-${topics[0]}`, maxWaitTimeInMs: 10 });
  const payloads: Buffer[] = [];
  await consumer.connect();
  try {
    await consumer.subscribe({ topics: [...topics], fromBeginning: true });
    await consumer.run({
      autoCommit: false,
      eachMessage: async ({ message }) => void payloads.push(message.value ?? Buffer.alloc(0)),
    });
    await eventually('all records are consumed', () => payloads.length >= count, { timeoutMs: 30_000 });
  } finally {
    await consumer.disconnect();
  }
  return Promise.all(
    payloads.map(async (value) => {
      const decoded = await codecOf(topics[0] ?? '').decode({ key: null, value, headers: [] }, 'value');
      assert.equal(decoded?.failure, null);
      return JSON.parse(decoded.text) as unknown;
    }),
  );
}

async function assertEveryoneReads(
  codec: Codec,
  topics: readonly string[],
  expected: readonly object[],
): Promise<void> {
  const count = expected.length;
  const byId = (values: unknown): object[] =>
    (values as { id: string }[]).toSorted((a, b) => a.id.localeCompare(b.id));
  const [ours, ...theirs] = await Promise.all([
    consumeWithCodec(topics, count),
    ...CLIENT_NAMES.map((name) => clientNamed(name).call(plain, 'consume', { ...codec, topics, count })),
  ]);
  assert.deepEqual(byId(ours), byId(expected));
  for (const [index, name] of CLIENT_NAMES.entries()) {
    assert.deepEqual({ [name]: byId(theirs[index]) }, { [name]: byId(expected) });
  }
}
