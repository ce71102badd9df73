import assert from 'node:assert/strict';
import { test } from 'node:test';
import fc from 'fast-check';
import { rounds } from '../../../test/harness/rounds.ts';
import { ErrorCode } from '../../base/errors.ts';
import type { JoinAnswer, SyncAnswer } from './classic/classic-member.ts';
import { ClassicGroup } from './classic/classic-group.ts';
import { type AppendMode, GroupBench } from './group-harness.test.ts';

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
  readonly #bench: GroupBench;
  readonly #name: string;
  readonly #instance: string | null;
  memberId = '';
  generationId = -1;
  /** Called when the consumer is elected leader of a generation. */
  onLed: (generationId: number, members: readonly string[]) => void = () => {};
  /** The next request to send, once it is no longer `waiting` for a response. */
  next: 'join' | 'sync' | 'heartbeat' = 'join';
  parked = false;
  /** The partitions that the consumer believes it owns in its generation. */
  owned: readonly number[] = [];
  alive = true;
  /**
   * Time until which the last successful heartbeat guarantees membership, provided that no fault is injected.
   */
  secureUntilMs = 0;
  #members: readonly string[] = [];
  /** Used to ignore responses to requests from an earlier incarnation. */
  #life = 0;

  constructor(bench: GroupBench, index: number) {
    this.#bench = bench;
    this.#name = `c${index}`;
    this.#instance = index === 0 ? 'static' : null;
  }

  /** Stops without leaving the group. The next step starts a new incarnation. */
  crash(): void {
    this.#life++;
    this.#forget('');
  }

  /** Drops the connection and any pending request. */
  disconnected(): void {
    this.#life++;
    if (this.parked && this.next !== 'heartbeat') this.next = 'join';
    this.parked = false;
  }

  #forget(memberId: string): void {
    this.secureUntilMs = 0;
    this.memberId = memberId;
    this.owned = [];
    this.next = 'join';
    this.parked = false;
  }

  /** Crashes and never restarts. */
  kill(): void {
    this.crash();
    this.alive = false;
  }

  step(): void {
    if (this.parked || !this.alive) return;
    if (this.next === 'join') this.#join();
    else if (this.next === 'sync') this.#sync();
    else this.#heartbeat();
  }

  #join(): void {
    this.secureUntilMs = 0;
    this.parked = true;
    this.owned = [];
    const life = this.#life;
    const request = {
      groupId: GROUP,
      sessionTimeoutMs: SESSION_TIMEOUT_MS,
      rebalanceTimeoutMs: REBALANCE_TIMEOUT_MS,
      memberId: this.memberId,
      groupInstanceId: this.#instance,
      protocolType: 'consumer',
      protocols: [
        {
          name: 'range',
          metadata: Buffer.from('0000000000010001740000000000', 'hex'),
        },
      ],
      reason: null,
    };
    const caller = { clientId: this.#name, clientHost: 'h', apiVersion: 9 };
    const answer = (joined: JoinAnswer): void => {
      if (life !== this.#life || !this.parked || this.next !== 'join') return;
      this.#joined(joined);
    };
    this.#bench.write(
      (shard) => shard.join(caller, request, answer),
      (errorCode) => {
        if (errorCode !== ErrorCode.NONE && life === this.#life) this.parked = false;
      },
    );
  }

  #joined({ errorCode, memberId, generationId, members }: JoinAnswer): void {
    this.parked = false;
    if (errorCode === ErrorCode.NONE) {
      assert.ok(generationId !== undefined);
      this.memberId = memberId;
      this.generationId = generationId;
      this.#members = members.map((member) => member.memberId);
      if (this.#members.length > 0) this.onLed(generationId, this.#members);
      this.next = 'sync';
    } else if (errorCode === ErrorCode.MEMBER_ID_REQUIRED) this.memberId = memberId;
    else if (errorCode === ErrorCode.UNKNOWN_MEMBER_ID || errorCode === ErrorCode.FENCED_INSTANCE_ID)
      this.#forget('');
  }

  #sync(): void {
    this.parked = true;
    const life = this.#life;
    const request = {
      groupId: GROUP,
      generationId: this.generationId,
      memberId: this.memberId,
      groupInstanceId: this.#instance,
      protocolType: 'consumer',
      protocolName: 'range',
      assignments: this.#members.map((memberId, i) => ({
        memberId,
        assignment: Buffer.from(PARTITIONS.filter((partition) => partition % this.#members.length === i)),
      })),
    };
    const answer = ({ errorCode, assignment }: SyncAnswer): void => {
      if (life !== this.#life || !this.parked || this.next !== 'sync') return;
      this.parked = false;
      if (errorCode === ErrorCode.NONE) {
        this.owned = [...assignment];
        this.next = 'heartbeat';
      } else this.#rejected(errorCode ?? 0);
    };
    this.#bench.write(
      (shard) => shard.sync(request, answer),
      (errorCode) => {
        if (errorCode !== ErrorCode.NONE && life === this.#life) this.parked = false;
      },
    );
  }

  #heartbeat(): void {
    const life = this.#life;
    this.parked = true;
    const { memberId, generationId } = this;
    const askedMs = this.#bench.nowMs;
    this.#bench.write(
      (shard) =>
        shard.heartbeat({
          groupId: GROUP,
          generationId,
          memberId,
          groupInstanceId: this.#instance,
        }),
      (errorCode, response) => {
        if (life !== this.#life) return;
        this.parked = false;
        const told = response?.errorCode ?? errorCode;
        if (told === ErrorCode.NONE)
          this.secureUntilMs = askedMs + Math.min(SESSION_TIMEOUT_MS, REBALANCE_TIMEOUT_MS);
        if (told === ErrorCode.UNKNOWN_MEMBER_ID || told === ErrorCode.ILLEGAL_GENERATION)
          assert.ok(askedMs >= this.secureUntilMs, 'a member must not be removed before its timeout');
        this.#rejected(told);
      },
    );
  }

  #rejected(errorCode: ErrorCode): void {
    if (errorCode === ErrorCode.REBALANCE_IN_PROGRESS) this.next = 'join';
    else if (errorCode === ErrorCode.ILLEGAL_GENERATION) this.next = 'join';
    else if (errorCode === ErrorCode.UNKNOWN_MEMBER_ID || errorCode === ErrorCode.FENCED_INSTANCE_ID)
      this.#forget('');
    if (this.next === 'join') this.owned = [];
  }

  leave(): void {
    const { memberId } = this;
    if (memberId === '' || this.parked) return;
    this.crash();
    this.#bench.write(
      (shard) =>
        shard.leave({
          groupId: GROUP,
          members: [{ memberId, groupInstanceId: null, reason: null }],
        }),
      (errorCode, response) => {
        if (errorCode !== ErrorCode.NONE || response?.members?.[0]?.errorCode !== ErrorCode.NONE) return;
        const group = this.#bench.shard.coordinator.state.groups.get(GROUP);
        assert.ok(
          !(group instanceof ClassicGroup && group.members.has(memberId)),
          'a member that left must be removed',
        );
      },
    );
  }

  /** @param generationLag how many generations behind the commit claims to be */
  commit(partition: number, offset: number, behind: number, done: (errorCode: ErrorCode) => void): void {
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
      generationIdOrMemberEpoch: Math.max(this.generationId - behind, 0),
      memberId: this.memberId,
      groupInstanceId: this.#instance,
      retentionTimeMs: -1,
      topics: [{ name: 't', topicId: 'AAAAAAAAAAAAAAAAAAAAAA', partitions }],
    };
    this.#bench.write(
      (shard) => shard.commitOffsets(request, 9),
      (errorCode, response) => done(response?.topics[0]?.partitions[0]?.errorCode ?? errorCode),
    );
  }
}

/** A group, its consumers, and the responses they have received. */
class Model {
  readonly bench: GroupBench;
  readonly consumers: readonly Consumer[];
  /**
   * For each partition, the last acknowledged offset and the later attempts, any of which may have succeeded.
   */
  readonly #committed = new Map<number, { answered: number; tried: Set<number> }>();
  #nextOffset = 1;
  #lastGeneration = 0;
  /** The member list that the leader received in each generation. */
  readonly #memberships = new Map<number, string>();

  constructor(seed: number) {
    this.bench = new GroupBench({ initialRebalanceDelayMs: 100 }, { seed });
    this.consumers = Array.from({ length: CLIENTS }, (_, i) => new Consumer(this.bench, i));
    for (const consumer of this.consumers) {
      consumer.onLed = (generationId, members) => this.#led(generationId, members);
    }
  }

  run(action: Action): void {
    const { bench } = this;
    switch (action.kind) {
      case 'advance':
        bench.advance(action.ms);
        break;
      case 'round':
        for (const consumer of this.consumers) consumer.step();
        bench.advance(150);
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
        bench.appendMode = action.mode;
        this.#disturb();
        bench.settle();
        if (action.mode === 'commit') bench.commit();
        break;
      case 'restart':
        bench.restart({ graceful: action.graceful });
        for (const consumer of this.consumers) consumer.disconnected();
        // Generations that never reached the log may be reused with different members.
        this.#memberships.clear();
        this.#lastGeneration = this.#group()?.generationId ?? 0;
        this.#disturb();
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
   * Checks that a generation's membership never changes. The static member is the same under any member id.
   */
  #led(generationId: number, members: readonly string[]): void {
    const told = members
      .map((memberId) => (memberId.startsWith('static-') ? 'static' : memberId))
      .sort()
      .join(' ');
    const before = this.#memberships.get(generationId) ?? told;
    assert.equal(told, before, `membership of generation ${generationId} must not change`);
    this.#memberships.set(generationId, told);
  }

  get #alive(): Consumer[] {
    return this.consumers.filter(({ alive }) => alive);
  }

  /** A failed write or a restart may undo a consumer's membership. */
  #disturb(): void {
    for (const consumer of this.consumers) consumer.secureUntilMs = 0;
  }

  #commit(consumer: Consumer, behind: number): void {
    const [partition] = consumer.owned;
    if (partition === undefined) return;
    const offset = this.#nextOffset++;
    let known = this.#committed.get(partition);
    if (known === undefined) this.#committed.set(partition, (known = { answered: -1, tried: new Set() }));
    const entry = known;
    entry.tried.add(offset);
    const isOld = consumer.generationId - behind !== this.#group()?.generationId;
    consumer.commit(partition, offset, behind, (errorCode) => {
      assert.ok(!isOld || errorCode !== ErrorCode.NONE, 'a commit from an old generation must be rejected');
      if (errorCode === ErrorCode.NONE && offset > entry.answered) {
        entry.answered = offset;
        for (const tried of entry.tried) if (tried <= offset) entry.tried.delete(tried);
      }
    });
  }

  #group(): ClassicGroup | null {
    const group = this.bench.shard.coordinator.state.groups.get(GROUP);
    return group instanceof ClassicGroup ? group : null;
  }

  check(): void {
    this.bench.shard.checkInvariants();
    const group = this.#group();
    if (group !== null) {
      assert.ok(group.generationId >= this.#lastGeneration, 'the generation must never decrease');
      this.#lastGeneration = group.generationId;
    } else if (this.bench.log.length === 0) {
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
    const { offsets, context } = this.bench.shard.coordinator.state;
    const committed = context.committed(offsets.byGroup).get(GROUP)?.get('t');
    for (const [partition, { answered, tried }] of this.#committed) {
      const found = committed?.get(partition)?.committedOffset ?? -1;
      assert.ok(
        found === answered || tried.has(found),
        `partition ${partition}: found offset ${found}, but ${answered} was acknowledged`,
      );
    }
  }

  /** Once faults stop, the group must stabilize within a few session and rebalance timeouts. */
  settle(): void {
    this.run({ kind: 'appendMode', mode: 'commit' });
    const endMs = this.bench.nowMs + 2 * SESSION_TIMEOUT_MS + 2 * REBALANCE_TIMEOUT_MS;
    while (this.bench.nowMs < endMs && !this.#isSettled()) {
      for (const consumer of this.consumers) consumer.step();
      this.bench.advance(500);
      this.check();
    }
    assert.ok(this.#isSettled(), 'the group must stabilize when churn stops');
  }

  #isSettled(): boolean {
    const group = this.#group();
    if (group?.state !== 'Stable' || group.members.size !== this.#alive.length) return false;
    const owned = this.consumers.flatMap((consumer) => [...consumer.owned]).sort((a, b) => a - b);
    const inStep = this.#alive.every(
      ({ generationId, next }) => next === 'heartbeat' && generationId === group.generationId,
    );
    return inStep && String(owned) === String(PARTITIONS);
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
  for (const each of [...before, ...after]) model.run(each);
  model.settle();
});

test('under random churn, write failures and restarts, partitions have one owner, generations increase, acknowledged commits survive and the group stabilizes', () => {
  fc.assert(
    fc.property(fc.integer(), fc.array(action, { maxLength: 120 }), (seed, actions) => {
      const model = new Model(seed);
      for (const each of actions) model.run(each);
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
