// Fault injection with `failNext`, and how clients recover.
import assert from 'node:assert/strict';
import { after, afterEach, before, test } from 'node:test';
import { Kafka, logLevel } from 'kafkajs';
import '../harness/clients/kafkajs-stop.ts';
import { Admin } from '../../src/client/admin/admin.ts';
import type { ClientPorts } from '../../src/client/cluster.ts';
import { Consumer } from '../../src/client/consumer/consumer.ts';
import { Producer } from '../../src/client/producer/producer.ts';
import { Broker, type FaultOptions } from '../../src/index.ts';
import { realPorts } from '../harness/clients/real-ports.ts';
import { eventually } from '../harness/wait.ts';

const TOPIC = 'orders';

let broker: Broker;
let ports: ClientPorts;
let closePorts: () => Promise<void>;

before(async () => {
  broker = await Broker.start({ topics: { [TOPIC]: { partitions: 1 }, others: { partitions: 1 } } });
  ({ ports, close: closePorts } = realPorts());
});
afterEach(() => broker.clearFaults());
after(async () => {
  await closePorts();
  await broker.close();
});

function kafkajs(clientId = 'app'): Kafka {
  const retry = { initialRetryTime: 10, maxRetryTime: 50, retries: 10 };
  return new Kafka({ clientId, brokers: [broker.bootstrapServers], logLevel: logLevel.NOTHING, retry });
}

async function withProducer<T>(work: (producer: Producer) => Promise<T>): Promise<T> {
  const producer = new Producer(ports, { bootstrap: [broker.bootstrapServers], retryBackoffMs: 10 });
  try {
    return await work(producer);
  } finally {
    producer.close();
  }
}

async function valuesFrom(offset: number): Promise<string[]> {
  return (await broker.records(TOPIC, { from: offset })).map(({ value }) => String(value));
}

async function endOffset(): Promise<number> {
  return ((await broker.records(TOPIC)).at(-1)?.offset ?? -1) + 1;
}

test('kafkajs retries after an injected error, and the failed attempts write nothing', async () => {
  const from = await endOffset();
  const producer = kafkajs().producer();
  await producer.connect();
  const fault = broker.failNext('Produce', { error: 'NOT_LEADER_OR_FOLLOWER', times: 2 });
  await producer.send({ topic: TOPIC, messages: [{ value: 'kafkajs' }] });
  await producer.disconnect();
  assert.equal(fault.struck, 2);
  assert.deepEqual(await valuesFrom(from), ['kafkajs']);
});

const RETRIABLE_FAULTS: readonly FaultOptions[] = [
  { error: 'NOT_LEADER_OR_FOLLOWER', times: 2 },
  { error: 'NOT_ENOUGH_REPLICAS' },
  { disconnect: 'before' },
  // The producer resends a batch that was already appended, and the broker deduplicates it.
  { disconnect: 'after' },
  { delayMs: 50, error: 'REQUEST_TIMED_OUT' },
  { delayMs: 50 },
];
for (const options of RETRIABLE_FAULTS)
  test(`an idempotent producer writes exactly once despite ${JSON.stringify(options)}`, async () => {
    const from = await endOffset();
    const values = ['x'.repeat(900_000), 'small', 'y'.repeat(900_000)];
    await withProducer(async (producer) => {
      // Establish producer state first, because the broker accepts any sequence from an unknown producer.
      await producer.send({ topic: TOPIC, value: 'known' });
      const startedMs = performance.now();
      const fault = broker.failNext('Produce', options);
      await Promise.all(values.map((value) => producer.send({ topic: TOPIC, value })));
      assert.equal(fault.struck, options.times ?? 1);
      assert.ok(performance.now() - startedMs >= (options.delayMs ?? 0));
    });
    assert.deepEqual(await valuesFrom(from), ['known', ...values]);
  });

test('a disconnect after the request keeps its records, and a disconnect before it does not', async () => {
  const from = await endOffset();
  const producer = kafkajs().producer({ retry: { retries: 0 } });
  await producer.connect();
  broker.failNext('Produce', { disconnect: 'after' });
  await assert.rejects(producer.send({ topic: TOPIC, messages: [{ value: 'written' }] }));
  broker.failNext('Produce', { disconnect: 'before' });
  await assert.rejects(producer.send({ topic: TOPIC, messages: [{ value: 'not written' }] }));
  await producer.disconnect();
  assert.deepEqual(await valuesFrom(from), ['written']);
});

test('a consumer recovers from failed Metadata, ListOffsets and Fetch requests', async () => {
  await broker.produce(TOPIC, 'for the consumer');
  const faults = [
    broker.failNext('Metadata', { error: 'LEADER_NOT_AVAILABLE' }),
    broker.failNext('ListOffsets', { error: 'NOT_LEADER_OR_FOLLOWER' }),
    broker.failNext('Fetch', { error: 'NOT_LEADER_OR_FOLLOWER', times: 2 }),
    broker.failNext('Fetch', { error: 'FETCH_SESSION_ID_NOT_FOUND' }),
    broker.failNext('Fetch', { disconnect: 'after' }),
  ];
  const consumer = new Consumer(ports, { bootstrap: [broker.bootstrapServers], retryBackoffMs: 10 });
  consumer.assign([{ topic: TOPIC, partition: 0, offset: 'earliest' }]);
  const deadlineMs = performance.now() + 10_000;
  let recordCount = 0;
  while (recordCount === 0 && performance.now() < deadlineMs)
    for (const { records } of await consumer.fetch(1_000).catch(() => [])) recordCount += records.length;
  consumer.close();
  assert.ok(recordCount > 0);
  assert.deepEqual(
    faults.map(({ struck }) => struck),
    [1, 1, 2, 1, 1],
  );
});

test('a kafkajs group forms despite coordinator errors', async () => {
  await broker.produce(TOPIC, 'for the group');
  const faults = [
    broker.failNext('FindCoordinator', { error: 'COORDINATOR_NOT_AVAILABLE' }),
    broker.failNext('JoinGroup', { error: 'COORDINATOR_LOAD_IN_PROGRESS' }),
    broker.failNext('OffsetFetch', { error: 'NOT_COORDINATOR' }),
  ];
  const consumer = kafkajs().consumer({ groupId: 'group' });
  await consumer.connect();
  await consumer.subscribe({ topic: TOPIC, fromBeginning: true });
  await new Promise<void>((resolve, reject) => {
    const eachMessage = () => Promise.resolve(resolve());
    consumer.run({ eachMessage }).catch(reject);
  });
  await consumer.disconnect();
  assert.deepEqual(
    faults.map(({ struck }) => struck),
    [1, 1, 1],
  );
});

test('a fault affects only the specified topic and client, and can be cleared', async () => {
  const topicFault = broker.failNext('Produce', { error: 'TOPIC_AUTHORIZATION_FAILED', topic: 'others' });
  const clientFault = broker.failNext('Metadata', { disconnect: 'before', clientId: 'other-client' });
  await withProducer(async (producer) => {
    await producer.send({ topic: TOPIC, value: 'x' });
    await assert.rejects(producer.send({ topic: 'others', value: 'x' }), /TOPIC_AUTHORIZATION_FAILED/);
  });
  assert.deepEqual([topicFault.struck, clientFault.struck], [1, 0]);
  const cleared = broker.failNext('Produce', { error: 'INVALID_RECORD', times: 100 });
  const kept = broker.failNext('Produce', { delayMs: 1 });
  cleared.clear();
  await withProducer((producer) => producer.send({ topic: TOPIC, value: 'x' }));
  assert.deepEqual([cleared.struck, kept.struck], [0, 1]);
});

test('CreateTopics succeeds after an injected error on the first attempt', async () => {
  const fault = broker.failNext('CreateTopics', { error: 'NOT_CONTROLLER' });
  const admin = new Admin(ports, { bootstrap: [broker.bootstrapServers] });
  const [created] = await admin.createTopics([{ name: 'new' }]);
  admin.close();
  assert.deepEqual([created?.error, fault.struck], [null, 1]);
});

test('close does not wait out an injected delay', async () => {
  await using other = await Broker.start({ topics: [TOPIC] });
  const fault = other.failNext('Produce', { delayMs: 60_000 });
  const producer = new Producer(ports, { bootstrap: [other.bootstrapServers] });
  const sent = producer.send({ topic: TOPIC, value: 'late' });
  await eventually('the request is delayed', () => fault.struck === 1, { timeoutMs: 10_000 });
  const startedMs = performance.now();
  await other.close();
  assert.ok(performance.now() - startedMs < 4_000);
  assert.equal((await sent).offset, 0);
  producer.close();
});

const INVALID_FAULTS: readonly (readonly [string, object, RegExp])[] = [
  ['Produced', { error: 'NOT_CONTROLLER' }, /unknown API Produced; did you mean Produce\?/],
  ['Produce', { error: 'NOT_LEADER_OR_FOLOWER' }, /did you mean NOT_LEADER_OR_FOLLOWER\?/],
  ['Produce', {}, /at least one of error, disconnect and delayMs/],
  ['Produce', { disconnect: 'now' }, /"before" or "after"/],
  ['Produce', { error: 'INVALID_RECORD', times: 0 }, /1 or more/],
];
for (const [api, options, message] of INVALID_FAULTS)
  test(`the fault ${api} ${JSON.stringify(options)} is rejected`, () => {
    assert.throws(() => broker.failNext(api, options), message);
  });

test("a single broker's fault affects internal clients unless it excludes them", async () => {
  const excluding = broker.failNext('ApiVersions', { delayMs: 1, includeInternal: false });
  const including = broker.failNext('ApiVersions', { delayMs: 1 });
  const admin = kafkajs('replica-fetcher-2-0').admin();
  await admin.connect();
  await admin.disconnect();
  assert.deepEqual([excluding.struck, including.struck], [0, 1]);
});
