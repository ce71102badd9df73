// Transactions from the consumer's side. The tests bypass the coordinator and append transactional batches
// and markers directly to the partition.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode, errorName } from '../../src/base/errors.ts';
import type { AppendResult } from '../../src/log/append/append-request.ts';
import { buildControlBatch } from '../../src/records/control-records.ts';
import { BatchView } from '../../src/records/batch.ts';
import { CallbackWaiter } from '../../src/replication/acknowledgement.ts';
import { DescribeProducers, Fetch, ListOffsets } from './helpers/apis.ts';
import { batchOf, BrokerHarness, compute, recordsIn, valuesOf } from './helpers/broker-harness.ts';
import { testInEnvs, createVirtualEnv } from './helpers/test-env.ts';

const READ_UNCOMMITTED = 0;
const READ_COMMITTED = 1;
const LATEST = -1n;

/** Writes and reads transactions in partition 0 of topic `t`. */
class TransactionHarness {
  readonly harness: BrokerHarness;
  readonly #sequences = new Map<number, number>();

  constructor(harness: BrokerHarness) {
    this.harness = harness;
  }

  write(producerId: number, ...values: string[]): Promise<AppendResult> {
    const baseSequence = this.#sequences.get(producerId) ?? 0;
    this.#sequences.set(producerId, baseSequence + values.length);
    const producerFields = { producerId, producerEpoch: 0, baseSequence, transactional: true };
    return this.#append(batchOf(values, producerFields, this.harness.env.wallMs()));
  }

  /** Produces a non-transactional record. */
  async writePlain(value: string): Promise<void> {
    const { harness } = this;
    const { errorCode } = await harness.produce('t', batchOf([value], {}, harness.env.wallMs()));
    assert.equal(errorCode, ErrorCode.NONE);
  }

  end(producerId: number, type: 'COMMIT' | 'ABORT'): Promise<AppendResult> {
    const records = [{ type, coordinatorEpoch: 3 }];
    const marker = { records, timestampMs: this.harness.env.wallMs(), producerId, producerEpoch: 0 };
    return this.#append(buildControlBatch(marker, compute));
  }

  async #append(buffer: Buffer): Promise<AppendResult> {
    const { harness } = this;
    const partition = harness.broker.partition('t', 0);
    assert.ok(partition !== null);
    const append = {
      buffer,
      start: 0,
      end: buffer.length,
      origin: 'coordinator',
      produceVersion: 0,
      nowMs: harness.env.wallMs(),
      acks: 1,
    } as const;
    const outcome = await harness.env.wait(
      new Promise<AppendResult>((resolve) => {
        assert.equal(partition.append(append, resolve), ErrorCode.NONE);
      }),
    );
    assert.equal(errorName(outcome.errorCode), 'NONE');
    await harness.env.wait(
      new Promise((resolve) => {
        const waiter = new CallbackWaiter(outcome.endOffset, resolve);
        if (partition.awaitAcknowledgement(waiter, partition.leaderEpoch) !== null) resolve(null);
      }),
    );
    return outcome;
  }

  async fetch(offset: number, isolationLevel: number) {
    const response = await this.harness.fetch('t', offset, { isolationLevel });
    const { errorCode, highWatermark, lastStableOffset, abortedTransactions, records } = response;
    assert.equal(errorCode, ErrorCode.NONE);
    return { highWatermark, lastStableOffset, abortedTransactions, values: dataValuesIn(records, offset) };
  }

  async latestOffset(isolationLevel: number): Promise<number> {
    const partitions = [{ partitionIndex: 0, timestamp: LATEST, currentLeaderEpoch: -1 }];
    const topics = [{ name: 't', partitions }];
    const request = { replicaId: -1, isolationLevel, topics };
    const response = await this.harness.env.wait(this.harness.client.call(ListOffsets, 7, request));
    return response.topics[0]?.partitions[0]?.offset ?? -2;
  }

  async describeProducers(topic = 't', partition = 0) {
    const request = { topics: [{ name: topic, partitionIndexes: [partition] }] };
    const response = await this.harness.env.wait(this.harness.client.call(DescribeProducers, 0, request));
    const described = response.topics[0]?.partitions[0];
    assert.ok(described !== undefined);
    return described;
  }
}

/** Returns the values of the fetched records, skipping control batches. */
function dataValuesIn(bytes: Buffer | null, offset: number): string[] {
  const values: string[] = [];
  const view = new BatchView();
  for (let position = 0; bytes !== null && position < bytes.length; position += view.sizeBytes) {
    view.moveTo(bytes, position);
    if (!view.isControl)
      values.push(...valuesOf(recordsIn(bytes.subarray(position, position + view.sizeBytes), offset)));
  }
  return values;
}

async function open(env: Parameters<typeof BrokerHarness.open>[0]): Promise<TransactionHarness> {
  const harness = await BrokerHarness.open(env);
  await harness.createTopic('t');
  return new TransactionHarness(harness);
}

testInEnvs(
  'READ_COMMITTED stops at the first open transaction and lists aborted transactions',
  async (env) => {
    const transactions = await open(env);
    await transactions.writePlain('0');
    await transactions.write(1, '1');
    await transactions.write(2, '2');
    await transactions.writePlain('3');
    assert.deepEqual(await transactions.fetch(0, READ_UNCOMMITTED), {
      highWatermark: 4,
      lastStableOffset: 1,
      abortedTransactions: null,
      values: ['0', '1', '2', '3'],
    });
    const stable = { highWatermark: 4, lastStableOffset: 1, abortedTransactions: [] };
    assert.deepEqual(await transactions.fetch(0, READ_COMMITTED), { ...stable, values: ['0'] });
    assert.deepEqual(await transactions.fetch(1, READ_COMMITTED), { ...stable, values: [] });
    assert.deepEqual(
      [await transactions.latestOffset(READ_UNCOMMITTED), await transactions.latestOffset(READ_COMMITTED)],
      [4, 1],
    );

    await transactions.end(1, 'ABORT');
    assert.equal(await transactions.latestOffset(READ_COMMITTED), 2);
    await transactions.end(2, 'COMMIT');
    assert.deepEqual(await transactions.fetch(0, READ_COMMITTED), {
      highWatermark: 6,
      lastStableOffset: 6,
      abortedTransactions: [{ producerId: 1, firstOffset: 1 }],
      values: ['0', '1', '2', '3'],
    });
    assert.deepEqual((await transactions.fetch(5, READ_COMMITTED)).abortedTransactions, []);
    assert.deepEqual((await transactions.fetch(0, READ_UNCOMMITTED)).abortedTransactions, null);
  },
);

testInEnvs(
  "a READ_COMMITTED long poll is completed by the marker, not by the transaction's records",
  async (env) => {
    const transactions = await open(env);
    const { harness } = transactions;
    await transactions.write(1, 'a');
    const reader = await env.connect(harness.broker);
    const options = { maxWaitMs: 20_000, isolationLevel: READ_COMMITTED };
    const fetched = harness.sendFetch('t', 0, options, reader);
    await transactions.write(1, 'b');
    await transactions.writePlain('c');
    await env.advance(50);
    assert.equal(reader.receivedCorrelationIds.length, 0);
    await transactions.end(1, 'ABORT');
    const response = (await env.wait(fetched)).responses[0]?.partitions[0];
    assert.equal(response?.lastStableOffset, 4);
    assert.deepEqual(response?.abortedTransactions, [{ producerId: 1, firstOffset: 0 }]);
    assert.deepEqual(dataValuesIn(response?.records ?? null, 0), ['a', 'b', 'c']);
  },
);

testInEnvs(
  'each response in a READ_COMMITTED fetch session lists its own aborted transactions',
  async (env) => {
    const transactions = await open(env);
    const { harness } = transactions;
    const session = async (sessionId: number, sessionEpoch: number, fetchOffset: number) => {
      const partitions = [{ partition: 0, fetchOffset, partitionMaxBytes: 1 << 20 }];
      const topics = [{ topic: 't', partitions }];
      const limits = { maxWaitMs: 0, minBytes: 1, maxBytes: 1 << 20, isolationLevel: READ_COMMITTED };
      return env.wait(harness.client.call(Fetch, 12, { ...limits, sessionId, sessionEpoch, topics }));
    };
    const { sessionId } = await session(0, 0, 0);
    await transactions.write(1, 'a');
    await transactions.end(1, 'ABORT');
    const first = (await session(sessionId, 1, 0)).responses[0]?.partitions[0];
    assert.deepEqual(first?.abortedTransactions, [{ producerId: 1, firstOffset: 0 }]);
    await transactions.write(1, 'b');
    await transactions.end(1, 'COMMIT');
    const second = (await session(sessionId, 2, 2)).responses[0]?.partitions[0];
    assert.deepEqual(second?.abortedTransactions, []);
    assert.deepEqual(dataValuesIn(second?.records ?? null, 2), ['b']);
  },
);

testInEnvs('open and aborted transactions survive a shutdown and a kill', async (env) => {
  const transactions = await open(env);
  const { harness } = transactions;
  await transactions.write(1, 'aborted');
  await transactions.write(2, 'open');
  await transactions.end(1, 'ABORT');
  await transactions.writePlain('plain');
  const assertState = async (): Promise<void> => {
    assert.deepEqual(await transactions.fetch(0, READ_COMMITTED), {
      highWatermark: 4,
      lastStableOffset: 1,
      abortedTransactions: [{ producerId: 1, firstOffset: 0 }],
      values: ['aborted'],
    });
    const { activeProducers } = await transactions.describeProducers();
    const summaries = activeProducers.map((entry) => [
      entry.producerId,
      entry.coordinatorEpoch,
      entry.currentTxnStartOffset,
    ]);
    assert.deepEqual(summaries, [
      [1, 3, -1],
      [2, -1, 1],
    ]);
  };
  await assertState();
  await harness.restart();
  await assertState();
  if (env.kill !== undefined) {
    env.kill();
    await harness.startNewBroker();
    await assertState();
  }
  await transactions.end(2, 'COMMIT');
  assert.equal(await transactions.latestOffset(READ_COMMITTED), 5);
});

testInEnvs("DescribeProducers returns the partition's producer state", async (env) => {
  const transactions = await open(env);
  const startMs = env.wallMs();
  assert.deepEqual((await transactions.describeProducers()).activeProducers, []);
  await transactions.write(9, 'a', 'b', 'c');
  const { errorCode, activeProducers } = await transactions.describeProducers();
  assert.equal(errorCode, ErrorCode.NONE);
  const timestamps = activeProducers.map(({ lastTimestamp }) => Number(lastTimestamp));
  assert.ok(timestamps.every((entry) => entry >= startMs && entry <= env.wallMs()));
  const [producer] = activeProducers;
  assert.deepEqual(activeProducers, [
    {
      producerId: 9,
      producerEpoch: 0,
      lastSequence: 2,
      lastTimestamp: producer?.lastTimestamp,
      coordinatorEpoch: -1,
      currentTxnStartOffset: 0,
    },
  ]);
  const errorOf = async (topic: string, partition = 0) =>
    errorName((await transactions.describeProducers(topic, partition)).errorCode);
  assert.equal(await errorOf('t', 1), 'UNKNOWN_TOPIC_OR_PARTITION');
  assert.equal(await errorOf('elsewhere'), 'UNKNOWN_TOPIC_OR_PARTITION');
  assert.equal(await errorOf('no/topic'), 'INVALID_TOPIC_EXCEPTION');
});

test('the transaction index of a cold segment is read on a worker thread', async () => {
  const env = createVirtualEnv();
  try {
    const harness = await BrokerHarness.open(env, { 'log.segment.bytes': '1048576' });
    await harness.createTopic('t');
    const transactions = new TransactionHarness(harness);
    await transactions.write(1, 'gone');
    await transactions.end(1, 'ABORT');
    for (let i = 0; i < 3; i++) await transactions.writePlain(`${i}${'x'.repeat(600_000)}`);
    await harness.restart();
    env.disk.evict();
    const { abortedTransactions } = await transactions.fetch(0, READ_COMMITTED);
    assert.deepEqual(abortedTransactions, [{ producerId: 1, firstOffset: 0 }]);
    assert.equal(env.disk.blockingReads, 0);
  } finally {
    await env.end();
  }
});
