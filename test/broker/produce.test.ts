import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../src/base/errors.ts';
import { BATCH_HEADER_BYTES, BatchField } from '../../src/records/batch.ts';
import { buildBatch } from '../../src/records/builder.ts';
import { EndTxn, FindCoordinator, InitProducerId, ListOffsets, Metadata, Produce } from './helpers/apis.ts';
import { batchOf, BrokerHarness, compute, valuesOf, recordsIn } from './helpers/broker-harness.ts';
import { patchBatch } from './helpers/malformed-batches.ts';
import { KeyType } from './helpers/protocol-constants.ts';
import { testInEnvs, createVirtualEnv } from './helpers/test-env.ts';

const NOW = 1_767_225_600_000;

testInEnvs(
  'an invalid batch is rejected without appending anything or closing the connection',
  async (env) => {
    const harness = await BrokerHarness.open(env);
    await harness.createTopic('t', 1, { 'max.message.bytes': '2000' });
    const cases: [string, Buffer | null, number][] = [
      ['no records', null, ErrorCode.INVALID_RECORD],
      ['empty records', Buffer.alloc(0), ErrorCode.INVALID_RECORD],
      ['two batches', Buffer.concat([batchOf(['a']), batchOf(['b'])]), ErrorCode.INVALID_RECORD],
      ['a wrong checksum', flipByte(batchOf(['a']), BATCH_HEADER_BYTES + 3), ErrorCode.CORRUPT_MESSAGE],
      [
        'magic 1',
        patchBatch(batchOf(['a']), (b) => b.writeInt8(1, BatchField.magic)),
        ErrorCode.INVALID_RECORD,
      ],
      [
        'magic 3',
        patchBatch(batchOf(['a']), (b) => b.writeInt8(3, BatchField.magic)),
        ErrorCode.CORRUPT_MESSAGE,
      ],
      ['a nonzero base offset', batchOf(['a'], { baseOffset: 5 }), ErrorCode.INVALID_RECORD],
      [
        'a record count of 0',
        patchBatch(batchOf(['a']), (b) => b.writeInt32BE(0, BatchField.recordCount)),
        ErrorCode.INVALID_RECORD,
      ],
      [
        'a record count that is too high',
        patchBatch(batchOf(['a']), (b) => b.writeInt32BE(2, BatchField.recordCount)),
        ErrorCode.INVALID_RECORD,
      ],
      [
        'an inconsistent last offset delta',
        patchBatch(batchOf(['a']), (b) => b.writeInt32BE(7, BatchField.lastOffsetDelta)),
        ErrorCode.INVALID_RECORD,
      ],
      ['a control batch', batchOf(['a'], { control: true }), ErrorCode.INVALID_RECORD],
      [
        'a producer ID without a sequence',
        batchOf(['a'], { producerId: 1, producerEpoch: 0 }),
        ErrorCode.INVALID_RECORD,
      ],
      ['a batch larger than max.message.bytes', batchOf(['x'.repeat(2000)]), ErrorCode.MESSAGE_TOO_LARGE],
      ['a timestamp far in the future', batchOf(['a'], {}, NOW + 1e12), ErrorCode.INVALID_TIMESTAMP],
      ['half a batch', batchOf(['abcdef']).subarray(0, 70), ErrorCode.INVALID_RECORD],
      ['a partial header', batchOf(['abcdef']).subarray(0, 30), ErrorCode.INVALID_RECORD],
    ];
    for (const [description, records, errorCode] of cases) {
      const result = await harness.produce('t', records);
      assert.equal(result.errorCode, errorCode, description);
      assert.equal(result.baseOffset, -1, description);
    }
    assert.deepEqual(await harness.readAll('t'), []);
    assert.equal((await harness.produce('t', batchOf(['good']))).baseOffset, 0);
    assert.equal(harness.broker.counters.malformedFrames, 0);
    assert.equal(harness.broker.counters.handlerFailures, 0);
  },
);

function flipByte(batch: Buffer, position: number): Buffer {
  batch[position] = (batch[position] as number) ^ 0xff;
  return batch;
}

testInEnvs('a compacted topic reports an error for each record without a key', async (env) => {
  const harness = await BrokerHarness.open(env);
  await harness.createTopic('c', 1, { 'cleanup.policy': 'compact' });
  const records = [Buffer.from('k'), null, Buffer.from('k'), null].map((key) => ({
    key,
    value: Buffer.from('v'),
    timestampMs: NOW,
  }));
  const result = await harness.produce('c', buildBatch({ records }, compute));
  assert.equal(result.errorCode, ErrorCode.INVALID_RECORD);
  assert.deepEqual(
    result.recordErrors.map(({ batchIndex }) => batchIndex),
    [1, 3],
  );
  assert.deepEqual(await harness.readAll('c'), []);
});

testInEnvs('unknown partitions, invalid acks and internal topics are rejected', async (env) => {
  const harness = await BrokerHarness.open(env);
  await harness.createTopic('t');
  const errorCodeOf = async (topic: string, options: Parameters<BrokerHarness['produce']>[2] = {}) =>
    (await harness.produce(topic, batchOf(['x']), options)).errorCode;
  assert.equal(await errorCodeOf('unknown'), ErrorCode.UNKNOWN_TOPIC_OR_PARTITION);
  assert.equal(await errorCodeOf('t', { partition: 1 }), ErrorCode.UNKNOWN_TOPIC_OR_PARTITION);
  assert.equal(await errorCodeOf('t', { partition: -1 }), ErrorCode.UNKNOWN_TOPIC_OR_PARTITION);
  assert.equal(await errorCodeOf('t', { acks: 2 }), ErrorCode.INVALID_REQUIRED_ACKS);
  assert.equal(await errorCodeOf('t', { acks: -2 }), ErrorCode.INVALID_REQUIRED_ACKS);
  assert.equal(await errorCodeOf('__consumer_offsets'), ErrorCode.INVALID_TOPIC_EXCEPTION);
  assert.deepEqual(await harness.readAll('t'), []);
});

testInEnvs('Produce v13 identifies topics by ID', async (env) => {
  const harness = await BrokerHarness.open(env);
  const topicId = await harness.createTopic('t');
  const produce = (id: string) =>
    env.wait(
      harness.client.call(Produce, 13, {
        acks: -1,
        timeoutMs: 1000,
        topicData: [{ topicId: id, partitionData: [{ index: 0, records: batchOf(['x']) }] }],
      }),
    );
  const good = await produce(topicId);
  assert.equal(good.responses[0]?.topicId, topicId);
  assert.equal(good.responses[0]?.partitionResponses[0]?.errorCode, ErrorCode.NONE);
  const bad = await produce('AAAAAAAAAAAAAAAAAAAAAg');
  assert.equal(bad.responses[0]?.partitionResponses[0]?.errorCode, ErrorCode.UNKNOWN_TOPIC_ID);
  assert.deepEqual(await harness.readAll('t'), ['x']);
});

testInEnvs('Produce v3 to v12 append records', async (env) => {
  const harness = await BrokerHarness.open(env);
  await harness.createTopic('t');
  for (let version = 3; version <= 12; version++) {
    const result = await harness.produce('t', batchOf([`v${version}`]), { version });
    assert.equal(result.errorCode, ErrorCode.NONE, `version ${version}`);
    assert.equal(result.baseOffset, version - 3);
  }
});

testInEnvs('acks=0 gets no response, and an error closes the connection', async (env) => {
  const harness = await BrokerHarness.open(env);
  await harness.createTopic('t');
  const produceWithoutAcks = (topic: string, value: string) =>
    harness.client.sendOneWay(Produce.request, 9, {
      acks: 0,
      timeoutMs: 1000,
      topicData: [{ name: topic, partitionData: [{ index: 0, records: batchOf([value]) }] }],
    });
  produceWithoutAcks('t', 'one');
  produceWithoutAcks('t', 'two');
  assert.equal((await harness.produce('t', batchOf(['three']))).baseOffset, 2);
  // Only CreateTopics and the last Produce got a response.
  assert.equal(harness.client.receivedCorrelationIds.length, 2);
  assert.deepEqual(await harness.readAll('t'), ['one', 'two', 'three']);
  produceWithoutAcks('unknown', 'x');
  await env.wait(harness.client.waitForClose());
  assert.equal(harness.client.closeReason, 'peer');
});

testInEnvs('pipelined requests are appended and acknowledged in order', async (env) => {
  const harness = await BrokerHarness.open(env);
  await harness.createTopic('t');
  const values = Array.from({ length: 100 }, (_, i) => `value ${i}`);
  const acks = [-1, 1];
  const pending = values.map((value, i) =>
    harness.sendProduce('t', batchOf([value]), { acks: acks[i % 2] as number, version: 9 }),
  );
  const results = await env.wait(Promise.all(pending));
  for (const [i, response] of results.entries()) {
    assert.equal(response.responses[0]?.partitionResponses[0]?.baseOffset, i);
  }
  const sorted = [...harness.client.receivedCorrelationIds].sort((a, b) => a - b);
  assert.deepEqual(harness.client.receivedCorrelationIds, sorted);
  assert.deepEqual(await harness.readAll('t'), values);
});

testInEnvs(
  'a retried batch returns its original offset, while sequence gaps and stale epochs are rejected',
  async (env) => {
    const harness = await BrokerHarness.open(env);
    await harness.createTopic('t');
    const ids = await env.wait(
      harness.client.call(InitProducerId, 4, { transactionalId: null, transactionTimeoutMs: 0 }),
    );
    assert.equal(ids.errorCode, ErrorCode.NONE);
    const { producerId } = ids;
    const send = (baseSequence: number, values: string[], producerEpoch = 0) =>
      harness.produce('t', batchOf(values, { producerId, producerEpoch, baseSequence }, env.wallMs()));
    assert.equal((await send(0, ['a', 'b'])).baseOffset, 0);
    assert.equal((await send(2, ['c'])).baseOffset, 2);
    const retried = await send(0, ['a', 'b']);
    assert.equal(retried.errorCode, ErrorCode.NONE);
    assert.equal(retried.baseOffset, 0);
    assert.equal((await send(4, ['gap'])).errorCode, ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER);
    assert.equal((await send(0, ['next epoch'], 1)).errorCode, ErrorCode.NONE);
    assert.equal((await send(3, ['old epoch'])).errorCode, ErrorCode.INVALID_PRODUCER_EPOCH);
    assert.equal((await send(5, ['not from 0'], 2)).errorCode, ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER);
    assert.deepEqual(await harness.readAll('t'), ['a', 'b', 'c', 'next epoch']);
    await harness.restart();
    const after = await send(0, ['next epoch'], 1);
    assert.equal(after.errorCode, ErrorCode.NONE);
    assert.equal(after.baseOffset, 3);
    assert.equal((await send(1, ['after restart'], 1)).baseOffset, 4);
  },
);

testInEnvs('producer IDs are unique, even across restarts', async (env) => {
  const harness = await BrokerHarness.open(env);
  const ids = new Set<number>();
  const allocate = async (count: number) => {
    for (let i = 0; i < count; i++) {
      const version = i % 6;
      const response = await env.wait(
        harness.client.call(InitProducerId, version, { transactionalId: null, transactionTimeoutMs: 0 }),
      );
      assert.equal(response.errorCode, ErrorCode.NONE);
      assert.equal(response.producerEpoch, 0);
      assert.equal(ids.has(response.producerId), false);
      ids.add(response.producerId);
    }
  };
  // In virtual time, use up more than two blocks of 1,000 IDs.
  await allocate(env.name === 'virtual' ? 2100 : 30);
  await harness.restart();
  await allocate(30);
});

testInEnvs('a transactional write is accepted only after the coordinator verifies it', async (env) => {
  const harness = await BrokerHarness.open(env);
  await harness.createTopic('t');
  const { client } = harness;
  const init = (transactionalId: string, transactionTimeoutMs = 1000) =>
    env.wait(client.call(InitProducerId, 4, { transactionalId, transactionTimeoutMs }));
  assert.equal((await init('')).errorCode, ErrorCode.INVALID_REQUEST);
  // There is no coordinator until FindCoordinator creates the transaction state topic.
  assert.equal((await init('tx')).errorCode, ErrorCode.NOT_COORDINATOR);
  await env.wait(client.call(FindCoordinator, 4, { keyType: KeyType.TRANSACTION, coordinatorKeys: ['tx'] }));
  // 1 ms above the default transaction.max.timeout.ms.
  assert.equal((await init('tx', 900_001)).errorCode, ErrorCode.INVALID_TRANSACTION_TIMEOUT);
  const { errorCode, producerId, producerEpoch } = await init('tx');
  assert.deepEqual([errorCode, producerEpoch], [ErrorCode.NONE, 0]);
  const produce = async (version: number, transactionalId: string | null, epoch = producerEpoch) => {
    const batch = { producerId, producerEpoch: epoch, baseSequence: 0, transactional: true };
    const response = await env.wait(
      client.call(Produce, version, {
        transactionalId,
        acks: -1,
        timeoutMs: 1000,
        topicData: [{ name: 't', partitionData: [{ index: 0, records: batchOf(['x'], batch) }] }],
      }),
    );
    return response.responses[0]?.partitionResponses[0]?.errorCode;
  };
  assert.equal(await produce(9, null), ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED);
  assert.equal(await produce(9, 'other'), ErrorCode.INVALID_PRODUCER_ID_MAPPING);
  assert.equal(await produce(9, 'tx'), ErrorCode.INVALID_TXN_STATE);
  assert.equal(await produce(11, 'tx'), ErrorCode.TRANSACTION_ABORTABLE);
  assert.equal(await produce(12, 'tx', 1), ErrorCode.INVALID_PRODUCER_EPOCH);
  assert.deepEqual(await harness.readAll('t'), []);
  assert.equal(await produce(12, 'tx'), ErrorCode.NONE, 'from v12 the broker adds the partition implicitly');
  const end = { transactionalId: 'tx', producerId, producerEpoch, committed: true };
  const ended = await env.wait(client.call(EndTxn, 5, end));
  assert.deepEqual([ended.errorCode, ended.producerId, ended.producerEpoch], [ErrorCode.NONE, producerId, 1]);
  assert.equal((await harness.readAll('t'))[0], 'x');
});

testInEnvs('LogAppendTime stamps batches with the broker time and returns it', async (env) => {
  const harness = await BrokerHarness.open(env);
  await harness.createTopic('t', 1, { 'message.timestamp.type': 'LogAppendTime' });
  const result = await harness.produce('t', batchOf(['x'], {}, 1000));
  assert.ok(result.logAppendTimeMs > 1_700_000_000_000);
  const { records } = await harness.fetch('t', 0);
  const [record] = recordsIn(records);
  assert.equal(record?.timestampMs, result.logAppendTimeMs);
  assert.deepEqual(valuesOf(recordsIn(records)), ['x']);
});

testInEnvs(
  'with flush.messages=1, a record acknowledged with acks=all is immediately readable',
  async (env) => {
    const harness = await BrokerHarness.open(env);
    await harness.createTopic('t', 1, { 'flush.messages': '1' });
    const result = await harness.produce('t', batchOf(['x']));
    assert.equal(result.errorCode, ErrorCode.NONE);
    assert.equal((await harness.fetch('t', 0)).highWatermark, 1);
    assert.deepEqual(await harness.readAll('t'), ['x']);
  },
);

testInEnvs('min.insync.replicas is capped at the replication factor', async (env) => {
  const harness = await BrokerHarness.open(env);
  await harness.createTopic('t', 1, { 'min.insync.replicas': '2' });
  assert.equal((await harness.produce('t', batchOf(['x']))).errorCode, ErrorCode.NONE);
});

/** Builds a Produce request with one batch for each of the first `count` partitions of topic `wide`. */
function wideRequest(count: number, baseSequence: number, acks = -1) {
  const partitionData = Array.from({ length: count }, (_, index) => ({
    index,
    records: batchOf([`${baseSequence}`], { producerId: 7, producerEpoch: 0, baseSequence }),
  }));
  return { acks, timeoutMs: 20_000, topicData: [{ name: 'wide', partitionData }] };
}

testInEnvs('requests that span many partitions are appended in connection order', async (env) => {
  const harness = await BrokerHarness.open(env);
  const count = 300;
  await harness.createTopic('wide', count);
  const sent = [0, 1, 2].map((sequence) =>
    harness.client.call(Produce, 9, wideRequest(count, sequence, sequence === 1 ? 1 : -1)),
  );
  for (const [sequence, { responses }] of (await env.wait(Promise.all(sent))).entries()) {
    const results = responses[0]?.partitionResponses ?? [];
    assert.equal(results.length, count);
    for (const { errorCode, baseOffset } of results)
      assert.deepEqual([errorCode, baseOffset], [ErrorCode.NONE, sequence]);
  }
  assert.deepEqual(await harness.readAll('wide', count - 1), ['0', '1', '2']);
  harness.broker.checkInvariants();
});

test('a request that spans many partitions does not block other connections', async () => {
  const env = createVirtualEnv();
  const harness = await BrokerHarness.open(env);
  const other = await env.connect(harness.broker);
  const partitions = Array.from({ length: 1000 }, (_, partitionIndex) => ({
    partitionIndex,
    timestamp: -1n,
    currentLeaderEpoch: -1,
  }));
  const largeRequests = {
    ListOffsets: () =>
      harness.client.call(ListOffsets, 7, { replicaId: -1, topics: [{ name: 'wide', partitions }] }),
    Produce: () => harness.client.call(Produce, 9, wideRequest(1000, 0)),
  };
  for (const [name, send] of Object.entries(largeRequests)) {
    const completionOrder: string[] = [];
    const sent = [
      send().then(() => completionOrder.push(name)),
      other.call(Metadata, 9, { topics: [] }).then(() => completionOrder.push('Metadata')),
    ];
    await env.wait(Promise.all(sent));
    assert.deepEqual(completionOrder, ['Metadata', name]);
  }
  await env.end();
});
