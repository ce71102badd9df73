import { defineCall } from '../../../src/client/apis.ts';
import {
  CONSUMER_GROUP_DESCRIBE,
  DELETE_GROUPS,
  DESCRIBE_GROUPS,
  HEARTBEAT,
  JOIN_GROUP,
  LEAVE_GROUP,
  LIST_GROUPS,
  OFFSET_COMMIT,
  OFFSET_DELETE,
  OFFSET_FETCH,
  SYNC_GROUP,
} from '../../../src/client/group-apis.ts';
import { parseTaskId } from '../../../src/coordinator/group/streams/task-set.ts';
import {
  countingTopology,
  type HeartbeatFields,
  internalTopic,
  topologyOf,
} from '../../../src/coordinator/group/streams/testing/streams-fixtures.ts';
import {
  ConsumerGroupHeartbeatRequest,
  ConsumerGroupHeartbeatResponse,
} from '../../../src/protocol/messages/consumer-group-heartbeat.ts';
import {
  StreamsGroupTopologyDescriptionUpdateRequest,
  StreamsGroupTopologyDescriptionUpdateResponse,
} from '../../../src/protocol/messages/streams-group-topology-description-update.ts';
import { STREAMS_DESCRIBE, STREAMS_HEARTBEAT, type StreamsTableGroup } from './streams-group-table.ts';
import type { AnyCall, Fields } from './table-member.ts';

const CONSUMER_HEARTBEAT = defineCall(ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse);
const UPDATE_DESCRIPTION = defineCall(
  StreamsGroupTopologyDescriptionUpdateRequest,
  StreamsGroupTopologyDescriptionUpdateResponse,
);

/** Sends the request under test. X is never a member. */
type Probe = (group: StreamsTableGroup) => Promise<Fields>;

/** The member's epoch, or 1 if it is not in the group. */
function epochOf(group: StreamsTableGroup, name: string): number {
  return Math.max(group.thread(name).memberEpoch, 1);
}

function heartbeat(name: string, fields: HeartbeatFields = {}, epochDelta = 0, version = 1): Probe {
  return (group) => {
    const memberEpoch = Math.max(epochOf(group, name) + epochDelta, 1);
    return group.request(STREAMS_HEARTBEAT, version, group.thread(name).request({ memberEpoch, ...fields }));
  };
}

function join(name: string, fields: HeartbeatFields = {}, version = 1): Probe {
  return heartbeat(name, { memberEpoch: 0, ...fields }, 0, version);
}

function joinWith(...subtopologies: Parameters<typeof topologyOf>): Probe {
  return join('X', { topology: topologyOf(...subtopologies) });
}

function request(call: AnyCall, version: number, body: Fields = {}): Probe {
  return (group) =>
    group.request(call, version, { groupId: group.groupId, groupIds: [group.groupId], ...body });
}

/** Commits an offset for one of the active tasks of `owner`. */
function commit(owner: string, epochDelta: number, version = 9): Probe {
  return async (group) => {
    const [task = '0_0'] = group.thread(owner).owned.active;
    const { subtopologyId, partition } = parseTaskId(task);
    const topic = subtopologyId === '0' ? 'input' : 'repartition';
    const body = group.commitBody('A', epochOf(group, 'A') + epochDelta, topic, partition);
    const { topics } = await group.request(OFFSET_COMMIT, version, body);
    return { errorCode: (topics as { partitions: Fields[] }[])[0]?.partitions[0]?.['errorCode'] };
  };
}

function fetch(epochDelta: number): Probe {
  return (group) => {
    const member = { memberId: 'A', memberEpoch: epochOf(group, 'A') + epochDelta };
    return group.request(OFFSET_FETCH, 9, { groups: [{ groupId: group.groupId, ...member, topics: null }] });
  };
}

function list(statesFilter: readonly string[]): Probe {
  return async (group) => {
    const { groups } = await group.request(LIST_GROUPS, 5, { statesFilter, typesFilter: ['Streams'] });
    return { groups: (groups as Fields[]).filter(({ groupId }) => groupId === group.groupId) };
  };
}

const NO_OWNED_TASKS = { activeTasks: null, standbyTasks: null, warmupTasks: null };
const OFFSET = { subtopologyId: '1', partition: 2, offset: 40n };
const INPUT = { sourceTopics: ['input'] };
const copartitioned = (sourceTopics: number[], repartitionSourceTopics: number[] = []) => ({
  copartitionGroups: [{ sourceTopics, sourceTopicRegex: [], repartitionSourceTopics }],
});

const JOINS: Readonly<Record<string, Probe>> = {
  'join: new': join('X'),
  'join: version 0': join('X', {}, 0),
  'join: with an endpoint': join('X', { userEndpoint: { host: 'x', port: 2 } }),
  'join: static': join('X', { instanceId: 'x' }),
  'join: replaces the static member': join('X', { instanceId: 's', processId: 'process S' }),
  'join: replaces the static member from another process': join('X', { instanceId: 's' }),
  'join: static member rejoins': join('S'),
  'join: member rejoins': join('A'),
  'join: no member ID': join('X', { memberId: ' ' }),
  'join: no group ID': join('X', { groupId: '' }),
  'join: empty instance ID': join('X', { instanceId: '' }),
  'join: empty rack': join('X', { rackId: '' }),
  'join: no rebalance timeout': join('X', { rebalanceTimeoutMs: -1 }),
  'join: null tasks': join('X', NO_OWNED_TASKS),
  'join: owns tasks': join('X', { standbyTasks: [{ subtopologyId: '1', partitions: [0] }] }),
  'join: no topology': join('X', { topology: null }),
  'join: invalid epoch': join('X', { memberEpoch: -3 }),
  'topology: newer epoch': join('X', { topology: { ...countingTopology(), epoch: 2 } }),
  'topology: no subtopologies': joinWith(),
  'topology: regex': joinWith({ sourceTopicRegex: ['in.*'] }),
  'topology: internal topic': joinWith({ sourceTopics: ['__consumer_offsets'] }),
  'topology: invalid name': joinWith({ sourceTopics: ['a b', '..'] }),
  'topology: no source': joinWith({}),
  'topology: missing sources': joinWith({ sourceTopics: ['d', 'c', 'b', 'a'] }),
  // The name is unique, because a failed creation is reported to every group that needs the topic.
  'topology: missing changelog': (group) => {
    const name = `changelog-${group.groupId.split(' ')[0]}`;
    return joinWith({ ...INPUT, stateChangelogTopics: [internalTopic(name, { replicationFactor: 9 })] })(
      group,
    );
  },
  'topology: sized changelog': joinWith({
    ...INPUT,
    stateChangelogTopics: [internalTopic('c', { partitions: 1 })],
  }),
  'topology: wrong changelog size': joinWith({ ...INPUT, stateChangelogTopics: [internalTopic('other')] }),
  'topology: inputs of different sizes': joinWith({ sourceTopics: ['other', 'input'] }),
  'topology: not copartitioned': joinWith({ sourceTopics: ['other', 'input'], ...copartitioned([0, 1]) }),
  'topology: fixed repartition topic is not copartitioned': joinWith({
    ...INPUT,
    repartitionSourceTopics: [internalTopic('r', { partitions: 5 })],
    ...copartitioned([0], [0]),
  }),
  'topology: fixed repartition topics differ': joinWith({
    repartitionSourceTopics: [internalTopic('r', { partitions: 5 }), internalTopic('s', { partitions: 6 })],
    ...copartitioned([], [0, 1]),
  }),
  // The input that is known first decides the partition count, and Kafka visits subtopology 11 before 1.
  'topology: order of subtopologies': joinWith(
    { subtopologyId: '1', sourceTopics: ['other'], repartitionSinkTopics: ['changelog'] },
    { subtopologyId: '11', ...INPUT, repartitionSinkTopics: ['changelog'] },
    { subtopologyId: '2', repartitionSourceTopics: [internalTopic('changelog')] },
  ),
  'topology: loop': joinWith({ repartitionSourceTopics: [internalTopic('r')], repartitionSinkTopics: ['r'] }),
  'topology: unwritten repartition topic': joinWith({
    ...INPUT,
    repartitionSourceTopics: [internalTopic('r')],
  }),
  'topology: copartition index out of range': joinWith({ ...INPUT, ...copartitioned([1]) }),
};

const HEARTBEATS: Readonly<Record<string, Probe>> = {
  'heartbeat: member': heartbeat('A'),
  'heartbeat: no tasks reported': heartbeat('A', NO_OWNED_TASKS),
  'heartbeat: other tasks reported': heartbeat('A', { activeTasks: [], standbyTasks: [], warmupTasks: [] }),
  'heartbeat: some task lists null': heartbeat('A', { warmupTasks: null }),
  'heartbeat: static member': heartbeat('S'),
  'heartbeat: static member, version 0': heartbeat('S', {}, 0, 0),
  'heartbeat: unknown member': heartbeat('X'),
  'heartbeat: unknown instance ID': heartbeat('A', { instanceId: 'x' }),
  'heartbeat: instance ID of another member': heartbeat('A', { instanceId: 's' }),
  'heartbeat: greater epoch': heartbeat('A', {}, 1),
  'heartbeat: previous epoch': heartbeat('A', {}, -1),
  'heartbeat: previous epoch without tasks': heartbeat('A', NO_OWNED_TASKS, -1),
  'heartbeat: with a topology': heartbeat('A', { topology: countingTopology() }),
  'heartbeat: unknown subtopology': heartbeat('A', {
    warmupTasks: [{ subtopologyId: '7', partitions: [0] }],
  }),
  'heartbeat: unknown task': heartbeat('A', { warmupTasks: [{ subtopologyId: '1', partitions: [12] }] }),
  'heartbeat: task offsets': heartbeat('A', {
    taskOffsets: [OFFSET],
    taskEndOffsets: [{ ...OFFSET, offset: 50n }],
  }),
  'heartbeat: duplicate task offsets': heartbeat('A', { taskEndOffsets: [OFFSET, OFFSET] }),
  'heartbeat: new rack': heartbeat('A', { rackId: 'other' }),
  'heartbeat: static member with a new endpoint': heartbeat('S', { userEndpoint: { host: 's', port: 3 } }),
  'heartbeat: stale endpoint epoch': heartbeat('A', { endpointInformationEpoch: 99 }),
  'heartbeat: shutdown': heartbeat('A', { shutdownApplication: true }),
  'leave: member': heartbeat('A', { memberEpoch: -1 }),
  'leave: unknown member': heartbeat('X', { memberEpoch: -1 }),
  'leave: static member': heartbeat('S', { memberEpoch: -1 }),
  'leave: static member, temporarily': heartbeat('S', { memberEpoch: -2 }),
  'leave: dynamic member, temporarily': heartbeat('A', { memberEpoch: -2 }),
};

const CLASSIC_MEMBER = { memberId: 'A', generationId: 2 };
const OTHER_APIS: Readonly<Record<string, Probe>> = {
  'describe: version 0': request(STREAMS_DESCRIBE, 0, { includeAuthorizedOperations: true }),
  'describe: with the description': request(STREAMS_DESCRIBE, 1, {
    includeAuthorizedOperations: false,
    includeTopologyDescription: true,
  }),
  'describe: no group ID': request(STREAMS_DESCRIBE, 1, {
    groupIds: [''],
    includeAuthorizedOperations: false,
  }),
  'update the description': request(UPDATE_DESCRIPTION, 0, {
    memberId: 'A',
    topologyEpoch: 0,
    topologyDescription: { subtopologies: [], globalStores: [] },
  }),
  'commit: current epoch': commit('S', 0),
  'commit: greater epoch': commit('A', 1),
  'commit: older epoch, own task': commit('A', -1),
  'commit: version 8': commit('A', 0, 8),
  'commit: older epoch, other topic': (group) =>
    group.request(OFFSET_COMMIT, 9, group.commitBody('A', epochOf(group, 'A') - 1, 'other')),
  'commit: admin client': (group) => group.request(OFFSET_COMMIT, 9, group.commitBody('', -1)),
  'fetch: current epoch': fetch(0),
  'fetch: older epoch': fetch(-1),
  'delete offsets': request(OFFSET_DELETE, 0, {
    topics: [{ name: 'input', partitions: [{ partitionIndex: 0 }] }],
  }),
  'delete the group': (group) => group.request(DELETE_GROUPS, 2, { groupsNames: [group.groupId] }),
  'list: all states': list([]),
  'list: not_ready and stable': list(['not_ready', 'STABLE']),
  DescribeGroups: request(DESCRIBE_GROUPS, 6, { includeAuthorizedOperations: false }),
  ConsumerGroupDescribe: request(CONSUMER_GROUP_DESCRIBE, 1),
  ConsumerGroupHeartbeat: request(CONSUMER_HEARTBEAT, 1, { memberId: 'A', memberEpoch: 2 }),
  JoinGroup: async (group) => {
    const protocols = [{ name: 'p', metadata: Buffer.alloc(0) }];
    const timeouts = { sessionTimeoutMs: 60_000, rebalanceTimeoutMs: 60_000 };
    const response = await request(JOIN_GROUP, 9, {
      ...timeouts,
      memberId: '',
      protocolType: 't',
      protocols,
    })(group);
    return { errorCode: response['errorCode'] };
  },
  SyncGroup: request(SYNC_GROUP, 5, { ...CLASSIC_MEMBER, assignments: [] }),
  Heartbeat: request(HEARTBEAT, 4, CLASSIC_MEMBER),
  LeaveGroup: request(LEAVE_GROUP, 5, { members: [{ memberId: '', groupInstanceId: 's' }] }),
};

/** The requests that are sent to a streams group in each state. */
export const STREAMS_TABLE_PROBES = { ...JOINS, ...HEARTBEATS, ...OTHER_APIS };
