// ShareFetch and ShareAcknowledge on a replicated partition.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BatchView } from '../../src/records/batch.ts';
import { buildBatch } from '../../src/records/builder.ts';
import { Produce } from '../broker/helpers/apis.ts';
import { ShareCluster } from './share-cluster.ts';

const cluster = await ShareCluster.start({ 'group.share.max.share.sessions': '100' });
const { brokers } = cluster;

function baseOffsets(records: Buffer): number[] {
  const offsets: number[] = [];
  const view = new BatchView();
  for (let position = 0; position < records.length; position += view.sizeBytes)
    offsets.push(view.moveTo(records, position).baseOffset);
  return offsets;
}

test('a session has room for few partitions that do not exist', async () => {
  await cluster.createQueue('unknown');
  const a = await cluster.member('unknown');
  const withPartitions = (length: number) => ({
    maxRecords: 0,
    topics: [
      {
        topicId: cluster.topicId('unknown'),
        partitions: Array.from({ length }, (_, partitionIndex) => ({
          partitionIndex,
          acknowledgementBatches: [],
        })),
      },
    ],
  });
  assert.equal(await a.fetch(withPartitions(1001)), '');
  assert.equal(await a.fetch(withPartitions(1002)), 'SHARE_SESSION_LIMIT_REACHED');
});

test('a backlog satisfies minBytes although the response ends at a batch boundary below it', async () => {
  await cluster.createQueue('backlog');
  await cluster.produce('backlog', 500, 500, 500, 500, 500);
  const a = await cluster.member('backlog');
  assert.equal(await a.fetch({ minBytes: 16_384, maxBytes: 16_384, maxWaitMs: 2 ** 30 }), '0-499');
});

test('members get different records, and only released ones are redelivered', async () => {
  await cluster.createQueue('basic');
  await cluster.produce('basic', 5, 5, 5);
  const [a, b] = [await cluster.member('basic', 'a'), await cluster.member('basic', 'b')];
  assert.equal(await a.fetch({ maxRecords: 7 }), '0-9');
  assert.deepEqual(baseOffsets(a.session.records), [0, 5]);
  assert.equal(await b.fetch(), '10-14');
  assert.equal(await a.acknowledge('accept 0-5, release 6-7, reject 8, gap 9'), 'NONE');
  assert.deepEqual(await cluster.offsets('basic'), [[6, 7]]);
  assert.equal(await b.fetch({ acknowledge: 'accept 10-14' }), '6-7#2');
  assert.deepEqual(baseOffsets(b.session.records), [5]);
  assert.equal(await b.fetch({ acknowledge: 'accept 6-7' }), '');
  assert.deepEqual(await cluster.offsets('basic'), [[15, 0]]);
});

test('a waiting fetch returns as soon as it has its minimum bytes', async () => {
  await cluster.createQueue('waiting');
  const a = await cluster.member('waiting');
  let fetched = '';
  void a.session.fetch({ maxWaitMs: 20_000, minBytes: 200 }).then((result) => (fetched = result));
  await cluster.produce('waiting', 1);
  await brokers.runFor(1000);
  assert.equal(fetched, '');
  await cluster.produce('waiting', 20);
  await brokers.waitUntil('the fetch returns', () => fetched === '0-20', 100);
  await cluster.produce('waiting', 1);
  assert.equal(await a.fetch({ minBytes: 200 }), '21');
});

test('the record limit mode splits a batch between members', async () => {
  await cluster.createQueue('limit');
  await cluster.produce('limit', 10);
  const [a, b] = [await cluster.member('limit', 'a'), await cluster.member('limit', 'b')];
  assert.equal(await a.fetch({ maxRecords: 3, shareAcquireMode: 1 }), '0-2');
  assert.equal(await b.fetch({ maxRecords: 4, shareAcquireMode: 1 }), '3-6');
  assert.equal(await a.fetch({ maxRecords: 1 }), '7-9');
});

test('a batch above the maximum bytes is delivered alone', async () => {
  await cluster.createQueue('large');
  await cluster.produceBatch('large', [{ value: 'x'.repeat(900_000) }]);
  await cluster.produce('large', 2, 2);
  const a = await cluster.member('large');
  assert.equal(await a.fetch({ maxBytes: 1000 }), '0');
  assert.equal(await a.fetch({ maxBytes: 100 }), '1-2');
  assert.equal(a.session.records.length, new BatchView().moveTo(a.session.records, 0).sizeBytes);
});

test('invalid acknowledgements change nothing', async () => {
  await cluster.createQueue('invalid');
  await cluster.produce('invalid', 5, 5);
  const [a, b] = [await cluster.member('invalid', 'a'), await cluster.member('invalid', 'b')];
  assert.equal(await a.fetch({ maxRecords: 5 }), '0-4');
  assert.equal(await b.fetch(), '5-9');
  assert.equal(await a.acknowledge('accept 3-4, accept 0-2'), 'INVALID_REQUEST');
  assert.equal(await a.acknowledge('accept 0-3, release 1-4'), 'INVALID_REQUEST');
  assert.equal(await a.acknowledge('accept 0-2, release 2-4'), 'INVALID_RECORD_STATE');
  assert.equal(await a.acknowledge('accept 0-4, accept 5'), 'INVALID_RECORD_STATE');
  assert.equal(await a.acknowledge('accept 0-4, accept 10'), 'INVALID_REQUEST');
  assert.equal(await a.acknowledge('renew 0-4', { isRenewAck: false }), 'INVALID_REQUEST');
  assert.equal(await a.acknowledge('accept 0-4', { shareSessionEpoch: 1 }), 'INVALID_SHARE_SESSION_EPOCH');
  assert.equal(await a.acknowledge('accept 0-4', { memberId: 'c' }), 'SHARE_SESSION_NOT_FOUND');
  assert.equal(await a.fetch({ acknowledge: 'accept 0-4', shareSessionEpoch: 0 }), 'INVALID_REQUEST');
  assert.deepEqual(await cluster.offsets('invalid'), [[0, 10]]);
  assert.equal(await a.acknowledge('accept 0-4'), 'NONE');
});

test('locks end when they expire, when the session closes and when the connection does', async () => {
  await cluster.createQueue('locks');
  await cluster.produce('locks', 4);
  const [a, b] = [await cluster.member('locks', 'a'), await cluster.member('locks', 'b')];
  assert.equal(await a.fetch(), '0-3');
  await brokers.runFor(20_000);
  assert.equal(await a.acknowledge('renew 2-3'), 'NONE');
  assert.equal(await b.fetch({ maxWaitMs: 9000 }), '');
  assert.equal(await b.fetch({ maxWaitMs: 2000 }), '0-1#2');
  assert.equal(await a.acknowledge('accept 0-1'), 'INVALID_RECORD_STATE');
  assert.equal(await a.close(), 'NONE');
  assert.equal(await b.fetch(), '2-3#2');
  b.session.client.close();
  assert.equal(await a.fetch(), '0-3#3');
});

test('a record that keeps failing is isolated and then archived, and its neighbors are not', async () => {
  await cluster.createQueue('poison');
  await cluster.produce('poison', 8);
  const a = await cluster.member('poison');
  const deliveries: string[] = [];
  for (let fetched = await a.fetch(); fetched !== ''; fetched = await a.fetch()) {
    deliveries.push(fetched);
    const range = fetched.split('#')[0] as string;
    await a.acknowledge(`${range.startsWith('0') ? 'release' : 'accept'} ${range}`);
  }
  assert.deepEqual(deliveries, ['0-7', '0-7#2', '0-7#3', '0-3#4', '0#5', '1#5', '2#5', '3#5', '4-7#4']);
  assert.deepEqual(await cluster.offsets('poison'), [[8, 0]]);
});

test('a full window still redelivers the released records in its middle', async () => {
  await cluster.createQueue('window', { group: { 'share.partition.max.record.locks': '100' } });
  await cluster.produce('window', 50, 50, 50);
  const [a, b] = [await cluster.member('window', 'a'), await cluster.member('window', 'b')];
  assert.equal(await a.fetch(), '0-99');
  assert.equal(await a.acknowledge('accept 1-39, release 40-59, accept 60-99'), 'NONE');
  assert.equal(await b.fetch(), '40-59#2');
  assert.equal(await b.fetch({ acknowledge: 'accept 40-59' }), '');
  const waiting = b.session.fetch({ maxWaitMs: 10_000 });
  assert.equal(await a.acknowledge('accept 0'), 'NONE');
  assert.equal(await brokers.wait(waiting, 1000), '100-149');
});

test('read_committed skips aborted records and markers, and stops at an open transaction', async () => {
  await cluster.createQueue('txn');
  const producer = brokers.producer({ transactionalId: 'txn' });
  for (const end of ['abort', 'commit', 'abort', 'commit', null] as const) {
    await brokers.wait(producer.begin());
    await cluster.produceBatch('txn', [{ value: 'a' }, { value: 'b' }], producer);
    if (end !== null) await brokers.wait(producer[end]());
  }
  const a = await cluster.member('txn');
  assert.equal(await a.fetch(), '3-4 9-10');
  assert.equal(await a.fetch({ acknowledge: 'accept 3-4, accept 9-10' }), '');
  await brokers.wait(producer.abort());
  assert.equal(await a.fetch(), '');
  assert.deepEqual(await cluster.offsets('txn'), [[15, 0]]);
});

test('offsets that compaction has removed are skipped, even if they exceed the window', async () => {
  const topic = { 'cleanup.policy': 'compact', 'segment.ms': '1000', 'min.cleanable.dirty.ratio': '0' };
  await cluster.createQueue('compacted', { topic, group: { 'share.partition.max.record.locks': '100' } });
  await cluster.produceBatch('compacted', [{ key: 'kept', value: 'v' }]);
  await cluster.produceBatch(
    'compacted',
    Array.from({ length: 300 }, () => ({ key: 'k', value: 'old' })),
  );
  await cluster.produceBatch('compacted', [{ key: 'k', value: 'new' }]);
  await brokers.runFor(2000);
  await cluster.produceBatch('compacted', [{ key: 'last', value: 'v' }]);
  await brokers.runFor(40_000);
  const a = await cluster.member('compacted');
  assert.equal(await a.fetch(), '0');
  const rest = [await a.fetch({ acknowledge: 'accept 0' }), await a.fetch()];
  assert.deepEqual(rest, ['301', '302']);
});

test('deleted records are skipped, and acquired ones can still be acknowledged', async () => {
  await cluster.createQueue('trimmed');
  await cluster.produce('trimmed', 5, 10);
  const a = await cluster.member('trimmed');
  assert.equal(await a.fetch({ maxRecords: 1 }), '0-4');
  await brokers.wait(brokers.admin.deleteRecords([{ topic: 'trimmed', partition: 0, offset: 8 }]));
  assert.equal(await a.fetch({ acknowledge: 'release 0-1' }), '8-14');
  assert.equal(await a.fetch({ acknowledge: 'accept 2-4, accept 8-14' }), '');
  assert.deepEqual(await cluster.offsets('trimmed'), [[15, 0]]);
});

test('the lag excludes deleted records', async () => {
  await cluster.createQueue('expired');
  await cluster.produce('expired', 10);
  await cluster.alterOffset('expired', 0);
  await brokers.wait(brokers.admin.deleteRecords([{ topic: 'expired', partition: 0, offset: 8 }]));
  assert.deepEqual(await cluster.offsets('expired'), [[0, 2]]);
});

test('deleting the topic ends a waiting fetch, and later fetches do not spin', async () => {
  await cluster.createQueue('doomed');
  const a = await cluster.member('doomed');
  const waiting = a.session.fetch({ maxWaitMs: 20_000 });
  await brokers.runFor(500);
  await brokers.wait(brokers.admin.deleteTopics(['doomed']));
  assert.equal(await brokers.wait(waiting, 1000), 'UNKNOWN_TOPIC_OR_PARTITION');
  assert.equal(await a.fetch(), 'UNKNOWN_TOPIC_ID');
  const startedMs = brokers.clock.monotonicMs();
  assert.equal(await a.fetch(), 'UNKNOWN_TOPIC_ID');
  assert.ok(brokers.clock.monotonicMs() - startedMs >= 500);
  assert.deepEqual(await cluster.offsets('doomed'), []);
});

test('the offset reset strategy picks the first record once', async () => {
  for (const [strategy, expected] of [
    ['latest', ''],
    ['by_duration:PT1M', '2-4'],
    ['by_duration:PT0.001S', ''],
  ] as const) {
    const name = `reset-${strategy.replace(/\W/g, '')}`;
    await cluster.createQueue(name, { group: { 'share.auto.offset.reset': strategy } });
    await cluster.produce(name, 2);
    await brokers.runFor(61_000);
    await cluster.produce(name, 3);
    await brokers.runFor(100);
    const a = await cluster.member(name);
    assert.equal(await a.fetch(), expected);
    await a.close();
    await brokers.runFor(100);
    await cluster.produce(name, 1);
    assert.equal(await a.fetch(), expected === '' ? '5' : '2-4#2 5');
  }
});

test('a follower redirects the consumer to the leader', async () => {
  await cluster.createQueue('moved');
  const { responses, nodeEndpoints } = await brokers.wait(
    (await cluster.member('moved', 'a', 2)).session.fetchResponse(),
  );
  assert.deepEqual(responses[0]?.partitions[0]?.currentLeader, { leaderId: 1, leaderEpoch: 0 });
  assert.deepEqual(
    nodeEndpoints.map(({ host }) => host),
    ['n1'],
  );
});

test('a full session cache rejects new sessions after the wait time, and evicts nobody', async () => {
  await cluster.createQueue('crowded', { replicas: [3] });
  const a = await cluster.member('crowded', 'm0');
  for (let i = 0; i < 100; i++)
    assert.equal(await a.fetch({ memberId: `m${i}`, shareSessionEpoch: 0, maxWaitMs: 0 }), '');
  const b = await cluster.member('crowded', 'late');
  const startedMs = brokers.clock.monotonicMs();
  assert.equal(await b.fetch(), 'SHARE_SESSION_LIMIT_REACHED');
  assert.ok(brokers.clock.monotonicMs() - startedMs >= 500);
  assert.equal(await a.fetch({ shareSessionEpoch: 1 }), '');
  a.session.client.close();
  await brokers.runFor(100);
  assert.equal(await b.fetch(), '');
});

test('alternating acknowledgements of a 70,000-record batch can be stored', async () => {
  await cluster.createQueue('huge');
  const inputs = Array.from({ length: 70_000 }, () => ({
    key: null,
    value: null,
    timestampMs: brokers.clock.wallMs(),
  }));
  const records = buildBatch({ records: inputs }, brokers.clientPorts.compute);
  const topicData = [{ name: 'huge', partitionData: [{ index: 0, records }] }];
  await cluster.call(1, Produce, 12, { acks: -1, timeoutMs: 30_000, topicData });
  const a = await cluster.member('huge');
  const length = Number((await a.fetch()).split('-')[1]) + 1;
  const acknowledgements = Array.from({ length }, (_, i) => `${i % 2 === 0 ? 'release' : 'accept'} ${i}`);
  assert.equal(await a.acknowledge(acknowledgements.join()), 'NONE');
  assert.deepEqual(await cluster.offsets('huge'), [[0, 64_000]]);
  const redelivered = (await a.fetch()).split(' ').map((range) => `accept ${range}`);
  assert.equal(await a.acknowledge(redelivered.join()), 'NONE');
  assert.equal(await a.fetch(), '12000-23999');
});
