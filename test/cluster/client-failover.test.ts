// Tests that the built-in producer and consumer keep working while each node in turn is killed.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Consumer } from '../../src/client/consumer/consumer.ts';
import { Producer } from '../../src/client/producer/producer.ts';
import { realPorts } from '../harness/clients/real-ports.ts';
import { cliOf, rollingKill, prepareCluster, REPLICATED } from './odradek-cluster.ts';

const PARTITIONS = 6;
/** Maximum number of records in flight, which amounts to several batches per partition. */
const MAX_IN_FLIGHT = 600;
const TOPIC = 'lines';

/**
 * Returns the expected value at an offset. Sizes range from a few bytes to more than the producer's batch
 * size.
 */
function valueAt(partition: number, offset: number): string {
  return `${partition}/${offset} ${'x'.repeat(offset % 97 === 0 ? 20_000 : offset % 300)}`;
}

/**
 * Produces until stopped, but at least `10 * MAX_IN_FLIGHT` records. Every record must get the next offset of
 * its partition.
 * @returns the number of records written
 */
async function write(producer: Producer, isStopped: () => boolean): Promise<number> {
  const sent: Promise<void>[] = [];
  while (!isStopped() || sent.length < 10 * MAX_IN_FLIGHT) {
    const partition = sent.length % PARTITIONS;
    const expected = Math.floor(sent.length / PARTITIONS);
    const record = producer.send({ topic: TOPIC, partition, value: valueAt(partition, expected) });
    sent.push(
      record.then(({ offset }) => assert.equal(offset, expected, `offset in partition ${partition}`)),
    );
    await sent[sent.length - MAX_IN_FLIGHT];
  }
  await Promise.all(sent);
  return sent.length;
}

/** Consumes until `end()` records have been read, checking that each partition is in order. */
async function read(consumer: Consumer, end: () => number | null): Promise<void> {
  const next = Array.from({ length: PARTITIONS }, () => 0);
  consumer.assign(next.map((_, partition) => ({ topic: TOPIC, partition, offset: 'earliest' as const })));
  for (let count = 0; count !== end();) {
    for (const { partition, records } of await consumer.fetch(500)) {
      for (const { offset, value } of records) {
        const expected = next[partition] ?? 0;
        assert.equal(offset, expected, `offset in partition ${partition}`);
        assert.equal(String(value), valueAt(partition, expected));
        next[partition] = expected + 1;
        count++;
      }
    }
  }
}

test('no record is lost, duplicated or reordered while nodes are killed under a producer and a consumer', async (t) => {
  const cluster = await prepareCluster(
    t,
    ['broker,controller', 'broker,controller', 'broker,controller'],
    REPLICATED,
  );
  await cluster.format();
  await cluster.start();
  await cliOf(cluster, 1).text(['topics', 'create', TOPIC, '--partitions', String(PARTITIONS)]);
  const { ports, close } = realPorts();
  const bootstrap = cluster.nodes.map(({ process }) => process.bootstrap);
  const producer = new Producer(ports, { bootstrap, batchBytes: 4_000 });
  const consumer = new Consumer(ports, { bootstrap });
  let isStopped = false;
  let written: number | null = null;
  const writing = write(producer, () => isStopped).then((count) => {
    written = count;
  });
  const reading = read(consumer, () => written);
  try {
    const killing = rollingKill(cluster, TOPIC).finally(() => {
      isStopped = true;
    });
    await Promise.all([killing, writing, reading]);
  } finally {
    producer.close();
    consumer.close();
    await Promise.allSettled([writing, reading]);
    await close();
  }
  t.diagnostic(`${written} records`);
});
