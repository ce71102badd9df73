import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { ZERO_UUID } from '../../base/uuid.ts';
import { rounds } from '../../../test/harness/rounds.ts';
import { ErrorCode } from '../../base/errors.ts';
import type { JoinGroupResponseData, SyncGroupResponseData } from './classic/classic-member.ts';
import { ClassicGroup } from './classic/classic-group.ts';
import { type AppendMode, GroupHarness } from './testing/group-harness.ts';

const GROUP = 'g';
const PARTITIONS = [0, 1, 2, 3, 4, 5];
const CLIENTS = 4;
const SESSION_TIMEOUT_MS = 10_000;
const REBALANCE_TIMEOUT_MS = 15_000;

type Action =
  | {
      readonly kind: 'step' | 'commit' | 'staleCommit' | 'leave' | 'crash' | 'kill';
      readonly client: number;
    }
  | { readonly kind: 'round' | 'loseWrites' }
  | { readonly kind: 'advance'; readonly ms: number }
  | { readonly kind: 'appendMode'; readonly mode: AppendMode }
  | { readonly kind: 'restart'; readonly graceful: boolean };

/** A model consumer that follows the classic protocol, with one request in flight at a time. */
class Consumer {
  readonly #harness: GroupHarness;
  readonly #name: string;
  readonly #instanceId: string | null;
  memberId = '';
  generationId = -1;
  /** Called when the consumer is elected leader of a generation. */
  onElectedLeader: (generationId: number, members: readonly string[]) => void = () => {};
  /** The next request to send, once it is no longer `waiting` for a response. */
  next: 'join' | 'sync' | 'heartbeat' = 'join';
  waiting = false;
  /** The partitions that the consumer believes it owns in its generation. */
  owned: readonly number[] = [];
  alive = true;
  /**
   * Time until which the last successful heartbeat guarantees membership, provided that no fault is injected.
   */
  membershipGuaranteedUntilMs = 0;
  #members: readonly string[] = [];
  /** Used to ignore responses to requests from an earlier incarnation. */
  #incarnation = 0;

  constructor(harness: GroupHarness, index: number) {
    this.#harness = harness;
    this.#name = `c${index}`;
    // The first consumer is a static member.
    this.#instanceId = index === 0 ? 'static' : null;
  }

  /** Stops without leaving the group. The next step starts a new incarnation. */
  crash(): void {
    this.#incarnation++;
    this.#reset('');
  }

  /** Drops the connection and any pending request. */
  onDisconnected(): void {
    this.#incarnation++;
    if (this.waiting && this.next !== 'heartbeat') this.next = 'join';
    this.waiting = false;
  }

  #reset(memberId: string): void {
    this.membershipGuaranteedUntilMs = 0;
    this.memberId = memberId;
    this.owned = [];
    this.next = 'join';
    this.waiting = false;
  }

  /** Crashes and never restarts. */
  kill(): void {
    this.crash();
    this.alive = false;
  }

  step(): void {
    if (this.waiting || !this.alive) return;
    if (this.next === 'join') this.#join();
    else if (this.next === 'sync') this.#sync();
    else this.#heartbeat();
  }

  #join(): void {
    this.membershipGuaranteedUntilMs = 0;
    this.waiting = true;
    this.owned = [];
    const incarnation = this.#incarnation;
    const request = {
      groupId: GROUP,
      sessionTimeoutMs: SESSION_TIMEOUT_MS,
      rebalanceTimeoutMs: REBALANCE_TIMEOUT_MS,
      memberId: this.memberId,
      groupInstanceId: this.#instanceId,
      protocolType: 'consumer',
      protocols: [
        {
          name: 'range',
          // A version 0 subscription to topic t.
          metadata: Buffer.from('0000000000010001740000000000', 'hex'),
        },
      ],
      reason: null,
    };
    const clientInfo = { clientId: this.#name, clientHost: 'h', apiVersion: 9 };
    const respond = (response: JoinGroupResponseData): void => {
      if (incarnation !== this.#incarnation || !this.waiting || this.next !== 'join') return;
      this.#onJoinResponse(response);
    };
    this.#harness.write(
      (shard) => shard.join(clientInfo, request, respond),
      (errorCode) => {
        if (errorCode !== ErrorCode.NONE && incarnation === this.#incarnation) this.waiting = false;
      },
    );
  }

  #onJoinResponse({ errorCode, memberId, generationId, members }: JoinGroupResponseData): void {
    this.waiting = false;
    if (errorCode === ErrorCode.NONE) {
      assert.ok(generationId !== undefined);
      this.memberId = memberId;
      this.generationId = generationId;
      this.#members = members.map((member) => member.memberId);
      if (this.#members.length > 0) this.onElectedLeader(generationId, this.#members);
      this.next = 'sync';
    } else if (errorCode === ErrorCode.MEMBER_ID_REQUIRED) this.memberId = memberId;
    else if (errorCode === ErrorCode.UNKNOWN_MEMBER_ID || errorCode === ErrorCode.FENCED_INSTANCE_ID)
      this.#reset('');
  }

  #sync(): void {
    this.waiting = true;
    const incarnation = this.#incarnation;
    const request = {
      groupId: GROUP,
      generationId: this.generationId,
      memberId: this.memberId,
      groupInstanceId: this.#instanceId,
      protocolType: 'consumer',
      protocolName: 'range',
      assignments: this.#members.map((memberId, i) => ({
        memberId,
        assignment: Buffer.from(PARTITIONS.filter((partition) => partition % this.#members.length === i)),
      })),
    };
    const respond = ({ errorCode, assignment }: SyncGroupResponseData): void => {
      if (incarnation !== this.#incarnation || !this.waiting || this.next !== 'sync') return;
      this.waiting = false;
      if (errorCode === ErrorCode.NONE) {
        this.owned = [...assignment];
        this.next = 'heartbeat';
      } else this.#onError(errorCode ?? 0);
    };
    this.#harness.write(
      (shard) => shard.sync(request, respond),
      (errorCode) => {
        if (errorCode !== ErrorCode.NONE && incarnation === this.#incarnation) this.waiting = false;
      },
    );
  }

  #heartbeat(): void {
    const incarnation = this.#incarnation;
    this.waiting = true;
    const { memberId, generationId } = this;
    const sentMs = this.#harness.nowMs;
    this.#harness.write(
      (shard) =>
        shard.heartbeat({
          groupId: GROUP,
          generationId,
          memberId,
          groupInstanceId: this.#instanceId,
        }),
      (errorCode, response) => {
        if (incarnation !== this.#incarnation) return;
        this.waiting = false;
        const outcome = response?.errorCode ?? errorCode;
        if (outcome === ErrorCode.NONE)
          this.membershipGuaranteedUntilMs = sentMs + Math.min(SESSION_TIMEOUT_MS, REBALANCE_TIMEOUT_MS);
        if (outcome === ErrorCode.UNKNOWN_MEMBER_ID || outcome === ErrorCode.ILLEGAL_GENERATION)
          assert.ok(
            sentMs >= this.membershipGuaranteedUntilMs,
            'a member must not be removed before its timeout',
          );
        this.#onError(outcome);
      },
    );
  }

  #onError(errorCode: ErrorCode): void {
    if (errorCode === ErrorCode.REBALANCE_IN_PROGRESS) this.next = 'join';
    else if (errorCode === ErrorCode.ILLEGAL_GENERATION) this.next = 'join';
    else if (errorCode === ErrorCode.UNKNOWN_MEMBER_ID || errorCode === ErrorCode.FENCED_INSTANCE_ID)
      this.#reset('');
    if (this.next === 'join') this.owned = [];
  }

  leave(): void {
    const { memberId } = this;
    if (memberId === '' || this.waiting) return;
    this.crash();
    this.#harness.write(
      (shard) =>
        shard.leave({
          groupId: GROUP,
          members: [{ memberId, groupInstanceId: null, reason: null }],
        }),
      (errorCode, response) => {
        if (errorCode !== ErrorCode.NONE || response?.members?.[0]?.errorCode !== ErrorCode.NONE) return;
        const group = this.#harness.shard.coordinator.state.groups.get(GROUP);
        assert.ok(
          !(group instanceof ClassicGroup && group.members.has(memberId)),
          'a member that left must be removed',
        );
      },
    );
  }

  /** @param generationLag how many generations behind the commit claims to be */
  commit(
    partition: number,
    offset: number,
    generationLag: number,
    done: (errorCode: ErrorCode) => void,
  ): void {
    const partitions = [
      {
        partitionIndex: partition,
        committedOffset: offset,
        committedLeaderEpoch: -1,
        committedMetadata: null,
      },
    ];
    const request = {
      groupId: GROUP,
      generationIdOrMemberEpoch: Math.max(this.generationId - generationLag, 0),
      memberId: this.memberId,
      groupInstanceId: this.#instanceId,
      retentionTimeMs: -1,
      topics: [{ name: 't', topicId: ZERO_UUID, partitions }],
    };
    this.#harness.write(
      (shard) => shard.commitOffsets(request, 9),
      (errorCode, response) => done(response?.topics[0]?.partitions[0]?.errorCode ?? errorCode),
    );
  }
}

/** A group, its consumers, and the responses they have received. */
class Model {
  readonly harness: GroupHarness;
  readonly consumers: readonly Consumer[];
  /**
   * For each partition, the last acknowledged offset and the later attempts, any of which may have succeeded.
   */
  readonly #committed = new Map<number, { acknowledged: number; attempted: Set<number> }>();
  #nextOffset = 1;
  #lastGeneration = 0;
  /** The member list that the leader received in each generation. */
  readonly #memberships = new Map<number, string>();

  constructor(seed: number) {
    this.harness = new GroupHarness({ initialRebalanceDelayMs: 100 }, { seed });
    this.consumers = Array.from({ length: CLIENTS }, (_, i) => new Consumer(this.harness, i));
    for (const consumer of this.consumers) {
      consumer.onElectedLeader = (generationId, members) => this.#checkMembership(generationId, members);
    }
  }

  run(action: Action): void {
    const { harness } = this;
    switch (action.kind) {
      case 'advance':
        harness.advance(action.ms);
        break;
      case 'round':
        for (const consumer of this.consumers) consumer.step();
        harness.advance(150);
        break;
      case 'loseWrites':
        // The writes of these rounds have not reached the log when the broker crashes.
        for (const next of [
          { kind: 'appendMode', mode: 'hold' },
          { kind: 'round' },
          { kind: 'round' },
          { kind: 'restart', graceful: false },
          { kind: 'appendMode', mode: 'commit' },
        ] as const)
          this.run(next);
        break;
      case 'appendMode':
        harness.appendMode = action.mode;
        this.#clearMembershipGuarantees();
        harness.settle();
        if (action.mode === 'commit') harness.commit();
        break;
      case 'restart':
        harness.restart({ graceful: action.graceful });
        for (const consumer of this.consumers) consumer.onDisconnected();
        // Generations that never reached the log may be reused with different members.
        this.#memberships.clear();
        this.#lastGeneration = this.#group()?.generationId ?? 0;
        this.#clearMembershipGuarantees();
        break;
      case 'commit':
        this.#commit(this.consumers[action.client] as Consumer, 0);
        break;
      case 'staleCommit':
        this.#commit(this.consumers[action.client] as Consumer, 1);
        break;
      case 'kill':
        if (this.#alive.length > 1) this.consumers[action.client]?.kill();
        break;
      default:
        this.consumers[action.client]?.[action.kind]();
    }
    this.check();
  }

  /**
   * Checks that a generation's membership never changes. The static member counts as one member whatever its
   * current member ID.
   */
  #checkMembership(generationId: number, members: readonly string[]): void {
    const membership = members
      .map((memberId) => (memberId.startsWith('static-') ? 'static' : memberId))
      .sort()
      .join(' ');
    const before = this.#memberships.get(generationId) ?? membership;
    assert.equal(membership, before, `membership of generation ${generationId} must not change`);
    this.#memberships.set(generationId, membership);
  }

  get #alive(): Consumer[] {
    return this.consumers.filter(({ alive }) => alive);
  }

  /** A failed write or a restart may undo a consumer's membership. */
  #clearMembershipGuarantees(): void {
    for (const consumer of this.consumers) consumer.membershipGuaranteedUntilMs = 0;
  }

  #commit(consumer: Consumer, generationLag: number): void {
    const [partition] = consumer.owned;
    if (partition === undefined) return;
    const offset = this.#nextOffset++;
    let existing = this.#committed.get(partition);
    if (existing === undefined)
      this.#committed.set(partition, (existing = { acknowledged: -1, attempted: new Set() }));
    const entry = existing;
    entry.attempted.add(offset);
    const isStale = consumer.generationId - generationLag !== this.#group()?.generationId;
    consumer.commit(partition, offset, generationLag, (errorCode) => {
      assert.ok(!isStale || errorCode !== ErrorCode.NONE, 'a commit from an old generation must be rejected');
      if (errorCode === ErrorCode.NONE && offset > entry.acknowledged) {
        entry.acknowledged = offset;
        for (const attempted of entry.attempted) if (attempted <= offset) entry.attempted.delete(attempted);
      }
    });
  }

  #group(): ClassicGroup | null {
    const group = this.harness.shard.coordinator.state.groups.get(GROUP);
    return group instanceof ClassicGroup ? group : null;
  }

  check(): void {
    this.harness.shard.checkInvariants();
    const group = this.#group();
    if (group !== null) {
      assert.ok(group.generationId >= this.#lastGeneration, 'the generation must never decrease');
      this.#lastGeneration = group.generationId;
    } else if (this.harness.log.length === 0) {
      // The group never reached the log, so it starts over if it is recreated.
      this.#lastGeneration = 0;
      this.#memberships.clear();
    }
    this.#checkOwners(group);
    this.#checkCommits();
  }

  /**
   * Checks that no partition has two owners, either among consumers of one generation or in the group's
   * assignment.
   */
  #checkOwners(group: ClassicGroup | null): void {
    const generations = new Map<number, Set<number>>();
    for (const { owned, generationId } of this.consumers) {
      const taken = generations.get(generationId) ?? new Set();
      generations.set(generationId, taken);
      for (const partition of owned) {
        assert.ok(
          !taken.has(partition),
          `partition ${partition} must have one owner in generation ${generationId}`,
        );
        taken.add(partition);
      }
    }
    if (group?.state !== 'Stable') return;
    const assigned = [...group.members.values()].flatMap(({ assignment }) => [...assignment]);
    assert.equal(
      new Set(assigned).size,
      assigned.length,
      'each partition must be assigned to only one member',
    );
  }

  #checkCommits(): void {
    const { offsets, context } = this.harness.shard.coordinator.state;
    const committed = context.committed(offsets.byGroup).get(GROUP)?.get('t');
    for (const [partition, { acknowledged, attempted }] of this.#committed) {
      const found = committed?.get(partition)?.committedOffset ?? -1;
      assert.ok(
        found === acknowledged || attempted.has(found),
        `partition ${partition}: found offset ${found}, but ${acknowledged} was acknowledged`,
      );
    }
  }

  /** Once faults stop, the group must stabilize within a few session and rebalance timeouts. */
  settle(): void {
    this.run({ kind: 'appendMode', mode: 'commit' });
    const endMs = this.harness.nowMs + 2 * SESSION_TIMEOUT_MS + 2 * REBALANCE_TIMEOUT_MS;
    while (this.harness.nowMs < endMs && !this.#isSettled()) {
      for (const consumer of this.consumers) consumer.step();
      this.harness.advance(500);
      this.check();
    }
    assert.ok(this.#isSettled(), 'the group must stabilize when churn stops');
  }

  #isSettled(): boolean {
    const group = this.#group();
    if (group?.state !== 'Stable' || group.members.size !== this.#alive.length) return false;
    const owned = this.consumers.flatMap((consumer) => [...consumer.owned]).sort((a, b) => a - b);
    const allInGeneration = this.#alive.every(
      ({ generationId, next }) => next === 'heartbeat' && generationId === group.generationId,
    );
    return allInGeneration && String(owned) === String(PARTITIONS);
  }
}

const client = fc.integer({ min: 0, max: CLIENTS - 1 });
const action: fc.Arbitrary<Action> = fc.oneof(
  {
    weight: 12,
    arbitrary: fc.record({ kind: fc.constant('step' as const), client }),
  },
  { weight: 12, arbitrary: fc.constant({ kind: 'round' as const }) },
  { weight: 1, arbitrary: fc.constant({ kind: 'loseWrites' as const }) },
  {
    weight: 4,
    arbitrary: fc.record({
      kind: fc.constantFrom('commit' as const, 'staleCommit' as const),
      client,
    }),
  },
  {
    weight: 1,
    arbitrary: fc.record({
      kind: fc.constantFrom('leave' as const, 'crash' as const, 'kill' as const),
      client,
    }),
  },
  {
    weight: 4,
    arbitrary: fc.record({
      kind: fc.constant('advance' as const),
      ms: fc.constantFrom(1, 100, 1_000, 4_000),
    }),
  },
  {
    weight: 1,
    arbitrary: fc.record({
      kind: fc.constant('appendMode' as const),
      mode: fc.constantFrom<AppendMode>('commit', 'write', 'fail', 'hold'),
    }),
  },
  {
    weight: 1,
    arbitrary: fc.record({
      kind: fc.constant('restart' as const),
      graceful: fc.boolean(),
    }),
  },
);

test('a group whose first write failed is dropped and can be recreated', () => {
  const model = new Model(0);
  const before: Action[] = [
    { kind: 'appendMode', mode: 'hold' },
    { kind: 'round' },
    { kind: 'leave', client: 0 },
  ];
  const after: Action[] = [
    { kind: 'appendMode', mode: 'fail' },
    { kind: 'appendMode', mode: 'commit' },
    { kind: 'step', client: 0 },
  ];
  for (const step of [...before, ...after]) model.run(step);
  model.settle();
});

test('under random churn, write failures and restarts, partitions have one owner, generations never decrease, acknowledged commits survive and the group stabilizes', async () => {
  await fc.assert(
    fc.property(fc.integer(), fc.array(action, { maxLength: 120 }), (seed, actions) => {
      const model = new Model(seed);
      for (const step of actions) model.run(step);
      model.settle();
      // A member that crashes along with the broker must time out, even though no new member triggers a
      // rebalance.
      model.run({ kind: 'kill', client: 1 });
      model.run({ kind: 'restart', graceful: false });
      model.settle();
    }),
    { numRuns: rounds(500) },
  );
});
