import './kafkajs-stop.ts';
import { Kafka, logLevel } from 'kafkajs';
import { retryUntilPasses } from '../wait.ts';

/** Partition count of the topics used in group tests. */
export const PARTITIONS = 4;

/** Returns a kafkajs client with enough retries to outlast broker startup. */
export function kafkajsClient(bootstrap: string, clientId: string): Kafka {
  return new Kafka({
    brokers: [bootstrap],
    clientId,
    logLevel: logLevel.NOTHING,
    retry: { initialRetryTime: 50, retries: 30 },
  });
}

/** Creates a topic with `count` records spread across its partitions. */
export async function createFilledTopic(bootstrap: string, topic: string, count: number): Promise<void> {
  const admin = kafkajsClient(bootstrap, 'writer').admin();
  await admin.connect();
  await admin.createTopics({ topics: [{ topic, numPartitions: PARTITIONS }] });
  await admin.disconnect();
  await produceNumbers(bootstrap, topic, 0, count);
}

/** Produces the numbers in `[from, to)` round-robin across the partitions. */
export async function produceNumbers(
  bootstrap: string,
  topic: string,
  from: number,
  to: number,
): Promise<void> {
  const producer = kafkajsClient(bootstrap, 'writer').producer();
  await producer.connect();
  const messages = [];
  for (let i = from; i < to; i++) messages.push({ partition: i % PARTITIONS, value: String(i) });
  // When one partition of a request fails, kafkajs resends all of them, which duplicates records.
  for (const batch of Map.groupBy(messages, ({ partition }) => partition).values())
    await producer.send({ topic, messages: batch });
  await producer.disconnect();
}

/** Returns the sum of the offsets that group `g` has committed for topic `t`. */
export async function committedOffsetSum(bootstrap: string): Promise<number> {
  const admin = kafkajsClient(bootstrap, 'offset-reader').admin();
  await admin.connect();
  // kafkajs does not retry COORDINATOR_LOAD_IN_PROGRESS.
  const offsets = await retryUntilPasses(() => admin.fetchOffsets({ groupId: 'g', topics: ['t'] }));
  await admin.disconnect();
  let sum = 0;
  for (const { partitions } of offsets)
    for (const { offset } of partitions) sum += Math.max(0, Number(offset));
  return sum;
}
