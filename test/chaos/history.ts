import { AcknowledgedIsKept } from '../../sim/checkers/acknowledged-is-kept.ts';
import { type Checker, Violation } from '../../sim/checkers/checker.ts';
import { CommittedOffsetsAreKept } from '../../sim/checkers/committed-offsets-are-kept.ts';
import { NoDuplicates } from '../../sim/checkers/no-duplicates.ts';
import { ObservedIsKept } from '../../sim/checkers/observed-is-kept.ts';
import { OneValuePerOffset } from '../../sim/checkers/one-value-per-offset.ts';
import { ProducerOrder } from '../../sim/checkers/producer-order.ts';
import { SoundReads } from '../../sim/checkers/sound-reads.ts';
import { StaysInItsTopic } from '../../sim/checkers/stays-in-its-topic.ts';
import {
  type PartitionName,
  type RecordIdentity,
  recordKey,
  type SimulationEvent,
} from '../../sim/events.ts';

/** More are not kept: one is enough to fail, a few help to see what they have in common. */
const MAX_VIOLATIONS = 20;

/** What all clients saw, held against the invariants of the simulator. */
export class History {
  readonly #checkers: readonly Checker[];
  readonly #producers: boolean[] = [];
  /** Acknowledged without an offset, by partition. */
  readonly #placeless = new Map<PartitionName, Set<string>>();
  readonly #violations: Violation[] = [];
  readonly #included: History[] = [];
  /** Producers of which readers have seen something. */
  readonly #seenProducers = new Set<number>();
  #sequence = 0;
  #acknowledgedCount = 0;
  #observedCount = 0;
  #commitCount = 0;

  /** @param checkers in place of those of plain records, where other things are seen */
  constructor(checkers?: readonly Checker[]) {
    this.#checkers = checkers ?? [
      new AcknowledgedIsKept(),
      new ObservedIsKept(),
      new OneValuePerOffset(),
      new ProducerOrder(),
      new NoDuplicates((producer) => this.#producers[producer] === true),
      new SoundReads(),
      new StaysInItsTopic(),
      new CommittedOffsetsAreKept(null),
    ];
  }

  /** What was found wrong, in the order in which it was seen. */
  get violations(): readonly Violation[] {
    return [...this.#violations, ...this.#included.flatMap(({ violations }) => violations)];
  }

  /** Counts the violations of another history, which has its own checkers, among these. */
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

  /** The number of a new producer. */
  addProducer(isIdempotent: boolean): number {
    return this.#producers.push(isIdempotent) - 1;
  }

  /** True once a reader was handed a record of a producer. */
  hasSeen(producer: number): boolean {
    return this.#seenProducers.has(producer);
  }

  /** Orders what is asked of coordinators and what they answer. */
  nextSequence(): number {
    return this.#sequence++;
  }

  /** Shows an event to every checker. */
  emit(event: SimulationEvent): void {
    if (event.kind === 'acknowledged') this.#acknowledgedCount++;
    if (event.kind === 'observed') {
      this.#observedCount++;
      this.#seenProducers.add(event.record.producer);
    }
    if (event.kind === 'group-told' && event.ask.api === 'commit' && event.outcome === 'accepted')
      this.#commitCount++;
    for (const checker of this.#checkers) this.#guard(() => checker.on(event));
    if (event.kind === 'audit')
      this.#guard(() =>
        this.#checkPlaceless(
          event.partition,
          event.records.map(({ record }) => record),
        ),
      );
  }

  /**
   * A record was acknowledged, and its producer does not know at which offset: foreign programs tell only
   * that all went well.
   */
  acknowledgedSomewhere(partition: PartitionName, record: RecordIdentity): void {
    this.#acknowledgedCount++;
    let records = this.#placeless.get(partition);
    if (records === undefined) this.#placeless.set(partition, (records = new Set()));
    records.add(recordKey(record));
  }

  /** Something is wrong that no checker of records sees. */
  report(invariant: string, detail: string): void {
    this.#guard(() => {
      throw new Violation(invariant, detail);
    });
  }

  #checkPlaceless(partition: PartitionName, found: readonly RecordIdentity[]): void {
    const missing = new Set(this.#placeless.get(partition));
    for (const record of found) missing.delete(recordKey(record));
    const [first] = missing;
    if (first !== undefined)
      throw new Violation(
        'an acknowledged record is kept',
        `${missing.size} acknowledged records are not in ${partition}, ${first} among them`,
      );
  }

  #guard(check: () => void): void {
    try {
      check();
    } catch (error) {
      if (!(error instanceof Violation)) throw error;
      if (this.#violations.length < MAX_VIOLATIONS) this.#violations.push(error);
    }
  }
}
