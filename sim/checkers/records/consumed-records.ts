import {
  type PartitionName,
  type RecordIdentity,
  recordKey,
  type SimulationEvent,
} from '../../core/events.ts';
import { type Checker, Violation } from '../checker.ts';

/**
 * A consumed record was below the high watermark, so it must stay in the log. The exceptions are a
 * non-durable suffix dropped by a power loss, and records below the log start offset.
 */
export class ConsumedRecordsChecker implements Checker {
  readonly invariant = 'consumed records are not lost';
  readonly #consumed = new Map<PartitionName, Map<number, RecordIdentity>>();

  onEvent(event: SimulationEvent): void {
    if (event.kind === 'observed') this.#consumedFrom(event.partition).set(event.offset, event.record);
    if (event.kind === 'truncated') {
      const consumed = this.#consumedFrom(event.partition);
      for (const offset of consumed.keys()) if (offset >= event.end) consumed.delete(offset);
    }
    if (event.kind === 'audit') {
      const auditedOffsets = new Set(event.records.map(({ offset }) => offset));
      for (const [offset, record] of this.#consumedFrom(event.partition)) {
        if (offset >= event.start && !auditedOffsets.has(offset))
          throw new Violation(
            this.invariant,
            `${recordKey(record)} was consumed at ${event.partition}@${offset}, but the audit found no ` +
              'record there',
          );
      }
    }
  }

  #consumedFrom(partition: PartitionName): Map<number, RecordIdentity> {
    let consumed = this.#consumed.get(partition);
    if (consumed === undefined) this.#consumed.set(partition, (consumed = new Map()));
    return consumed;
  }
}
