import { AcknowledgedRecordsChecker } from '../../sim/checkers/records/acknowledged-records.ts';
import { type Checker, Violation } from '../../sim/checkers/checker.ts';
import { CommittedOffsetsChecker } from '../../sim/checkers/groups/committed-offsets.ts';
import { IdempotenceChecker } from '../../sim/checkers/records/idempotence.ts';
import { ConsumedRecordsChecker } from '../../sim/checkers/records/consumed-records.ts';
import { OffsetConsistencyChecker } from '../../sim/checkers/records/offset-consistency.ts';
import { ProducerOrderChecker } from '../../sim/checkers/records/producer-order.ts';
import { ValidReadsChecker } from '../../sim/checkers/records/valid-reads.ts';
import { PartitionIsolationChecker } from '../../sim/checkers/records/partition-isolation.ts';
import {
  type PartitionName,
  type RecordIdentity,
  recordKey,
  type SimulationEvent,
} from '../../sim/core/events.ts';

/** One violation fails the run; a few more help to find the common cause. */
const MAX_VIOLATIONS = 20;

/** Checks everything that the clients observed against the simulator's invariants. */
export class History {
  readonly #checkers: readonly Checker[];
  /** Whether each producer is idempotent, by producer number. */
  readonly #isIdempotent: boolean[] = [];
  /** Keys of records that were acknowledged without an offset, by partition. */
  readonly #ackedWithoutOffset = new Map<PartitionName, Set<string>>();
  readonly #violations: Violation[] = [];
  readonly #included: History[] = [];
  /** Producers from which at least one record has been consumed. */
  readonly #seenProducers = new Set<number>();
  #sequence = 0;
  #acknowledgedCount = 0;
  #observedCount = 0;
  #commitCount = 0;

  /** @param checkers replaces the default checkers, which cover non-transactional records */
  constructor(checkers?: readonly Checker[]) {
    this.#checkers = checkers ?? [
      new AcknowledgedRecordsChecker(),
      new ConsumedRecordsChecker(),
      new OffsetConsistencyChecker(),
      new ProducerOrderChecker(),
      new IdempotenceChecker((producer) => this.#isIdempotent[producer] === true),
      new ValidReadsChecker(),
      new PartitionIsolationChecker(),
      new CommittedOffsetsChecker(null),
    ];
  }

  /** This history's violations in detection order, followed by those of the included histories. */
  get violations(): readonly Violation[] {
    return [...this.#violations, ...this.#included.flatMap(({ violations }) => violations)];
  }

  /** Adds the violations of another history, which has its own checkers, to `violations`. */
  include(other: History): void {
    this.#included.push(other);
  }

  get acknowledgedCount(): number {
    return this.#acknowledgedCount;
  }

  get observedCount(): number {
    return this.#observedCount;
  }

  get commitCount(): number {
    return this.#commitCount;
  }

  /** Registers a producer and returns its number. */
  addProducer(isIdempotent: boolean): number {
    return this.#isIdempotent.push(isIdempotent) - 1;
  }

  /** Whether any record of the producer has been consumed. */
  hasSeen(producer: number): boolean {
    return this.#seenProducers.has(producer);
  }

  /** Returns a sequence number that orders coordinator requests and responses. */
  nextSequence(): number {
    return this.#sequence++;
  }

  /** Passes an event to every checker. */
  emit(event: SimulationEvent): void {
    if (event.kind === 'acknowledged') this.#acknowledgedCount++;
    if (event.kind === 'observed') {
      this.#observedCount++;
      this.#seenProducers.add(event.record.producer);
    }
    if (event.kind === 'group-response' && event.request.api === 'commit' && event.outcome === 'accepted')
      this.#commitCount++;
    for (const checker of this.#checkers) this.#collectViolation(() => checker.onEvent(event));
    if (event.kind === 'audit')
      this.#collectViolation(() =>
        this.#checkAckedWithoutOffset(
          event.partition,
          event.records.map(({ record }) => record),
        ),
      );
  }

  /** Records an acknowledgment whose offset is unknown. Third-party programs report only overall success. */
  acknowledgedWithoutOffset(partition: PartitionName, record: RecordIdentity): void {
    this.#acknowledgedCount++;
    let records = this.#ackedWithoutOffset.get(partition);
    if (records === undefined) this.#ackedWithoutOffset.set(partition, (records = new Set()));
    records.add(recordKey(record));
  }

  /** Records a violation that was detected outside the checkers. */
  report(invariant: string, detail: string): void {
    this.#collectViolation(() => {
      throw new Violation(invariant, detail);
    });
  }

  #checkAckedWithoutOffset(partition: PartitionName, present: readonly RecordIdentity[]): void {
    const missing = new Set(this.#ackedWithoutOffset.get(partition));
    for (const record of present) missing.delete(recordKey(record));
    const [first] = missing;
    if (first !== undefined)
      throw new Violation(
        'acknowledged records are not lost',
        `${missing.size} acknowledged records are missing from ${partition}, including ${first}`,
      );
  }

  #collectViolation(check: () => void): void {
    try {
      check();
    } catch (error) {
      if (!(error instanceof Violation)) throw error;
      if (this.#violations.length < MAX_VIOLATIONS) this.#violations.push(error);
    }
  }
}
