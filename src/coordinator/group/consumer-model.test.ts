import assert from 'node:assert/strict';
import { test } from 'node:test';
import fc from 'fast-check';
import { rounds } from '../../../test/harness/rounds.ts';
import { ErrorCode } from '../../base/errors.ts';
import type { ConsumerGroupHeartbeatRequest } from '../../protocol/messages/consumer-group-heartbeat.ts';
import { ConsumerGroup } from './consumer/consumer-group.ts';
import type { ConsumerHeartbeatAnswer } from './consumer/consumer-heartbeat.ts';
import { topicPartitionsOf } from './consumer/partitions.ts';
import { metadataOf, topicIdOf, topicNameOf } from './consumer-metadata.test.ts';
import { type AppendMode, GroupBench, TEST_CONFIG } from './group-harness.test.ts';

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
  readonly #bench: GroupBench;
  readonly #name: string;
  readonly #instanceId: string | null;
  #lives = 0;
  memberId: string;
  memberEpoch = 0;
  owned: readonly string[] = [];
  /** The latest assignment received. Other partitions are revoked on the next heartbeat. */
  #target: readonly string[] = [];
  /** Null means a regex that matches all topics. */
  topics: readonly string[] | null = ['t'];
  #hasNews = true;
  #waiting = false;
  /** Sequence number of the latest request. Responses to older requests are ignored. */
  #request = 0;

  constructor(bench: GroupBench, index: number) {
    this.#bench = bench;
    this.#name = `c${index}`;
    this.#instanceId = index < 2 ? `i${index}` : null;
    this.memberId = `${this.#name}.0`;
  }

  get isSettled(): boolean {
    return !this.#hasNews && !this.#waiting && this.memberEpoch > 0;
  }

  /** Restarts with a new member id. */
  crash(): void {
    this.#lives++;
    this.memberId = `${this.#name}.${this.#lives}`;
    this.#forget();
  }

  #forget(): void {
    this.memberEpoch = 0;
    this.owned = [];
    this.#target = [];
    this.#hasNews = true;
    this.#waiting = false;
  }

  subscribe(topics: readonly string[] | null): void {
    this.topics = topics;
    this.#hasNews = true;
  }

  /** Drops the connection. The next heartbeat is a full request. */
  disconnected(): void {
    this.#waiting = false;
    this.#hasNews = true;
  }

  step(): void {
    if (this.#waiting) return;
    this.#waiting = true;
    // Complete any revocation that the last response asked for.
    this.owned = this.owned.filter((partition) => this.#target.includes(partition));
    const isJoining = this.memberEpoch === 0;
    const isFull = isJoining || this.#hasNews;
    this.#hasNews = false;
    const request = ++this.#request;
    const epoch = this.memberEpoch;
    this.#send(
      {
        memberEpoch: epoch,
        rebalanceTimeoutMs: isFull ? REBALANCE_TIMEOUT_MS : -1,
        subscribedTopicNames: isFull ? [...(this.topics ?? [])] : null,
        subscribedTopicRegex: isFull ? (this.topics === null ? '[tu]' : '') : null,
        topicPartitions: isJoining ? [] : listOf(this.owned),
      },
      (errorCode, answer) => {
        if (request !== this.#request || !this.#waiting) return;
        this.#waiting = false;
        this.#answered(errorCode, answer);
      },
    );
  }

  #answered(errorCode: ErrorCode, answer: ConsumerHeartbeatAnswer | null): void {
    if (errorCode === ErrorCode.FENCED_MEMBER_EPOCH || errorCode === ErrorCode.UNKNOWN_MEMBER_ID) {
      this.#forget();
    } else if (errorCode === ErrorCode.FENCED_INSTANCE_ID) {
      this.crash();
    } else if (errorCode !== ErrorCode.NONE || answer === null) {
      this.#hasNews = true;
    } else {
      assert.ok(answer.memberEpoch >= this.memberEpoch, 'the member epoch in responses must never decrease');
      this.memberEpoch = answer.memberEpoch;
      const { assignment } = answer;
      if (assignment === null || assignment === undefined) return;
      this.#target = tell(assignment.topicPartitions);
      // New partitions are taken immediately; revoked ones are released before the next heartbeat.
      this.owned = [...new Set([...this.owned, ...this.#target])];
    }
  }

  leave(): void {
    this.#goodbye(-1);
    this.#forget();
  }

  /** A static member leaves temporarily, and its next incarnation replaces it. */
  pause(): void {
    if (this.#instanceId === null) return;
    this.#goodbye(-2);
    this.crash();
  }

  #goodbye(memberEpoch: number): void {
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
    said: Omit<
      ConsumerGroupHeartbeatRequest,
      'groupId' | 'memberId' | 'instanceId' | 'rackId' | 'serverAssignor'
    >,
    done: (errorCode: ErrorCode, answer: ConsumerHeartbeatAnswer | null) => void,
  ): void {
    const { memberId } = this;
    const names = {
      groupId: GROUP,
      memberId,
      instanceId: this.#instanceId,
      rackId: null,
      serverAssignor: null,
    };
    const caller = {
      clientId: this.#name,
      clientHost: 'h',
      mayDescribe: (topics: readonly string[]) => topics,
    };
    this.#bench.write((shard) => shard.consumerHeartbeat(caller, { ...said, ...names }), done);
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
    this.#bench.write(
      (shard) => shard.commitOffsets(request, 9),
      (errorCode, response) => done(response?.topics[0]?.partitions[0]?.errorCode ?? errorCode),
    );
  }
}

function tell(
  held: readonly { readonly topicId: string; readonly partitions: readonly number[] }[],
): string[] {
  return held.flatMap(({ topicId, partitions }) =>
    partitions.map((partition) => `${topicNameOf(topicId)}-${partition}`),
  );
}

function listOf(partitions: readonly string[]): { topicId: string; partitions: number[] }[] {
  const topics = new Map<string, number[]>();
  for (const each of partitions) {
    const [topic = '', index = ''] = each.split('-');
    topics.set(topicIdOf(topic), [...(topics.get(topicIdOf(topic)) ?? []), Number(index)]);
  }
  return [...topics].map(([topicId, numbers]) => ({ topicId, partitions: numbers }));
}

/** A group, its consumers, and the responses they have received. */
class Model {
  readonly bench: GroupBench;
  readonly consumers: readonly Consumer[];
  readonly #committed = new Map<string, { answered: number; tried: Set<number> }>();
  readonly #epochs = new Map<string, number>();
  #nextOffset = 1;
  #version = 1;
  #groupEpoch = 0;

  /** @param assignmentWork work units per assignment step */
  constructor(seed: number, assignmentWork: number) {
    const consumer = { ...TEST_CONFIG.consumer, assignmentWork };
    this.bench = new GroupBench({ consumer }, { seed });
    this.bench.metadata = metadataOf(TOPIC_LAYOUTS[0] ?? {}, this.#version);
    this.consumers = Array.from({ length: CLIENTS }, (_, i) => new Consumer(this.bench, i));
  }

  run(action: Action): void {
    const { bench } = this;
    switch (action.kind) {
      case 'advance':
        bench.advance(action.ms);
        break;
      case 'round':
        for (const consumer of this.consumers) consumer.step();
        bench.advance(200);
        break;
      case 'setTopics':
        this.#setTopics(action.choice);
        break;
      case 'appendMode':
        bench.appendMode = action.mode;
        bench.settle();
        if (action.mode === 'commit') bench.commit();
        break;
      case 'restart':
        bench.restart({ graceful: action.graceful });
        for (const consumer of this.consumers) consumer.disconnected();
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
    this.#version++;
    this.bench.metadata = metadataOf(TOPIC_LAYOUTS[choice] ?? {}, this.#version);
    this.bench.shard.coordinator.topicsChanged(this.#version);
  }

  #commit(consumer: Consumer): void {
    const [partition] = consumer.owned;
    if (partition === undefined) return;
    const offset = this.#nextOffset++;
    let entry = this.#committed.get(partition);
    if (entry === undefined) this.#committed.set(partition, (entry = { answered: -1, tried: new Set() }));
    const known = entry;
    known.tried.add(offset);
    consumer.commit(partition, offset, (errorCode) => {
      if (errorCode === ErrorCode.NONE && offset > known.answered) {
        known.answered = offset;
        for (const tried of known.tried) if (tried <= offset) known.tried.delete(tried);
      }
    });
  }

  #group(): ConsumerGroup | null {
    const group = this.bench.shard.coordinator.state.groups.get(GROUP);
    return group instanceof ConsumerGroup ? group : null;
  }

  check(): void {
    // Covers the group's own invariants: one owner per partition, and no member epoch above the group epoch.
    this.bench.shard.checkInvariants();
    this.#checkEpochs();
    this.#checkOwners();
    this.#checkCommits();
  }

  /** Checks that epochs in the committed state never decrease. */
  #checkEpochs(): void {
    const committed = this.bench.shard.coordinator.state.context.committed(
      this.bench.shard.coordinator.state.groups,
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
      assert.ok(memberEpoch >= before || memberEpoch === -2, `the epoch of ${memberId} must never decrease`);
      this.#epochs.set(memberId, memberEpoch);
    }
  }

  #checkCommits(): void {
    const { offsets, context } = this.bench.shard.coordinator.state;
    const committed = context.committed(offsets.byGroup).get(GROUP);
    for (const [partition, { answered, tried }] of this.#committed) {
      const [topic = '', index = ''] = partition.split('-');
      const found = committed?.get(topic)?.get(Number(index))?.committedOffset ?? -1;
      assert.ok(
        found === answered || tried.has(found),
        `${partition}: found offset ${found}, but ${answered} was acknowledged`,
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
    const endMs = this.bench.nowMs + 2 * SESSION_TIMEOUT_MS + 2 * REBALANCE_TIMEOUT_MS;
    while (this.bench.nowMs < endMs && !this.#isSettled()) {
      for (const consumer of this.consumers) consumer.step();
      this.bench.advance(1_000);
      this.check();
    }
    assert.ok(this.#isSettled(), 'the group must stabilize when churn stops');
  }

  /** Returns all partitions of the existing topics that have a subscriber. */
  #wanted(): string[] {
    const topics = new Set(this.consumers.flatMap((consumer) => [...(consumer.topics ?? ['t', 'u'])]));
    const { topics: image } = this.bench.metadata;
    return [...topics].flatMap((name) =>
      Array.from({ length: image.byName(name)?.partitionCount ?? 0 }, (_, i) => `${name}-${i}`),
    );
  }

  #isSettled(): boolean {
    const group = this.#group();
    if (group?.state !== 'Stable' || group.members.size !== CLIENTS) return false;
    const given = [...group.members.values()].flatMap(({ assigned }) => tell(topicPartitionsOf(assigned)));
    if (String(given.sort()) !== String(this.#wanted().sort())) return false;
    return this.consumers.every((consumer) => {
      const member = group.members.get(consumer.memberId);
      if (member === undefined || !consumer.isSettled) return false;
      return String([...consumer.owned].sort()) === String(tell(topicPartitionsOf(member.assigned)).sort());
    });
  }
}

const client = fc.integer({ min: 0, max: CLIENTS - 1 });
const of = <K extends string>(kind: K) => fc.constant(kind);
const action: fc.Arbitrary<Action> = fc.oneof(
  { weight: 12, arbitrary: fc.record({ kind: of('step'), client }) },
  { weight: 14, arbitrary: fc.constant({ kind: 'round' as const }) },
  { weight: 4, arbitrary: fc.record({ kind: of('commit'), client }) },
  {
    weight: 2,
    arbitrary: fc.record({
      kind: fc.constantFrom('leave' as const, 'crash' as const, 'pause' as const),
      client,
    }),
  },
  {
    weight: 2,
    arbitrary: fc.record({ kind: of('subscribe'), client, choice: fc.integer({ min: 0, max: 3 }) }),
  },
  { weight: 2, arbitrary: fc.record({ kind: of('setTopics'), choice: fc.integer({ min: 0, max: 3 }) }) },
  {
    weight: 4,
    arbitrary: fc.record({ kind: of('advance'), ms: fc.constantFrom(1, 1_000, 11_000, 21_000, 46_000) }),
  },
  {
    weight: 1,
    arbitrary: fc.record({
      kind: of('appendMode'),
      mode: fc.constantFrom<AppendMode>('commit', 'write', 'fail', 'hold'),
    }),
  },
  { weight: 1, arbitrary: fc.record({ kind: of('restart'), graceful: fc.boolean() }) },
);

function checkModels(assignmentWork: number): void {
  fc.assert(
    fc.property(fc.integer(), fc.array(action, { minLength: 30, maxLength: 150 }), (seed, actions) => {
      const model = new Model(seed, assignmentWork);
      for (const each of actions) model.run(each);
      model.settle();
    }),
    { numRuns: rounds(300) },
  );
}

test('under random churn, topic changes, write failures and restarts, partitions have one owner, epochs increase, acknowledged commits survive and the group stabilizes', () => {
  checkModels(2_000);
});

test('the invariants also hold when assignments are computed in many small steps', () => {
  checkModels(3);
});
