import { type PartitionName, type RecordIdentity, recordKey, type SimulationEvent } from '../events.ts';
import { type Checker, Violation } from './checker.ts';

/**
 * A consumed record was below the high watermark, so it must stay in the log. The exceptions are a
 * non-durable suffix dropped by a power loss, and records below the log start offset.
 */
export class ObservedIsKept implements Checker {
  readonly invariant = 'consumed records are not lost';
  readonly #seen = new Map<PartitionName, Map<number, RecordIdentity>>();

  on(event: SimulationEvent): void {
    if (event.kind === 'observed') this.#of(event.partition).set(event.offset, event.record);
    if (event.kind === 'truncated') {
      const seen = this.#of(event.partition);
      for (const offset of seen.keys()) if (offset >= event.end) seen.delete(offset);
    }
    if (event.kind === 'audit') {
      const there = new Set(event.records.map(({ offset }) => offset));
      for (const [offset, record] of this.#of(event.partition)) {
        if (offset >= event.start && !there.has(offset))
          throw new Violation(
            this.invariant,
            `${recordKey(record)} was consumed at ${event.partition}@${offset}, but the audit found no ` +
              'record there',
          );
      }
    }
  }

  #of(partition: PartitionName): Map<number, RecordIdentity> {
    let seen = this.#seen.get(partition);
    if (seen === undefined) this.#seen.set(partition, (seen = new Map()));
    return seen;
  }
}
