/** Cases for the group coordinator's and the share coordinator's APIs. */
import {
  ConsumerGroupHeartbeat,
  FindCoordinator,
  OffsetCommit,
  OffsetFetch,
} from '../../broker/helpers/apis.ts';
import * as api from '../../share/share-apis.ts';
import { eventually } from '../wait.ts';
import { combine, type ShareCase, type ShareCases, UNKNOWN_TOPIC_ID, WAIT } from './share-case.ts';

/** Member a's epoch in each case. */
const epochs = new WeakMap<ShareCase, number>();

const heartbeat = (c: ShareCase, fields: object = {}) =>
  c.call(api.ShareGroupHeartbeat, 1, {
    groupId: c.groupId,
    memberId: 'a',
    memberEpoch: epochs.get(c) ?? 1,
    ...fields,
  });
const join = (c: ShareCase, fields: object = {}) =>
  heartbeat(c, { memberId: 'b', memberEpoch: 0, subscribedTopicNames: ['t'], ...fields });
const joinAsConsumer = (c: ShareCase) =>
  c.call(ConsumerGroupHeartbeat, 1, {
    groupId: c.groupId,
    memberId: 'consumer',
    memberEpoch: 0,
    rebalanceTimeoutMs: 60_000,
    subscribedTopicNames: ['missing'],
    topicPartitions: [],
  });
const describe = (c: ShareCase, groupIds = [c.groupId], includeAuthorizedOperations = false) =>
  c.call(api.ShareGroupDescribe, 1, { groupIds, includeAuthorizedOperations });
const offsets = (
  c: ShareCase,
  topics: { topicName: string; partitions: number[] }[] | null,
  version = 1,
  groupId = c.groupId,
) => c.call(api.DescribeShareGroupOffsets, version, { groups: [{ groupId, topics }] });
const alter = (c: ShareCase, topicName: string, starts: Record<number, number>, groupId = c.groupId) => {
  const partitions = Object.entries(starts).map(([index, startOffset]) => ({
    partitionIndex: Number(index),
    startOffset,
  }));
  return c.call(api.AlterShareGroupOffsets, 0, { groupId, topics: [{ topicName, partitions }] });
};
const deleteOffsets = (c: ShareCase, names: string[], groupId = c.groupId) =>
  c.call(api.DeleteShareGroupOffsets, 0, { groupId, topics: names.map((topicName) => ({ topicName })) });
const list = async (c: ShareCase, version: number, statesFilter: string[] = [], typesFilter: string[] = []) =>
  (await c.call(api.ListGroups, version, { statesFilter, typesFilter })).groups.filter(
    ({ groupId }) => groupId === c.groupId,
  );
const commit = (c: ShareCase, memberId: string, generationIdOrMemberEpoch: number) =>
  c.call(OffsetCommit, 9, {
    groupId: c.groupId,
    memberId,
    generationIdOrMemberEpoch,
    topics: [{ name: 't', partitions: [{ partitionIndex: 0, committedOffset: 1, committedMetadata: '' }] }],
  });

/** Member a joins and receives both partitions of `t`. */
async function stabilize(c: ShareCase): Promise<void> {
  const joined = await join(c, { memberId: 'a' });
  c.note('join', joined);
  epochs.set(c, joined.memberEpoch);
  const isAssigned = async () => {
    const { memberEpoch, assignment } = await heartbeat(c);
    epochs.set(c, memberEpoch);
    return assignment?.topicPartitions[0]?.partitions.length === 2;
  };
  await eventually('the member has its assignment', isAssigned, WAIT);
}

const GROUP_STATES: ShareCases = {
  none: async () => {},
  Stable: stabilize,
  Empty: async (c) => {
    await stabilize(c);
    await heartbeat(c, { memberEpoch: -1 });
  },
  'consumer group': joinAsConsumer,
  'simple group': (c) => commit(c, '', -1),
};

const MEMBER_REQUESTS: ShareCases = {
  heartbeat: (c) => heartbeat(c),
  'heartbeat: previous epoch': (c) => heartbeat(c, { memberEpoch: (epochs.get(c) ?? 2) - 1 }),
  'heartbeat: future epoch': (c) => heartbeat(c, { memberEpoch: 50 }),
  'heartbeat: epoch -2': (c) => heartbeat(c, { memberEpoch: -2 }),
  'heartbeat: unknown member': (c) => heartbeat(c, { memberId: 'x' }),
  'heartbeat: rack': (c) => heartbeat(c, { rackId: 'r' }),
  'heartbeat: same topics': (c) => heartbeat(c, { subscribedTopicNames: ['t'] }),
  'heartbeat: other topics': (c) => heartbeat(c, { subscribedTopicNames: ['missing'] }),
  'heartbeat: no topics': (c) => heartbeat(c, { subscribedTopicNames: [] }),
  leave: (c) => heartbeat(c, { memberEpoch: -1 }),
  'leave: unknown member': (c) => heartbeat(c, { memberId: 'x', memberEpoch: -1 }),
  join: (c) => join(c),
  'join: again': (c) => join(c, { memberId: 'a' }),
  'join: missing topic': (c) => join(c, { subscribedTopicNames: ['missing'] }),
  'join: no topics': (c) => join(c, { subscribedTopicNames: [] }),
  'join: null topics': (c) => join(c, { subscribedTopicNames: null }),
  'join: empty member': (c) => join(c, { memberId: '' }),
  'join: long member': (c) => join(c, { memberId: 'm'.repeat(40) }),
  'join: empty group': (c) => join(c, { groupId: '' }),
  'join: empty rack': (c) => join(c, { rackId: '' }),
};

const ADMIN_REQUESTS: ShareCases = {
  'describe: operations': (c) => describe(c, [c.groupId], true),
  'describe: twice and empty': (c) => describe(c, [c.groupId, c.groupId, '']),
  'offsets: version 0': (c) => offsets(c, null, 0),
  'offsets: no topics': (c) => offsets(c, []),
  'offsets: named': (c) => offsets(c, [{ topicName: 't', partitions: [0, 1] }]),
  'offsets: unknown partition': (c) => offsets(c, [{ topicName: 't', partitions: [0, 9] }]),
  'offsets: unknown topic': (c) => offsets(c, [{ topicName: 'missing', partitions: [0] }]),
  'offsets: empty group': (c) => offsets(c, null, 1, ''),
  alter: (c) => alter(c, 't', { 0: 7, 1: 0 }),
  'alter: negative offset': (c) => alter(c, 't', { 0: -5 }),
  'alter: unknown partition': (c) => alter(c, 't', { 0: 3, 9: 0 }),
  'alter: unknown topic': (c) => alter(c, 'missing', { 0: 0 }),
  'alter: no partitions': (c) => alter(c, 't', {}),
  'alter: empty group': (c) => alter(c, 't', { 0: 0 }, ''),
  'delete offsets': (c) => deleteOffsets(c, ['t']),
  'delete offsets: other topics': (c) => deleteOffsets(c, ['long', 'missing']),
  'delete offsets: no topics': (c) => deleteOffsets(c, []),
  'delete offsets: empty group': (c) => deleteOffsets(c, ['t'], ''),
  DeleteGroups: (c) => c.call(api.DeleteGroups, 3, { groupsNames: [c.groupId] }),
  ListGroups: async (c) => ({
    version0: await list(c, 0),
    all: await list(c, 5),
    share: await list(c, 5, [], ['SHARE']),
    stable: await list(c, 5, ['stable']),
  }),
};

const member = (c: ShareCase) => ({ groupId: c.groupId, memberId: 'a', generationId: epochs.get(c) ?? 1 });

const OTHER_GROUP_REQUESTS: ShareCases = {
  ConsumerGroupHeartbeat: joinAsConsumer,
  ConsumerGroupDescribe: (c) =>
    c.call(api.ConsumerGroupDescribe, 1, { groupIds: [c.groupId], includeAuthorizedOperations: false }),
  StreamsGroupDescribe: (c) =>
    c.call(api.StreamsGroupDescribe, 0, { groupIds: [c.groupId], includeAuthorizedOperations: false }),
  'DescribeGroups v5': (c) => c.call(api.DescribeGroups, 5, { groups: [c.groupId] }),
  'DescribeGroups v6': (c) => c.call(api.DescribeGroups, 6, { groups: [c.groupId] }),
  JoinGroup: (c) =>
    c.call(api.JoinGroup, 9, {
      groupId: c.groupId,
      memberId: '',
      sessionTimeoutMs: 30_000,
      protocolType: 'consumer',
      protocols: [{ name: 'range', metadata: Buffer.alloc(0) }],
    }),
  SyncGroup: (c) => c.call(api.SyncGroup, 5, { ...member(c), assignments: [] }),
  Heartbeat: (c) => c.call(api.Heartbeat, 4, member(c)),
  LeaveGroup: (c) => c.call(api.LeaveGroup, 5, { groupId: c.groupId, members: [{ memberId: 'a' }] }),
  'OffsetCommit: member': (c) => commit(c, 'a', epochs.get(c) ?? 1),
  'OffsetCommit: admin': (c) => commit(c, '', -1),
  OffsetFetch: (c) =>
    c.call(OffsetFetch, 9, {
      groups: [{ groupId: c.groupId, topics: [{ name: 't', partitionIndexes: [0] }] }],
    }),
  OffsetDelete: (c) =>
    c.call(api.OffsetDelete, 0, {
      groupId: c.groupId,
      topics: [{ name: 't', partitions: [{ partitionIndex: 0 }] }],
    }),
};

async function describeGroup(c: ShareCase): Promise<void> {
  c.note('group', await describe(c));
}

async function describeGroupAndOffsets(c: ShareCase): Promise<void> {
  await describeGroup(c);
  c.note('offsets', await offsets(c, null));
}

const batch = (firstOffset: number, lastOffset: number, deliveryState: number, deliveryCount: number) => ({
  firstOffset,
  lastOffset,
  deliveryState,
  deliveryCount,
});

const STATE_APIS = {
  initialize: [api.InitializeShareGroupState, 0],
  read: [api.ReadShareGroupState, 0],
  write: [api.WriteShareGroupState, 1],
  delete: [api.DeleteShareGroupState, 0],
  summary: [api.ReadShareGroupStateSummary, 1],
} as const;

/** Returns a request to the share coordinator. Each API ignores the fields that it does not have. */
const state =
  (name: keyof typeof STATE_APIS, fields: object = {}, topic: object = {}, request: object = {}) =>
  (c: ShareCase) => {
    const defaults = {
      partition: 0,
      stateEpoch: 5,
      leaderEpoch: 3,
      startOffset: 10,
      deliveryCompleteCount: 0,
    };
    const partitions = [{ ...defaults, stateBatches: [], ...fields }];
    const [schemas, version] = STATE_APIS[name];
    const body = { groupId: c.groupId, topics: [{ topicId: c.topicId, partitions, ...topic }], ...request };
    return c.call(schemas as typeof api.WriteShareGroupState, version, body);
  };

const STORED_STATES: ShareCases = {
  uninitialized: async () => {},
  written: async (c) => {
    await state('initialize')(c);
    await state('read')(c);
    const stateBatches = [batch(10, 14, 0, 1), batch(15, 19, 2, 1), batch(25, 29, 0, 2)];
    c.note('write', await state('write', { stateBatches, deliveryCompleteCount: 5 })(c));
  },
};

const STATE_REQUESTS: ShareCases = Object.fromEntries([
  ...(Object.keys(STATE_APIS) as (keyof typeof STATE_APIS)[]).flatMap((name) =>
    Object.entries({
      valid: state(name),
      'older state epoch': state(name, { stateEpoch: 4 }),
      'newer state epoch': state(name, { stateEpoch: 6 }),
      'state epoch -1': state(name, { stateEpoch: -1 }),
      'older leader epoch': state(name, { leaderEpoch: 2 }),
      'newer leader epoch': state(name, { leaderEpoch: 4 }),
      'leader epoch -1': state(name, { leaderEpoch: -1 }),
      'negative partition': state(name, { partition: -1 }),
      'unknown partition': state(name, { partition: 9 }),
      'unknown topic': state(name, {}, { topicId: UNKNOWN_TOPIC_ID }),
      'no partitions': state(name, {}, { partitions: [] }),
      'no topics': state(name, {}, {}, { topics: [] }),
      'empty group': state(name, {}, {}, { groupId: '' }),
    }).map(([variant, send]) => [`${name}: ${variant}`, send]),
  ),
  ...Object.entries({
    'write: start inside a batch': state('write', { startOffset: 17, deliveryCompleteCount: 3 }),
    'write: earlier start': state('write', { startOffset: 2 }),
    'write: no start': state('write', { startOffset: -1, deliveryCompleteCount: -1 }),
    'write: overlap': state('write', { stateBatches: [batch(12, 26, 2, 2)], deliveryCompleteCount: 15 }),
    'write: lower count': state('write', { stateBatches: [batch(22, 32, 4, 1)] }),
    'write: adjacent': state('write', { stateBatches: [batch(20, 24, 2, 1)] }),
    'write: unordered': state('write', { stateBatches: [batch(40, 44, 0, 1), batch(0, 11, 4, 1)] }),
  }),
]);

async function describeState(c: ShareCase): Promise<void> {
  c.note('summary', await state('summary')(c));
  c.note('state', await state('read', { leaderEpoch: 9 })(c));
}

async function findCoordinator(c: ShareCase): Promise<void> {
  const id = c.topicId;
  const keys = [
    `g:${id}:0`,
    `a:b:${id}:0`,
    `g:${UNKNOWN_TOPIC_ID}:7`,
    'g',
    `g:${id}`,
    `:${id}:0`,
    `g:${id}:x`,
    `g:${id}:-1`,
    'g:id:0',
    '',
  ];
  for (const [index, key] of keys.entries())
    c.note(`key ${index}`, await c.call(FindCoordinator, 6, { keyType: 2, coordinatorKeys: [key] }));
  c.note('version 5', await c.call(FindCoordinator, 5, { keyType: 2, coordinatorKeys: [`g:${id}:0`] }));
}

export const COORDINATOR_CASES: ShareCases = {
  ...combine(GROUP_STATES, MEMBER_REQUESTS, describeGroup),
  ...combine(GROUP_STATES, ADMIN_REQUESTS, describeGroupAndOffsets),
  ...combine(
    { Stable: stabilize, Empty: GROUP_STATES['Empty'] as ShareCases[string] },
    OTHER_GROUP_REQUESTS,
    describeGroup,
  ),
  ...combine(STORED_STATES, STATE_REQUESTS, describeState),
  FindCoordinator: findCoordinator,
};
