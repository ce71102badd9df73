// Shares one embedded broker across the tests in a file and injects a fault to exercise client retries.
//   npm run build && node --test examples/broker-in-a-test.test.mjs
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { Kafka, logLevel } from 'kafkajs';
import { Broker } from 'odradek';

/** The code under test: publishes an order to the `orders` topic. */
async function publishOrder(bootstrapServers, order) {
  const kafka = new Kafka({ brokers: [bootstrapServers], logLevel: logLevel.NOTHING });
  const producer = kafka.producer();
  await producer.connect();
  await producer.send({ topic: 'orders', messages: [{ key: order.id, value: JSON.stringify(order) }] });
  await producer.disconnect();
}

let broker;
before(async () => {
  broker = await Broker.start({ topics: { orders: { partitions: 3 } } });
});
after(() => broker.close());

test('publishes an order', async () => {
  await publishOrder(broker.bootstrapServers, { id: 'a-1', items: 3 });
  const [record] = await broker.records('orders');
  assert.equal(String(record.key), 'a-1');
  assert.deepEqual(JSON.parse(String(record.value)), { id: 'a-1', items: 3 });
});

test('publishes an order exactly once after a leader change', async () => {
  const fault = broker.failNext('Produce', { error: 'NOT_LEADER_OR_FOLLOWER' });
  await publishOrder(broker.bootstrapServers, { id: 'a-2', items: 1 });
  assert.equal(fault.struck, 1);
  const keys = (await broker.records('orders')).map(({ key }) => String(key));
  assert.equal(keys.filter((key) => key === 'a-2').length, 1);
});
