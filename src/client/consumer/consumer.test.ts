import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  createClientFixture,
  type ClientFixture,
  MOCK_BOOTSTRAP,
  MOCK_PORT,
} from '../../../test/harness/mocks/client-fixture.ts';
import type { InjectedFault } from '../../../test/harness/mocks/mock-broker.ts';
import { ErrorCode } from '../../base/errors.ts';
import type { CompressionCodec } from '../../io/compute.ts';
import { ApiKey } from '../../protocol/api-keys.ts';
import type { FetchRequest } from '../../protocol/messages/fetch.ts';
import { ClientError } from '../client-error.ts';
import { Consumer, type ConsumerOptions, type FetchedRecords } from './consumer.ts';
import { Producer } from '../producer/producer.ts';

function newConsumer(world: ClientFixture, options: Partial<ConsumerOptions> = {}): Consumer {
  return new Consumer(world.ports, { bootstrap: MOCK_BOOTSTRAP, maxWaitMs: 20, ...options });
}

/** Produces `count` numbered records to a partition, in batches of ten. */
async function writeNumbers(
  world: ClientFixture,
  count: number,
  options: { topic?: string; partition?: number; compression?: CompressionCodec } = {},
): Promise<void> {
  const { topic = 't', partition = 0, compression = 0 } = options;
  if (!world.broker.topics.has(topic)) world.broker.createTopic(topic, 4);
  const producer = new Producer(world.ports, {
    bootstrap: MOCK_BOOTSTRAP,
    batchBytes: 300,
    compression,
  });
  for (let i = 0; i < count; i++) {
    producer.produce({ topic, partition, key: 'k', value: String(i) }, (error) => assert.equal(error, null));
  }
  await world.clock.drive(producer.flushed());
  producer.close();
}

/** Polls until `count` records have arrived and returns their values. */
async function readValues(world: ClientFixture, consumer: Consumer, count: number): Promise<string[]> {
  const values: string[] = [];
  for (let polls = 0; values.length < count; polls++) {
    assert.ok(polls < 1_000, `received only ${values.length} records`);
    for (const chunk of await poll(world, consumer)) {
      for (const record of chunk.records) values.push(String(record.value));
    }
  }
  return values;
}

function poll(world: ClientFixture, consumer: Consumer, timeoutMs = 5_000): Promise<FetchedRecords[]> {
  return world.clock.drive(consumer.fetch(timeoutMs));
}

const numbers = (from: number, to: number) => Array.from({ length: to - from }, (_, i) => String(from + i));

test('consumes records in order from the earliest offset with every compression codec', async () => {
  for (const compression of [0, 1, 2, 3, 4] as const) {
    const world = createClientFixture();
    await writeNumbers(world, 200, { compression });
    const consumer = newConsumer(world);
    consumer.assign([{ topic: 't', partition: 0, offset: 'earliest' }]);
    assert.deepEqual(await readValues(world, consumer, 200), numbers(0, 200));
    assert.equal(consumer.position('t', 0), 200);
    assert.equal(consumer.highWatermark('t', 0), 200);
    consumer.close();
  }
});

test('starts at the requested offset, even in the middle of a batch', async () => {
  const world = createClientFixture();
  await writeNumbers(world, 100);
  const consumer = newConsumer(world);
  for (const offset of [37, 99]) {
    consumer.assign([{ topic: 't', partition: 0, offset }]);
    assert.deepEqual(await readValues(world, consumer, 100 - offset), numbers(offset, 100));
  }
  consumer.assign([{ topic: 't', partition: 0, offset: 'latest' }]);
  assert.deepEqual(await poll(world, consumer, 100), []);
  await writeNumbers(world, 3);
  assert.deepEqual(await readValues(world, consumer, 3), numbers(0, 3));
  consumer.close();
});

test('fetches several partitions in one incremental fetch session', async () => {
  const world = createClientFixture();
  for (let partition = 0; partition < 4; partition++) await writeNumbers(world, 50, { partition });
  world.broker.requests.length = 0;
  const consumer = newConsumer(world);
  consumer.assign([0, 1, 2, 3].map((partition) => ({ topic: 't', partition, offset: 'earliest' as const })));
  const perPartition = new Map<number, string[]>();
  for (let count = 0; count < 200; ) {
    for (const { partition, records } of await poll(world, consumer)) {
      count += records.length;
      const values = perPartition.get(partition) ?? [];
      perPartition.set(partition, [...values, ...records.map(({ value }) => String(value))]);
    }
  }
  for (let partition = 0; partition < 4; partition++)
    assert.deepEqual(perPartition.get(partition), numbers(0, 50));
  assert.deepEqual(await poll(world, consumer, 200), []);
  const fetches = world.broker.requests
    .filter(({ apiKey }) => apiKey === ApiKey.FETCH)
    .map(({ body }) => body as FetchRequest);
  assert.equal(fetches[0]?.sessionEpoch, 0);
  assert.equal(fetches[1]?.sessionEpoch, 1);
  const last = fetches.at(-1) as FetchRequest;
  assert.ok(last.sessionEpoch > 1);
  assert.deepEqual(last.topics, [], 'an incremental fetch omits unchanged partitions');
  consumer.close();
});

test('neither loses nor repeats records after disconnects, evicted sessions and retriable errors', async () => {
  const world = createClientFixture();
  await writeNumbers(world, 300);
  const script: InjectedFault[] = [
    null,
    'lose-response',
    null,
    'lose-request',
    { errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER },
    null,
  ];
  let fetches = 0;
  world.broker.injectFault = ({ apiKey }) => {
    if (apiKey !== ApiKey.FETCH) return null;
    if (++fetches % 7 === 0) world.broker.clearSessions();
    return script[fetches % script.length] ?? null;
  };
  const consumer = newConsumer(world);
  consumer.assign([{ topic: 't', partition: 0, offset: 'earliest' }]);
  assert.deepEqual(await readValues(world, consumer, 300), numbers(0, 300));
  consumer.close();
});

test('an out-of-range offset fails the poll or is reset, depending on offsetReset', async () => {
  const world = createClientFixture();
  await writeNumbers(world, 20);
  const strict = newConsumer(world);
  strict.assign([{ topic: 't', partition: 0, offset: 1_000 }]);
  await assert.rejects(poll(world, strict), { errorCode: ErrorCode.OFFSET_OUT_OF_RANGE });
  await assert.rejects(poll(world, strict), { errorCode: ErrorCode.OFFSET_OUT_OF_RANGE });
  strict.close();

  const lenient = newConsumer(world, { offsetReset: 'earliest' });
  lenient.assign([{ topic: 't', partition: 0, offset: 1_000 }]);
  assert.deepEqual(await readValues(world, lenient, 20), numbers(0, 20));
  lenient.close();
});

test("log truncation below the consumer's position fails the poll or rewinds, depending on offsetReset", async () => {
  const world = createClientFixture();
  await writeNumbers(world, 50);
  const strict = newConsumer(world);
  const lenient = newConsumer(world, { offsetReset: 'latest' });
  for (const consumer of [strict, lenient]) {
    consumer.assign([{ topic: 't', partition: 0, offset: 0 }]);
    assert.deepEqual(await readValues(world, consumer, 50), numbers(0, 50));
  }
  const batchCount = world.broker.batches('t', 0).length;
  world.broker.truncate('t', 0, 2);
  const truncationOffset = world.broker.topics.get('t')?.partitions[0]?.endOffset ?? 0;
  assert.ok(batchCount > 2 && truncationOffset > 0 && truncationOffset < 50);
  // The new records extend past the consumers' positions.
  await writeNumbers(world, 60);
  assert.deepEqual(await readValues(world, lenient, 60), numbers(0, 60));
  assert.equal(lenient.position('t', 0), truncationOffset + 60);
  const truncationError = {
    reason: 'LOG_TRUNCATED',
    message: `t-0 was truncated to offset ${truncationOffset}, but had been consumed up to 50`,
  };
  await assert.rejects(poll(world, strict), truncationError);
  await assert.rejects(poll(world, strict), truncationError);
  // Truncation is also detected from a leader epoch that was committed with the offset.
  const [chunk] = await (strict.assign([{ topic: 't', partition: 0, offset: 0 }]), poll(world, strict));
  assert.equal(chunk?.leaderEpoch, 3);
  strict.assign([{ topic: 't', partition: 0, offset: 50, leaderEpoch: 3 }]);
  await assert.rejects(poll(world, strict), truncationError);
  strict.close();
  lenient.close();
});

test('keeps consuming a log whose leader epochs are lower than the last fetched epoch', async () => {
  const world = createClientFixture();
  await writeNumbers(world, 50);
  const consumer = newConsumer(world);
  consumer.assign([{ topic: 't', partition: 0, offset: 20, leaderEpoch: 99 }]);
  assert.deepEqual(await readValues(world, consumer, 30), numbers(20, 50));
  consumer.close();
});

test('resumes after a broker outage and fails the poll for an unknown topic', async () => {
  const world = createClientFixture();
  await writeNumbers(world, 20);
  const consumer = newConsumer(world);
  consumer.assign([{ topic: 't', partition: 0, offset: 0 }]);
  assert.equal((await readValues(world, consumer, 20)).length, 20);
  world.network.setHost(MOCK_PORT, null);
  assert.deepEqual(await poll(world, consumer, 2_000), []);
  world.network.setHost(MOCK_PORT, world.broker.host);
  world.broker.clearSessions();
  await writeNumbers(world, 5);
  assert.deepEqual(await readValues(world, consumer, 5), numbers(0, 5));

  consumer.assign([{ topic: 'absent', partition: 0, offset: 0 }]);
  await assert.rejects(poll(world, consumer), { errorCode: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION });
  consumer.close();
});

test('a CRC mismatch fails the poll', async () => {
  const world = createClientFixture();
  await writeNumbers(world, 5);
  const batch = world.broker.batches('t', 0)[0] as Buffer;
  batch[batch.length - 2] = (batch[batch.length - 2] ?? 0) ^ 1;
  const consumer = newConsumer(world);
  consumer.assign([{ topic: 't', partition: 0, offset: 0 }]);
  await assert.rejects(poll(world, consumer), { reason: 'MALFORMED_RECORDS' });
  consumer.close();
});

test('fetches by topic name from an older broker', async () => {
  const world = createClientFixture({ [ApiKey.FETCH]: 12, [ApiKey.PRODUCE]: 12, [ApiKey.METADATA]: 9 });
  await writeNumbers(world, 30);
  const consumer = newConsumer(world);
  consumer.assign([{ topic: 't', partition: 0, offset: 0 }]);
  assert.deepEqual(await readValues(world, consumer, 30), numbers(0, 30));
  consumer.close();
});

test('rejects a concurrent poll and fails the pending poll on close', async () => {
  const world = createClientFixture();
  world.broker.createTopic('t', 1);
  const consumer = newConsumer(world);
  consumer.assign([{ topic: 't', partition: 0, offset: 0 }]);
  const results: unknown[] = [];
  consumer.poll(60_000, (result) => results.push(result));
  consumer.poll(60_000, (result) => results.push(result));
  world.clock.runFor(100);
  assert.equal(results.length, 1);
  consumer.close();
  assert.equal(results.length, 2);
  for (const result of results) assert.ok(result instanceof ClientError && result.reason === 'CLOSED');
  world.clock.runUntilIdle();
});
