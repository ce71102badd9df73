// Example application tests that run against an embedded broker.
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { Kafka, logLevel } from 'kafkajs';
import { Broker } from 'odradek';

let broker;
let kafka;

before(async () => {
  broker = await Broker.start();
  kafka = new Kafka({ brokers: [broker.bootstrapServers], logLevel: logLevel.NOTHING });
});
after(() => broker.close());

async function send(topic, messages) {
  const producer = kafka.producer();
  await producer.connect();
  const written = await producer.send({ topic, messages });
  await producer.disconnect();
  return written;
}

async function read(topic, groupId, count) {
  const consumer = kafka.consumer({ groupId });
  await consumer.connect();
  await consumer.subscribe({ topic, fromBeginning: true });
  const values = [];
  await new Promise((resolve) =>
    consumer.run({
      eachMessage: async ({ message }) => {
        values.push(message.value);
        if (values.length === count) resolve();
      },
    }),
  );
  await consumer.disconnect();
  return values;
}

test('the invoices group consumes an order', async () => {
  await send('orders', [{ key: 'a-1', value: JSON.stringify({ items: 3 }) }]);
  assert.deepEqual((await read('orders', 'invoices', 1)).map(String), ['{"items":3}']);
});

test('a 1 MB record is consumed unchanged', async () => {
  const scan = Buffer.alloc(1_000_000, 'odradek');
  await send('scans', [{ value: scan }]);
  const [received] = await read('scans', 'archive', 1);
  assert.ok(scan.equals(received));
});

test('a new topic has the requested number of partitions', async () => {
  const admin = kafka.admin();
  await admin.connect();
  await admin.createTopics({ topics: [{ topic: 'payments', numPartitions: 4 }] });
  const { topics } = await admin.fetchTopicMetadata({ topics: ['payments'] });
  await admin.disconnect();
  assert.equal(topics[0].partitions.length, 4);
});
