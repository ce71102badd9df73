// Takes the arguments of go/main.go, and prints the same.
import process from 'node:process';
import { Consumer } from '@platformatic/kafka';
import { Kafka, logLevel } from 'kafkajs';

const [client, bootstrap = '', topic = '', firstOffset = '', lastOffset, fetchBytes] = process.argv.slice(2);
const groupId = `reader-${process.pid}`;

function report({
  offset,
  value,
}: {
  readonly offset: string | bigint;
  readonly value: Buffer | null;
}): void {
  console.log(`${offset} ${value?.toString()}`);
  if (Number(offset) >= Number(lastOffset)) process.exit(0);
}

if (client === 'kafkajs') {
  const kafka = new Kafka({ brokers: [bootstrap], logLevel: logLevel.NOTHING });
  const consumer = kafka.consumer({ groupId, maxBytesPerPartition: Number(fetchBytes) });
  await consumer.subscribe({ topic, fromBeginning: true });
  await consumer.run({ eachMessage: ({ message }) => Promise.resolve(report(message)) });
  consumer.seek({ topic, partition: 0, offset: firstOffset });
} else {
  const consumer = new Consumer({ clientId: groupId, groupId, bootstrapBrokers: [bootstrap] });
  const offsets = [{ topic, partition: 0, offset: BigInt(firstOffset) }];
  const stream = await consumer.consume({
    topics: [topic],
    mode: 'manual',
    offsets,
    maxBytes: Number(fetchBytes),
  });
  for await (const message of stream) report(message);
}
