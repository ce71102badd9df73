import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { BROKER_TIMEOUT_MS } from '../../src/client/admin/best-effort-admin.ts';
import { encodeSubscription } from '../../src/client/consumer-protocol.ts';
import { Balancer, DrainPreview } from '../../src/gateway/api/balancer/model.ts';
import { ClusterSummary } from '../../src/gateway/api/cluster/model.ts';
import { Empty } from '../../src/gateway/api/common.ts';
import {
  GroupDetail,
  GroupList,
  OffsetResults,
  ResetPreview,
  SkipPreview,
} from '../../src/gateway/api/groups/model.ts';
import {
  CreatedTopic,
  PartitionResults,
  TopicDetail,
  TopicList,
} from '../../src/gateway/api/topics/model.ts';
import { Transaction } from '../../src/gateway/api/transactions/model.ts';
import { Broker } from '../../src/index.ts';
import type { TimerHandle } from '../../src/io/clock.ts';
import { NodeClock } from '../../src/io/node/clock.ts';
import { ApiCalls, startRestricted } from '../harness/gateway/api-calls.ts';
import { GroupMembers } from '../harness/gateway/group-members.ts';
import { startTestGateway } from '../harness/gateway/in-process.ts';
import { OpenTransactions } from '../harness/gateway/open-transactions.ts';
import { retryUntilPasses } from '../harness/wait.ts';

const cluster = await Broker.startCluster({
  nodes: 3,
  topics: { orders: { partitions: 2 }, payments: { partitions: 1 } },
  settings: {
    'offsets.topic.num.partitions': 3,
    'transaction.state.log.num.partitions': 1,
    'share.coordinator.state.topic.num.partitions': 1,
    'share.coordinator.state.topic.replication.factor': 3,
  },
});
const gateway = await startTestGateway({ bootstrap: cluster.bootstrapServers });
const api = new ApiCalls(gateway);
const members = new GroupMembers(cluster.bootstrapServers);
after(async () => {
  await members.close();
  await gateway.close();
  await cluster.close();
});

/** `orders` has ten records in partition 0 and four in partition 1, one second apart. */
const START_MS = Date.now() - 60_000;
for (const [partition, length] of [10, 4].entries())
  await cluster.produce(
    'orders',
    Array.from({ length }, (_, i) => ({ partition, value: 'v', timestamp: START_MS + i * 1_000 })),
  );

function on(groupId: string, request: string): string {
  return `${request}?groupId=${encodeURIComponent(groupId)}`;
}

function describe(groupId: string): Promise<GroupDetail> {
  return api.ok(GroupDetail, on(groupId, 'GET /group'));
}

async function committed(groupId: string): Promise<(string | null)[]> {
  return (await describe(groupId)).offsets.map(({ committedOffset }) => committedOffset);
}

function preview(groupId: string, target: object, topics?: object[], clamp?: boolean): Promise<ResetPreview> {
  return api.ok(ResetPreview, on(groupId, 'POST /group/offsets/preview'), { target, topics, clamp });
}

test('groups of every type are listed and described with their members and lag', async () => {
  for (const groupId of ['a-classic', 'a-consumer', 'a-simple', 'a-streams'])
    await members.commit(groupId, 'orders', [3, 4]);
  await members.commit('a-share', 'orders', [2, 1], true);
  await members.joinClassicConsumer('a-classic', 'orders', [0]);
  await members.joinClassic('a-connect', 'connect', Buffer.from('worker'), Buffer.from('tasks'));
  await members.joinClassic('a-garbled', 'consumer', encodeSubscription(['orders']), Buffer.from([0, 0, 9]));
  await members.joinConsumer('a-consumer', 'orders');
  await members.joinShare('a-share', 'orders');
  await members.joinStreams('a-streams', 'orders');
  const groups = await retryUntilPasses(async () => {
    const list = await api.ok(GroupList, 'GET /groups');
    assert.deepEqual(
      list.groups.map((g) => [
        g.groupId,
        g.type,
        g.protocolType,
        g.state,
        g.memberCount,
        g.lag,
        g.isLagPartial,
      ]),
      [
        ['a-classic', 'classic', 'consumer', 'Stable', 1, '7', false],
        ['a-connect', 'classic', 'connect', 'Stable', 1, null, false],
        ['a-consumer', 'consumer', 'consumer', 'Stable', 1, '7', false],
        ['a-garbled', 'classic', 'consumer', 'Stable', 1, null, false],
        ['a-share', 'share', 'share', 'Stable', 1, '11', false],
        ['a-simple', 'classic', '', 'Empty', 0, '7', false],
        ['a-streams', 'streams', 'streams', 'Stable', 1, '7', false],
      ],
    );
    assert.deepEqual(list.warnings, []);
    return list.groups;
  });
  for (const summary of groups) assert.partialDeepStrictEqual(await describe(summary.groupId), summary);
  const classic = await describe('a-classic');
  const [member] = classic.members;
  assert.deepEqual(
    [member?.clientId, member?.assignment],
    ['member', [{ topic: 'orders', partitions: [0] }]],
  );
  const base = { topic: 'orders', startOffset: '0' };
  assert.deepEqual(classic.offsets, [
    { ...base, partition: 0, committedOffset: '3', endOffset: '10', lag: '7', memberId: member?.memberId },
    { ...base, partition: 1, committedOffset: '4', endOffset: '4', lag: '0', memberId: null },
  ]);
  assert.equal(classic.lagHistory[0]?.lag, '7');
  assert.deepEqual((await describe('a-streams')).members[0]?.streams?.activeTasks, ['0_0', '0_1']);
});

test("a topic's groups report only their lag in that topic, and an offset past the end is no lag", async () => {
  await members.commit('both', 'orders', [1]);
  await members.commit('both', 'payments', [5]);
  const { groups } = await api.ok(GroupList, 'GET /groups?topic=payments');
  assert.deepEqual(
    groups.map(({ groupId, lag, topics }) => [groupId, lag, topics]),
    [['both', '0', ['payments']]],
  );
  assert.equal((await describe('both')).lag, '9');
});

test('a preview computes each kind of target and changes nothing', async () => {
  await members.commit('previewed', 'orders', [5, 1]);
  const offsets = async (target: object, topics?: object[]): Promise<string> => {
    const plan = (await preview('previewed', target, topics, true)).offsets;
    return plan.map(({ offset, isClamped }) => (isClamped ? `(${offset})` : offset)).join(' ');
  };
  assert.equal(await offsets({ to: 'earliest' }), '0 0');
  assert.equal(await offsets({ to: 'latest' }), '10 4');
  assert.equal(await offsets({ to: 'timestamp', timestampMs: START_MS + 5_500 }), '6 4');
  assert.equal(await offsets({ to: 'offset', offset: '7' }), '7 (4)');
  assert.equal(await offsets({ to: 'shift', by: '-2' }), '3 (0)');
  assert.equal(
    await offsets({ to: 'latest' }, [{ topic: 'orders', partitions: [1, 1] }, { topic: 'payments' }]),
    '4 0',
  );
  assert.deepEqual(await committed('previewed'), ['5', '1']);
  const request = on('previewed', 'POST /group/offsets/preview');
  const target = { to: 'latest' };
  await api.fails(/^409 OFFSET_OUT_OF_RANGE.*7 .* orders-1 \(0 to 4\)/, request, {
    target: { to: 'offset', offset: '7' },
  });
  await api.fails(/^409 OFFSET_OUT_OF_RANGE/, request, { target: { to: 'shift', by: '-2' } });
  await api.fails(/^409 OFFSET_OUT_OF_RANGE.*in the future.*"clamp": true/, request, {
    target: { to: 'timestamp', timestampMs: Number.MAX_SAFE_INTEGER },
  });
  await api.fails(/^400 .*not seconds/, request, { target: { to: 'timestamp', timestampMs: 1_799_538_926 } });
  await api.fails(/^409 NO_OFFSET/, request, {
    target: { to: 'shift', by: '1' },
    topics: [{ topic: 'payments' }],
  });
  await api.fails(/^400 .*offset/, request, { target: { to: 'offset', offset: '9007199254740993' } });
  await api.fails(/^404 .*missing does not exist/, request, { target, topics: [{ topic: 'missing' }] });
  await api.fails(/^404 .*Partition 2/, request, { target, topics: [{ topic: 'orders', partitions: [2] }] });
  await api.fails(/^404 GROUP_ID_NOT_FOUND/, on('missing', 'POST /group/offsets/preview'), { target });
});

test('a reset commits the previewed offsets even if the log has grown since', async () => {
  await api.ok(CreatedTopic, 'POST /topics', { name: 'growing', partitionCount: 1 });
  await cluster.produce('growing', ['a', 'b']);
  await members.commit('exact', 'growing', [0]);
  const { offsets } = await preview('exact', { to: 'latest' });
  await cluster.produce('growing', 'c');
  await api.ok(OffsetResults, on('exact', 'POST /group/offsets'), { offsets });
  assert.deepEqual([await committed('exact'), (await describe('exact')).lag], [['2'], '1']);
  await api.fails(/^400 .*more than once/, on('exact', 'POST /group/offsets'), {
    offsets: [...offsets, ...offsets],
  });
  await api.fails(/^404 GROUP_ID_NOT_FOUND/, on('missing', 'POST /group/offsets'), { offsets });
});

test('a reset includes the partitions without a commit', async () => {
  await members.commit('partial', 'orders', [5]);
  const { offsets } = await preview('partial', { to: 'earliest' });
  await api.ok(OffsetResults, on('partial', 'POST /group/offsets'), { offsets });
  assert.deepEqual(await committed('partial'), ['0', '0']);
});

test('a reset changes nothing if an offset or the log has changed since its preview', async () => {
  const create = async (): Promise<void> => {
    await api.ok(CreatedTopic, 'POST /topics', { name: 'changing', partitionCount: 2 });
    await cluster.produce(
      'changing',
      [0, 0, 1, 1].map((partition) => ({ partition, value: 'v' })),
    );
    await members.commit('stale', 'changing', [2, 1]);
  };
  const request = on('stale', 'POST /group/offsets');
  const failsAfter = async (expected: RegExp, change: () => Promise<unknown>): Promise<void> => {
    const { offsets } = await preview('stale', { to: 'earliest' });
    await change();
    await api.fails(expected, request, { offsets });
    assert.equal((await committed('stale'))[0], '2');
  };
  await create();
  await failsAfter(/^409 PREVIEW_CHANGED.*ID of topic changing/, async () => {
    await api.ok(Empty, 'DELETE /topics/changing');
    await create();
  });
  await failsAfter(/^409 OFFSET_MOVED.*changing-1 .* from 1 to 2/, () =>
    members.commit('stale', 'changing', [2, 2]),
  );
  await failsAfter(/^409 PREVIEW_CHANGED.*Offset 0 of changing-1 has been deleted/, () =>
    api.ok(PartitionResults, 'POST /topics/changing/delete-records', {
      partitions: [{ partition: 1, beforeOffset: '1' }],
    }),
  );
  await api.fails(/^409 OFFSET_OUT_OF_RANGE/, request, {
    offsets: [{ topic: 'changing', partition: 0, offset: '20' }],
  });
});

for (const type of ['classic', 'consumer', 'share', 'streams'] as const) {
  test(`a ${type} group can be reset and deleted only after its member has left`, async () => {
    const groupId = `busy-${type}`;
    await members.commit(groupId, 'orders', [3, 3], type === 'share');
    const leave = await {
      classic: () => members.joinClassicConsumer(groupId, 'orders', [0, 1]),
      consumer: () => members.joinConsumer(groupId, 'orders'),
      share: () => members.joinShare(groupId, 'orders'),
      streams: () => members.joinStreams(groupId, 'orders'),
    }[type]();
    const { offsets, isActive } = await preview(groupId, { to: 'offset', offset: '1' });
    const topics = [{ topic: 'orders' }];
    assert.equal(isActive, true);
    await api.fails(/^409 NON_EMPTY_GROUP.*1 member; stop/, on(groupId, 'POST /group/offsets'), { offsets });
    await api.fails(/^409 /, on(groupId, 'POST /group/offsets/delete'), { topics });
    await api.fails(/^409 NON_EMPTY_GROUP/, on(groupId, 'DELETE /group'));
    await leave();
    await api.ok(OffsetResults, on(groupId, 'POST /group/offsets'), { offsets });
    assert.deepEqual([(await describe(groupId)).type, await committed(groupId)], [type, ['1', '1']]);
    const one = [
      on(groupId, 'POST /group/offsets/delete'),
      { topics: [{ topic: 'orders', partitions: [0] }] },
    ] as const;
    if (type === 'share') await api.fails(/^400 .*entire topics/, ...one);
    else await api.ok(OffsetResults, ...one);
    assert.equal((await committed(groupId)).length, type === 'share' ? 2 : 1);
    await api.ok(OffsetResults, on(groupId, 'POST /group/offsets/delete'), { topics });
    assert.deepEqual(await committed(groupId), []);
    await api.ok(Empty, on(groupId, 'DELETE /group'));
    await api.fails(/^404 GROUP_ID_NOT_FOUND/, on(groupId, 'GET /group'));
  });
}

test('a group ID can contain any character', async () => {
  for (const groupId of [
    'a/b',
    '..',
    '100%',
    '%2F',
    'a b+c&d=e#f?',
    ' ',
    '日本語😀',
    '__proto__',
    'x'.repeat(1_000),
  ]) {
    await members.commit(groupId, 'orders', [4]);
    assert.partialDeepStrictEqual(await describe(groupId), { groupId, lag: '6' });
    await api.ok(Empty, on(groupId, 'DELETE /group'));
  }
});

test('a user sees only the groups and the topics that the ACLs allow', async (t) => {
  const {
    broker,
    bootstrap,
    api: limited,
  } = await startRestricted(
    t,
    ['visible', 'hidden'],
    [
      ['topic', 'visible', 'READ'],
      ['group', 'watched', 'DESCRIBE'],
      ['group', 'owned', 'READ'],
    ],
  );
  const owner = new GroupMembers(bootstrap);
  t.after(() => owner.close());
  for (const topic of ['visible', 'hidden']) {
    await broker.produce(topic, ['a', 'b']);
    for (const groupId of ['watched', 'owned', 'secret']) await owner.commit(groupId, topic, [0]);
  }
  const { groups, warnings } = await limited.ok(GroupList, 'GET /groups');
  assert.deepEqual(
    groups.map(({ groupId, lag, topics }) => [groupId, lag, topics]),
    [
      ['owned', '2', ['visible']],
      ['watched', '2', ['visible']],
    ],
  );
  assert.deepEqual(warnings, []);
  assert.doesNotMatch(JSON.stringify(await limited.ok(GroupDetail, on('watched', 'GET /group'))), /hidden/);
  await limited.fails(/^403 GROUP_AUTH/, on('secret', 'GET /group'));
  await limited.fails(/^403 GROUP_AUTH/, on('owned', 'DELETE /group'));
  const offsets = ['visible', 'hidden'].map((topic) => ({ topic, partition: 0, offset: '1' }));
  await limited.fails(/^403 GROUP_AUTH/, on('watched', 'POST /group/offsets'), {
    offsets: offsets.slice(0, 1),
  });
  await limited.fails(/^403 TOPIC_AUTH/, on('owned', 'POST /group/offsets'), { offsets });
  assert.equal((await limited.ok(GroupDetail, on('owned', 'GET /group'))).lag, '2');
});

/** Can keep timeouts from expiring. The shorter timers, such as backoffs, always run. */
class PatientClock extends NodeClock {
  hasTimeouts = true;

  override schedule(deadlineMs: number, callback: () => void): TimerHandle {
    const isSuspended = !this.hasTimeouts && deadlineMs - this.monotonicMs() > BROKER_TIMEOUT_MS / 2;
    return super.schedule(deadlineMs, isSuspended ? () => undefined : callback);
  }
}

test('an offline share coordinator blocks neither other groups nor topics', async (t) => {
  const degraded = await Broker.startCluster({
    nodes: 3,
    topics: ['jobs'],
    settings: {
      'offsets.topic.num.partitions': 1,
      'share.coordinator.state.topic.num.partitions': 1,
      'share.coordinator.state.topic.replication.factor': 1,
    },
  });
  const clock = new PatientClock();
  const other = await startTestGateway({ bootstrap: degraded.bootstrapServers, clock });
  const owner = new GroupMembers(degraded.bootstrapServers);
  const abandon = new AbortController();
  t.after(async () => {
    abandon.abort();
    await owner.close();
    await other.close();
    await degraded.close();
  });
  const calls = new ApiCalls(other);
  await owner.commit('classic', 'jobs', [0]);
  await owner.commit('share', 'jobs', [0], true);
  const { partitions } = await calls.ok(TopicDetail, 'GET /topics/__share_group_state');
  await degraded.nodes.find(({ nodeId }) => nodeId === partitions[0]?.replicas[0])?.stop();
  await retryUntilPasses(async () => {
    assert.equal((await calls.ok(GroupDetail, on('classic', 'GET /group'))).lag, '0');
  });

  clock.hasTimeouts = false;
  // The fault only counts the requests that have reached the group coordinator.
  const held = degraded.failNext('DescribeShareGroupOffsets', {
    delayMs: 1,
    times: 2,
    includeInternal: true,
  });
  let answered = 0;
  for (const path of ['groups', on('share', 'group')])
    fetch(`${other.url}api/v1/${path}`, { signal: abandon.signal }).then(
      () => answered++,
      () => undefined,
    );
  await retryUntilPasses(async () => assert.equal(held.struck, 2));
  assert.equal((await calls.ok(GroupDetail, on('classic', 'GET /group'))).lag, '0');
  await calls.ok(TopicDetail, 'GET /topics/jobs');
  assert.equal(answered, 0);
});

/** Stops a node while it is holding a request of the action, and waits until it is back in sync. */
async function failOverDuring(
  nodeId: number | null | undefined,
  held: string,
  action: () => Promise<unknown>,
): Promise<void> {
  const node = cluster.nodes.find((each) => each.nodeId === nodeId) ?? assert.fail();
  const request = cluster.failNext(held, { delayMs: 500, includeInternal: true });
  const outcome = Promise.allSettled([action()]);
  await retryUntilPasses(async () => assert.equal(request.struck, 1));
  await node.stop();
  const [result] = await outcome;
  await node.start();
  await retryUntilPasses(async () => {
    const { topics } = await api.ok(TopicList, 'GET /topics');
    assert.deepEqual(
      topics.filter((topic) => topic.underReplicatedPartitions > 0),
      [],
    );
  });
  if (result.status === 'rejected') throw result.reason;
}

for (const role of ['leader', 'coordinator'] as const) {
  test(`a skip, a reset and an abort each apply once although the ${role} changes`, async (t) => {
    const [groupId, topic] = [`moving-${role}`, `moved-${role}`];
    const open = new OpenTransactions({ bootstrap: cluster.bootstrapServers.split(',') });
    t.after(() => open.close());
    await api.ok(CreatedTopic, 'POST /topics', { name: topic, partitionCount: 1, replicationFactor: 3 });
    await cluster.produce(topic, ['a', 'b', 'c']);
    await members.commit(groupId, topic, [0]);
    const leader = async () => (await api.ok(TopicDetail, `GET /topics/${topic}`)).partitions[0]?.leader;
    const applyOnce = async (path: string, body: object, expected: string): Promise<void> => {
      const apply = () => api.ok(Empty.or(OffsetResults), on(groupId, path), body);
      if (role === 'leader') await failOverDuring(await leader(), 'ListOffsets', apply);
      else await failOverDuring((await describe(groupId)).coordinator, 'OffsetCommit', apply);
      await api.fails(/^409 OFFSET_MOVED/, on(groupId, path), body);
      assert.deepEqual(await committed(groupId), [expected]);
    };
    const { skip } = await api.ok(SkipPreview, on(groupId, 'POST /group/skip/preview'), {
      topic,
      partition: 0,
    });
    await applyOnce('POST /group/skip', { skip }, '1');
    const { offsets } = await preview(groupId, { to: 'latest' });
    await applyOnce('POST /group/offsets', { offsets }, '3');

    const producer = await open.ongoing(groupId, topic);
    const { transactionalId, producerId, producerEpoch, startTimeMs, coordinator } = await api.ok(
      Transaction,
      `GET /transactions/describe?transactionalId=${groupId}`,
    );
    const previewed = { transactionalId, producerId, producerEpoch, startTimeMs };
    await failOverDuring(role === 'leader' ? await leader() : coordinator, 'InitProducerId', () =>
      api.ok(Empty, 'POST /transactions/abort', previewed),
    );
    await assert.rejects(producer.commit());
    await (await open.ongoing(groupId, topic)).commit();
    await api.fails(/^409 PREVIEW_CHANGED/, 'POST /transactions/abort', previewed);
    await retryUntilPasses(async () => {
      assert.deepEqual(
        (await cluster.records(topic)).map(({ offset }) => Number(offset)),
        [0, 1, 2, 5],
      );
    });
  });
}

test('a drain does not start if it would copy more replicas than previewed', async () => {
  const brokers = [2];
  const previewed = await api.ok(DrainPreview, 'POST /cluster/drain/preview', { brokers });
  await api.ok(CreatedTopic, 'POST /topics', { name: 'late', partitionCount: 3, replicationFactor: 1 });
  await api.fails(/^409 PREVIEW_CHANGED/, 'POST /cluster/drain', { brokers, previewed });
  assert.deepEqual((await api.ok(Balancer, 'GET /cluster/balancer')).draining, []);
});

// These tests come last because they kill brokers.
test('with a dead broker, the lag is partial and says so', async () => {
  await api.ok(CreatedTopic, 'POST /topics', { name: 'fragile', partitionCount: 2, replicationFactor: 1 });
  const partitions = [1, 3].map((id, partition) => ({ partition, replicas: [id] }));
  await api.ok(PartitionResults, 'POST /topics/fragile/reassignment', { partitions });
  await retryUntilPasses(async () => {
    const topic = await api.ok(TopicDetail, 'GET /topics/fragile');
    assert.deepEqual(
      topic.partitions.map(({ replicas }) => replicas),
      [[1], [3]],
    );
  });
  await cluster.produce(
    'fragile',
    [0, 0, 1].map((partition) => ({ partition, value: 'v' })),
  );
  await members.commit('survivor', 'fragile', [0, 0]);
  await cluster.nodes[2]?.kill();
  // Before the failover, a warning accounts for the dead coordinator's groups.
  const early = await api.ok(GroupList, 'GET /groups');
  assert.ok(early.groups.length > 0);
  assert.ok(early.warnings.length > 0 || early.groups.some(({ groupId }) => groupId === 'survivor'));
  await retryUntilPasses(async () => {
    const { groups } = await api.ok(GroupList, 'GET /groups?topic=fragile');
    assert.deepEqual(
      groups.map(({ lag, isLagPartial }) => [lag, isLagPartial]),
      [['2', true]],
    );
    assert.deepEqual(
      (await describe('survivor')).offsets.map(({ lag }) => lag),
      ['2', null],
    );
    assert.equal((await api.ok(TopicDetail, 'GET /topics/fragile')).offlinePartitions, 1);
  });
  const target = { to: 'latest' };
  await api.fails(/^503 .*fragile-1 is offline/, on('survivor', 'POST /group/offsets/preview'), { target });
  assert.equal(
    (await preview('survivor', target, [{ topic: 'fragile', partitions: [0] }])).offsets[0]?.offset,
    '2',
  );
});

test('without a quorum, a dead broker that is never fenced is not reported as active', async () => {
  await cluster.nodes[1]?.kill();
  await retryUntilPasses(async () => {
    const { brokers } = await api.ok(ClusterSummary, 'GET /cluster');
    assert.deepEqual(
      brokers.map(({ isFenced, isResponding }) => [isFenced, isResponding]),
      [
        [false, true],
        [false, false],
        [true, false],
      ],
    );
  });
  assert.equal((await api.ok(TopicDetail, 'GET /topics/orders')).unconfirmedPartitions, 2);
  await api.fails(/^503 BROKER_NOT_AVAILABLE: Broker 2 does not respond/, 'GET /cluster/brokers/2/configs');
});
