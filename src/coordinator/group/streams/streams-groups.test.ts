import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../../base/errors.ts';
import { finishSteps } from '../../../base/steps.ts';
import type { CoordinatorRecord } from '../../runtime/coordinator-record.ts';
import { writeResult } from '../../runtime/coordinator-result.ts';
import { groupMetadataTombstone } from '../group-records.ts';
import { groupEpochRecord as shareGroupRecord } from '../share/share-records.ts';
import { TEST_CONFIG } from '../testing/group-harness.ts';
import { metadataOf } from '../testing/metadata-fixtures.ts';
import { StatusCode } from './status.ts';
import { STREAMS_LIMITS } from './streams-limits.ts';
import { currentAssignmentRecord, groupRecord, targetEpochRecord } from './streams-records.ts';
import { parseTaskId } from './task-set.ts';
import {
  countingTopology,
  type HeartbeatFields,
  internalTopic,
  topologyOf,
} from './testing/streams-fixtures.ts';
import { StreamsHarness, thread } from './testing/streams-harness.ts';
import { PartitionCounts } from './topology/partition-counts.ts';

const SESSION_TIMEOUT_MS = 45_000;
const WITH_STANDBYS = { 'group.streams.num.standby.replicas': 1 };

function statusCodes({ status }: { readonly status: readonly { readonly statusCode: number }[] }): number[] {
  return status.map(({ statusCode }) => statusCode);
}

function append(harness: StreamsHarness, record: CoordinatorRecord): void {
  harness.write(
    () => writeResult([record], null),
    () => {},
  );
}

test('a task moves to a new member only after its owner has confirmed the revocation', () => {
  const [harness, a, b] = [new StreamsHarness(), thread('a'), thread('b')];
  assert.equal(harness.heartbeat(a).memberEpoch, 2);
  assert.equal(a.owned.active.size, 8);
  harness.heartbeat(b);
  harness.heartbeat(a);
  harness.heartbeat(b);
  assert.deepEqual([a.memberEpoch, a.owned.active.size, b.owned.active.size], [2, 4, 0]);
  harness.heartbeat(a);
  harness.heartbeat(b);
  assert.deepEqual([a.memberEpoch, b.owned.active.size, harness.group.stateName], [3, 4, 'Stable']);
  const { endOffset } = harness;
  assert.equal(harness.heartbeat(a).activeTasks, undefined);
  assert.equal(harness.endOffset, endOffset);
});

test('an active task and a standby swap roles without being closed in between', () => {
  const [harness, a, b] = [new StreamsHarness(WITH_STANDBYS), thread('a'), thread('b')];
  harness.heartbeat(a);
  harness.heartbeat(b);
  harness.heartbeat(a);
  const stateful = (tasks: Iterable<string>): string[] => [...tasks].filter((task) => task.startsWith('1_'));
  assert.equal(stateful(a.owned.active).length + a.owned.standby.size, 4);
  harness.stabilize(a, b);
  harness.heartbeat(a, { memberEpoch: -1 });
  harness.heartbeat(b);
  assert.deepEqual([b.owned.active.size, b.owned.standby.size, harness.group.stateName], [8, 0, 'Stable']);
});

test('a member that missed a response receives its tasks again', () => {
  const [harness, a, b] = [new StreamsHarness(), thread('a'), thread('b')];
  harness.stabilize(a, b);
  harness.heartbeat(b, { memberEpoch: -1 });
  harness.send(a);
  harness.heartbeat(a);
  assert.equal(a.owned.active.size, 8);
});

test('rejected heartbeats change nothing', () => {
  const [harness, a, b] = [new StreamsHarness({ 'group.streams.max.size': 2 }), thread('a'), thread('b')];
  harness.stabilize(a, b);
  const { group, endOffset } = harness;
  const rejoin = (topology: HeartbeatFields['topology'] = null): HeartbeatFields => ({
    memberEpoch: 0,
    topology,
  });
  const offset = { subtopologyId: '1', partition: 0, offset: 1n };
  const copartitionGroups = [{ sourceTopics: [1], sourceTopicRegex: [], repartitionSourceTopics: [] }];
  const tooMany = Array.from({ length: STREAMS_LIMITS.subtopologies + 1 }, () => ({
    sourceTopics: ['input'],
  }));
  const cases: [HeartbeatFields, ErrorCode][] = [
    [{ memberEpoch: 9 }, ErrorCode.FENCED_MEMBER_EPOCH],
    [{ memberEpoch: 1 }, ErrorCode.FENCED_MEMBER_EPOCH],
    [{ memberId: 'c' }, ErrorCode.UNKNOWN_MEMBER_ID],
    [{ memberId: 'c', memberEpoch: -1 }, ErrorCode.UNKNOWN_MEMBER_ID],
    [{ memberId: 'c', memberEpoch: 0 }, ErrorCode.GROUP_MAX_SIZE_REACHED],
    [{ groupId: 'other' }, ErrorCode.GROUP_ID_NOT_FOUND],
    [{ activeTasks: [{ subtopologyId: '0', partitions: [4] }] }, ErrorCode.INVALID_REQUEST],
    [{ taskOffsets: [offset, offset] }, ErrorCode.INVALID_REQUEST],
    [{ processId: 'p'.repeat(STREAMS_LIMITS.memberMetadataBytes) }, ErrorCode.INVALID_REQUEST],
    [rejoin(), ErrorCode.INVALID_REQUEST],
    [rejoin(countingTopology('renamed')), ErrorCode.INVALID_REQUEST],
    [
      { ...rejoin(topologyOf({ sourceTopics: ['input'], copartitionGroups })), groupId: 'other' },
      ErrorCode.STREAMS_INVALID_TOPOLOGY,
    ],
    [rejoin(topologyOf({ subtopologyId: '1' }, {})), ErrorCode.STREAMS_INVALID_TOPOLOGY],
    [rejoin(topologyOf(...tooMany)), ErrorCode.STREAMS_INVALID_TOPOLOGY],
    [
      { ...rejoin(topologyOf({ repartitionSourceTopics: [internalTopic('r')] })), groupId: 'other' },
      ErrorCode.STREAMS_INVALID_TOPOLOGY,
    ],
  ];
  for (const [fields, errorCode] of cases)
    assert.equal(harness.send(a, { ...fields, shutdownApplication: true }), errorCode);
  assert.equal(harness.group, group);
  assert.equal(harness.endOffset, endOffset);
  assert.equal(harness.shard.coordinator.streams.transient.size, 1);
  assert.deepEqual(harness.heartbeat(a).status, []);
});

test('tasks follow the topics: none while one is missing, more when partitions are added', () => {
  const [harness, a] = [new StreamsHarness(), thread('a', { topology: topologyOf({ sourceTopics: ['t'] }) })];
  assert.deepEqual(statusCodes(harness.heartbeat(a)), [StatusCode.MISSING_SOURCE_TOPICS]);
  const filters = { statesFilter: ['not_ready'], typesFilter: ['Streams'] };
  assert.equal(finishSteps(harness.shard.coordinator.list(filters))[0]?.groupState, 'NotReady');
  for (const partitions of [2, 3, 0]) {
    harness.metadata = metadataOf(partitions === 0 ? {} : { t: partitions });
    harness.heartbeat(a);
    assert.equal(a.owned.active.size, partitions);
  }
});

test('the first assignment waits for the initial delay, and later ones for the interval', () => {
  const harness = new StreamsHarness({
    'group.streams.initial.rebalance.delay.ms': 3_000,
    'group.streams.assignment.interval.ms': 1_000,
  });
  const [a, b] = [thread('a'), thread('b')];
  assert.deepEqual(statusCodes(harness.heartbeat(a)), [StatusCode.ASSIGNMENT_DELAYED]);
  harness.advance(2_000);
  harness.heartbeat(b);
  assert.deepEqual([a.memberEpoch, b.memberEpoch, harness.group.stateName], [1, 1, 'Assigning']);
  harness.advance(1_100);
  assert.equal(harness.group.assignmentEpoch, 3);
  harness.heartbeat(a);
  assert.equal(a.owned.active.size, 4);
  harness.heartbeat(b, { memberEpoch: -1 });
  assert.deepEqual(statusCodes(harness.heartbeat(a)), [StatusCode.ASSIGNMENT_DELAYED]);
  harness.advance(1_000);
  assert.deepEqual(harness.heartbeat(a).status, []);
  assert.equal(a.owned.active.size, 8);
});

test('silent members and members that do not revoke in time are removed, even after a reload', () => {
  const [harness, a, b] = [new StreamsHarness(), thread('a', { rebalanceTimeoutMs: 5_000 }), thread('b')];
  harness.heartbeat(a);
  harness.heartbeat(b);
  harness.send(a);
  harness.restart();
  harness.advance(5_100);
  assert.deepEqual([...harness.group.members.keys()], ['b']);
  harness.advance(SESSION_TIMEOUT_MS);
  assert.equal(harness.group.stateName, 'Empty');
  assert.equal(harness.shard.coordinator.streams.transient.size, 0);
});

test('a static member restarts without a rebalance and fences its predecessor', () => {
  const identity = { instanceId: 'i', processId: 'p' };
  const [harness, a, b, successor] = [
    new StreamsHarness(),
    thread('a', identity),
    thread('b'),
    thread('c', identity),
  ];
  harness.stabilize(a, b);
  const { owned, memberEpoch } = a;
  assert.equal(harness.send(successor), ErrorCode.UNRELEASED_INSTANCE_ID);
  harness.heartbeat(a, { memberEpoch: -2 });
  harness.heartbeat(successor);
  assert.deepEqual([successor.owned, successor.memberEpoch], [owned, memberEpoch]);
  assert.equal(harness.group.stateName, 'Stable');
  assert.equal(harness.send(a, { memberEpoch }), ErrorCode.FENCED_INSTANCE_ID);
});

test('a shutdown request reaches every member and ends when the group is empty', () => {
  const [harness, a, b] = [new StreamsHarness(), thread('a'), thread('b')];
  harness.stabilize(a, b);
  harness.heartbeat(a, { memberEpoch: -1, shutdownApplication: true });
  assert.deepEqual(statusCodes(harness.heartbeat(b)), [StatusCode.SHUTDOWN_APPLICATION]);
  harness.heartbeat(b, { memberEpoch: -1 });
  assert.deepEqual(harness.heartbeat(a).status, []);
});

test('members receive the endpoints when they change and after a reload', () => {
  const userEndpoint = { host: 'h', port: 80 };
  const [harness, a, b] = [new StreamsHarness(), thread('a', { userEndpoint }), thread('b')];
  const activePartitions = ['input', 'repartition'].map((topic) => ({ topic, partitions: [0, 1, 2, 3] }));
  const all = [{ userEndpoint, activePartitions, standbyPartitions: [] }];
  assert.deepEqual(harness.heartbeat(a).partitionsByUserEndpoint, all);
  assert.equal(harness.heartbeat(a).partitionsByUserEndpoint, null);
  harness.restart();
  assert.deepEqual(harness.heartbeat(a).partitionsByUserEndpoint, all);
  harness.heartbeat(b);
  harness.heartbeat(a);
  const [entry] = harness.heartbeat(b).partitionsByUserEndpoint ?? [];
  assert.equal(entry?.activePartitions.flatMap(({ partitions }) => partitions).length, 4);
});

test('a commit with an older epoch is accepted only for tasks that the member has owned since', () => {
  const [harness, a, b] = [new StreamsHarness(), thread('a'), thread('b')];
  harness.stabilize(a, b);
  const [kept = '', moved = ''] = [a, b].map(({ owned }) => [...owned.active][0]);
  const commit = (task: string, epoch: number): ErrorCode => {
    const { subtopologyId, partition } = parseTaskId(task);
    return harness.commitOffset('a', epoch, subtopologyId === '0' ? 'input' : 'repartition', partition);
  };
  assert.deepEqual([commit(kept, 2), commit(moved, 2)], [ErrorCode.NONE, ErrorCode.STALE_MEMBER_EPOCH]);
  harness.heartbeat(b, { memberEpoch: -1 });
  harness.heartbeat(a);
  harness.restart();
  assert.deepEqual([commit(kept, 2), commit(moved, 4)], [ErrorCode.NONE, ErrorCode.NONE]);
  for (const errorCode of [
    commit(moved, 3),
    commit(kept, 1),
    commit(kept, 5),
    harness.commitOffset('a', 3, 'x', 0),
  ])
    assert.equal(errorCode, ErrorCode.STALE_MEMBER_EPOCH);
});

test('offsets of input topics expire only once the group is empty, and then the group does too', () => {
  const [harness, a] = [new StreamsHarness({ 'group.streams.session.timeout.ms': 2 ** 30 }), thread('a')];
  harness.heartbeat(a);
  for (const topic of ['input', 'other']) harness.commitOffset('a', a.memberEpoch, topic, 0);
  const { offsets, groups } = harness.shard.coordinator.state;
  harness.wallOffsetMs += TEST_CONFIG.offsetsRetentionMs;
  harness.advance(TEST_CONFIG.offsetsRetentionCheckIntervalMs + 1_000);
  assert.equal(offsets.size, 1);
  harness.heartbeat(a, { memberEpoch: -1 });
  harness.advance(TEST_CONFIG.offsetsRetentionCheckIntervalMs);
  assert.deepEqual([offsets.size, groups.size], [0, 0]);
});

test('a member replaces a simple group, and the tombstone of a broker that skipped the records is ignored', () => {
  const [harness, a] = [new StreamsHarness(), thread('a')];
  harness.commitOffset('', -1, 'input', 0);
  harness.heartbeat(a);
  append(harness, groupMetadataTombstone('g'));
  harness.restart();
  assert.equal(harness.shard.coordinator.state.offsets.size, 1);
  assert.equal(harness.heartbeat(a).memberEpoch, 2);
});

test('a classic tombstone does not delete a share group either, and a streams member cannot join it', () => {
  const harness = new StreamsHarness();
  append(harness, shareGroupRecord('g', 2, 0n));
  append(harness, groupMetadataTombstone('g'));
  assert.equal(harness.send(thread('a')), ErrorCode.GROUP_ID_NOT_FOUND);
});

test('a group recovers from the assignment epoch of an abandoned group with the same id', () => {
  const [harness, a, b] = [new StreamsHarness(), thread('a'), thread('b')];
  harness.heartbeat(a);
  append(harness, targetEpochRecord('g', 50, 0));
  harness.stabilize(a, b);
  assert.deepEqual([b.owned.active.size, harness.group.groupEpoch], [4, 52]);
});

test('the description epochs that Kafka wrote survive rebalances', () => {
  const [harness, a, b] = [new StreamsHarness(), thread('a'), thread('b')];
  harness.heartbeat(a);
  const epochs = { storedDescriptionTopologyEpoch: 0, failedDescriptionTopologyEpoch: 7 };
  append(harness, groupRecord('g', { ...harness.group.data.metadata, ...epochs }));
  harness.heartbeat(b);
  harness.heartbeat(a, { memberEpoch: -1 });
  harness.restart();
  assert.partialDeepStrictEqual(harness.group.data.metadata, { epoch: 4, ...epochs });
});

test('a member in a state from a newer version must rejoin', () => {
  const [harness, a] = [new StreamsHarness(), thread('a')];
  harness.heartbeat(a);
  append(
    harness,
    currentAssignmentRecord('g', { ...(harness.group.members.get('a') ?? assert.fail()), state: 9 }),
  );
  assert.equal(harness.send(a), ErrorCode.FENCED_MEMBER_EPOCH);
  a.reset();
  harness.stabilize(a);
});

test('a failed first write leaves nothing behind', () => {
  const harness = new StreamsHarness({ 'group.streams.initial.rebalance.delay.ms': 3_000 });
  harness.appendMode = 'fail';
  assert.equal(harness.send(thread('a', { taskOffsets: [] })), ErrorCode.NOT_ENOUGH_REPLICAS);
  const { state, streams } = harness.shard.coordinator;
  assert.deepEqual([state.groups.size, streams.transient.size], [0, 0]);
});

test('a source topic that a subtopology repeats is listed once for an endpoint', () => {
  const topology = topologyOf({ sourceTopics: ['input', 'small', 'input'] });
  const [harness, a] = [
    new StreamsHarness(),
    thread('a', { topology, userEndpoint: { host: 'h', port: 80 } }),
  ];
  harness.metadata = metadataOf({ input: 3, small: 2 });
  assert.deepEqual(harness.heartbeat(a).partitionsByUserEndpoint?.[0]?.activePartitions, [
    { topic: 'input', partitions: [0, 1, 2] },
    { topic: 'small', partitions: [0, 1] },
  ]);
});

test('the endpoint of a removed member is withdrawn even if no task moves', () => {
  const topology = topologyOf({
    sourceTopics: ['input'],
    stateChangelogTopics: [internalTopic('changelog')],
  });
  const serving = (host: string) => thread(host, { topology, userEndpoint: { host, port: 80 } });
  const [harness, a, b] = [new StreamsHarness(WITH_STANDBYS), serving('a'), serving('b')];
  harness.metadata = metadataOf({ input: 1, changelog: 1 });
  harness.stabilize(a, b);
  assert.equal(b.owned.standby.size, 1);
  harness.heartbeat(b, { memberEpoch: -1 });
  const hosts = harness.heartbeat(a).partitionsByUserEndpoint?.map(({ userEndpoint }) => userEndpoint.host);
  assert.deepEqual(hosts, ['a']);
});

test('the only member of a group keeps its task offsets and the initial delay across a static restart', () => {
  const harness = new StreamsHarness({ 'group.streams.initial.rebalance.delay.ms': 3_000 });
  const taskOffsets = [{ subtopologyId: '1', partition: 0, offset: 7n }];
  const [a, successor] = [thread('a', { instanceId: 'i' }), thread('b', { instanceId: 'i', taskOffsets })];
  harness.heartbeat(a);
  harness.heartbeat(a, { memberEpoch: -2 });
  harness.heartbeat(successor);
  assert.deepEqual(harness.shard.coordinator.streams.describe('g').members[0]?.taskOffsets, taskOffsets);
  assert.deepEqual(statusCodes(harness.heartbeat(successor)), [StatusCode.ASSIGNMENT_DELAYED]);
});

test('a shutdown request ends once every static member has left', () => {
  const start = (suffix: number) =>
    ['a', 'b'].map((instanceId) => thread(`${instanceId}${suffix}`, { instanceId }));
  const [harness, members] = [new StreamsHarness(), start(1)];
  harness.stabilize(...members);
  for (const member of members) {
    const response = harness.heartbeat(member, { shutdownApplication: member === members[0] });
    assert.deepEqual(statusCodes(response), [StatusCode.SHUTDOWN_APPLICATION]);
    harness.heartbeat(member, { memberEpoch: -2 });
  }
  for (const member of start(2)) assert.deepEqual(harness.heartbeat(member).status, []);
});

test('a group with the maximum number of tasks rebalances, and tracks their owners by block', () => {
  const harness = new StreamsHarness();
  const taskCount = 50_000;
  harness.metadata = metadataOf({ input: taskCount / 50 });
  const topology = topologyOf(...Array.from({ length: 50 }, () => ({ sourceTopics: ['input'] })));
  const [a, b] = [thread('a', { topology }), thread('b', { topology })];
  harness.heartbeat(a);
  harness.advance(1_000);
  harness.heartbeat(a);
  assert.equal(a.owned.active.size, taskCount);
  assert.ok(harness.group.data.taskOwners.size < taskCount / 30);
  harness.heartbeat(b);
  harness.advance(1_000);
  for (const member of [a, b]) harness.heartbeat(member);
  assert.deepEqual([a.owned.active.size, b.owned.active.size], [taskCount / 2, 0]);
  for (const member of [a, b]) harness.heartbeat(member);
  assert.equal(b.owned.active.size, taskCount / 2);
  assert.equal(a.owned.active.union(b.owned.active).size, taskCount);
});

test('a static member that returns under the same member id starts without task offsets', () => {
  const harness = new StreamsHarness();
  const a = thread('a', { instanceId: 'i' });
  harness.heartbeat(a, { taskOffsets: [{ subtopologyId: '1', partition: 0, offset: 7n }] });
  harness.heartbeat(a, { memberEpoch: -2 });
  harness.heartbeat(a);
  assert.deepEqual(harness.shard.coordinator.streams.describe('g').members[0]?.taskOffsets, []);
});

test('a topology with too many input partitions is rejected', () => {
  const harness = new StreamsHarness();
  const sourceTopics = Array.from({ length: 21 }, (_, i) => `t${i}`);
  harness.metadata = metadataOf(Object.fromEntries(sourceTopics.map((name) => [name, 125])));
  const topology = topologyOf(...Array.from({ length: 400 }, () => ({ sourceTopics })));
  assert.equal(harness.send(thread('a', { topology })), ErrorCode.STREAMS_INVALID_TOPOLOGY);
});

test('a reversed chain of repartition topics takes a linear number of lookups', (t) => {
  const length = 100;
  const links = Array.from({ length }, (_, i) => ({
    repartitionSourceTopics: [internalTopic(`r${i + 1}`)],
    repartitionSinkTopics: [`r${i}`],
  }));
  const chain = topologyOf(...links, { sourceTopics: ['input'], repartitionSinkTopics: [`r${length}`] });
  const harness = new StreamsHarness();
  const lookups = t.mock.method(PartitionCounts.prototype, 'expected');
  assert.deepEqual(statusCodes(harness.heartbeat(thread('a', { topology: chain }))), [
    StatusCode.MISSING_INTERNAL_TOPICS,
  ]);
  assert.ok(lookups.mock.callCount() < 20 * length);
});
