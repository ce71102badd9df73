import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { rounds } from '../../../test/harness/rounds.ts';
import { ErrorCode } from '../../base/errors.ts';
import { codecOf } from '../../protocol/codec.ts';
import { ConsumerProtocolAssignment } from '../../protocol/messages/consumer-protocol-assignment.ts';
import { ConsumerProtocolSubscription } from '../../protocol/messages/consumer-protocol-subscription.ts';
import type { JoinGroupResponseData, SyncGroupResponseData } from './classic/classic-member.ts';
import { ConsumerGroup } from './consumer/consumer-group.ts';
import { LEAVE_GROUP_EPOCH } from './modern/member-epochs.ts';
import { metadataOf, topicIdOf } from './testing/metadata-fixtures.ts';
import { type AppendMode, GroupHarness, TEST_CONFIG } from './testing/group-harness.ts';

const GROUP = 'g';
const PARTITIONS = [0, 1, 2, 3, 4, 5];
/** Size of the int16 version that precedes an encoded subscription or assignment. */
const VERSION_BYTES = 2;

type Action =
  | { readonly kind: 'step' | 'leave' | 'start' | 'crash'; readonly client: number }
  | { readonly kind: 'round' }
  | { readonly kind: 'advance'; readonly ms: number }
  | { readonly kind: 'appendMode'; readonly mode: AppendMode }
  | { readonly kind: 'restart'; readonly graceful: boolean };

/** A model member that uses either protocol. */
interface Member {
  readonly memberId: string;
  readonly owned: readonly number[];
  /** An inactive member sends no requests until it is started. */
  isInactive: boolean;
  readonly isSettled: boolean;
  step(): void;
  leave(): void;
  /** Restarts without leaving the group. */
  crash(): void;
  onDisconnected(): void;
}

/** A member that uses the consumer protocol. */
class ConsumerProtocolMember implements Member {
  readonly #harness: GroupHarness;
  readonly #name: string;
  #incarnation = 0;
  /** Sequence number of the latest request. Responses to older requests are ignored. */
  #requestSequence = 0;
  #epoch = 0;
  #target: readonly number[] = [];
  #waiting = false;
  owned: readonly number[] = [];
  isInactive = false;

  constructor(harness: GroupHarness, name: string) {
    this.#harness = harness;
    this.#name = name;
  }

  get memberId(): string {
    return `${this.#name}.${this.#incarnation}`;
  }

  get isSettled(): boolean {
    return !this.#waiting && this.#epoch > 0 && this.owned.length === this.#target.length;
  }

  crash(): void {
    this.#incarnation++;
    this.#reset();
  }

  onDisconnected(): void {
    this.#waiting = false;
  }

  #reset(): void {
    this.#epoch = 0;
    this.owned = [];
    this.#target = [];
    this.#waiting = false;
  }

  leave(): void {
    this.#send(LEAVE_GROUP_EPOCH);
    this.crash();
  }

  step(): void {
    if (this.#waiting || this.isInactive) return;
    this.#waiting = true;
    this.owned = this.owned.filter((partition) => this.#target.includes(partition));
    this.#send(this.#epoch);
  }

  #send(memberEpoch: number): void {
    const sequence = ++this.#requestSequence;
    const isJoining = memberEpoch === 0;
    const topicPartitions =
      this.owned.length === 0 ? [] : [{ topicId: topicIdOf('t'), partitions: [...this.owned] }];
    const request = {
      groupId: GROUP,
      memberId: this.memberId,
      memberEpoch,
      instanceId: null,
      rackId: null,
      rebalanceTimeoutMs: 15_000,
      subscribedTopicNames: ['t'],
      subscribedTopicRegex: null,
      serverAssignor: null,
      topicPartitions: isJoining ? [] : topicPartitions,
    };
    const clientInfo = {
      clientId: this.#name,
      clientHost: 'h',
      filterAuthorizedTopics: (topics: readonly string[]) => topics,
    };
    this.#harness.write(
      (shard) => shard.consumerHeartbeat(clientInfo, request),
      (errorCode, response) => {
        if (sequence !== this.#requestSequence || !this.#waiting) return;
        this.#waiting = false;
        if (errorCode === ErrorCode.FENCED_MEMBER_EPOCH || errorCode === ErrorCode.UNKNOWN_MEMBER_ID)
          this.#reset();
        // The group has been downgraded, so this member is no longer in it.
        else if (errorCode === ErrorCode.GROUP_ID_NOT_FOUND) this.crash();
        if (errorCode !== ErrorCode.NONE || response === null) return;
        this.#epoch = response.memberEpoch;
        this.#target =
          response.assignment?.topicPartitions[0]?.partitions ?? (response.assignment ? [] : this.#target);
        this.owned = [...new Set([...this.owned, ...this.#target])];
      },
    );
  }
}

/** A classic consumer with eager rebalancing: it revokes all its partitions before it joins. */
class ClassicConsumer implements Member {
  readonly #harness: GroupHarness;
  readonly #name: string;
  #incarnation = 0;
  #generationId = -1;
  #members: readonly string[] = [];
  #next: 'join' | 'sync' | 'heartbeat' = 'join';
  #waiting = false;
  memberId = '';
  owned: readonly number[] = [];
  isInactive = false;

  constructor(harness: GroupHarness, name: string) {
    this.#harness = harness;
    this.#name = name;
  }

  get isSettled(): boolean {
    return this.#next === 'heartbeat' && !this.#waiting;
  }

  crash(): void {
    this.#incarnation++;
    this.#rejoin('');
  }

  onDisconnected(): void {
    this.#incarnation++;
    if (this.#waiting && this.#next !== 'heartbeat') this.#next = 'join';
    this.#waiting = false;
  }

  #rejoin(memberId: string = this.memberId): void {
    this.memberId = memberId;
    this.owned = [];
    this.#next = 'join';
    this.#waiting = false;
  }

  leave(): void {
    const { memberId } = this;
    this.crash();
    const members = [{ memberId, groupInstanceId: null, reason: null }];
    this.#harness.write(
      (shard) => shard.leave({ groupId: GROUP, members }),
      () => {},
    );
  }

  step(): void {
    if (this.#waiting || this.isInactive) return;
    this.#waiting = true;
    if (this.#next === 'join') this.#join();
    else if (this.#next === 'sync') this.#sync();
    else this.#heartbeat();
  }

  #join(): void {
    this.owned = [];
    const incarnation = this.#incarnation;
    const metadata = codecOf(ConsumerProtocolSubscription, 1).encode(
      { topics: ['t'], userData: null, ownedPartitions: [], generationId: -1, rackId: null },
      VERSION_BYTES,
    );
    metadata.writeInt16BE(1, 0);
    const request = {
      groupId: GROUP,
      sessionTimeoutMs: 10_000,
      rebalanceTimeoutMs: 15_000,
      memberId: this.memberId,
      groupInstanceId: null,
      protocolType: 'consumer',
      protocols: [{ name: 'range', metadata }],
      reason: null,
    };
    const clientInfo = { clientId: this.#name, clientHost: 'h', apiVersion: 9 };
    const respond = (response: JoinGroupResponseData): void => {
      if (incarnation !== this.#incarnation || !this.#waiting || this.#next !== 'join') return;
      this.#waiting = false;
      if (response.errorCode === ErrorCode.MEMBER_ID_REQUIRED) this.memberId = response.memberId;
      else if (response.errorCode === ErrorCode.UNKNOWN_MEMBER_ID) this.memberId = '';
      if (response.errorCode !== ErrorCode.NONE) return;
      this.memberId = response.memberId;
      this.#generationId = response.generationId ?? -1;
      this.#members = response.members.map((member) => member.memberId);
      this.#next = 'sync';
    };
    this.#harness.write(
      (shard) => shard.join(clientInfo, request, respond),
      (errorCode) => this.#onWriteResult(incarnation, errorCode),
    );
  }

  #sync(): void {
    const incarnation = this.#incarnation;
    const request = {
      groupId: GROUP,
      generationId: this.#generationId,
      memberId: this.memberId,
      groupInstanceId: null,
      protocolType: 'consumer',
      protocolName: 'range',
      assignments: this.#members.map((memberId, i) => ({
        memberId,
        assignment: encodeAssignment(
          PARTITIONS.filter((partition) => partition % this.#members.length === i),
        ),
      })),
    };
    const respond = ({ errorCode, assignment }: SyncGroupResponseData): void => {
      if (incarnation !== this.#incarnation || !this.#waiting || this.#next !== 'sync') return;
      this.#waiting = false;
      if (errorCode !== ErrorCode.NONE) {
        this.#onError(errorCode ?? 0);
        return;
      }
      const decoded =
        assignment.length === 0
          ? null
          : codecOf(ConsumerProtocolAssignment, 1).decode(assignment, VERSION_BYTES);
      this.owned = decoded?.assignedPartitions[0]?.partitions ?? [];
      this.#next = 'heartbeat';
    };
    this.#harness.write(
      (shard) => shard.sync(request, respond),
      (errorCode) => this.#onWriteResult(incarnation, errorCode),
    );
  }

  #heartbeat(): void {
    const incarnation = this.#incarnation;
    const request = {
      groupId: GROUP,
      generationId: this.#generationId,
      memberId: this.memberId,
      groupInstanceId: null,
    };
    this.#harness.write(
      (shard) => shard.heartbeat(request),
      (errorCode, response) => {
        if (incarnation !== this.#incarnation || !this.#waiting) return;
        this.#waiting = false;
        this.#onError(response?.errorCode ?? errorCode);
      },
    );
  }

  #onWriteResult(incarnation: number, errorCode: ErrorCode): void {
    if (errorCode === ErrorCode.NONE || incarnation !== this.#incarnation) return;
    this.#waiting = false;
    this.#onError(errorCode);
  }

  #onError(errorCode: ErrorCode): void {
    if (errorCode === ErrorCode.REBALANCE_IN_PROGRESS || errorCode === ErrorCode.ILLEGAL_GENERATION)
      this.#rejoin();
    else if (errorCode === ErrorCode.UNKNOWN_MEMBER_ID) this.#rejoin('');
  }
}

function encodeAssignment(partitions: readonly number[]): Buffer {
  const bytes = codecOf(ConsumerProtocolAssignment, 1).encode(
    { assignedPartitions: [{ topic: 't', partitions }], userData: null },
    VERSION_BYTES,
  );
  bytes.writeInt16BE(1, 0);
  return bytes;
}

/** A group with members of both protocols. */
class Model {
  readonly harness: GroupHarness;
  readonly members: readonly Member[];

  /** @param assignmentStepSize partitions and members processed per assignment step */
  constructor(seed: number, assignmentStepSize: number) {
    const consumer = { ...TEST_CONFIG.consumer, assignmentStepSize };
    this.harness = new GroupHarness({ initialRebalanceDelayMs: 100, consumer }, { seed });
    this.harness.metadata = metadataOf({ t: PARTITIONS.length });
    this.members = [
      new ClassicConsumer(this.harness, 'k0'),
      new ClassicConsumer(this.harness, 'k1'),
      new ConsumerProtocolMember(this.harness, 'm0'),
      new ConsumerProtocolMember(this.harness, 'm1'),
    ];
    // The group starts as a classic group.
    for (const member of this.members.slice(2)) member.isInactive = true;
  }

  run(action: Action): void {
    const { harness } = this;
    switch (action.kind) {
      case 'advance':
        harness.advance(action.ms);
        break;
      case 'round':
        for (const member of this.members) member.step();
        harness.advance(150);
        break;
      case 'appendMode':
        harness.appendMode = action.mode;
        harness.settle();
        if (action.mode === 'commit') harness.commit();
        break;
      case 'restart':
        harness.restart({ graceful: action.graceful });
        for (const member of this.members) member.onDisconnected();
        break;
      default:
        this.#runMemberAction(this.members[action.client] as Member, action.kind);
    }
    this.check();
  }

  #runMemberAction(member: Member, kind: 'step' | 'leave' | 'start' | 'crash'): void {
    if (kind === 'start') member.isInactive = false;
    else if (kind === 'leave') {
      if (!member.isInactive) member.leave();
      member.isInactive = true;
    } else member[kind]();
  }

  get group() {
    return this.harness.shard.coordinator.state.groups.get(GROUP);
  }

  check(): void {
    this.harness.shard.checkInvariants();
    const { group } = this;
    if (!(group instanceof ConsumerGroup)) return;
    const owners = new Set<number>();
    for (const { memberId, owned } of this.members) {
      if (!group.members.has(memberId)) continue;
      for (const partition of owned) {
        assert.ok(!owners.has(partition), `partition ${partition} must have only one owner`);
        owners.add(partition);
      }
    }
  }

  settle(): void {
    this.run({ kind: 'appendMode', mode: 'commit' });
    const endMs = this.harness.nowMs + 200_000;
    while (this.harness.nowMs < endMs && !this.#isSettled()) {
      for (const member of this.members) member.step();
      this.harness.advance(500);
      this.check();
    }
    assert.ok(this.#isSettled(), 'the group must stabilize when churn stops');
  }

  #isSettled(): boolean {
    const active = this.members.filter(({ isInactive }) => !isInactive);
    if (active.length === 0) return true;
    const { group } = this;
    const usesConsumerProtocol = active.some((member) => member instanceof ConsumerProtocolMember);
    if (group?.stateName !== 'Stable' || group.type !== (usesConsumerProtocol ? 'consumer' : 'classic'))
      return false;
    const owned = active.flatMap((member) => [...member.owned]).sort((a, b) => a - b);
    return active.every(({ isSettled }) => isSettled) && String(owned) === String(PARTITIONS);
  }
}

const client = fc.integer({ min: 0, max: 3 });
const action: fc.Arbitrary<Action> = fc.oneof(
  { weight: 10, arbitrary: fc.record({ kind: fc.constant('step' as const), client }) },
  { weight: 20, arbitrary: fc.constant({ kind: 'round' as const }) },
  {
    weight: 9,
    arbitrary: fc.record({
      kind: fc.constantFrom('leave' as const, 'start' as const, 'start' as const),
      client,
    }),
  },
  { weight: 1, arbitrary: fc.record({ kind: fc.constant('crash' as const), client }) },
  {
    weight: 4,
    arbitrary: fc.record({ kind: fc.constant('advance' as const), ms: fc.constantFrom(100, 1_000, 9_000) }),
  },
  {
    weight: 1,
    arbitrary: fc.record({
      kind: fc.constant('appendMode' as const),
      mode: fc.constantFrom<AppendMode>('commit', 'write', 'fail', 'hold'),
    }),
  },
  { weight: 1, arbitrary: fc.record({ kind: fc.constant('restart' as const), graceful: fc.boolean() }) },
);

async function checkModels(assignmentStepSize: number): Promise<void> {
  await fc.assert(
    fc.property(fc.integer(), fc.array(action, { minLength: 30, maxLength: 150 }), (seed, actions) => {
      const model = new Model(seed, assignmentStepSize);
      for (const nextAction of actions) model.run(nextAction);
      model.settle();
    }),
    { numRuns: rounds(300) },
  );
}

test('under random upgrades, downgrades, write failures and restarts, partitions have one owner and the group stabilizes', async () => {
  await checkModels(2_000);
});

test('the migration invariants also hold when assignments are computed in many small steps', async () => {
  await checkModels(2);
});

test('a member still expires if its join is uncommitted and its leave is rolled back after its session timeout', () => {
  const model = new Model(0, 2_000);
  const actions: Action[] = [
    { kind: 'appendMode', mode: 'write' },
    { kind: 'start', client: 2 },
    { kind: 'round' },
    { kind: 'round' },
    { kind: 'appendMode', mode: 'hold' },
    { kind: 'leave', client: 0 },
    { kind: 'advance', ms: 11_000 },
    { kind: 'appendMode', mode: 'fail' },
  ];
  for (const nextAction of actions) model.run(nextAction);
  assert.ok(model.group instanceof ConsumerGroup);
  assert.equal(model.group.members.size, 3, 'the rollback restores the member');
  model.settle();
});

test('a classic member still expires if its session times out during an upgrade that is rolled back', () => {
  const model = new Model(0, 2_000);
  model.settle();
  const [crashed, survivor] = model.members as [Member, Member];
  crashed.isInactive = true;
  model.run({ kind: 'advance', ms: 9_000 });
  survivor.step();
  const actions: Action[] = [
    { kind: 'appendMode', mode: 'hold' },
    { kind: 'start', client: 2 },
    { kind: 'step', client: 2 },
    { kind: 'advance', ms: 2_000 },
    { kind: 'appendMode', mode: 'fail' },
    { kind: 'leave', client: 2 },
  ];
  for (const nextAction of actions) model.run(nextAction);
  assert.equal(model.group?.type, 'classic', 'the rollback restores the classic group');
  model.settle();
});
