import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { rounds } from '../../../test/harness/rounds.ts';
import { ErrorCode } from '../../base/errors.ts';
import type { ConsumerGroupHeartbeatRequest } from '../../protocol/messages/consumer-group-heartbeat.ts';
import { ConsumerGroup } from './consumer/consumer-group.ts';
import { LEAVE_GROUP_EPOCH, LEAVE_GROUP_STATIC_EPOCH } from './modern/member-epochs.ts';
import type { ConsumerHeartbeatResponseData } from './consumer/requests/consumer-heartbeat.ts';
import { topicPartitionsOf } from './modern/partitions.ts';
import { metadataOf, topicIdOf, topicNameOf } from './testing/metadata-fixtures.ts';
import { type AppendMode, GroupHarness, TEST_CONFIG } from './testing/group-harness.ts';

const GROUP = 'g';
const CLIENTS = 5;
const SESSION_TIMEOUT_MS = 45_000;
const REBALANCE_TIMEOUT_MS = 20_000;
/** Partition counts by topic. Switching between layouts creates, grows and deletes topics. */
const TOPIC_LAYOUTS = [{ t: 4 }, { t: 4, u: 3 }, { t: 6, u: 3 }, { t: 6 }];
const SUBSCRIPTIONS = [['t'], ['t', 'u'], ['u'], null];

type Action =
  | { readonly kind: 'step' | 'commit' | 'leave' | 'crash' | 'pause'; readonly client: number }
  | { readonly kind: 'subscribe'; readonly client: number; readonly choice: number }
  | { readonly kind: 'setTopics'; readonly choice: number }
  | { readonly kind: 'round' }
  | { readonly kind: 'advance'; readonly ms: number }
  | { readonly kind: 'appendMode'; readonly mode: AppendMode }
  | { readonly kind: 'restart'; readonly graceful: boolean };

/** A model consumer that follows the consumer protocol, with one heartbeat in flight at a time. */
class Consumer {
  readonly #harness: GroupHarness;
  readonly #name: string;
  readonly #instanceId: string | null;
  #incarnation = 0;
  memberId: string;
  memberEpoch = 0;
  owned: readonly string[] = [];
  /**
   * The latest assignment received. Owned partitions that are not in it are revoked before the next
   * heartbeat.
   */
  #target: readonly string[] = [];
  /** Null means a regex that matches all topics. */
  topics: readonly string[] | null = ['t'];
  #needsFullRequest = true;
  #waiting = false;
  /** Sequence number of the latest request. Responses to older requests are ignored. */
  #requestSequence = 0;

  constructor(harness: GroupHarness, index: number) {
    this.#harness = harness;
    this.#name = `c${index}`;
    // The first two consumers are static members.
    this.#instanceId = index < 2 ? `i${index}` : null;
    this.memberId = `${this.#name}.0`;
  }

  get isSettled(): boolean {
    return !this.#needsFullRequest && !this.#waiting && this.memberEpoch > 0;
  }

  /** Restarts with a new member id. */
  crash(): void {
    this.#incarnation++;
    this.memberId = `${this.#name}.${this.#incarnation}`;
    this.#reset();
  }

  #reset(): void {
    this.memberEpoch = 0;
    this.owned = [];
    this.#target = [];
    this.#needsFullRequest = true;
    this.#waiting = false;
  }

  subscribe(topics: readonly string[] | null): void {
    this.topics = topics;
    this.#needsFullRequest = true;
  }

  /** Drops the connection. The next heartbeat is a full request. */
  onDisconnected(): void {
    this.#waiting = false;
    this.#needsFullRequest = true;
  }

  step(): void {
    if (this.#waiting) return;
    this.#waiting = true;
    // Complete any revocation that the last response asked for.
    this.owned = this.owned.filter((partition) => this.#target.includes(partition));
    const isJoining = this.memberEpoch === 0;
    const isFull = isJoining || this.#needsFullRequest;
    this.#needsFullRequest = false;
    const sequence = ++this.#requestSequence;
    const epoch = this.memberEpoch;
    this.#send(
      {
        memberEpoch: epoch,
        rebalanceTimeoutMs: isFull ? REBALANCE_TIMEOUT_MS : -1,
        subscribedTopicNames: isFull ? [...(this.topics ?? [])] : null,
        subscribedTopicRegex: isFull ? (this.topics === null ? '[tu]' : '') : null,
        topicPartitions: isJoining ? [] : toTopicPartitions(this.owned),
      },
      (errorCode, response) => {
        if (sequence !== this.#requestSequence || !this.#waiting) return;
        this.#waiting = false;
        this.#onResponse(errorCode, response);
      },
    );
  }

  #onResponse(errorCode: ErrorCode, response: ConsumerHeartbeatResponseData | null): void {
    if (errorCode === ErrorCode.FENCED_MEMBER_EPOCH || errorCode === ErrorCode.UNKNOWN_MEMBER_ID) {
      this.#reset();
    } else if (errorCode === ErrorCode.FENCED_INSTANCE_ID) {
      this.crash();
    } else if (errorCode !== ErrorCode.NONE || response === null) {
      this.#needsFullRequest = true;
    } else {
      assert.ok(
        response.memberEpoch >= this.memberEpoch,
        'the member epoch in responses must never decrease',
      );
      this.memberEpoch = response.memberEpoch;
      const { assignment } = response;
      if (assignment === null || assignment === undefined) return;
      this.#target = partitionNames(assignment.topicPartitions);
      // New partitions are taken immediately; revoked ones are released before the next heartbeat.
      this.owned = [...new Set([...this.owned, ...this.#target])];
    }
  }

  leave(): void {
    this.#sendLeave(LEAVE_GROUP_EPOCH);
    this.#reset();
  }

  /** A static member leaves temporarily, and its next incarnation replaces it. */
  pause(): void {
    if (this.#instanceId === null) return;
    this.#sendLeave(LEAVE_GROUP_STATIC_EPOCH);
    this.crash();
  }

  #sendLeave(memberEpoch: number): void {
    this.#send(
      {
        memberEpoch,
        rebalanceTimeoutMs: -1,
        subscribedTopicNames: null,
        subscribedTopicRegex: null,
        topicPartitions: null,
      },
      () => {},
    );
  }

  #send(
    fields: Omit<
      ConsumerGroupHeartbeatRequest,
      'groupId' | 'memberId' | 'instanceId' | 'rackId' | 'serverAssignor'
    >,
    done: (errorCode: ErrorCode, response: ConsumerHeartbeatResponseData | null) => void,
  ): void {
    const { memberId } = this;
    const identity = {
      groupId: GROUP,
      memberId,
      instanceId: this.#instanceId,
      rackId: null,
      serverAssignor: null,
    };
    const clientInfo = {
      clientId: this.#name,
      clientHost: 'h',
      filterAuthorizedTopics: (topics: readonly string[]) => topics,
    };
    this.#harness.write((shard) => shard.consumerHeartbeat(clientInfo, { ...fields, ...identity }), done);
  }

  commit(partition: string, offset: number, done: (errorCode: ErrorCode) => void): void {
    const [topic = '', index = ''] = partition.split('-');
    const partitions = [
      {
        partitionIndex: Number(index),
        committedOffset: offset,
        committedLeaderEpoch: -1,
        committedMetadata: null,
      },
    ];
    const request = {
      groupId: GROUP,
      generationIdOrMemberEpoch: this.memberEpoch,
      memberId: this.memberId,
      groupInstanceId: this.#instanceId,
      retentionTimeMs: -1,
      topics: [{ name: topic, topicId: topicIdOf(topic), partitions }],
    };
    this.#harness.write(
      (shard) => shard.commitOffsets(request, 9),
      (errorCode, response) => done(response?.topics[0]?.partitions[0]?.errorCode ?? errorCode),
    );
  }
}

function partitionNames(
  topicPartitions: readonly { readonly topicId: string; readonly partitions: readonly number[] }[],
): string[] {
  return topicPartitions.flatMap(({ topicId, partitions }) =>
    partitions.map((partition) => `${topicNameOf(topicId)}-${partition}`),
  );
}

function toTopicPartitions(partitions: readonly string[]): { topicId: string; partitions: number[] }[] {
  const topics = new Map<string, number[]>();
  for (const name of partitions) {
    const [topic = '', index = ''] = name.split('-');
    topics.set(topicIdOf(topic), [...(topics.get(topicIdOf(topic)) ?? []), Number(index)]);
  }
  return [...topics].map(([topicId, partitionIds]) => ({ topicId, partitions: partitionIds }));
}

/** A group, its consumers, and the responses they have received. */
class Model {
  readonly harness: GroupHarness;
  readonly consumers: readonly Consumer[];
  /**
   * For each partition, the last acknowledged offset and the later attempts, any of which may have succeeded.
   */
  readonly #committed = new Map<string, { acknowledged: number; attempted: Set<number> }>();
  readonly #epochs = new Map<string, number>();
  #nextOffset = 1;
  #metadataVersion = 1;
  #groupEpoch = 0;

  /** @param assignmentStepSize partitions and members processed per assignment step */
  constructor(seed: number, assignmentStepSize: number) {
    const consumer = { ...TEST_CONFIG.consumer, assignmentStepSize };
    this.harness = new GroupHarness({ consumer }, { seed });
    this.harness.metadata = metadataOf(TOPIC_LAYOUTS[0] ?? {}, this.#metadataVersion);
    this.consumers = Array.from({ length: CLIENTS }, (_, i) => new Consumer(this.harness, i));
  }

  run(action: Action): void {
    const { harness } = this;
    switch (action.kind) {
      case 'advance':
        harness.advance(action.ms);
        break;
      case 'round':
        for (const consumer of this.consumers) consumer.step();
        harness.advance(200);
        break;
      case 'setTopics':
        this.#setTopics(action.choice);
        break;
      case 'appendMode':
        harness.appendMode = action.mode;
        harness.settle();
        if (action.mode === 'commit') harness.commit();
        break;
      case 'restart':
        harness.restart({ graceful: action.graceful });
        for (const consumer of this.consumers) consumer.onDisconnected();
        // Epochs that never reached the log may be reused.
        this.#epochs.clear();
        this.#groupEpoch = 0;
        break;
      case 'commit':
        this.#commit(this.consumers[action.client] as Consumer);
        break;
      case 'subscribe':
        this.consumers[action.client]?.subscribe(SUBSCRIPTIONS[action.choice] ?? null);
        break;
      default:
        this.consumers[action.client]?.[action.kind]();
    }
    this.check();
  }

  #setTopics(choice: number): void {
    this.#metadataVersion++;
    this.harness.metadata = metadataOf(TOPIC_LAYOUTS[choice] ?? {}, this.#metadataVersion);
    this.harness.shard.coordinator.onTopicsChanged(this.#metadataVersion);
  }

  #commit(consumer: Consumer): void {
    const [partition] = consumer.owned;
    if (partition === undefined) return;
    const offset = this.#nextOffset++;
    let entry = this.#committed.get(partition);
    if (entry === undefined)
      this.#committed.set(partition, (entry = { acknowledged: -1, attempted: new Set() }));
    const commits = entry;
    commits.attempted.add(offset);
    consumer.commit(partition, offset, (errorCode) => {
      if (errorCode === ErrorCode.NONE && offset > commits.acknowledged) {
        commits.acknowledged = offset;
        for (const attempted of commits.attempted)
          if (attempted <= offset) commits.attempted.delete(attempted);
      }
    });
  }

  #group(): ConsumerGroup | null {
    const group = this.harness.shard.coordinator.state.groups.get(GROUP);
    return group instanceof ConsumerGroup ? group : null;
  }

  check(): void {
    // Covers the group's own invariants: one owner per partition, and no member epoch above the group epoch.
    this.harness.shard.checkInvariants();
    this.#checkEpochs();
    this.#checkOwners();
    this.#checkCommits();
  }

  /** Checks that epochs in the committed state never decrease. */
  #checkEpochs(): void {
    const committed = this.harness.shard.coordinator.state.context.committed(
      this.harness.shard.coordinator.state.groups,
    );
    const group = committed.get(GROUP);
    if (!(group instanceof ConsumerGroup)) return;
    assert.ok(group.groupEpoch >= this.#groupEpoch, 'the group epoch must never decrease');
    this.#groupEpoch = group.groupEpoch;
    for (const memberId of this.#epochs.keys())
      if (!group.members.has(memberId)) this.#epochs.delete(memberId);
    for (const [memberId, { memberEpoch }] of group.members) {
      const before = this.#epochs.get(memberId) ?? -1;
      // A static member that left temporarily has epoch -2 until it is replaced.
      assert.ok(
        memberEpoch >= before || memberEpoch === LEAVE_GROUP_STATIC_EPOCH,
        `the epoch of ${memberId} must never decrease`,
      );
      this.#epochs.set(memberId, memberEpoch);
    }
  }

  #checkCommits(): void {
    const { offsets, context } = this.harness.shard.coordinator.state;
    const committed = context.committed(offsets.byGroup).get(GROUP);
    for (const [partition, { acknowledged, attempted }] of this.#committed) {
      const [topic = '', index = ''] = partition.split('-');
      const found = committed?.get(topic)?.get(Number(index))?.committedOffset ?? -1;
      assert.ok(
        found === acknowledged || attempted.has(found),
        `${partition}: found offset ${found}, but ${acknowledged} was acknowledged`,
      );
    }
  }

  /**
   * Checks that no two members own the same partition. A member owns a partition until it confirms the
   * revocation.
   */
  #checkOwners(): void {
    const group = this.#group();
    const owners = new Map<string, string>();
    for (const { memberId, owned } of this.consumers) {
      if (group === null || !group.members.has(memberId)) continue;
      for (const partition of owned) {
        assert.ok(!owners.has(partition), `${partition} must have only one owner`);
        owners.set(partition, memberId);
      }
    }
  }

  /** Once faults stop, the group must converge within a few session and rebalance timeouts. */
  settle(): void {
    this.run({ kind: 'appendMode', mode: 'commit' });
    const endMs = this.harness.nowMs + 2 * SESSION_TIMEOUT_MS + 2 * REBALANCE_TIMEOUT_MS;
    while (this.harness.nowMs < endMs && !this.#isSettled()) {
      for (const consumer of this.consumers) consumer.step();
      this.harness.advance(1_000);
      this.check();
    }
    assert.ok(this.#isSettled(), 'the group must stabilize when churn stops');
  }

  /** Returns all partitions of the existing topics that have a subscriber. */
  #subscribedPartitions(): string[] {
    const topics = new Set(this.consumers.flatMap((consumer) => [...(consumer.topics ?? ['t', 'u'])]));
    const { topics: image } = this.harness.metadata;
    return [...topics].flatMap((name) =>
      Array.from({ length: image.byName(name)?.partitionCount ?? 0 }, (_, i) => `${name}-${i}`),
    );
  }

  #isSettled(): boolean {
    const group = this.#group();
    if (group?.state !== 'Stable' || group.members.size !== CLIENTS) return false;
    const assignedNames = [...group.members.values()].flatMap(({ assigned }) =>
      partitionNames(topicPartitionsOf(assigned)),
    );
    if (String(assignedNames.sort()) !== String(this.#subscribedPartitions().sort())) return false;
    return this.consumers.every((consumer) => {
      const member = group.members.get(consumer.memberId);
      if (member === undefined || !consumer.isSettled) return false;
      return (
        String([...consumer.owned].sort()) ===
        String(partitionNames(topicPartitionsOf(member.assigned)).sort())
      );
    });
  }
}

const client = fc.integer({ min: 0, max: CLIENTS - 1 });
const constantKind = <K extends string>(kind: K) => fc.constant(kind);
const action: fc.Arbitrary<Action> = fc.oneof(
  { weight: 12, arbitrary: fc.record({ kind: constantKind('step'), client }) },
  { weight: 14, arbitrary: fc.constant({ kind: 'round' as const }) },
  { weight: 4, arbitrary: fc.record({ kind: constantKind('commit'), client }) },
  {
    weight: 2,
    arbitrary: fc.record({
      kind: fc.constantFrom('leave' as const, 'crash' as const, 'pause' as const),
      client,
    }),
  },
  {
    weight: 2,
    arbitrary: fc.record({ kind: constantKind('subscribe'), client, choice: fc.integer({ min: 0, max: 3 }) }),
  },
  {
    weight: 2,
    arbitrary: fc.record({ kind: constantKind('setTopics'), choice: fc.integer({ min: 0, max: 3 }) }),
  },
  {
    weight: 4,
    arbitrary: fc.record({
      kind: constantKind('advance'),
      ms: fc.constantFrom(1, 1_000, 11_000, 21_000, 46_000),
    }),
  },
  {
    weight: 1,
    arbitrary: fc.record({
      kind: constantKind('appendMode'),
      mode: fc.constantFrom<AppendMode>('commit', 'write', 'fail', 'hold'),
    }),
  },
  { weight: 1, arbitrary: fc.record({ kind: constantKind('restart'), graceful: fc.boolean() }) },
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

test('under random churn, topic changes, write failures and restarts, partitions have one owner, epochs never decrease, acknowledged commits survive and the group stabilizes', async () => {
  await checkModels(2_000);
});

test('the invariants also hold when assignments are computed in many small steps', async () => {
  await checkModels(3);
});
