import {
  DELETE_GROUPS,
  DESCRIBE_GROUPS,
  HEARTBEAT,
  JOIN_GROUP,
  LEAVE_GROUP,
  OFFSET_COMMIT,
  OFFSET_DELETE,
  OFFSET_FETCH,
  SYNC_GROUP,
} from '../../../src/client/group-apis.ts';
import { codecOf } from '../../../src/protocol/codec.ts';
import { ConsumerProtocolSubscription } from '../../../src/protocol/messages/consumer-protocol-subscription.ts';
import type { DescribeGroupsResponse } from '../../../src/protocol/messages/describe-groups.ts';
import type { RawConnection } from '../clients/raw-connection.ts';
import { type Fields, type ProbeRequest, TableGroup, TableMember, formatResponse } from './table-member.ts';
import { eventually } from '../wait.ts';

/** Topics that the table requires. The groups subscribe to the first topic only. */
export const TABLE_TOPICS = ['subscribed', 'other'] as const;
/** Broker settings that the table requires. */
export const TABLE_SETTINGS = {
  'group.initial.rebalance.delay.ms': '0',
  'group.max.size': '5',
  'offsets.topic.num.partitions': '1',
  // Sessions must not expire during a case.
  'group.consumer.session.timeout.ms': '600000',
  'group.consumer.max.session.timeout.ms': '600000',
} as const;

/** Also used as the rebalance timeout. Neither may expire during a case. */
const SESSION_TIMEOUT_MS = 600_000;
/**
 * The group's state when the request arrives. Members A (the leader), B and S (static) each joined in a
 * separate generation.
 *
 * - none: the group does not exist
 * - simple: a standalone consumer has committed offsets under the group ID
 * - Empty: A joined and left
 * - PreparingRebalance: a fourth member has joined and the others have not rejoined
 * - CompletingRebalance: all members have joined and none has synced
 * - Stable: all members have their assignments
 * - pending: Stable, and P has received a member ID but has not joined with it
 */
export const TABLE_STATES = [
  'none',
  'simple',
  'Empty',
  'PreparingRebalance',
  'CompletingRebalance',
  'Stable',
  'pending',
] as const;
export type TableState = (typeof TABLE_STATES)[number];

class ClassicTableGroup extends TableGroup<TableMember> {
  #generation = 0;

  protected newMember(name: string, instanceId: string | null, connection: RawConnection): TableMember {
    return new TableMember(name, instanceId, connection);
  }

  get generation(): number {
    return this.#generation;
  }

  /** Returns the ID of the named member, or a placeholder ID that the broker does not know. */
  idOf(name: string): string {
    return this.members.get(name)?.memberId || `${name} is unknown`;
  }

  joinBody(fields: Fields): Fields {
    return {
      groupId: this.groupId,
      sessionTimeoutMs: SESSION_TIMEOUT_MS,
      rebalanceTimeoutMs: SESSION_TIMEOUT_MS,
      memberId: '',
      groupInstanceId: null,
      protocolType: 'consumer',
      protocols: protocols('range', 'sticky'),
      ...fields,
    };
  }

  async #join(member: TableMember): Promise<void> {
    const { name, memberId, instanceId } = member;
    const body = this.joinBody({ memberId, groupInstanceId: instanceId });
    // Version 3 joins without a MEMBER_ID_REQUIRED round trip. Static members need version 5.
    const response = await member.request(JOIN_GROUP, instanceId === null ? 3 : 5, body);
    if (response?.['errorCode'] !== 0) throw new Error(`${name} cannot join: ${JSON.stringify(response)}`);
    member.memberId = response['memberId'] as string;
    this.#generation = response['generationId'] as number;
  }

  /** Adds a member and makes the existing members rejoin. */
  async #addMember(name: string, instanceId: string | null = null): Promise<void> {
    const existing = [...this.members.values()].filter(({ memberId }) => memberId !== '');
    const newMemberJoin = this.#join(await this.member(name, instanceId));
    if (existing.length > 0) await this.#waitForState('PreparingRebalance');
    await Promise.all([newMemberJoin, ...existing.map((member) => this.#join(member))]);
  }

  async #waitForState(state: string): Promise<void> {
    const isInState = async (): Promise<boolean> => (await this.describe()).state === state;
    await eventually(`${this.groupId} is ${state}`, isInState, { timeoutMs: 20_000, intervalMs: 20 });
  }

  async driveTo(state: TableState): Promise<void> {
    if (state === 'none') return;
    const a = await this.member('A');
    if (state === 'simple') {
      await a.request(OFFSET_COMMIT, 9, this.commitBody(-1, ''));
      return;
    }
    if (state === 'Empty') {
      await this.#addMember('A');
      await a.request(LEAVE_GROUP, 5, this.leaveBody([{ memberId: a.memberId }]));
      return;
    }
    await this.#addMember('A');
    await this.#addMember('B');
    await this.#addMember('S', 's');
    if (state === 'CompletingRebalance') return;
    const assignments = [...this.members.values()]
      .filter(({ memberId }) => memberId !== '')
      .map(({ name, memberId }) => ({
        memberId,
        assignment: Buffer.from(name),
      }));
    for (const member of this.members.values()) {
      if (member.memberId === '') continue;
      const sentAssignments = member === a ? assignments : [];
      const response = await member.request(
        SYNC_GROUP,
        5,
        this.syncBody(member.name, { assignments: sentAssignments }),
      );
      if (response?.['errorCode'] !== 0)
        throw new Error(`${member.name} cannot sync: ${JSON.stringify(response)}`);
    }
    if (state === 'Stable') return;
    const newcomer = await this.member(state === 'pending' ? 'P' : 'N');
    // Version 9 only returns a member ID, whereas version 3 joins immediately and starts a rebalance.
    const response = newcomer.request(JOIN_GROUP, state === 'pending' ? 9 : 3, this.joinBody({}));
    if (state === 'pending') newcomer.memberId = (await response)?.['memberId'] as string;
    else {
      // The JoinGroup stays pending for the rest of the case.
      response.catch(() => undefined);
      await this.#waitForState('PreparingRebalance');
    }
  }

  syncBody(name: string, fields: Fields = {}): Fields {
    return {
      groupId: this.groupId,
      generationId: this.#generation,
      memberId: this.idOf(name),
      groupInstanceId: this.members.get(name)?.instanceId ?? null,
      protocolType: 'consumer',
      protocolName: 'range',
      assignments: [],
      ...fields,
    };
  }

  leaveBody(members: readonly Fields[]): Fields {
    return { groupId: this.groupId, members };
  }

  commitBody(generation: number, memberId: string, fields: Fields = {}): Fields {
    const partitions = [{ partitionIndex: 0, committedOffset: 7, committedMetadata: '' }];
    return {
      groupId: this.groupId,
      generationIdOrMemberEpoch: generation,
      memberId,
      topics: TABLE_TOPICS.map((name) => ({ name, partitions })),
      ...fields,
    };
  }

  async describe(): Promise<{ readonly state: string; readonly members: string }> {
    const observer = await this.member('watcher');
    const response = await observer.request(DESCRIBE_GROUPS, 6, { groups: [this.groupId] });
    const [group] = (response?.['groups'] ?? []) as DescribedGroup[];
    const members = group?.members.map(({ clientId, groupInstanceId }) => `${clientId}/${groupInstanceId}`);
    return { state: group?.groupState ?? '', members: members?.sort().join(' ') ?? '' };
  }
}

type DescribedGroup = DescribeGroupsResponse['groups'][number];

/** Builds JoinGroup protocols from `name` or `name:userData` strings. */
function protocols(...names: readonly string[]): { readonly name: string; readonly metadata: Buffer }[] {
  return names.map((text) => {
    const [name = '', userData = ''] = text.split(':');
    const subscription = {
      topics: [TABLE_TOPICS[0]],
      userData: Buffer.from(userData),
      ownedPartitions: [],
      generationId: -1,
      rackId: null,
    };
    // Reserve two bytes for the version prefix.
    const metadata = codecOf(ConsumerProtocolSubscription, 0).encode(subscription, 2);
    metadata.writeInt16BE(0, 0);
    return { name, metadata };
  });
}

/** Builds the request under test: sender, API, version and body. Sender X is never a member. */
type Probe = (group: ClassicTableGroup) => ProbeRequest;

function join(sender: string, fields: (group: ClassicTableGroup) => Fields, version = 9): Probe {
  return (group) => [sender, JOIN_GROUP, version, group.joinBody(fields(group))];
}

function sync(sender: string, fields: Fields = {}): Probe {
  return (group) => [sender, SYNC_GROUP, 5, group.syncBody(sender, fields)];
}

function heartbeat(sender: string, fields: Fields = {}): Probe {
  return (group) => {
    const { groupId, generationId, memberId, groupInstanceId } = group.syncBody(sender);
    return [sender, HEARTBEAT, 4, { groupId, generationId, memberId, groupInstanceId, ...fields }];
  };
}

function leave(members: (group: ClassicTableGroup) => readonly Fields[]): Probe {
  return (group) => ['X', LEAVE_GROUP, 5, group.leaveBody(members(group))];
}

function commit(sender: string, fields: Fields = {}, version = 9): Probe {
  return (group) => [
    sender,
    OFFSET_COMMIT,
    version,
    group.commitBody(group.generation, group.idOf(sender), fields),
  ];
}

/** The requests that are sent to a classic group in each state. */
export const TABLE_PROBES: Readonly<Record<string, Probe>> = {
  'join: new': join('X', () => ({})),
  'join: new, version 3 (no member ID required)': join('X', () => ({}), 3),
  'join: new static': join('X', () => ({ groupInstanceId: 'x' })),
  'join: static, rejoins without a member ID': join('X', () => ({ groupInstanceId: 's' })),
  'join: static, rejoins without a member ID, version 8': join('X', () => ({ groupInstanceId: 's' }), 8),
  'join: static, rejoins with different protocols': join('X', () => ({
    groupInstanceId: 's',
    protocols: protocols('sticky'),
  })),
  'join: static, unchanged': join('S', (group) => ({ groupInstanceId: 's', memberId: group.idOf('S') })),
  'join: static, wrong member ID': join('X', (group) => ({
    groupInstanceId: 's',
    memberId: group.idOf('A'),
  })),
  'join: member, unknown instance ID': join('X', (group) => ({
    groupInstanceId: 'x',
    memberId: group.idOf('A'),
  })),
  'join: leader, unchanged': join('A', (group) => ({ memberId: group.idOf('A') })),
  'join: leader, changed metadata': join('A', (group) => ({
    memberId: group.idOf('A'),
    protocols: protocols('range:new', 'sticky'),
  })),
  'join: follower, unchanged': join('B', (group) => ({ memberId: group.idOf('B') })),
  'join: follower, changed metadata': join('B', (group) => ({
    memberId: group.idOf('B'),
    protocols: protocols('range:new', 'sticky'),
  })),
  'join: unknown member ID': join('X', () => ({ memberId: 'nobody' })),
  'join: pending member ID': join('P', (group) => ({ memberId: group.idOf('P') })),
  'join: pending member ID, as a static member': join('P', (group) => ({
    memberId: group.idOf('P'),
    groupInstanceId: 'p',
  })),
  'join: different protocol type': join('X', () => ({ protocolType: 'connect' }), 3),
  'join: no protocol type': join('X', () => ({ protocolType: '' })),
  'join: no protocols': join('X', () => ({ protocols: [] })),
  'join: no protocol in common': join('X', () => ({ protocols: protocols('own') })),
  'join: member, no protocol in common': join('B', (group) => ({
    memberId: group.idOf('B'),
    protocols: protocols('own'),
  })),
  'join: session timeout too short': join('X', () => ({ sessionTimeoutMs: 1 })),
  'join: no group ID': join('X', () => ({ groupId: '' })),
  'sync: leader': (group) => [
    'A',
    SYNC_GROUP,
    5,
    group.syncBody('A', {
      assignments: [{ memberId: group.idOf('B'), assignment: Buffer.from('all') }],
    }),
  ],
  'sync: follower': sync('B'),
  'sync: static': sync('S'),
  'sync: static, wrong member ID': sync('A', { groupInstanceId: 's' }),
  'sync: older generation': sync('B', { generationId: 0 }),
  'sync: future generation': sync('B', { generationId: 99 }),
  'sync: unknown member ID': sync('X'),
  'sync: pending member ID': sync('P'),
  'sync: different protocol type': sync('B', { protocolType: 'connect' }),
  'sync: different protocol': sync('B', { protocolName: 'own' }),
  'sync: no protocol': sync('B', { protocolType: null, protocolName: null }),
  'heartbeat: leader': heartbeat('A'),
  'heartbeat: static': heartbeat('S'),
  'heartbeat: static, wrong member ID': heartbeat('A', { groupInstanceId: 's' }),
  'heartbeat: unknown instance ID': heartbeat('A', { groupInstanceId: 'x' }),
  'heartbeat: older generation': heartbeat('A', { generationId: 0 }),
  'heartbeat: unknown member ID': heartbeat('X'),
  'heartbeat: pending member ID': heartbeat('P'),
  'leave: follower': leave((group) => [{ memberId: group.idOf('B') }]),
  'leave: leader': leave((group) => [{ memberId: group.idOf('A') }]),
  'leave: static, by instance ID': leave(() => [{ memberId: '', groupInstanceId: 's' }]),
  'leave: static, wrong member ID': leave((group) => [{ memberId: group.idOf('A'), groupInstanceId: 's' }]),
  'leave: unknown instance ID': leave(() => [{ memberId: '', groupInstanceId: 'x' }]),
  'leave: unknown member ID': leave(() => [{ memberId: 'nobody' }]),
  'leave: pending member ID': leave((group) => [{ memberId: group.idOf('P') }]),
  'leave: all members and an unknown member': leave((group) => [
    { memberId: group.idOf('A') },
    { memberId: 'nobody' },
    { memberId: group.idOf('B') },
    { memberId: group.idOf('S'), groupInstanceId: 's' },
  ]),
  'leave: empty member list': leave(() => []),
  'leave: version 2 (single member)': (group) => [
    'X',
    LEAVE_GROUP,
    2,
    { groupId: group.groupId, memberId: group.idOf('B') },
  ],
  'commit: member': commit('B'),
  'commit: static': commit('S', { groupInstanceId: 's' }),
  'commit: static, wrong member ID': commit('A', { groupInstanceId: 's' }),
  'commit: older generation': commit('B', { generationIdOrMemberEpoch: 0 }),
  'commit: unknown member ID': commit('X'),
  'commit: unknown member ID, version 8': commit('X', {}, 8),
  'commit: member ID without a generation': commit('B', { generationIdOrMemberEpoch: -1 }),
  'commit: standalone consumer': commit('X', { generationIdOrMemberEpoch: -1, memberId: '' }),
  'offsets: all': (group) => [
    'X',
    OFFSET_FETCH,
    9,
    { groups: [{ groupId: group.groupId, topics: null }], requireStable: false },
  ],
  'offsets: selected partitions, stable only': (group) => [
    'X',
    OFFSET_FETCH,
    9,
    {
      groups: [{ groupId: group.groupId, topics: [{ name: TABLE_TOPICS[0], partitionIndexes: [0, 1] }] }],
      requireStable: true,
    },
  ],
  'delete offsets': (group) => [
    'X',
    OFFSET_DELETE,
    0,
    {
      groupId: group.groupId,
      topics: TABLE_TOPICS.map((name) => ({ name, partitions: [{ partitionIndex: 0 }] })),
    },
  ],
  'delete the group': (group) => ['X', DELETE_GROUPS, 2, { groupsNames: [group.groupId] }],
};

/** Drives a new group to `state`, sends one request, and describes the response and the resulting group. */
export async function tableEntry(port: number, state: TableState, name: string): Promise<string> {
  const groupId = `${state} ${name}`;
  const group = new ClassicTableGroup(port, groupId);
  try {
    await group.driveTo(state);
    const response = await group.probe((TABLE_PROBES[name] as Probe)(group));
    const after = await group.describe();
    return `${formatResponse(response, groupId, [...group.members.values()])} → ${after.state} [${after.members}]`;
  } finally {
    group.close();
  }
}
