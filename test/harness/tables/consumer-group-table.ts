import {
  CONSUMER_GROUP_DESCRIBE,
  DELETE_GROUPS,
  HEARTBEAT,
  JOIN_GROUP,
  LEAVE_GROUP,
  OFFSET_COMMIT,
  OFFSET_DELETE,
  OFFSET_FETCH,
  SYNC_GROUP,
} from '../../../src/client/group-apis.ts';
import { defineCall } from '../../../src/client/apis.ts';
import { codecOf } from '../../../src/protocol/codec.ts';
import type { ConsumerGroupDescribeResponse } from '../../../src/protocol/messages/consumer-group-describe.ts';
import {
  ConsumerGroupHeartbeatRequest,
  ConsumerGroupHeartbeatResponse,
} from '../../../src/protocol/messages/consumer-group-heartbeat.ts';
import { ConsumerProtocolAssignment } from '../../../src/protocol/messages/consumer-protocol-assignment.ts';
import { ConsumerProtocolSubscription } from '../../../src/protocol/messages/consumer-protocol-subscription.ts';
import type { RawConnection } from '../clients/raw-connection.ts';
import {
  type AnyCall,
  type Fields,
  type ProbeRequest,
  TableGroup,
  TableMember,
  formatResponse,
} from './table-member.ts';

const CONSUMER_GROUP_HEARTBEAT = defineCall(ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse);

/** Partition counts of the required topics. 60 divides evenly among one to six members. */
export const CONSUMER_TABLE_TOPICS = { subscribed: 60, other: 60 } as const;
const ALL_PARTITIONS = Array.from({ length: CONSUMER_TABLE_TOPICS.subscribed }, (_, i) => i);
/** Matches a broker-generated member ID. */
const GENERATED_MEMBER_ID = /"[\w-]{22}"/g;
const UNKNOWN_TOPIC_ID = 'AAAAAAAAAAAAAAAAAAAABg';
const TIMEOUT_MS = 600_000;
const MAX_ROUNDS = 20;
/** The member epoch with which a member leaves the group. */
const LEAVE_EPOCH = -1;
/** The member epoch with which a static member leaves temporarily and keeps its assignment. */
const STATIC_LEAVE_EPOCH = -2;

/**
 * The group's state when the request arrives. The members are A, B and S (static).
 *
 * - none: the group does not exist
 * - simple: a standalone consumer has committed offsets under the group ID
 * - Empty: A joined and left
 * - classic: a classic consumer group with member C
 * - connect: a classic group with protocol type `connect` and member C
 * - mixed: A has joined C's classic group, and C has yet to revoke partitions
 * - Reconciling: N has joined and the others have not sent a heartbeat since
 * - away: S has left temporarily
 * - Stable: all members own their target assignments
 */
export const CONSUMER_TABLE_STATES = [
  'none',
  'simple',
  'Empty',
  'classic',
  'connect',
  'mixed',
  'Reconciling',
  'away',
  'Stable',
] as const;
export type ConsumerTableState = (typeof CONSUMER_TABLE_STATES)[number];

/** A member that uses the consumer protocol (KIP-848). */
class ConsumerMember extends TableMember {
  epoch = 0;
  owned: readonly Fields[] = [];
}

class ConsumerTableGroup extends TableGroup<ConsumerMember> {
  readonly #topicIds: ReadonlyMap<string, string>;

  constructor(port: number, topicIds: ReadonlyMap<string, string>, groupId: string) {
    super(port, groupId);
    this.#topicIds = topicIds;
  }

  protected newMember(name: string, instanceId: string | null, connection: RawConnection): ConsumerMember {
    const member = new ConsumerMember(name, instanceId, connection);
    member.memberId = `${name} of ${this.groupId}`;
    return member;
  }

  /** Returns the ID of the named member, or a placeholder ID if the member has not connected. */
  idOf(name: string): string {
    return this.members.get(name)?.memberId ?? `${name} is unknown`;
  }

  epochOf(name: string): number {
    return this.members.get(name)?.epoch ?? 1;
  }

  ownedBy(name: string): readonly Fields[] {
    return this.members.get(name)?.owned ?? [];
  }

  /** Returns a heartbeat for member `name` that reports no changes. */
  heartbeatBody(name: string, fields: Fields = {}): Fields {
    return {
      groupId: this.groupId,
      memberId: this.idOf(name),
      memberEpoch: this.epochOf(name),
      instanceId: this.members.get(name)?.instanceId ?? null,
      ...fields,
    };
  }

  joinBody(name: string, fields: Fields = {}): Fields {
    return this.heartbeatBody(name, {
      memberEpoch: 0,
      rebalanceTimeoutMs: TIMEOUT_MS,
      subscribedTopicNames: ['subscribed'],
      topicPartitions: [],
      ...fields,
    });
  }

  async #heartbeat(member: ConsumerMember, body: Fields): Promise<void> {
    const response = (await member.request(
      CONSUMER_GROUP_HEARTBEAT,
      1,
      body,
    )) as ConsumerGroupHeartbeatResponse | null;
    if (response?.errorCode !== 0)
      throw new Error(`heartbeat of ${member.name} was rejected: ${JSON.stringify(response)}`);
    member.epoch = response.memberEpoch;
    if (response.assignment !== null) member.owned = response.assignment.topicPartitions;
  }

  async #join(name: string, instanceId: string | null = null): Promise<void> {
    const member = await this.member(name, instanceId);
    await this.#heartbeat(member, this.joinBody(name));
  }

  async #waitUntilStable(): Promise<void> {
    for (let round = 0; round < MAX_ROUNDS; round++) {
      for (const member of this.members.values()) {
        if (member.epoch > 0)
          await this.#heartbeat(member, this.heartbeatBody(member.name, { topicPartitions: member.owned }));
      }
      if ((await this.describe()).includes('"groupState":"Stable"')) return;
    }
    throw new Error(`${this.groupId} did not become stable: ${await this.describe()}`);
  }

  async driveTo(state: ConsumerTableState): Promise<void> {
    if (state === 'none') return;
    if (state === 'simple') {
      const standalone = await this.member('someone');
      await standalone.request(OFFSET_COMMIT, 9, this.commitBody(-1, ''));
      return;
    }
    if (state === 'classic' || state === 'connect' || state === 'mixed')
      await this.#joinClassic(state === 'connect');
    if (state === 'classic' || state === 'connect') return;
    await this.#join('A');
    if (state === 'mixed') return;
    if (state === 'Empty') {
      await (await this.member('A')).request(
        CONSUMER_GROUP_HEARTBEAT,
        1,
        this.heartbeatBody('A', { memberEpoch: LEAVE_EPOCH }),
      );
      return;
    }
    await this.#join('B');
    await this.#join('S', 's');
    await this.#waitUntilStable();
    if (state === 'Reconciling') await this.#join('N');
    if (state === 'away') {
      await (await this.member('S')).request(
        CONSUMER_GROUP_HEARTBEAT,
        1,
        this.heartbeatBody('S', { memberEpoch: STATIC_LEAVE_EPOCH }),
      );
    }
  }

  async #joinClassic(isConnect: boolean): Promise<void> {
    const member = await this.member('C');
    const type = isConnect ? 'connect' : 'consumer';
    const joined = await member.request(JOIN_GROUP, 3, this.classicBody({ protocolType: type }));
    member.memberId = joined?.['memberId'] as string;
    member.epoch = joined?.['generationId'] as number;
    const { memberId } = member;
    const assignments = [{ memberId, assignment: isConnect ? Buffer.from('own') : fullAssignment() }];
    await member.request(SYNC_GROUP, 3, { ...this.classicMemberBody('C'), assignments });
  }

  /**
   * Returns a JoinGroup request of the classic protocol.
   * @param owned the partitions that the member claims to own.
   */
  classicBody(fields: Fields = {}, owned: readonly number[] = []): Fields {
    const ownedPartitions = owned.length === 0 ? [] : [{ topic: 'subscribed', partitions: owned }];
    const subscription = { topics: ['subscribed'], userData: null, ownedPartitions };
    // Reserve two bytes for the version prefix.
    const metadata = codecOf(ConsumerProtocolSubscription, 1).encode(subscription, 2);
    metadata.writeInt16BE(1, 0);
    return {
      groupId: this.groupId,
      sessionTimeoutMs: TIMEOUT_MS,
      rebalanceTimeoutMs: TIMEOUT_MS,
      memberId: '',
      protocolType: 'consumer',
      protocols: [{ name: 'range', metadata }],
      ...fields,
    };
  }

  /** Returns the fields that identify a classic member in most requests. */
  classicMemberBody(name: string): Fields {
    return { groupId: this.groupId, generationId: this.epochOf(name), memberId: this.idOf(name) };
  }

  commitBody(epoch: number, memberId: string, fields: Fields = {}): Fields {
    const partitions = [{ partitionIndex: 0, committedOffset: 7, committedMetadata: '' }];
    const topics = ['subscribed', 'other'].map((name) => ({ name, partitions }));
    return { groupId: this.groupId, generationIdOrMemberEpoch: epoch, memberId, topics, ...fields };
  }

  /** Returns an OffsetCommit that names the topic by ID. The topic need not exist. */
  commitByIdBody(topic: string): Fields {
    const partitions = [{ partitionIndex: 0, committedOffset: 8, committedMetadata: '' }];
    const topics = [{ topicId: this.topicIdOf(topic), partitions }];
    return this.commitBody(this.epochOf('A'), this.idOf('A'), { topics });
  }

  topicIdOf(topic: string): string {
    return this.#topicIds.get(topic) ?? UNKNOWN_TOPIC_ID;
  }

  /** Returns the normalized description of the group and its members. */
  async describe(): Promise<string> {
    const observer = await this.member('watcher');
    const response = await observer.request(CONSUMER_GROUP_DESCRIBE, 1, { groupIds: [this.groupId] });
    // Like Kafka 4.4, and unlike 4.2, Odradek includes partitions that await revocation, which only a member
    // with an old epoch can have. `group-sequences.test.ts` compares those assignments with Kafka 4.4.
    const groups = (response['groups'] as ConsumerGroupDescribeResponse['groups']).map((group) => ({
      ...group,
      members: group.members.map((member) =>
        member.memberEpoch > 0 && member.memberEpoch < group.assignmentEpoch
          ? { ...member, assignment: null }
          : member,
      ),
    }));
    return this.normalize({ groups });
  }

  /**
   * Like `formatResponse`, but also replaces topic IDs with names and sorts lists. Partition lists are
   * replaced with their length, because which partitions a member gets depends on the order of the IDs.
   */
  normalize(response: Fields | null): string {
    let text = formatResponse(response, this.groupId, [...this.members.values()]);
    for (const [name, topicId] of this.#topicIds) text = text.replaceAll(topicId, name);
    // Like Kafka 4.4, and unlike 4.2, Odradek advances the assignment epoch when the last member leaves.
    text = text.replace(/("Empty","groupEpoch":\d+),"assignmentEpoch":\d+/, '$1');
    return JSON.stringify(
      JSON.parse(text.replaceAll(GENERATED_MEMBER_ID, '"a new id"')),
      (_, value: unknown) => (Array.isArray(value) ? normalizeList(value) : value),
    );
  }
}

/** Returns a classic assignment of all partitions of the topic. */
function fullAssignment(): Buffer {
  const assignedPartitions = [{ topic: 'subscribed', partitions: ALL_PARTITIONS }];
  const assignment = codecOf(ConsumerProtocolAssignment, 1).encode({ assignedPartitions, userData: null }, 2);
  assignment.writeInt16BE(1, 0);
  return assignment;
}

/** Sorts a list, or replaces a list of partition numbers with its length. */
function normalizeList(list: readonly unknown[]): unknown {
  if (list.length > 0 && list.every((item) => typeof item === 'number')) return list.length;
  return list
    .map((item) => JSON.stringify(item))
    .sort()
    .map((text) => JSON.parse(text) as unknown);
}

/** Builds the request under test: sender, API, version and body. Sender X is never a member. */
type Probe = (group: ConsumerTableGroup) => ProbeRequest;

function heartbeat(
  name: string,
  fields: (group: ConsumerTableGroup) => Fields = () => ({}),
  version = 1,
): Probe {
  return (group) => [name, CONSUMER_GROUP_HEARTBEAT, version, group.heartbeatBody(name, fields(group))];
}

function join(name: string, fields: Fields = {}, version = 1): Probe {
  return (group) => [name, CONSUMER_GROUP_HEARTBEAT, version, group.joinBody(name, fields)];
}

const request = (call: AnyCall, version: number, body: (group: ConsumerTableGroup) => Fields): Probe => {
  return (group) => ['X', call, version, body(group)];
};

/** The requests that are sent to a consumer group in each state. */
export const CONSUMER_TABLE_PROBES: Readonly<Record<string, Probe>> = {
  'join: new': join('X'),
  'join: no member ID': join('X', { memberId: '' }),
  'join: no rebalance timeout': join('X', { rebalanceTimeoutMs: -1 }),
  'join: null subscription': join('X', { subscribedTopicNames: null }),
  'join: null owned partitions': join('X', { topicPartitions: null }),
  'join: empty subscription': join('X', { subscribedTopicNames: [] }),
  'join: unknown topic': join('X', { subscribedTopicNames: ['nowhere'] }),
  'join: different topics': join('X', { subscribedTopicNames: ['other', 'subscribed'] }),
  'join: no group ID': join('X', { groupId: '' }),
  'join: empty instance ID': join('X', { instanceId: '' }),
  'join: empty rack': join('X', { rackId: '' }),
  'join: known assignor': join('X', { serverAssignor: 'range' }),
  'join: unknown assignor': join('X', { serverAssignor: 'sticky' }),
  'join: invalid regex': join('X', { subscribedTopicNames: null, subscribedTopicRegex: '(' }),
  'join: static': join('X', { instanceId: 'x' }),
  'join: instance ID of an existing static member': join('X', { instanceId: 's' }),
  'join: static member rejoins': join('S'),
  'join: member rejoins': join('A'),
  'join: invalid epoch': join('X', { memberEpoch: -3 }),
  'heartbeat: member': heartbeat('A'),
  'heartbeat: member, reports owned partitions': heartbeat('A', (group) => ({
    topicPartitions: group.ownedBy('A'),
  })),
  'heartbeat: member, owns nothing': heartbeat('A', () => ({ topicPartitions: [] })),
  'heartbeat: member, full request': heartbeat('A', (group) => ({
    rebalanceTimeoutMs: TIMEOUT_MS,
    subscribedTopicNames: ['subscribed'],
    topicPartitions: group.ownedBy('A'),
  })),
  'heartbeat: member, different topics': heartbeat('A', () => ({ subscribedTopicNames: ['other'] })),
  'heartbeat: static member': heartbeat('S'),
  'heartbeat: static member without an instance ID': heartbeat('S', () => ({ instanceId: null })),
  'heartbeat: unknown instance ID': heartbeat('A', () => ({ instanceId: 'x' })),
  'heartbeat: wrong instance ID': heartbeat('A', () => ({ instanceId: 's' })),
  'heartbeat: previous epoch': heartbeat('A', (group) => ({ memberEpoch: group.epochOf('A') - 1 })),
  'heartbeat: previous epoch, reports owned partitions': heartbeat('A', (group) => ({
    memberEpoch: group.epochOf('A') - 1,
    topicPartitions: group.ownedBy('A'),
  })),
  'heartbeat: future epoch': heartbeat('A', (group) => ({ memberEpoch: group.epochOf('A') + 1 })),
  'heartbeat: unknown member ID': heartbeat('X'),
  'leave: member': heartbeat('A', () => ({ memberEpoch: LEAVE_EPOCH })),
  'leave: static member': heartbeat('S', () => ({ memberEpoch: LEAVE_EPOCH })),
  'leave: static member, temporarily': heartbeat('S', () => ({ memberEpoch: STATIC_LEAVE_EPOCH })),
  'leave: dynamic member, temporarily': heartbeat('A', () => ({ memberEpoch: STATIC_LEAVE_EPOCH })),
  'leave: wrong instance ID': heartbeat('A', () => ({ memberEpoch: LEAVE_EPOCH, instanceId: 's' })),
  'leave: unknown member ID': heartbeat('X', () => ({ memberEpoch: LEAVE_EPOCH })),
  'commit: member': request(OFFSET_COMMIT, 9, (group) =>
    group.commitBody(group.epochOf('A'), group.idOf('A')),
  ),
  'commit: member, version 8': request(OFFSET_COMMIT, 8, (group) =>
    group.commitBody(group.epochOf('A'), group.idOf('A')),
  ),
  'commit: previous epoch': request(OFFSET_COMMIT, 9, (group) =>
    group.commitBody(group.epochOf('A') - 1, group.idOf('A')),
  ),
  'commit: unknown member ID': request(OFFSET_COMMIT, 9, (group) => group.commitBody(1, 'nobody')),
  'commit: standalone consumer': request(OFFSET_COMMIT, 9, (group) => group.commitBody(-1, '')),
  'commit: by topic ID': request(OFFSET_COMMIT, 10, (group) => group.commitByIdBody('other')),
  'commit: unknown topic ID': request(OFFSET_COMMIT, 10, (group) => group.commitByIdBody('nowhere')),
  'offsets: by topic ID': request(OFFSET_FETCH, 10, (group) => ({
    groups: [
      {
        groupId: group.groupId,
        topics: ['subscribed', 'nowhere'].map((name) => ({
          topicId: group.topicIdOf(name),
          partitionIndexes: [0],
        })),
      },
    ],
  })),
  'offsets: all, version 10': request(OFFSET_FETCH, 10, ({ groupId }) => ({
    groups: [{ groupId, topics: null }],
  })),
  'offsets: member': request(OFFSET_FETCH, 9, (group) => ({
    groups: [
      { groupId: group.groupId, topics: null, memberId: group.idOf('A'), memberEpoch: group.epochOf('A') },
    ],
  })),
  'offsets: previous epoch': request(OFFSET_FETCH, 9, (group) => ({
    groups: [
      {
        groupId: group.groupId,
        topics: null,
        memberId: group.idOf('A'),
        memberEpoch: group.epochOf('A') - 1,
      },
    ],
  })),
  'offsets: unknown member ID': request(OFFSET_FETCH, 9, ({ groupId }) => ({
    groups: [{ groupId, topics: null, memberId: 'nobody', memberEpoch: 1 }],
  })),
  'offsets: standalone consumer': request(OFFSET_FETCH, 9, ({ groupId }) => ({
    groups: [{ groupId, topics: null }],
  })),
  'delete offsets': request(OFFSET_DELETE, 0, ({ groupId }) => ({
    groupId,
    topics: ['subscribed', 'other'].map((name) => ({ name, partitions: [{ partitionIndex: 0 }] })),
  })),
  'delete the group': request(DELETE_GROUPS, 2, ({ groupId }) => ({ groupsNames: [groupId] })),
  'classic join': request(JOIN_GROUP, 3, (group) => group.classicBody()),
  'classic join, version 9': request(JOIN_GROUP, 9, (group) => group.classicBody()),
  'classic join, different protocol type': request(JOIN_GROUP, 3, (group) =>
    group.classicBody({ protocolType: 'connect' }),
  ),
  'classic join, instance ID of an existing static member': request(JOIN_GROUP, 5, (group) =>
    group.classicBody({ groupInstanceId: 's' }),
  ),
  'classic member: join, revokes no partitions': request(JOIN_GROUP, 5, (group) =>
    group.classicBody({ memberId: group.idOf('C') }, ALL_PARTITIONS),
  ),
  'classic member: join, owns nothing': request(JOIN_GROUP, 5, (group) =>
    group.classicBody({ memberId: group.idOf('C') }),
  ),
  'classic member: join, revokes half of its partitions': request(JOIN_GROUP, 5, (group) =>
    group.classicBody({ memberId: group.idOf('C') }, ALL_PARTITIONS.slice(0, ALL_PARTITIONS.length / 2)),
  ),
  'classic member: join, no protocol in common': request(JOIN_GROUP, 5, (group) =>
    group.classicBody({
      memberId: group.idOf('C'),
      protocols: [{ name: 'own', metadata: Buffer.alloc(0) }],
    }),
  ),
  'classic member: sync': request(SYNC_GROUP, 3, (group) => ({
    ...group.classicMemberBody('C'),
    assignments: [],
  })),
  'classic member: heartbeat': request(HEARTBEAT, 4, (group) => group.classicMemberBody('C')),
  'classic member: heartbeat, older generation': request(HEARTBEAT, 4, (group) => ({
    ...group.classicMemberBody('C'),
    generationId: 0,
  })),
  'classic member: leave': request(LEAVE_GROUP, 5, (group) => ({
    groupId: group.groupId,
    members: [{ memberId: group.idOf('C') }],
  })),
  'classic member: commit': request(OFFSET_COMMIT, 8, (group) =>
    group.commitBody(group.epochOf('C'), group.idOf('C')),
  ),
  'classic member: heartbeat with the consumer protocol': heartbeat('C'),
  'classic member: join with the consumer protocol': join('C'),
  'consumer member: classic sync': request(SYNC_GROUP, 3, (group) => ({
    groupId: group.groupId,
    generationId: group.epochOf('A'),
    memberId: group.idOf('A'),
    assignments: [],
  })),
  'consumer member: classic heartbeat': request(HEARTBEAT, 4, (group) => ({
    groupId: group.groupId,
    generationId: group.epochOf('A'),
    memberId: group.idOf('A'),
  })),
  'consumer member: classic leave': request(LEAVE_GROUP, 5, (group) => ({
    groupId: group.groupId,
    members: [{ memberId: group.idOf('A') }, { memberId: '', groupInstanceId: 's' }],
  })),
};

/** Drives a new group to `state`, sends one request, and describes the response and the resulting group. */
export async function consumerTableEntry(
  broker: { readonly port: number; readonly topicIds: ReadonlyMap<string, string> },
  state: ConsumerTableState,
  name: string,
): Promise<string> {
  const group = new ConsumerTableGroup(broker.port, broker.topicIds, `${state} ${name}`);
  try {
    await group.driveTo(state);
    const response = await group.probe((CONSUMER_TABLE_PROBES[name] as Probe)(group));
    return `${group.normalize(response)} → ${await group.describe()}`;
  } finally {
    group.close();
  }
}
