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

function createConsumer(fixture: ClientFixture, options: Partial<ConsumerOptions> = {}): Consumer {
  return new Consumer(fixture.ports, { bootstrap: MOCK_BOOTSTRAP, maxWaitMs: 20, ...options });
}

/** Produces `count` numbered records to a partition, in batches of about 300 bytes. */
async function writeNumbers(
  fixture: ClientFixture,
  count: number,
  options: { topic?: string; partition?: number; compression?: CompressionCodec } = {},
): Promise<void> {
  const { topic = 't', partition = 0, compression = 0 } = options;
  if (!fixture.broker.topics.has(topic)) fixture.broker.createTopic(topic, 4);
  const producer = new Producer(fixture.ports, {
    bootstrap: MOCK_BOOTSTRAP,
    batchBytes: 300,
    compression,
  });
  for (let i = 0; i < count; i++) {
    producer.produce({ topic, partition, key: 'k', value: String(i) }, (error) => assert.equal(error, null));
  }
  await fixture.clock.drive(producer.flushed());
  producer.close();
}

/** Polls until `count` records have arrived and returns their values. */
async function readValues(fixture: ClientFixture, consumer: Consumer, count: number): Promise<string[]> {
  const values: string[] = [];
  for (let polls = 0; values.length < count; polls++) {
    assert.ok(polls < 1_000, `received only ${values.length} records`);
    for (const chunk of await poll(fixture, consumer)) {
      for (const record of chunk.records) values.push(String(record.value));
    }
  }
  return values;
}

function poll(fixture: ClientFixture, consumer: Consumer, timeoutMs = 5_000): Promise<FetchedRecords[]> {
  return fixture.clock.drive(consumer.fetch(timeoutMs));
}

const numbers = (from: number, to: number) => Array.from({ length: to - from }, (_, i) => String(from + i));

test('consumes records in order from the earliest offset with every compression codec', async () => {
  for (const compression of [0, 1, 2, 3, 4] as const) {
    const fixture = createClientFixture();
    await writeNumbers(fixture, 200, { compression });
    const consumer = createConsumer(fixture);
    consumer.assign([{ topic: 't', partition: 0, offset: 'earliest' }]);
    assert.deepEqual(await readValues(fixture, consumer, 200), numbers(0, 200));
    assert.equal(consumer.position('t', 0), 200);
    assert.equal(consumer.highWatermark('t', 0), 200);
    consumer.close();
  }
});

test('starts at the requested offset, even in the middle of a batch', async () => {
  const fixture = createClientFixture();
  await writeNumbers(fixture, 100);
  const consumer = createConsumer(fixture);
  for (const offset of [37, 99]) {
    consumer.assign([{ topic: 't', partition: 0, offset }]);
    assert.deepEqual(await readValues(fixture, consumer, 100 - offset), numbers(offset, 100));
  }
  consumer.assign([{ topic: 't', partition: 0, offset: 'latest' }]);
  assert.deepEqual(await poll(fixture, consumer, 100), []);
  await writeNumbers(fixture, 3);
  assert.deepEqual(await readValues(fixture, consumer, 3), numbers(0, 3));
  consumer.close();
});

test('fetches several partitions in one incremental fetch session', async () => {
  const fixture = createClientFixture();
  for (let partition = 0; partition < 4; partition++) await writeNumbers(fixture, 50, { partition });
  fixture.broker.requests.length = 0;
  const consumer = createConsumer(fixture);
  consumer.assign([0, 1, 2, 3].map((partition) => ({ topic: 't', partition, offset: 'earliest' as const })));
  const perPartition = new Map<number, string[]>();
  for (let count = 0; count < 200;) {
    for (const { partition, records } of await poll(fixture, consumer)) {
      count += records.length;
      const values = perPartition.get(partition) ?? [];
      perPartition.set(partition, [...values, ...records.map(({ value }) => String(value))]);
    }
  }
  for (let partition = 0; partition < 4; partition++)
    assert.deepEqual(perPartition.get(partition), numbers(0, 50));
  assert.deepEqual(await poll(fixture, consumer, 200), []);
  const fetches = fixture.broker.requests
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
  const fixture = createClientFixture();
  await writeNumbers(fixture, 300);
  const script: InjectedFault[] = [
    null,
    'lose-response',
    null,
    'lose-request',
    { errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER },
    null,
  ];
  let fetches = 0;
  fixture.broker.injectFault = ({ apiKey }) => {
    if (apiKey !== ApiKey.FETCH) return null;
    if (++fetches % 7 === 0) fixture.broker.clearSessions();
    return script[fetches % script.length] ?? null;
  };
  const consumer = createConsumer(fixture);
  consumer.assign([{ topic: 't', partition: 0, offset: 'earliest' }]);
  assert.deepEqual(await readValues(fixture, consumer, 300), numbers(0, 300));
  consumer.close();
});

test('an out-of-range offset fails the poll or is reset, depending on offsetReset', async () => {
  const fixture = createClientFixture();
  await writeNumbers(fixture, 20);
  const strict = createConsumer(fixture);
  strict.assign([{ topic: 't', partition: 0, offset: 1_000 }]);
  await assert.rejects(poll(fixture, strict), { errorCode: ErrorCode.OFFSET_OUT_OF_RANGE });
  await assert.rejects(poll(fixture, strict), { errorCode: ErrorCode.OFFSET_OUT_OF_RANGE });
  strict.close();

  const lenient = createConsumer(fixture, { offsetReset: 'earliest' });
  lenient.assign([{ topic: 't', partition: 0, offset: 1_000 }]);
  assert.deepEqual(await readValues(fixture, lenient, 20), numbers(0, 20));
  lenient.close();
});

test("log truncation below the consumer's position fails the poll or rewinds, depending on offsetReset", async () => {
  const fixture = createClientFixture();
  await writeNumbers(fixture, 50);
  const strict = createConsumer(fixture);
  const lenient = createConsumer(fixture, { offsetReset: 'latest' });
  for (const consumer of [strict, lenient]) {
    consumer.assign([{ topic: 't', partition: 0, offset: 0 }]);
    assert.deepEqual(await readValues(fixture, consumer, 50), numbers(0, 50));
  }
  const batchCount = fixture.broker.batches('t', 0).length;
  fixture.broker.truncate('t', 0, 2);
  const truncationOffset = fixture.broker.topics.get('t')?.partitions[0]?.endOffset ?? 0;
  assert.ok(batchCount > 2 && truncationOffset > 0 && truncationOffset < 50);
  // The new records extend past the consumers' positions.
  await writeNumbers(fixture, 60);
  assert.deepEqual(await readValues(fixture, lenient, 60), numbers(0, 60));
  assert.equal(lenient.position('t', 0), truncationOffset + 60);
  const truncationError = {
    reason: 'LOG_TRUNCATED',
    message: `t-0 was truncated to offset ${truncationOffset}, but had been consumed up to 50`,
  };
  await assert.rejects(poll(fixture, strict), truncationError);
  await assert.rejects(poll(fixture, strict), truncationError);
  // Truncation is also detected from a leader epoch that was committed with the offset.
  const [chunk] = await (strict.assign([{ topic: 't', partition: 0, offset: 0 }]), poll(fixture, strict));
  assert.equal(chunk?.leaderEpoch, 3);
  strict.assign([{ topic: 't', partition: 0, offset: 50, leaderEpoch: 3 }]);
  await assert.rejects(poll(fixture, strict), truncationError);
  strict.close();
  lenient.close();
});

test('keeps consuming a log whose leader epochs are lower than the last fetched epoch', async () => {
  const fixture = createClientFixture();
  await writeNumbers(fixture, 50);
  const consumer = createConsumer(fixture);
  consumer.assign([{ topic: 't', partition: 0, offset: 20, leaderEpoch: 99 }]);
  assert.deepEqual(await readValues(fixture, consumer, 30), numbers(20, 50));
  consumer.close();
});

test('resumes after a broker outage and fails the poll for an unknown topic', async () => {
  const fixture = createClientFixture();
  await writeNumbers(fixture, 20);
  const consumer = createConsumer(fixture);
  consumer.assign([{ topic: 't', partition: 0, offset: 0 }]);
  assert.equal((await readValues(fixture, consumer, 20)).length, 20);
  fixture.network.setHost(MOCK_PORT, null);
  assert.deepEqual(await poll(fixture, consumer, 2_000), []);
  fixture.network.setHost(MOCK_PORT, fixture.broker.host);
  fixture.broker.clearSessions();
  await writeNumbers(fixture, 5);
  assert.deepEqual(await readValues(fixture, consumer, 5), numbers(0, 5));

  consumer.assign([{ topic: 'absent', partition: 0, offset: 0 }]);
  await assert.rejects(poll(fixture, consumer), { errorCode: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION });
  consumer.close();
});

test('a CRC mismatch fails the poll', async () => {
  const fixture = createClientFixture();
  await writeNumbers(fixture, 5);
  const batch = fixture.broker.batches('t', 0)[0] as Buffer;
  batch[batch.length - 2] = (batch[batch.length - 2] ?? 0) ^ 1;
  const consumer = createConsumer(fixture);
  consumer.assign([{ topic: 't', partition: 0, offset: 0 }]);
  await assert.rejects(poll(fixture, consumer), { reason: 'MALFORMED_RECORDS' });
  consumer.close();
});

test('fetches by topic name from an older broker', async () => {
  const fixture = createClientFixture({ [ApiKey.FETCH]: 12, [ApiKey.PRODUCE]: 12, [ApiKey.METADATA]: 9 });
  await writeNumbers(fixture, 30);
  const consumer = createConsumer(fixture);
  consumer.assign([{ topic: 't', partition: 0, offset: 0 }]);
  assert.deepEqual(await readValues(fixture, consumer, 30), numbers(0, 30));
  consumer.close();
});

test('rejects a concurrent poll and fails the pending poll on close', async () => {
  const fixture = createClientFixture();
  fixture.broker.createTopic('t', 1);
  const consumer = createConsumer(fixture);
  consumer.assign([{ topic: 't', partition: 0, offset: 0 }]);
  const results: unknown[] = [];
  consumer.poll(60_000, (result) => results.push(result));
  consumer.poll(60_000, (result) => results.push(result));
  fixture.clock.runFor(100);
  assert.equal(results.length, 1);
  consumer.close();
  assert.equal(results.length, 2);
  for (const result of results) assert.ok(result instanceof ClientError && result.reason === 'CLOSED');
  fixture.clock.runUntilIdle();
});
