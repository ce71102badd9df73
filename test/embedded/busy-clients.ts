// Child process that keeps a broker busy with long polls, group joins, writes and reconnects. Prints a line
// once the load is established and runs until it is killed.
import process from 'node:process';
import { Kafka, logLevel } from 'kafkajs';
import '../harness/clients/kafkajs-stop.ts';

const kafka = new Kafka({
  brokers: [process.argv[2] ?? ''],
  logLevel: logLevel.NOTHING,
  retry: { retries: 1_000, initialRetryTime: 5, maxRetryTime: 20 },
});
for (const groupId of ['readers', 'readers', 'others']) {
  const consumer = kafka.consumer({ groupId, maxWaitTimeInMs: 30_000 });
  await consumer.connect();
  await consumer.subscribe({ topic: 'orders' });
  void consumer.run({ eachMessage: () => Promise.resolve() });
}
const producer = kafka.producer();
await producer.connect();
for (let written = 1; ; written++) {
  const messages = [{ value: 'x'.repeat(100_000) }];
  await producer.send({ topic: 'orders', messages }).catch(() => undefined);
  if (written === 20) console.log('busy');
}
