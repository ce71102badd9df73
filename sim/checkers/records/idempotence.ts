import {
  type PartitionName,
  type RecordIdentity,
  recordKey,
  type SimulationEvent,
} from '../../core/events.ts';
import { type Checker, Violation } from '../checker.ts';

/**
 * A record from an idempotent producer appears at only one offset, however often it is retried, unless a
 * truncation removes the first copy.
 */
export class IdempotenceChecker implements Checker {
  readonly invariant = 'an idempotent producer writes no duplicates';
  readonly #isIdempotent: (producer: number) => boolean;
  readonly #offsetsByKey = new Map<PartitionName, Map<string, number>>();

  /** @param isIdempotent whether the producer with the given number is idempotent */
  constructor(isIdempotent: (producer: number) => boolean) {
    this.#isIdempotent = isIdempotent;
  }

  onEvent(event: SimulationEvent): void {
    if (event.kind === 'acknowledged' || event.kind === 'observed')
      this.#checkRecord(event.partition, event.offset, event.record);
    if (event.kind === 'audit')
      for (const { offset, record } of event.records) this.#checkRecord(event.partition, offset, record);
    if (event.kind === 'truncated') {
      const offsets = this.#offsetsIn(event.partition);
      for (const [key, offset] of offsets) if (offset >= event.end) offsets.delete(key);
    }
  }

  #checkRecord(partition: PartitionName, offset: number, record: RecordIdentity): void {
    if (!this.#isIdempotent(record.producer)) return;
    const offsets = this.#offsetsIn(partition);
    const key = recordKey(record);
    const previous = offsets.get(key);
    if (previous !== undefined && previous !== offset)
      throw new Violation(this.invariant, `${key} appears at both ${partition}@${previous} and @${offset}`);
    offsets.set(key, offset);
  }

  #offsetsIn(partition: PartitionName): Map<string, number> {
    let offsets = this.#offsetsByKey.get(partition);
    if (offsets === undefined) this.#offsetsByKey.set(partition, (offsets = new Map()));
    return offsets;
  }
}
