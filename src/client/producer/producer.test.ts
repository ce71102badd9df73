import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import {
  createClientFixture,
  type ClientFixture,
  MOCK_BOOTSTRAP,
  MOCK_PORT,
} from '../../../test/harness/mocks/client-fixture.ts';
import type { InjectedFault } from '../../../test/harness/mocks/mock-broker.ts';
import { ErrorCode } from '../../base/errors.ts';
import { ApiKey } from '../../protocol/api-keys.ts';
import type { InitProducerIdRequest } from '../../protocol/messages/init-producer-id.ts';
import type { ProduceRequest } from '../../protocol/messages/produce.ts';
import { BatchView } from '../../records/batch.ts';
import { readRecords } from '../../records/reader.ts';
import { type ClientError, UnknownOutcomeError } from '../client-error.ts';
import { Producer, type ProducerOptions } from './producer.ts';

function createProducer(fixture: ClientFixture, options: Partial<ProducerOptions> = {}): Producer {
  return new Producer(fixture.ports, { bootstrap: MOCK_BOOTSTRAP, ...options });
}

/** Returns the values in a partition of the mock broker, checking that their offsets are contiguous. */
function valuesIn(fixture: ClientFixture, topic = 't', partition = 0): string[] {
  const values: string[] = [];
  for (const batch of fixture.broker.batches(topic, partition)) {
    assert.equal(new BatchView().moveTo(batch, 0).baseOffset, values.length);
    for (const record of readRecords(batch, 0)) values.push(String(record.value));
  }
  return values;
}

interface DeliveryResult {
  readonly error: ClientError | null;
  readonly offset: number;
}

/** Produces the values `0` to `count - 1` to partition 0 and collects their delivery results. */
function produceNumbers(producer: Producer, count: number, topic = 't'): DeliveryResult[] {
  const results: DeliveryResult[] = [];
  for (let i = 0; i < count; i++) {
    producer.produce({ topic, partition: 0, value: String(i) }, (error, offset) => {
      results[i] = { error, offset };
    });
  }
  return results;
}

const numbers = (count: number) => Array.from({ length: count }, (_, i) => String(i));

/** Applies the scripted faults, in order, to the next requests of an API. */
function injectFaults(fixture: ClientFixture, apiKey: number, script: InjectedFault[]): void {
  fixture.broker.injectFault = (request) => (request.apiKey === apiKey ? (script.shift() ?? null) : null);
}

test("sends records in order in batches and reports each record's offset", () => {
  const fixture = createClientFixture();
  const producer = createProducer(fixture, { batchBytes: 300 });
  const results = produceNumbers(producer, 100);
  fixture.clock.runUntilTrue(() => producer.outstandingCount === 0);
  assert.deepEqual(valuesIn(fixture), numbers(100));
  assert.deepEqual(
    results.map(({ offset }) => offset),
    numbers(100).map(Number),
  );
  assert.ok(fixture.broker.batches('t', 0).length < 20);
  assert.equal(producer.availableBytes, 64 * 1024 * 1024);
});

test('the first record does not wait for the retry backoff', () => {
  const fixture = createClientFixture();
  const producer = createProducer(fixture, { retryBackoffMs: 10_000 });
  const startedMs = fixture.clock.monotonicMs();
  produceNumbers(producer, 1);
  fixture.clock.runUntilTrue(() => producer.outstandingCount === 0);
  assert.deepEqual(valuesIn(fixture), ['0']);
  assert.ok(fixture.clock.monotonicMs() - startedMs < 10_000);
});

test('partitions by key and preserves headers and timestamps', () => {
  const fixture = createClientFixture();
  fixture.broker.createTopic('t', 10);
  const producer = createProducer(fixture);
  const headers = [{ key: 'h', value: Buffer.from('x') }];
  producer.produce({ topic: 't', key: 'abc', value: null, headers, timestampMs: 42 }, () => undefined);
  producer.produce({ topic: 't', key: 'a', value: 'one' }, () => undefined);
  fixture.clock.runUntilTrue(() => producer.outstandingCount === 0);
  const [record] = readRecords(fixture.broker.batches('t', 7)[0] as Buffer, 0);
  assert.deepEqual(
    { key: String(record?.key), value: record?.value, timestampMs: record?.timestampMs },
    { key: 'abc', value: null, timestampMs: 42 },
  );
  assert.deepEqual(record?.headers, headers);
  assert.deepEqual(valuesIn(fixture, 't', 4), ['one']);
});

test('an idempotent producer never loses, duplicates or reorders records when requests or responses are lost', async () => {
  const fault = fc.constantFrom<InjectedFault>(
    null,
    null,
    'lose-request',
    'lose-response',
    { errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER },
    { errorCode: ErrorCode.NOT_ENOUGH_REPLICAS },
  );
  const scenario = fc.record({
    script: fc.array(fault, { maxLength: 20 }),
    maxInFlight: fc.integer({ min: 1, max: 5 }),
    batchBytes: fc.integer({ min: 30, max: 200 }),
  });
  await fc.assert(
    fc.property(scenario, ({ script, maxInFlight, batchBytes }) => {
      const fixture = createClientFixture();
      const producer = createProducer(fixture, { maxInFlight, batchBytes, lingerMs: 1 });
      injectFaults(fixture, ApiKey.PRODUCE, [...script]);
      const results = produceNumbers(producer, 60);
      assert.ok(fixture.clock.runUntilTrue(() => producer.outstandingCount === 0, 100_000));
      assert.deepEqual(valuesIn(fixture), numbers(60));
      for (const [i, { error, offset }] of results.entries()) {
        assert.equal(error, null);
        assert.equal(offset, i);
      }
      producer.close();
    }),
    {
      numRuns: 150,
      examples: [
        // The response to the first batch is lost, and retriable errors follow. If five later batches were
        // appended before its retry succeeded, the broker could no longer deduplicate it.
        [
          {
            script: [
              'lose-response',
              { errorCode: ErrorCode.NOT_ENOUGH_REPLICAS },
              null,
              null,
              null,
              null,
              { errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER },
            ],
            maxInFlight: 5,
            batchBytes: 30,
          },
        ],
      ],
    },
  );
});

test('a permanently rejected batch fails alone, and later batches are written without a sequence gap', () => {
  const fixture = createClientFixture();
  const producer = createProducer(fixture, { batchBytes: 100 });
  injectFaults(fixture, ApiKey.PRODUCE, [null, { errorCode: ErrorCode.INVALID_RECORD }]);
  const results = produceNumbers(producer, 60);
  fixture.clock.runUntilTrue(() => producer.outstandingCount === 0);
  const failed = results.flatMap(({ error }, i) => (error === null ? [] : [String(i)]));
  assert.ok(failed.length > 0 && failed.length < 10);
  assert.equal(results.find(({ error }) => error !== null)?.error?.errorCode, ErrorCode.INVALID_RECORD);
  assert.ok(!results.some(({ error }) => error instanceof UnknownOutcomeError));
  assert.deepEqual(
    valuesIn(fixture),
    numbers(60).filter((number) => !failed.includes(number)),
  );
  assert.equal(producer.producerId, 100, 'the producer ID is unchanged');
});

/** Rejects batches above `maxBytes`, and applies the scripted faults to the other Produce requests. */
function limitBatchSize(fixture: ClientFixture, maxBytes: number, script: InjectedFault[] = []): void {
  fixture.broker.injectFault = ({ apiKey, body }) => {
    if (apiKey !== ApiKey.PRODUCE) return null;
    const batch = (body as ProduceRequest).topicData[0]?.partitionData[0]?.records as Buffer;
    return batch.length > maxBytes ? { errorCode: ErrorCode.MESSAGE_TOO_LARGE } : (script.shift() ?? null);
  };
}

test('splits oversized batches without losing, duplicating or reordering records', async () => {
  const faults = fc.array(fc.constantFrom<InjectedFault>(null, 'lose-request', 'lose-response'));
  await fc.assert(
    fc.property(faults, fc.integer({ min: 70, max: 150 }), (script, maxBytes) => {
      const fixture = createClientFixture();
      const producer = createProducer(fixture, { batchBytes: 400 });
      limitBatchSize(fixture, maxBytes, [...script]);
      const results = produceNumbers(producer, 60);
      fixture.clock.runUntilTrue(() => producer.outstandingCount === 0);
      assert.deepEqual(valuesIn(fixture), numbers(60));
      assert.deepEqual(
        results.map(({ offset }) => String(offset)),
        numbers(60),
      );
    }),
    { numRuns: 25 },
  );
});

test('the batches behind a split one do not spend the delivery timeout on backoffs', () => {
  const fixture = createClientFixture();
  const producer = createProducer(fixture, { deliveryTimeoutMs: 15_000 });
  limitBatchSize(fixture, 300);
  const values = numbers(2000).map((number, i) => number.padEnd(i % 4 === 0 ? 225 : 10));
  for (const value of values) producer.produce({ topic: 't', partition: 0, value }, () => {});
  fixture.clock.runUntilTrue(() => producer.outstandingCount === 0);
  assert.equal(valuesIn(fixture).length, values.length);
  assert.deepEqual(valuesIn(fixture), values);
});

test('an oversized record fails without the other records of its batch', () => {
  for (const idempotent of [true, false]) {
    const fixture = createClientFixture();
    const producer = createProducer(fixture, { idempotent });
    limitBatchSize(fixture, 200);
    const errorCodes: unknown[] = [];
    produceNumbers(producer, 9);
    producer.produce({ topic: 't', value: 'x'.repeat(200) }, (error) => errorCodes.push(error?.errorCode));
    produceNumbers(producer, 30);
    fixture.clock.runUntilTrue(() => producer.outstandingCount === 0);
    assert.deepEqual(errorCodes, [ErrorCode.MESSAGE_TOO_LARGE]);
    assert.deepEqual(valuesIn(fixture), [...numbers(9), ...numbers(30)]);
  }
});

test('fails records after the delivery timeout and gets a new producer ID before sending more', () => {
  const fixture = createClientFixture();
  const producer = createProducer(fixture, { deliveryTimeoutMs: 2_000, requestTimeoutMs: 500 });
  fixture.broker.injectFault = ({ apiKey }) => (apiKey === ApiKey.PRODUCE ? 'lose-response' : null);
  const results = produceNumbers(producer, 5);
  fixture.clock.runUntilTrue(() => producer.outstandingCount === 0);
  assert.deepEqual(
    results.map(({ error }) => error?.reason),
    Array(5).fill('DELIVERY_TIMEOUT'),
  );
  assert.ok(results.every(({ error }) => error instanceof UnknownOutcomeError));
  fixture.broker.injectFault = () => null;
  const later = produceNumbers(producer, 3);
  fixture.clock.runUntilTrue(() => producer.outstandingCount === 0);
  assert.deepEqual(
    later.map(({ error }) => error),
    [null, null, null],
  );
  assert.equal(producer.producerId, 101);
  // The timed-out records were in fact appended, exactly once.
  assert.deepEqual(valuesIn(fixture), [...numbers(5), ...numbers(3)]);
});

test('keeps producing after a timed-out batch was appended by a deposed leader', () => {
  const fixture = createClientFixture();
  const producer = createProducer(fixture, { deliveryTimeoutMs: 2_000 });
  const deposedLeaderFault = { errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER, isAppended: true };
  fixture.broker.injectFault = ({ apiKey }) => (apiKey === ApiKey.PRODUCE ? deposedLeaderFault : null);
  const results = produceNumbers(producer, 5);
  fixture.clock.runUntilTrue(() => producer.outstandingCount === 0);
  assert.ok(results.every(({ error }) => error?.reason === 'DELIVERY_TIMEOUT'));
  fixture.broker.injectFault = () => null;
  const later = produceNumbers(producer, 5);
  fixture.clock.runUntilTrue(() => producer.outstandingCount === 0);
  assert.deepEqual(
    later.map(({ offset }) => offset),
    [5, 6, 7, 8, 9],
  );
  assert.deepEqual(valuesIn(fixture), [...numbers(5), ...numbers(5)]);
});

test('UNKNOWN_PRODUCER_ID fails the batch, and the remaining batches use a new producer ID', () => {
  const fixture = createClientFixture();
  const producer = createProducer(fixture, { batchBytes: 100 });
  injectFaults(fixture, ApiKey.PRODUCE, [{ errorCode: ErrorCode.UNKNOWN_PRODUCER_ID }]);
  const results = produceNumbers(producer, 30);
  fixture.clock.runUntilTrue(() => producer.outstandingCount === 0);
  const failed = results.flatMap(({ error }, i) => (error === null ? [] : [i]));
  assert.deepEqual(
    failed,
    failed.map((_, i) => i),
    'only the records of the first batch fail',
  );
  assert.ok(failed.length > 0 && failed.length < 10);
  assert.deepEqual(valuesIn(fixture), numbers(30).slice(failed.length));
  assert.equal(producer.producerId, 101);
});

test('reconnects after a broker outage', () => {
  const fixture = createClientFixture();
  fixture.network.setHost(MOCK_PORT, null);
  const producer = createProducer(fixture);
  const results = produceNumbers(producer, 10);
  fixture.clock.runFor(5_000);
  assert.equal(producer.outstandingCount, 10);
  fixture.network.setHost(MOCK_PORT, fixture.broker.host);
  fixture.clock.runUntilTrue(() => producer.outstandingCount === 0);
  assert.deepEqual(valuesIn(fixture), numbers(10));
  assert.ok(results.every(({ error }) => error === null));
});

test('refreshes metadata until a leaderless partition has a leader', () => {
  const fixture = createClientFixture();
  fixture.broker.hasLeaders = false;
  const producer = createProducer(fixture, { lingerMs: 500 });
  produceNumbers(producer, 10);
  fixture.clock.runFor(1_000);
  fixture.broker.hasLeaders = true;
  fixture.clock.runFor(1_000);
  assert.equal(producer.outstandingCount, 0);
  assert.deepEqual(valuesIn(fixture), numbers(10));
});

test('with acks=0 the producer awaits no response and requests no producer ID', () => {
  const fixture = createClientFixture();
  const producer = createProducer(fixture, { acks: 0 });
  const results = produceNumbers(producer, 10);
  fixture.clock.runUntilIdle();
  assert.deepEqual(
    results.map(({ offset, error }) => [offset, error]),
    Array(10).fill([-1, null]),
  );
  assert.deepEqual(valuesIn(fixture), numbers(10));
  assert.ok(!fixture.broker.requests.some(({ apiKey }) => apiKey === ApiKey.INIT_PRODUCER_ID));
});

test('with acks=0 the producer refreshes metadata when the leader disconnects', () => {
  const fixture = createClientFixture();
  const producer = createProducer(fixture, { acks: 0 });
  produceNumbers(producer, 1);
  fixture.clock.runFor(1_000);
  const metadataRequestCount = (): number =>
    fixture.broker.requests.filter(({ apiKey }) => apiKey === ApiKey.METADATA).length;
  const before = metadataRequestCount();
  injectFaults(fixture, ApiKey.PRODUCE, ['lose-request']);
  produceNumbers(producer, 1);
  fixture.clock.runFor(1_000);
  assert.equal(metadataRequestCount(), before + 1);
  produceNumbers(producer, 1);
  fixture.clock.runFor(1_000);
  assert.equal(valuesIn(fixture).length, 2);
});

test('without idempotence, a single in-flight request preserves order across retries', () => {
  const fixture = createClientFixture();
  const producer = createProducer(fixture, { acks: 1, batchBytes: 100 });
  injectFaults(fixture, ApiKey.PRODUCE, [
    null,
    { errorCode: ErrorCode.LEADER_NOT_AVAILABLE },
    'lose-request',
  ]);
  produceNumbers(producer, 40);
  fixture.clock.runUntilTrue(() => producer.outstandingCount === 0);
  assert.deepEqual(valuesIn(fixture), numbers(40));
});

test('fails a record for an unknown topic, an unknown partition or a full buffer', () => {
  const fixture = createClientFixture();
  fixture.broker.createTopic('t', 2);
  const producer = createProducer(fixture, {
    allowAutoCreateTopics: false,
    maxBufferedBytes: 200,
    deliveryTimeoutMs: 1_000,
  });
  const reasons: string[] = [];
  const recordReason = (error: ClientError | null) => reasons.push(error?.reason ?? 'none');
  producer.produce({ topic: 't', partition: 0, value: 'fits' }, recordReason);
  producer.produce({ topic: 't', partition: 0, value: Buffer.alloc(200) }, recordReason);
  assert.deepEqual(reasons, [], 'callbacks must be asynchronous');
  fixture.clock.runUntilTrue(() => producer.outstandingCount === 0);
  assert.deepEqual(reasons, ['BUFFER_FULL', 'none']);
  producer.produce({ topic: 't', partition: 2, value: 'x' }, recordReason);
  fixture.clock.runUntilTrue(() => producer.outstandingCount === 0);
  producer.produce({ topic: 'absent', value: 'x' }, recordReason);
  fixture.clock.runUntilTrue(() => producer.outstandingCount === 0);
  assert.deepEqual(reasons.slice(2), ['BROKER_ANSWER', 'DELIVERY_TIMEOUT']);
});

test('flush skips the linger time, and close fails outstanding records', async () => {
  const fixture = createClientFixture();
  const producer = createProducer(fixture, { lingerMs: 60_000 });
  const results = produceNumbers(producer, 3);
  await fixture.clock.drive(producer.flushed());
  assert.ok(fixture.clock.monotonicMs() < 1_000);
  assert.ok(results.every(({ error }) => error === null));

  const sent = producer.send({ topic: 't', value: 'x' });
  fixture.clock.runFor(10);
  producer.close();
  await assert.rejects(sent, { reason: 'CLOSED' });
  await assert.rejects(fixture.clock.drive(producer.send({ topic: 't', value: 'y' })), { reason: 'CLOSED' });
  fixture.clock.runUntilIdle();
});

test('closing the producer from a delivery callback invokes no callback twice', () => {
  const fixture = createClientFixture();
  fixture.broker.createTopic('t', 3);
  const producer = createProducer(fixture);
  let calls = 0;
  for (let i = 0; i < 30; i++) {
    producer.produce({ topic: 't', partition: i % 3, value: String(i) }, () => {
      calls++;
      producer.close();
    });
  }
  fixture.clock.runUntilIdle();
  assert.equal(calls, 30);
});

test('combines batches for several partitions into one request', () => {
  const fixture = createClientFixture();
  fixture.broker.createTopic('t', 3);
  const producer = createProducer(fixture);
  for (let i = 0; i < 30; i++)
    producer.produce({ topic: 't', partition: i % 3, value: String(i) }, () => undefined);
  fixture.clock.runUntilTrue(() => producer.outstandingCount === 0);
  const requests = fixture.broker.requests.filter(({ apiKey }) => apiKey === ApiKey.PRODUCE);
  assert.equal(requests.length, 1);
  const request = requests[0]?.body as ProduceRequest;
  assert.equal(request.topicData[0]?.partitionData.length, 3);
  const init = fixture.broker.requests.find(({ apiKey }) => apiKey === ApiKey.INIT_PRODUCER_ID)
    ?.body as InitProducerIdRequest;
  assert.equal(init.transactionalId, null);
});
