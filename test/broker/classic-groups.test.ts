import assert from 'node:assert/strict';
import { ErrorCode } from '../../src/base/errors.ts';
import {
  CreatePartitionsRequest,
  CreatePartitionsResponse,
} from '../../src/protocol/messages/create-partitions.ts';
import { CreateTopicsRequest, CreateTopicsResponse } from '../../src/protocol/messages/create-topics.ts';
import { DeleteGroupsRequest, DeleteGroupsResponse } from '../../src/protocol/messages/delete-groups.ts';
import {
  DescribeGroupsRequest,
  DescribeGroupsResponse,
} from '../../src/protocol/messages/describe-groups.ts';
import { HeartbeatRequest, HeartbeatResponse } from '../../src/protocol/messages/heartbeat.ts';
import { JoinGroupRequest, JoinGroupResponse } from '../../src/protocol/messages/join-group.ts';
import { LeaveGroupRequest, LeaveGroupResponse } from '../../src/protocol/messages/leave-group.ts';
import { ListGroupsRequest, ListGroupsResponse } from '../../src/protocol/messages/list-groups.ts';
import { OffsetDeleteRequest, OffsetDeleteResponse } from '../../src/protocol/messages/offset-delete.ts';
import { SyncGroupRequest, SyncGroupResponse } from '../../src/protocol/messages/sync-group.ts';
import { FindCoordinator as FIND, OffsetCommit as COMMIT, OffsetFetch as FETCH } from './helpers/apis.ts';
import { KeyType } from './helpers/protocol-constants.ts';
import type { TestClient } from './helpers/test-client.ts';
import { advanceUntil, type TestEnv, testInEnvs, createVirtualEnv } from './helpers/test-env.ts';
import { test } from 'node:test';

const CREATE_PARTITIONS = { request: CreatePartitionsRequest, response: CreatePartitionsResponse };
const CREATE_TOPICS = { request: CreateTopicsRequest, response: CreateTopicsResponse };
const DELETE_OFFSETS = { request: OffsetDeleteRequest, response: OffsetDeleteResponse };
const JOIN = { request: JoinGroupRequest, response: JoinGroupResponse };
const SYNC = { request: SyncGroupRequest, response: SyncGroupResponse };
const HEARTBEAT = { request: HeartbeatRequest, response: HeartbeatResponse };
const LEAVE = { request: LeaveGroupRequest, response: LeaveGroupResponse };
const LIST = { request: ListGroupsRequest, response: ListGroupsResponse };
const DESCRIBE = { request: DescribeGroupsRequest, response: DescribeGroupsResponse };
const DELETE = { request: DeleteGroupsRequest, response: DeleteGroupsResponse };

/** A version 1 ConsumerProtocolSubscription to topic `t`, without user data or owned partitions. */
const SUBSCRIPTION = Buffer.from('0001000000010001740000000000000000', 'hex');

const SETTINGS = { 'group.initial.rebalance.delay.ms': '0', 'offsets.topic.num.partitions': '4' };

/** Starts a broker and creates the offsets topic and topic `t` with four partitions. */
async function start(env: TestEnv, settings: Readonly<Record<string, string>> = {}) {
  const broker = await env.start({ ...SETTINGS, ...settings });
  const client = await env.connect(broker);
  const topics = [{ name: 't', numPartitions: 4, replicationFactor: 1, assignments: [], configs: [] }];
  const created = await env.wait(
    client.call(CREATE_TOPICS, 7, { topics, timeoutMs: 10_000, validateOnly: false }),
  );
  await env.wait(client.call(FIND, 4, { keyType: KeyType.GROUP, coordinatorKeys: ['g'] }));
  return { broker, client, topicId: created.topics[0]?.topicId ?? '' };
}

function commit(client: TestClient, groupId: string, partition: number, offset: number, metadata = 'm') {
  return client.call(COMMIT, 9, {
    groupId,
    memberId: '',
    topics: [
      {
        name: 't',
        partitions: [
          {
            partitionIndex: partition,
            committedOffset: offset,
            committedLeaderEpoch: 3,
            committedMetadata: metadata,
          },
        ],
      },
    ],
  });
}

/** Fetches a group's committed offsets, retrying while the coordinator is loading. */
async function fetchCommitted(env: TestEnv, client: TestClient, groupId: string) {
  const fetchOffsets = () => env.wait(client.call(FETCH, 8, { groups: [{ groupId, topics: null }] }));
  let { groups } = await fetchOffsets();
  while (groups[0]?.errorCode === ErrorCode.COORDINATOR_LOAD_IN_PROGRESS) {
    await env.advance(10);
    ({ groups } = await fetchOffsets());
  }
  const offsets: Record<string, number> = {};
  for (const { name, partitions } of groups[0]?.topics ?? []) {
    for (const { partitionIndex, committedOffset } of partitions)
      offsets[`${name}-${partitionIndex}`] = committedOffset;
  }
  return offsets;
}

function join(client: TestClient, memberId: string, fields: Partial<JoinGroupRequest> = {}, version = 9) {
  return client.call(JOIN, version, {
    groupId: 'g',
    sessionTimeoutMs: 10_000,
    rebalanceTimeoutMs: 20_000,
    memberId,
    protocolType: 'consumer',
    protocols: [{ name: 'range', metadata: SUBSCRIPTION }],
    ...fields,
  });
}

/** Joins as a new member, using the member ID that the coordinator assigns. */
async function joinNew(env: TestEnv, client: TestClient) {
  const first = await env.wait(join(client, ''));
  assert.equal(first.errorCode, ErrorCode.MEMBER_ID_REQUIRED);
  return await env.wait(join(client, first.memberId));
}

function sync(
  client: TestClient,
  memberId: string,
  generationId: number,
  assignments: Record<string, string> = {},
) {
  return client.call(SYNC, 5, {
    groupId: 'g',
    generationId,
    memberId,
    protocolType: 'consumer',
    protocolName: 'range',
    assignments: Object.entries(assignments).map(([member, text]) => ({
      memberId: member,
      assignment: Buffer.from(text),
    })),
  });
}

testInEnvs(
  'every FindCoordinator version creates the offsets topic and returns the group coordinator',
  async (env) => {
    const broker = await env.start(SETTINGS);
    const client = await env.connect(broker);
    for (let version = 0; version <= 6; version++) {
      const request =
        version >= 4
          ? { keyType: KeyType.GROUP, coordinatorKeys: ['a', 'b'] }
          : { key: 'a', keyType: KeyType.GROUP };
      const response = await env.wait(client.call(FIND, version, request));
      const found = version >= 4 ? response.coordinators : [response];
      assert.deepEqual(
        found.map(({ errorCode, nodeId, port }) => [errorCode, nodeId, port]),
        found.map(() => [ErrorCode.NONE, 1, broker.addresses[0]?.port]),
      );
    }
  },
);

testInEnvs("FindCoordinator returns the leader of the transactional ID's partition", async (env) => {
  const broker = await env.start(SETTINGS);
  const port = broker.addresses[0]?.port;
  const client = await env.connect(broker);
  const [found] = (
    await env.wait(client.call(FIND, 4, { keyType: KeyType.TRANSACTION, coordinatorKeys: ['x'] }))
  ).coordinators;
  assert.deepEqual([found?.errorCode, found?.port], [ErrorCode.NONE, port]);
  const legacy = await env.wait(client.call(FIND, 2, { keyType: KeyType.TRANSACTION, key: 'x' }));
  assert.deepEqual([legacy.errorCode, legacy.port], [ErrorCode.NONE, port]);
});

testInEnvs('committed offsets can be fetched with OffsetFetch v1 to v8, and after a restart', async (env) => {
  const { broker, client } = await start(env);
  assert.equal(
    (await env.wait(commit(client, 'g', 0, 42))).topics[0]?.partitions[0]?.errorCode,
    ErrorCode.NONE,
  );
  await env.wait(commit(client, 'g', 3, 7));
  for (let version = 1; version <= 7; version++) {
    const topics = [{ name: 't', partitionIndexes: [0, 1] }];
    const response = await env.wait(client.call(FETCH, version, { groupId: 'g', topics }));
    const partitions = response.topics[0]?.partitions;
    assert.deepEqual(
      partitions?.map(({ committedOffset, metadata, errorCode }) => [committedOffset, metadata, errorCode]),
      [
        [42, 'm', ErrorCode.NONE],
        [-1, '', ErrorCode.NONE],
      ],
    );
  }
  assert.deepEqual(await fetchCommitted(env, client, 'g'), { 't-0': 42, 't-3': 7 });
  assert.deepEqual(await fetchCommitted(env, client, 'unknown'), {});
  await env.wait(broker.close());
  const reconnected = await env.connect(await env.start(SETTINGS));
  assert.deepEqual(await fetchCommitted(env, reconnected, 'g'), { 't-0': 42, 't-3': 7 });
});

testInEnvs('committed offsets survive an attempt to add partitions to __consumer_offsets', async (env) => {
  const { broker, client } = await start(env);
  const groups = Array.from({ length: 20 }, (_, i) => `g${i}`);
  for (const group of groups) await env.wait(commit(client, group, 0, 42));
  const topics = [{ name: '__consumer_offsets', count: 7, assignments: null }];
  const request = { topics, timeoutMs: 10_000, validateOnly: false };
  const response = await env.wait(client.call(CREATE_PARTITIONS, 3, request));
  assert.equal(response.results[0]?.errorCode, ErrorCode.INVALID_PARTITIONS);
  for (const group of groups) assert.deepEqual(await fetchCommitted(env, client, group), { 't-0': 42 });
  await env.wait(broker.close());
  const reconnected = await env.connect(await env.start(SETTINGS));
  for (const group of groups) assert.deepEqual(await fetchCommitted(env, reconnected, group), { 't-0': 42 });
});

test('acknowledged commits survive a broker kill', async () => {
  const env = createVirtualEnv();
  try {
    const { client } = await start(env);
    for (let offset = 1; offset <= 20; offset++) await env.wait(commit(client, 'g', offset % 4, offset));
    env.kill();
    const reconnected = await env.connect(await env.start(SETTINGS));
    assert.deepEqual(await fetchCommitted(env, reconnected, 'g'), {
      't-0': 20,
      't-1': 17,
      't-2': 18,
      't-3': 19,
    });
  } finally {
    await env.end();
  }
});

testInEnvs('invalid commits are rejected and change nothing', async (env) => {
  const { client } = await start(env, { 'offset.metadata.max.bytes': '5' });
  const oversized = await env.wait(commit(client, 'g', 0, 1, 'abcdef'));
  assert.equal(oversized.topics[0]?.partitions[0]?.errorCode, ErrorCode.OFFSET_METADATA_TOO_LARGE);
  const missing = await env.wait(commit(client, 'g', 9, 1));
  assert.equal(missing.topics[0]?.partitions[0]?.errorCode, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION);
  for (const [version, expected] of [
    [8, ErrorCode.ILLEGAL_GENERATION],
    [9, ErrorCode.GROUP_ID_NOT_FOUND],
  ] as const) {
    const response = await env.wait(
      client.call(COMMIT, version, {
        groupId: 'nobody',
        memberId: 'm',
        generationIdOrMemberEpoch: 4,
        topics: [
          { name: 't', partitions: [{ partitionIndex: 0, committedOffset: 1, committedMetadata: null }] },
        ],
      }),
    );
    assert.equal(response.topics[0]?.partitions[0]?.errorCode, expected);
  }
  assert.deepEqual(await fetchCommitted(env, client, 'g'), {});
});

testInEnvs('an OffsetFetch response with thousands of partitions is complete', async (env) => {
  const { client } = await start(env);
  for (const partition of [0, 3]) await env.wait(commit(client, 'g', partition, 7));
  const wide = [{ name: 't', partitionIndexes: Array.from({ length: 5000 }, (_, i) => i) }];
  const many = Array.from({ length: 2500 }, (_, i) => ({
    name: i === 0 ? 't' : `t${i}`,
    partitionIndexes: [0, 3],
  }));
  for (const topics of [wide, many]) {
    for (const requireStable of [false, true]) {
      const singleGroup = await env.wait(client.call(FETCH, 7, { groupId: 'g', topics, requireStable }));
      const groups = ['g', 'h'].map((groupId) => ({ groupId, topics }));
      const { groups: groupResponses } = await env.wait(client.call(FETCH, 8, { groups, requireStable }));
      for (const [response, count] of [
        [singleGroup, 2],
        [groupResponses[0], 2],
        [groupResponses[1], 0],
      ] as const) {
        const returned = (response?.topics ?? []).map(({ name, partitions }) => ({
          name,
          partitionIndexes: partitions.map(({ partitionIndex }) => partitionIndex),
        }));
        assert.deepEqual(returned, topics);
        const found = response?.topics.flatMap(({ partitions }) => partitions) ?? [];
        assert.equal(found.filter(({ committedOffset }) => committedOffset === 7).length, count);
      }
    }
  }
});

testInEnvs('offsets can be committed and fetched by topic ID', async (env) => {
  const { client, topicId } = await start(env);
  const topics = [
    { topicId, partitions: [{ partitionIndex: 1, committedOffset: 5, committedMetadata: null }] },
    {
      topicId: 'AAAAAAAAAAAAAAAAAAAABQ',
      partitions: [{ partitionIndex: 1, committedOffset: 5, committedMetadata: null }],
    },
  ];
  const response = await env.wait(client.call(COMMIT, 10, { groupId: 'g', memberId: '', topics }));
  const codes = new Map(response.topics.map((topic) => [topic.topicId, topic.partitions[0]?.errorCode]));
  assert.equal(codes.get(topicId), ErrorCode.NONE);
  assert.equal(codes.get('AAAAAAAAAAAAAAAAAAAABQ'), ErrorCode.UNKNOWN_TOPIC_ID);
  const fetched = await env.wait(
    client.call(FETCH, 10, { groups: [{ groupId: 'g', topics: [{ topicId, partitionIndexes: [1] }] }] }),
  );
  assert.equal(fetched.groups[0]?.topics[0]?.partitions[0]?.committedOffset, 5);
});

testInEnvs('offsets can be deleted individually or with their group', async (env) => {
  const { client } = await start(env);
  for (const partition of [0, 1, 2]) await env.wait(commit(client, 'g', partition, 10 + partition));
  const topics = [{ name: 't', partitions: [{ partitionIndex: 1 }, { partitionIndex: 3 }] }];
  const deleted = await env.wait(client.call(DELETE_OFFSETS, 0, { groupId: 'g', topics }));
  assert.deepEqual(
    deleted.topics[0]?.partitions.map(({ errorCode }) => errorCode),
    [ErrorCode.NONE, ErrorCode.NONE],
  );
  assert.deepEqual(await fetchCommitted(env, client, 'g'), { 't-0': 10, 't-2': 12 });
  const unknown = await env.wait(client.call(DELETE_OFFSETS, 0, { groupId: 'nobody', topics }));
  assert.equal(unknown.errorCode, ErrorCode.GROUP_ID_NOT_FOUND);
  const groupDeletion = await env.wait(client.call(DELETE, 2, { groupsNames: ['g', 'nobody'] }));
  assert.deepEqual(
    new Map(groupDeletion.results.map(({ groupId, errorCode }) => [groupId, errorCode])),
    new Map([
      ['g', ErrorCode.NONE],
      ['nobody', ErrorCode.GROUP_ID_NOT_FOUND],
    ]),
  );
  assert.deepEqual(await fetchCommitted(env, client, 'g'), {});
  assert.deepEqual((await env.wait(client.call(LIST, 5, { statesFilter: [], typesFilter: [] }))).groups, []);
});

testInEnvs('two members join, rebalance, receive assignments and leave', async (env) => {
  const { broker, client } = await start(env);
  const leader = await joinNew(env, client);
  assert.equal(leader.errorCode, ErrorCode.NONE);
  assert.equal(leader.leader, leader.memberId);
  assert.equal(leader.generationId, 1);
  const firstSync = await env.wait(sync(client, leader.memberId, 1, { [leader.memberId]: 'all' }));
  assert.equal(firstSync.assignment.toString(), 'all');

  const other = await env.connect(broker);
  const { memberId } = await env.wait(join(other, ''));
  const joining = join(other, memberId);
  await env.advance(50);
  const heartbeat = { groupId: 'g', generationId: 1, memberId: leader.memberId };
  assert.equal(
    (await env.wait(client.call(HEARTBEAT, 4, heartbeat))).errorCode,
    ErrorCode.REBALANCE_IN_PROGRESS,
  );
  const [second, follower] = await env.wait(Promise.all([join(client, leader.memberId), joining]));
  assert.equal(second?.generationId, 2);
  assert.deepEqual(
    second?.members.map((member) => member.memberId).sort(),
    [leader.memberId, memberId].sort(),
  );
  assert.deepEqual(follower?.members, []);
  const waiting = sync(other, memberId, 2);
  const leaderSync = await env.wait(
    sync(client, leader.memberId, 2, { [leader.memberId]: 'one', [memberId]: 'two' }),
  );
  assert.equal(leaderSync.assignment.toString(), 'one');
  assert.equal((await env.wait(waiting)).assignment.toString(), 'two');

  const described = await env.wait(
    client.call(DESCRIBE, 6, { groups: ['g'], includeAuthorizedOperations: true }),
  );
  assert.equal(described.groups[0]?.groupState, 'Stable');
  // The bits of READ, DELETE, DESCRIBE, DESCRIBE_CONFIGS and ALTER_CONFIGS.
  assert.equal(described.groups[0]?.authorizedOperations, 0xd48);
  assert.equal(described.groups[0]?.protocolData, 'range');
  assert.deepEqual(
    described.groups[0]?.members.map(({ memberAssignment }) => memberAssignment.toString()).sort(),
    ['one', 'two'],
  );
  const nonEmpty = await env.wait(client.call(DELETE, 2, { groupsNames: ['g'] }));
  assert.equal(nonEmpty.results[0]?.errorCode, ErrorCode.NON_EMPTY_GROUP);

  const members = [{ memberId: leader.memberId }, { memberId }];
  const leaveResponse = await env.wait(client.call(LEAVE, 5, { groupId: 'g', members }));
  assert.deepEqual(
    leaveResponse.members.map(({ errorCode }) => errorCode),
    [ErrorCode.NONE, ErrorCode.NONE],
  );
  const listed = await env.wait(client.call(LIST, 5, { statesFilter: ['empty'], typesFilter: ['Classic'] }));
  assert.deepEqual(listed.groups, [
    { groupId: 'g', protocolType: 'consumer', groupState: 'Empty', groupType: 'classic' },
  ]);
});

testInEnvs('the size limit on member metadata applies to each protocol separately', async (env) => {
  const { client } = await start(env);
  const joinWith = (...sizes: readonly number[]) =>
    join(
      client,
      '',
      { protocols: sizes.map((bytes, i) => ({ name: `p${i}`, metadata: Buffer.alloc(bytes) })) },
      3,
    );
  const oversized = await env.wait(joinWith(1000, (1 << 20) + 1));
  assert.equal(oversized.errorCode, ErrorCode.GROUP_MAX_SIZE_REACHED);
  assert.equal((await env.wait(joinWith(700_000, 700_000))).errorCode, ErrorCode.NONE);
});

testInEnvs('a member that lists a protocol twice can join and rebalance', async (env) => {
  const { broker, client } = await start(env);
  const protocols = ['range', 'range', 'other'].map((name) => ({ name, metadata: SUBSCRIPTION }));
  const first = await env.wait(join(client, '', { protocols }, 3));
  assert.equal(first.errorCode, ErrorCode.NONE);
  assert.equal(first.protocolName, 'range');
  const secondClient = await env.connect(broker);
  const second = join(secondClient, '', { protocols: protocols.slice(1) }, 3);
  await env.advance(20);
  const rejoined = await env.wait(join(client, first.memberId, { protocols }, 3));
  assert.deepEqual(
    [rejoined.errorCode, (await env.wait(second)).errorCode],
    [ErrorCode.NONE, ErrorCode.NONE],
  );
  assert.equal(rejoined.members.length, 2);
});

test('after a kill during a rebalance, a new member becomes leader within the rebalance timeout, and committed offsets survive', async () => {
  const env = createVirtualEnv();
  try {
    const { broker, client } = await start(env);
    const leader = await joinNew(env, client);
    await env.wait(sync(client, leader.memberId, 1, { [leader.memberId]: 'all' }));
    await env.wait(commit(client, 'other', 0, 9));
    const secondClient = await env.connect(broker);
    const { memberId } = await env.wait(join(secondClient, ''));
    join(secondClient, memberId).catch(() => undefined);
    await env.advance(20);
    env.kill();

    const restarted = await env.start(SETTINGS);
    const survivor = await env.connect(restarted);
    const newcomer = await env.connect(restarted);
    assert.deepEqual(await fetchCommitted(env, survivor, 'other'), { 't-0': 9 });
    const first = await env.wait(join(newcomer, ''));
    const startMs = env.nowMs();
    // The old leader never rejoins, so its session expires and the new member becomes leader.
    const joined = await env.wait(join(newcomer, first.memberId));
    assert.equal(joined.errorCode, ErrorCode.NONE);
    assert.equal(joined.leader, first.memberId);
    assert.ok(env.nowMs() - startMs <= 20_000, 'the join completes within the rebalance timeout');
    const synced = await env.wait(
      sync(newcomer, first.memberId, joined.generationId, { [first.memberId]: 'all' }),
    );
    assert.equal(synced.errorCode, ErrorCode.NONE);
  } finally {
    await env.end();
  }
});

testInEnvs('a delayed JoinGroup does not block shutdown', async (env) => {
  const { broker, client } = await start(env);
  const leader = await joinNew(env, client);
  await env.wait(sync(client, leader.memberId, leader.generationId, { [leader.memberId]: 'all' }));
  const other = await env.connect(broker);
  const { memberId } = await env.wait(join(other, ''));
  const delayedJoin = join(other, memberId);
  const heartbeat = { groupId: 'g', generationId: leader.generationId, memberId: leader.memberId };
  await advanceUntil(
    env,
    'the group rebalances',
    async () =>
      (await env.wait(client.call(HEARTBEAT, 4, heartbeat))).errorCode === ErrorCode.REBALANCE_IN_PROGRESS,
  );
  const startMs = env.nowMs();
  const [response] = await env.wait(Promise.all([delayedJoin, broker.close()]));
  assert.equal(response?.errorCode, ErrorCode.NOT_COORDINATOR);
  assert.ok(env.nowMs() - startMs < 5_000);
});
