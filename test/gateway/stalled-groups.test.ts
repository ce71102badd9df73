import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { Empty } from '../../src/gateway/api/common.ts';
import { GroupDetail, GroupList, type Skip, SkipPreview } from '../../src/gateway/api/groups/model.ts';
import { OpenTransactions as TransactionsInTopic } from '../../src/gateway/api/transactions/model.ts';
import { Broker } from '../../src/index.ts';
import { Cli } from '../harness/clients/cli.ts';
import { ApiCalls } from '../harness/gateway/api-calls.ts';
import { GroupMembers } from '../harness/gateway/group-members.ts';
import { startTestGateway } from '../harness/gateway/in-process.ts';
import { OpenTransactions } from '../harness/gateway/open-transactions.ts';
import { retryUntilPasses } from '../harness/wait.ts';

const HOUR_MS = 3_600_000;

const broker = await Broker.start({
  settings: {
    'offsets.topic.num.partitions': 1,
    'share.coordinator.state.topic.num.partitions': 1,
    'transaction.state.log.num.partitions': 1,
  },
});
const bootstrap = broker.bootstrapServers;
const gateway = await startTestGateway({ bootstrap });
const api = new ApiCalls(gateway);
const cli = new Cli(bootstrap);
const members = new GroupMembers(bootstrap);
const transactions = new OpenTransactions({ bootstrap: [bootstrap] });
after(async () => {
  await transactions.close();
  await members.close();
  await gateway.close();
  await broker.close();
});

/** Each partition has three records, which are three, two and one hours old. */
await api.ok(Empty, 'POST /topics', {
  name: 'orders',
  partitionCount: 2,
  configs: { 'compression.type': 'zstd' },
});
for (const partition of [0, 1])
  await broker.produce(
    'orders',
    [3, 2, 1].map((hours) => ({ partition, value: 'v', timestamp: Date.now() - hours * HOUR_MS })),
  );

function describe(groupId: string): Promise<GroupDetail> {
  return api.ok(GroupDetail, `GET /group?groupId=${groupId}`);
}

async function preview(groupId: string, topic = 'orders', partition = 0): Promise<Skip> {
  return (await api.ok(SkipPreview, `POST /group/skip/preview?groupId=${groupId}`, { topic, partition }))
    .skip;
}

async function committed(groupId: string): Promise<(string | null)[]> {
  return (await describe(groupId)).offsets.map(({ committedOffset }) => committedOffset);
}

for (const type of ['classic', 'consumer', 'share', 'streams'] as const) {
  test(`a ${type} group shows its blocking record, which is skipped once when the member leaves`, async () => {
    await members.commit(type, 'orders', [1, 3], type === 'share');
    const leave = await {
      classic: () => members.joinClassicConsumer(type, 'orders', [0, 1]),
      consumer: () => members.joinConsumer(type, 'orders'),
      share: () => members.joinShare(type, 'orders'),
      streams: () => members.joinStreams(type, 'orders'),
    }[type]();
    assert.deepEqual(
      (await describe(type)).backlogs.map((b) => [
        b.partition,
        b.status,
        b.nextOffset,
        b.isLowerBound,
        Math.floor((b.timeLagMs ?? 0) / HOUR_MS),
      ]),
      [[0, 'possibly-stalled', '1', true, 2]],
    );
    const request = `POST /group/skip?groupId=${type}`;
    const skip = await preview(type);
    const waiting = api.ok(Empty, request, { skip, waitMs: 10_000 });
    await api.fails(/^409 NON_EMPTY_GROUP/, request, { skip });
    await leave();
    await waiting;
    await api.fails(/^409 OFFSET_MOVED.* from 1 to 2/, request, { skip });
    assert.deepEqual(await committed(type), ['2', '3']);
    assert.partialDeepStrictEqual(await describe(type), {
      type,
      backlogs: [{ status: 'behind', nextOffset: '2', isLowerBound: false }],
    });
  });
}

test('a waiting skip fails if the consumer commits before it leaves', async () => {
  await members.commit('recovered', 'orders', [0, 3]);
  const leave = await members.joinConsumer('recovered', 'orders');
  const request = 'POST /group/skip?groupId=recovered';
  const skip = await preview('recovered');
  const waiting = api.fails(/^409 OFFSET_MOVED/, request, { skip, waitMs: 10_000 });
  await api.fails(/^409 NON_EMPTY_GROUP/, request, { skip });
  await members.commitAsMember('recovered', 'orders', 3);
  await leave();
  await waiting;
  assert.deepEqual(await committed('recovered'), ['3', '3']);
});

test('a waiting skip fails if the topic is recreated before the consumer leaves', async () => {
  const create = async (): Promise<void> => {
    await api.ok(Empty, 'POST /topics', { name: 'recreated', partitionCount: 1 });
    await broker.produce('recreated', 'v');
  };
  await create();
  const leave = await members.joinConsumer('waiting', 'recreated');
  const skip = await preview('waiting', 'recreated');
  const polls = broker.failNext('ConsumerGroupDescribe', { delayMs: 1, times: 3 });
  const waiting = api.fails(/^409 RECORD_CHANGED/, 'POST /group/skip?groupId=waiting', {
    skip,
    waitMs: 10_000,
  });
  await retryUntilPasses(async () => assert.equal(polls.struck, 3));
  await api.ok(Empty, 'DELETE /topics/recreated');
  await create();
  await leave();
  await waiting;
  assert.deepEqual(await members.admin.committedOffsets('waiting'), []);
});

test('a skip whose response is lost checks the offset instead of committing again', async () => {
  await members.commit('failover', 'orders', [0, 3]);
  const skip = async (): Promise<unknown> =>
    api.ok(Empty, 'POST /group/skip?groupId=failover', { skip: await preview('failover') });
  broker.failNext('OffsetCommit', { disconnect: 'after' });
  const next = broker.failNext('OffsetCommit', { error: 'NOT_COORDINATOR' });
  await skip();
  assert.deepEqual([next.struck, await committed('failover')], [0, ['1', '3']]);
  await skip();
  assert.deepEqual([next.struck, await committed('failover')], [1, ['2', '3']]);
});

test('a skip can target a later record, on which a consumer that commits automatically fails', async () => {
  await members.commit('automatic', 'orders', [1, 3]);
  const request = 'POST /group/skip/preview?groupId=automatic';
  const at = (offset: string): object => ({ topic: 'orders', partition: 0, offset });
  await api.fails(/^409 NOTHING_TO_SKIP.*already passed offset 0/, request, at('0'));
  await api.fails(/^409 NOTHING_TO_SKIP.*no committed record at offset 3/, request, at('3'));
  const { skip, nextOffset } = await api.ok(SkipPreview, request, at('2'));
  assert.deepEqual([nextOffset, skip.recordOffset], ['1', '2']);
  await api.ok(Empty, 'POST /group/skip?groupId=automatic', { skip });
  assert.deepEqual(await committed('automatic'), ['3', '3']);
});

test('a pending transactional commit is named as the cause of a stall, and blocks a skip and a reset', async () => {
  await api.ok(Empty, 'POST /topics', { name: 'results', partitionCount: 1 });
  await members.commit('pending', 'orders', [0, 0]);
  const producer = await transactions.ongoing('pending-commit', 'results');
  const offsets = [{ topic: 'orders', partition: 0, offset: 2 }];
  await producer.sendOffsets(offsets, {
    groupId: 'pending',
    memberId: '',
    generationId: -1,
    groupInstanceId: null,
  });
  const pending = async (): Promise<boolean[]> =>
    (await describe('pending')).backlogs.map(({ isCommitPending }) => isCommitPending);
  assert.deepEqual(await pending(), [true, false]);
  assert.match(await cli.text(['groups', 'describe', 'pending', '--time-lag']), /commit pending/);
  const partition = { topic: 'orders', partition: 0 };
  await api.fails(
    /^409 NOTHING_TO_SKIP.*not for a record/,
    'POST /group/skip/preview?groupId=pending',
    partition,
  );
  await api.fails(/^409 UNSTABLE_OFFSET_COMMIT.*abort it/, 'POST /group/offsets?groupId=pending', {
    offsets: [{ ...partition, offset: '1' }],
  });
  await producer.abort();
  await retryUntilPasses(async () => assert.deepEqual(await pending(), [false, false]));
});

test('a group view does not load a huge batch, but its record can be skipped', async () => {
  await api.ok(Empty, 'POST /topics', {
    name: 'videos',
    partitionCount: 1,
    configs: { 'max.message.bytes': '20000000' },
  });
  await broker.produce('videos', { value: Buffer.alloc(13_000_000) });
  await members.commit('encoder', 'videos', [0]);
  const [backlog] = (await describe('encoder')).backlogs;
  assert.match(backlog?.error?.message ?? '', /frame size \d+ is outside/);
  assert.equal((await preview('encoder', 'videos')).recordOffset, '0');
});

test('a partition without a commit is not reported as zero lag, even after its consumer has crashed', async () => {
  await members.commit('early', 'orders', [3]);
  const leave = await members.joinClassicConsumer('early', 'orders', [0, 1]);
  const summary = { groupId: 'early', maxLag: '3', isLagPartial: true };
  const detail = { ...summary, backlogs: [{ partition: 1, status: 'no-commit', nextOffset: '0' }] };
  assert.partialDeepStrictEqual(await describe('early'), detail);
  await leave();
  assert.partialDeepStrictEqual(await describe('early'), detail);
  assert.partialDeepStrictEqual((await api.ok(GroupList, 'GET /groups')).groups, [summary]);
  assert.match(
    await cli.text(['groups', 'describe', 'early']),
    /lag up to 3 \(no committed offset for orders.1\)/,
  );
  await api.ok(Empty, 'POST /group/skip?groupId=early', { skip: await preview('early', 'orders', 1) });
  assert.match(
    await cli.text(['groups', 'describe', 'early', '--time-lag']),
    /TIME LAG +NEXT RECORD.*\n +orders +0 +3 +3 +0 +0s.*\n +orders +1 +1 +3 +2 +2h\d+m +1/,
  );
});

test('markers and aborted records are no stall, and an open transaction is named but not skipped', async () => {
  await api.ok(Empty, 'POST /topics', { name: 'ledger', partitionCount: 1 });
  const expect = (lag: string, backlog: object): Promise<void> =>
    retryUntilPasses(async () =>
      assert.partialDeepStrictEqual(await describe('eos'), { lag, backlogs: [backlog] }),
    );
  const skipFails = (reason: RegExp): Promise<void> =>
    api.fails(reason, 'POST /group/skip/preview?groupId=eos', { topic: 'ledger', partition: 0 });
  await (await transactions.ongoing('first', 'ledger')).commit();
  await members.commit('eos', 'ledger', [1]);
  await expect('1', { status: 'caught-up', timeLagMs: 0 });
  await (await transactions.ongoing('second', 'ledger')).abort();
  await expect('3', { status: 'caught-up', timeLagMs: 0 });
  await skipFails(/^409 NOTHING_TO_SKIP.*consumed every record/);
  const open = await transactions.ongoing('third', 'ledger');
  await expect('4', { nextOffset: '4', isTransactionOpen: true });
  await skipFails(/^409 NOTHING_TO_SKIP.*open transaction/);
  const listed = await api.ok(TransactionsInTopic, 'GET /topics/ledger/transactions');
  assert.deepEqual(
    listed.transactions.map((each) => [each.transactionalId, each.startOffset]),
    [['third', '4']],
  );
  await open.commit();
  await expect('5', { nextOffset: '4', isTransactionOpen: false });
  await api.ok(Empty, 'POST /group/skip?groupId=eos', { skip: await preview('eos', 'ledger') });
  assert.deepEqual(await committed('eos'), ['5']);
});

test('a compacted gap is passed over, and a skip fails if compaction has removed its record', async () => {
  await api.ok(Empty, 'POST /topics', {
    name: 'prices',
    partitionCount: 1,
    configs: { 'cleanup.policy': 'compact' },
  });
  await broker.produce(
    'prices',
    ['a', 'b', 'b'].map((key) => ({ key, value: 'v' })),
  );
  await broker.produce('prices', { key: 'b', value: 'v' });
  await members.commit('cache', 'prices', [1]);
  const skip = await preview('cache', 'prices');
  await broker.compact('prices');
  await api.fails(/^409 RECORD_CHANGED/, 'POST /group/skip?groupId=cache', { skip });
  assert.deepEqual([skip.recordOffset, (await preview('cache', 'prices')).recordOffset], ['1', '3']);
});

test('the next records of many partitions are found although their batches are large', async () => {
  const partitions = [...Array(12).keys()];
  await api.ok(Empty, 'POST /topics', { name: 'images', partitionCount: partitions.length });
  await broker.produce(
    'images',
    partitions.map((partition) => ({ partition, value: 'x'.repeat(200_000) })),
  );
  await members.commit(
    'resizer',
    'images',
    partitions.map(() => 0),
  );
  assert.deepEqual(
    (await describe('resizer')).backlogs.map(({ nextOffset }) => nextOffset),
    partitions.map(() => '0'),
  );
});
