// The transaction coordinator, driven by the requests that producers send.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SSD_LATENCY } from '../../sim/virtual/disk.ts';
import { ErrorCode, errorName } from '../../src/base/errors.ts';
import { Random } from '../../src/base/random.ts';
import { IsolationLevel } from '../../src/client/list-offsets.ts';
import { DescribeProducers, DescribeTransactions, ListOffsets, ListTransactions } from './helpers/apis.ts';
import { BrokerHarness } from './helpers/broker-harness.ts';
import { TRANSACTION_V1, TRANSACTION_V2, TransactionalProducer } from './helpers/transactional-producer.ts';
import { testInEnvs, createVirtualEnv } from './helpers/test-env.ts';

async function describe({ env, client }: BrokerHarness, ...transactionalIds: string[]) {
  const response = await env.wait(client.call(DescribeTransactions, 0, { transactionalIds }));
  return response.transactionStates;
}

async function list(
  { env, client }: BrokerHarness,
  filters: { states?: string[]; producers?: number[]; minDurationMs?: number; pattern?: string } = {},
) {
  const { states = [], producers = [], minDurationMs = -1, pattern = null } = filters;
  const request = {
    stateFilters: states,
    producerIdFilters: producers,
    durationFilter: minDurationMs,
    transactionalIdPattern: pattern,
  };
  const response = await env.wait(client.call(ListTransactions, 2, request));
  const summaries = response.transactionStates.map(
    ({ transactionalId, transactionState }) => `${transactionalId} ${transactionState}`,
  );
  return { ...response, summaries: summaries.sort() };
}

async function lastStableOffset({ env, client }: BrokerHarness, topic: string): Promise<number> {
  const topics = [{ name: topic, partitions: [{ partitionIndex: 0, timestamp: -1n }] }];
  const response = await env.wait(
    client.call(ListOffsets, 7, { replicaId: -1, isolationLevel: IsolationLevel.READ_COMMITTED, topics }),
  );
  return response.topics[0]?.partitions[0]?.offset ?? -2;
}

testInEnvs('the coordinator lists and describes transactions', async (env) => {
  const harness = await BrokerHarness.open(env);
  for (const topic of ['a', 'b']) await harness.createTopic(topic);
  const open = await TransactionalProducer.open(harness, 'open-1', 30_000);
  const done = await TransactionalProducer.open(harness, 'done-1');
  const startMs = env.wallMs();
  for (const topic of ['a', 'b'])
    assert.equal(await env.wait(open.write(topic, 'x', TRANSACTION_V2.produce)), ErrorCode.NONE);
  assert.equal(await env.wait(done.write('a', 'y', TRANSACTION_V2.produce)), ErrorCode.NONE);
  assert.equal(await env.wait(done.end(true, TRANSACTION_V2.endTxn)), ErrorCode.NONE);
  while ((await describe(harness, 'done-1'))[0]?.transactionState !== 'CompleteCommit') await env.advance(5);

  const [described, unknown] = await describe(harness, 'open-1', 'nobody');
  assert.ok(described !== undefined);
  const { transactionStartTimeMs, topics, ...rest } = described;
  assert.ok(Number(transactionStartTimeMs) >= startMs && Number(transactionStartTimeMs) <= env.wallMs());
  assert.deepEqual(
    [...topics].sort((one, other) => one.topic.localeCompare(other.topic)),
    [
      { topic: 'a', partitions: [0] },
      { topic: 'b', partitions: [0] },
    ],
  );
  const { producerId, producerEpoch } = open;
  assert.deepEqual(rest, {
    errorCode: ErrorCode.NONE,
    transactionalId: 'open-1',
    transactionState: 'Ongoing',
    transactionTimeoutMs: 30_000,
    producerId,
    producerEpoch,
  });
  assert.equal(errorName(unknown?.errorCode ?? 0), 'TRANSACTIONAL_ID_NOT_FOUND');

  assert.deepEqual((await list(harness)).summaries, ['done-1 CompleteCommit', 'open-1 Ongoing']);
  const filtered = await list(harness, { states: ['Ongoing', 'Asleep'] });
  assert.deepEqual([filtered.summaries, filtered.unknownStateFilters], [['open-1 Ongoing'], ['Asleep']]);
  assert.deepEqual((await list(harness, { producers: [producerId] })).summaries, ['open-1 Ongoing']);
  assert.deepEqual((await list(harness, { pattern: 'done.*' })).summaries, ['done-1 CompleteCommit']);
  assert.deepEqual((await list(harness, { minDurationMs: 60_000 })).summaries, []);
  assert.equal(errorName((await list(harness, { pattern: '(' })).errorCode), 'INVALID_REGULAR_EXPRESSION');
});

testInEnvs('an abandoned transaction is aborted when it times out', async (env) => {
  const harness = await BrokerHarness.open(env, {
    'transaction.abort.timed.out.transaction.cleanup.interval.ms': '100',
  });
  await harness.createTopic('a');
  const producer = await TransactionalProducer.open(harness, 'gone', 2000);
  assert.equal(await env.wait(producer.write('a', 'x', TRANSACTION_V2.produce)), ErrorCode.NONE);
  assert.equal(await lastStableOffset(harness, 'a'), 0);
  const startMs = env.nowMs();
  while ((await lastStableOffset(harness, 'a')) === 0) {
    assert.ok(env.nowMs() - startMs < 20_000, 'the transaction is aborted in time');
    await env.advance(50);
  }
  assert.equal(
    await lastStableOffset(harness, 'a'),
    2,
    'the last stable offset is past the record and its abort marker',
  );
  const late = await env.wait(producer.write('a', 'late', TRANSACTION_V2.produce));
  assert.notEqual(late, ErrorCode.NONE, 'the producer is fenced');
  assert.equal((await harness.readAll('a')).includes('late'), false);
  const next = await TransactionalProducer.open(harness, 'gone');
  assert.equal(next.producerId, producer.producerId);
  assert.ok(next.producerEpoch > producer.producerEpoch);
});

test('a write that races with EndTxn is never appended after the marker', async () => {
  const outcomes = new Set<string>();
  const random = new Random(5);
  for (const protocol of [TRANSACTION_V1, TRANSACTION_V2]) {
    const env = createVirtualEnv();
    try {
      const harness = await BrokerHarness.open(env);
      const other = await env.connect(harness.broker);
      const producer = await TransactionalProducer.open(harness, 'racing');
      env.internet.latencyMs = [0.05, 20];
      for (let round = 0; round < 60; round++) {
        const topic = `t${round}`;
        await harness.createTopic(topic);
        if (protocol === TRANSACTION_V1) {
          let code = await producer.addPartition(topic);
          while (code === ErrorCode.CONCURRENT_TRANSACTIONS) {
            await env.advance(5);
            code = await producer.addPartition(topic);
          }
          assert.equal(errorName(code), 'NONE');
        }
        const writing = producer.write(topic, 'x', protocol.produce);
        await env.advance(random.below(40));
        const ending = producer.end(true, protocol.endTxn, other);
        const written = await env.wait(writing);
        outcomes.add(`${errorName(written)}`);
        const ended = await env.wait(ending);
        // EndTxn fails if it arrives before the write has started the transaction, so retry it.
        if (ended !== ErrorCode.NONE) await env.wait(producer.end(true, protocol.endTxn));
        await env.advance(200);
        const request = { topics: [{ name: topic, partitionIndexes: [0] }] };
        const response = await env.wait(harness.client.call(DescribeProducers, 0, request));
        for (const { currentTxnStartOffset } of response.topics[0]?.partitions[0]?.activeProducers ?? [])
          assert.equal(currentTxnStartOffset, -1, `${topic} has a hanging transaction`);
      }
    } finally {
      await env.end();
    }
  }
  assert.ok(outcomes.size > 1, `both orderings occur: ${[...outcomes].join(' ')}`);
});

// The broker waits only briefly for the previous transaction, so the outcome depends on the disk's latency.
test('a transaction can start immediately after the previous one in both protocols', async (t) => {
  const env = createVirtualEnv();
  t.after(() => env.end());
  const harness = await BrokerHarness.open(env);
  await harness.createTopic('a');
  for (const protocol of [TRANSACTION_V1, TRANSACTION_V2]) {
    // A client can switch protocols only with a new epoch.
    const producer = await TransactionalProducer.open(harness, 'quick');
    for (let round = 0; round < 5; round++) {
      if (protocol === TRANSACTION_V1)
        assert.equal(errorName(await env.wait(producer.addPartition('a'))), 'NONE', `round ${round}`);
      assert.equal(errorName(await env.wait(producer.write('a', 'x', protocol.produce))), 'NONE');
      assert.equal(errorName(await env.wait(producer.end(true, protocol.endTxn))), 'NONE');
    }
  }
});

test('if the markers are slow, the next transaction gets CONCURRENT_TRANSACTIONS until they are written', async (t) => {
  const env = createVirtualEnv(1, { ...SSD_LATENCY, appendMs: [80, 80], inlineAppends: 0 });
  t.after(() => env.end());
  const harness = await BrokerHarness.open(env);
  await harness.createTopic('a');
  const producer = await TransactionalProducer.open(harness, 'slow');
  assert.equal(errorName(await producer.addPartition('a')), 'NONE');
  assert.equal(errorName(await env.wait(producer.write('a', 'x', TRANSACTION_V1.produce))), 'NONE');
  assert.equal(errorName(await env.wait(producer.end(true, TRANSACTION_V1.endTxn))), 'NONE');
  assert.equal(errorName(await producer.addPartition('a')), 'CONCURRENT_TRANSACTIONS');
  assert.equal(errorName(await producer.addPartition('a')), 'NONE');
});
