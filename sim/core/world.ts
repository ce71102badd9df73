import type { Random } from '../../src/base/random.ts';
import { watchAssertions } from './assertion-watch.ts';
import { describeAvailabilityEvent } from '../availability/availability-events.ts';
import { AcknowledgedRecordsChecker } from '../checkers/records/acknowledged-records.ts';
import { type Checker, Violation } from '../checkers/checker.ts';
import { groupCheckers, type GroupCheckerOptions } from '../checkers/groups/group-checkers.ts';
import { LogStartOffsetChecker } from '../checkers/records/log-start-offset.ts';
import { IdempotenceChecker } from '../checkers/records/idempotence.ts';
import { ConsumedRecordsChecker } from '../checkers/records/consumed-records.ts';
import { OffsetConsistencyChecker } from '../checkers/records/offset-consistency.ts';
import { ProducerOrderChecker } from '../checkers/records/producer-order.ts';
import { ValidReadsChecker } from '../checkers/records/valid-reads.ts';
import { PartitionIsolationChecker } from '../checkers/records/partition-isolation.ts';
import { describeClusterEvent } from '../cluster/cluster-events.ts';
import { recordKey, type SimulationEvent } from './events.ts';
import { describeGroupEvent } from '../groups/group-events.ts';
import { describeReplicationEvent } from '../replication/replication-events.ts';
import { describeShareEvent } from '../share/share-events.ts';
import { Trace } from './trace.ts';
import { describeTransactionEvent } from '../transactions/transaction-events.ts';
import { VirtualClock } from '../virtual/clock.ts';
import { VirtualInternet } from '../virtual/network.ts';
import { VirtualObjectStore } from '../virtual/object-store.ts';

/** The invariant violated by a failed assertion or any other programming error. */
export const NO_ASSERTION_FAILS = 'no assertion fails';

/** The state shared by all parts of a run: the clock, the random generator, the trace and the checkers. */
export class World {
  readonly clock = new VirtualClock();
  readonly random: Random;
  readonly trace: Trace;
  readonly #checkers: readonly Checker[];
  /** Number of emitted events by kind. */
  readonly counts = new Map<SimulationEvent['kind'], number>();
  /** How often the run reached each situation that its scenario aims for. */
  readonly coverage: Record<string, number> = {};
  /** Matches the log lines that count as coverage, and captures their event code. */
  coveredEvents: RegExp | null = null;
  /** The first invariant violation or unexpected error. The run ends once this is set. */
  failure: Error | null = null;

  /** Called with the partition name of each acknowledged record. */
  onAcknowledged: ((partition: string) => void) | null = null;

  /** The upkeep of each cluster, which runs between any two events, whichever cluster drives the clock. */
  readonly clusterSteps: (() => void)[] = [];

  #internet: VirtualInternet | null = null;
  #objectStore: VirtualObjectStore | null = null;
  readonly #checkInternals: boolean;
  readonly #unwindingPredicates: (() => boolean)[] = [];

  /**
   * @param options `isIdempotent` and `hasRetention` configure the default record checkers, `groups` adds the
   * group checkers, and `checkers` replaces both. See `SimulationOptions` for `checkInternals`.
   */
  constructor(
    random: Random,
    options: {
      readonly print: ((line: string) => void) | null;
      readonly isIdempotent: (producer: number) => boolean;
      readonly hasRetention: (partition: string) => boolean;
      readonly checkInternals: boolean;
      readonly groups?: GroupCheckerOptions;
      readonly checkers?: readonly Checker[];
    },
  ) {
    const { isIdempotent, hasRetention } = options;
    this.random = random;
    this.#checkInternals = options.checkInternals;
    this.trace = new Trace(options.print);
    this.#checkers = options.checkers ?? [
      new AcknowledgedRecordsChecker(),
      new ConsumedRecordsChecker(),
      new OffsetConsistencyChecker(),
      new LogStartOffsetChecker(hasRetention),
      new ProducerOrderChecker(),
      new IdempotenceChecker(isIdempotent),
      new ValidReadsChecker(),
      new PartitionIsolationChecker(),
      ...(options.groups === undefined ? [] : groupCheckers(options.groups)),
    ];
  }

  /** Shared by all clusters. */
  get internet(): VirtualInternet {
    return (this.#internet ??= new VirtualInternet({ clock: this.clock, random: this.random.fork() }));
  }

  /** Created on first use, so that runs without tiered storage draw nothing for it. */
  get objectStore(): VirtualObjectStore {
    return (this.#objectStore ??= new VirtualObjectStore({ clock: this.clock, random: this.random.fork() }));
  }

  cover(situation: string, count = 1): void {
    if (count > 0) this.coverage[situation] = (this.coverage[situation] ?? 0) + count;
  }

  /** Adds a line to the trace without notifying the checkers. */
  note(message: string): void {
    this.trace.add(this.clock.monotonicMs(), message);
  }

  /** Traces an event and passes it to every checker. The first violation ends the run. */
  emit(event: SimulationEvent): void {
    this.note(describeEvent(event));
    this.counts.set(event.kind, (this.counts.get(event.kind) ?? 0) + 1);
    for (const checker of this.#checkers) this.guard(() => checker.onEvent(event));
    if (event.kind === 'acknowledged') this.onAcknowledged?.(event.partition);
  }

  /** Runs a check of the simulated system's internal invariants, unless `checkInternals` is off. */
  checkInternal(check: () => void): void {
    if (!this.#checkInternals) return;
    try {
      check();
    } catch (error) {
      this.fail(new Violation("the broker's internal invariants hold", (error as Error).message));
    }
  }

  /** Like `fail`, for errors that the simulated system reports itself. Ignored if `checkInternals` is off. */
  failInternal(error: Error): void {
    if (this.#checkInternals) this.fail(error);
  }

  /**
   * A simulated crash unwinds the broker with an exception, so assertions that fail during unwinding are not
   * bugs.
   */
  ignoreAssertionsWhile(isUnwinding: () => boolean): void {
    this.#unwindingPredicates.push(isUnwinding);
  }

  /**
   * Runs a scenario. An uncaught exception fails the run. If `checkInternals` is on, so does a failed
   * assertion, even one that is caught.
   */
  async run(scenario: () => Promise<void>): Promise<void> {
    const onAssertion = ({ stack = '' }: Error): void => {
      if (!this.#unwindingPredicates.some((predicate) => predicate()))
        this.failInternal(new Violation(NO_ASSERTION_FAILS, stack));
    };
    try {
      await watchAssertions(onAssertion, scenario);
    } catch (error) {
      this.fail(error as Error);
    }
  }

  /** Fails the run. Only the first failure is kept. */
  fail(error: Error): void {
    this.failure ??= error;
  }

  /** Runs `step` and fails the run if it throws. */
  guard(step: () => void): void {
    try {
      step();
    } catch (error) {
      this.fail(error as Error);
    }
  }
}

function describeEvent(event: SimulationEvent): string {
  switch (event.kind) {
    case 'group-request':
    case 'group-response':
    case 'revoked':
    case 'broker-started':
      return describeGroupEvent(event);
    case 'change-request':
    case 'change-acknowledged':
    case 'node-starting':
    case 'image':
    case 'controller-activated':
    case 'healed':
      return describeClusterEvent(event);
    case 'fault-injected':
    case 'all-healthy':
    case 'write-pending':
      return describeAvailabilityEvent(event);
    case 'replicas':
    case 'sequential-read':
      return describeReplicationEvent(event);
    case 'commit-request':
    case 'commit-response':
    case 'offsets-audited':
      return describeTransactionEvent(event);
    case 'share-acquired':
    case 'share-acknowledgement':
    case 'share-session-alive':
    case 'share-fetch-lost':
    case 'share-error':
    case 'share-start-offset':
    case 'share-audit':
      return describeShareEvent(event);
    case 'acknowledged':
    case 'observed':
      return `${event.kind} ${event.partition}@${event.offset} ${recordKey(event.record)}${event.durable ? ' durable' : ''}`;
    case 'abandoned':
      return `abandoned ${event.partition} ${recordKey(event.record)}`;
    case 'invalid-read':
      return `invalid read from ${event.partition}: ${event.detail}`;
    case 'truncated':
      return `${event.partition} truncated to ${event.end} (${event.cause})`;
    case 'delete-requested':
      return `requested deletion of ${event.partition} below ${event.offset}`;
    case 'deleted':
      return `deleted ${event.partition} below ${event.lowWatermark}`;
    case 'log-start':
      return `log start offset of ${event.partition} is ${event.start}`;
    case 'audit':
      return `audit ${event.partition} from ${event.start}: ${event.records.length} records ${event.records.map(({ offset, record }) => `${offset}=${recordKey(record)}`).join(' ')}`;
  }
}
