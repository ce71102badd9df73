// The transaction coordinator, driven by the requests that producers send.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode, errorName } from '../../src/base/errors.ts';
import { Random } from '../../src/base/random.ts';
import { DescribeProducers, DescribeTransactions, ListOffsets, ListTransactions } from './apis.ts';
import { Bench } from './records.ts';
import { FIRST_PROTOCOL, NEWER_PROTOCOL, TransactionalProducer } from './transactional-producer.ts';
import { testInWorlds, virtualWorld } from './worlds.ts';

async function describe({ world, client }: Bench, ...transactionalIds: string[]) {
  const answer = await world.wait(client.call(DescribeTransactions, 0, { transactionalIds }));
  return answer.transactionStates;
}

async function list(
  { world, client }: Bench,
  filters: { states?: string[]; producers?: number[]; minMs?: number; pattern?: string } = {},
) {
  const { states = [], producers = [], minMs = -1, pattern = null } = filters;
  const request = {
    stateFilters: states,
    producerIdFilters: producers,
    durationFilter: minMs,
    transactionalIdPattern: pattern,
  };
  const answer = await world.wait(client.call(ListTransactions, 2, request));
  const found = answer.transactionStates.map(
    ({ transactionalId, transactionState }) => `${transactionalId} ${transactionState}`,
  );
  return { ...answer, found: found.sort() };
}

async function readableEnd({ world, client }: Bench, topic: string): Promise<number> {
  const topics = [{ name: topic, partitions: [{ partitionIndex: 0, timestamp: -1n }] }];
  const answer = await world.wait(client.call(ListOffsets, 7, { replicaId: -1, isolationLevel: 1, topics }));
  return answer.topics[0]?.partitions[0]?.offset ?? -2;
}

testInWorlds('the coordinator lists and describes transactions', async (world) => {
  const bench = await Bench.open(world);
  for (const topic of ['a', 'b']) await bench.createTopic(topic);
  const open = await TransactionalProducer.open(bench, 'open-1', 30_000);
  const done = await TransactionalProducer.open(bench, 'done-1');
  const startMs = world.wallMs();
  for (const topic of ['a', 'b'])
    assert.equal(await world.wait(open.write(topic, 'x', NEWER_PROTOCOL.produce)), ErrorCode.NONE);
  assert.equal(await world.wait(done.write('a', 'y', NEWER_PROTOCOL.produce)), ErrorCode.NONE);
  assert.equal(await world.wait(done.end(true, NEWER_PROTOCOL.endTxn)), ErrorCode.NONE);
  while ((await describe(bench, 'done-1'))[0]?.transactionState !== 'CompleteCommit') await world.pass(5);

  const [described, unknown] = await describe(bench, 'open-1', 'nobody');
  assert.ok(described !== undefined);
  const { transactionStartTimeMs, topics, ...rest } = described;
  assert.ok(Number(transactionStartTimeMs) >= startMs && Number(transactionStartTimeMs) <= world.wallMs());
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

  assert.deepEqual((await list(bench)).found, ['done-1 CompleteCommit', 'open-1 Ongoing']);
  const some = await list(bench, { states: ['Ongoing', 'Asleep'] });
  assert.deepEqual([some.found, some.unknownStateFilters], [['open-1 Ongoing'], ['Asleep']]);
  assert.deepEqual((await list(bench, { producers: [producerId] })).found, ['open-1 Ongoing']);
  assert.deepEqual((await list(bench, { pattern: 'done.*' })).found, ['done-1 CompleteCommit']);
  assert.deepEqual((await list(bench, { minMs: 60_000 })).found, []);
  assert.equal(errorName((await list(bench, { pattern: '(' })).errorCode), 'INVALID_REGULAR_EXPRESSION');
});

testInWorlds('an abandoned transaction is aborted when it times out', async (world) => {
  const bench = await Bench.open(world, {
    'transaction.abort.timed.out.transaction.cleanup.interval.ms': '100',
  });
  await bench.createTopic('a');
  const producer = await TransactionalProducer.open(bench, 'gone', 300);
  assert.equal(await world.wait(producer.write('a', 'x', NEWER_PROTOCOL.produce)), ErrorCode.NONE);
  assert.equal(await readableEnd(bench, 'a'), 0);
  const startMs = world.nowMs();
  while ((await readableEnd(bench, 'a')) === 0) {
    assert.ok(world.nowMs() - startMs < 20_000, 'the transaction is aborted in time');
    await world.pass(50);
  }
  assert.equal(await readableEnd(bench, 'a'), 2, 'the record and its marker');
  const late = await world.wait(producer.write('a', 'late', NEWER_PROTOCOL.produce));
  assert.notEqual(late, ErrorCode.NONE, 'the producer is fenced');
  assert.equal((await bench.readAll('a')).includes('late'), false);
  const next = await TransactionalProducer.open(bench, 'gone');
  assert.equal(next.producerId, producer.producerId);
  assert.ok(next.producerEpoch > producer.producerEpoch);
});

test('a write that races with EndTxn is never appended after the marker', async () => {
  const outcomes = new Set<string>();
  const random = new Random(5);
  for (const protocol of [FIRST_PROTOCOL, NEWER_PROTOCOL]) {
    const world = virtualWorld();
    try {
      const bench = await Bench.open(world);
      const other = await world.connect(bench.broker);
      const producer = await TransactionalProducer.open(bench, 'racing');
      world.internet.latencyMs = [0.05, 20];
      for (let round = 0; round < 60; round++) {
        const topic = `t${round}`;
        await bench.createTopic(topic);
        if (protocol === FIRST_PROTOCOL) {
          let code = await producer.add(topic);
          while (code === ErrorCode.CONCURRENT_TRANSACTIONS) {
            await world.pass(5);
            code = await producer.add(topic);
          }
          assert.equal(errorName(code), 'NONE');
        }
        const writing = producer.write(topic, 'x', protocol.produce);
        await world.pass(random.below(40));
        const ending = producer.end(true, protocol.endTxn, other);
        const written = await world.wait(writing);
        outcomes.add(`${errorName(written)}`);
        const ended = await world.wait(ending);
        // EndTxn failed because it arrived before the transaction had started, so retry it.
        if (ended !== ErrorCode.NONE) await world.wait(producer.end(true, protocol.endTxn));
        await world.pass(200);
        const request = { topics: [{ name: topic, partitionIndexes: [0] }] };
        const answer = await world.wait(bench.client.call(DescribeProducers, 0, request));
        for (const { currentTxnStartOffset } of answer.topics[0]?.partitions[0]?.activeProducers ?? [])
          assert.equal(currentTxnStartOffset, -1, `${topic} has a hanging transaction`);
      }
    } finally {
      await world.end();
    }
  }
  assert.ok(outcomes.size > 1, `both orderings occur: ${[...outcomes].join(' ')}`);
});

testInWorlds(
  'a transaction can start immediately after the previous one in both protocols',
  async (world) => {
    const bench = await Bench.open(world);
    await bench.createTopic('a');
    for (const protocol of [FIRST_PROTOCOL, NEWER_PROTOCOL]) {
      // A client can switch protocols only with a new epoch.
      const producer = await TransactionalProducer.open(bench, 'quick');
      for (let round = 0; round < 5; round++) {
        if (protocol === FIRST_PROTOCOL)
          assert.equal(errorName(await world.wait(producer.add('a'))), 'NONE', `round ${round}`);
        assert.equal(errorName(await world.wait(producer.write('a', 'x', protocol.produce))), 'NONE');
        assert.equal(errorName(await world.wait(producer.end(true, protocol.endTxn))), 'NONE');
      }
    }
  },
);
