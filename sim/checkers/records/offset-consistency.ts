import {
  type PartitionName,
  type RecordIdentity,
  recordKey,
  type SimulationEvent,
} from '../../core/events.ts';
import { type Checker, Violation } from '../checker.ts';

/**
 * Acknowledgements, consumers and the final audit all see the same record at an offset, unless a truncation
 * removes that offset. A power loss never removes a durable record.
 */
export class OffsetConsistencyChecker implements Checker {
  readonly invariant = 'the record at an offset never changes';
  readonly #seen = new Map<PartitionName, Map<number, { readonly key: string; readonly durable: boolean }>>();

  onEvent(event: SimulationEvent): void {
    if (event.kind === 'acknowledged' || event.kind === 'observed')
      this.#checkRecord(event.partition, event.offset, event.record, event.durable);
    if (event.kind === 'audit')
      for (const { offset, record } of event.records)
        this.#checkRecord(event.partition, offset, record, false);
    if (event.kind === 'truncated') {
      const seen = this.#seenIn(event.partition);
      for (const [offset, { key, durable }] of seen) {
        if (offset < event.end) continue;
        if (durable && event.cause === 'power')
          throw new Violation(
            this.invariant,
            `${event.partition}@${offset} contained the durable record ${key}, which did not survive a ` +
              'power loss',
          );
        seen.delete(offset);
      }
    }
  }

  #checkRecord(partition: PartitionName, offset: number, record: RecordIdentity, durable: boolean): void {
    const seen = this.#seenIn(partition);
    const key = recordKey(record);
    const previous = seen.get(offset);
    if (previous !== undefined && previous.key !== key) {
      throw new Violation(this.invariant, `${partition}@${offset} changed from ${previous.key} to ${key}`);
    }
    if (previous === undefined || (durable && !previous.durable)) seen.set(offset, { key, durable });
  }

  #seenIn(partition: PartitionName): Map<number, { readonly key: string; readonly durable: boolean }> {
    let seen = this.#seen.get(partition);
    if (seen === undefined) this.#seen.set(partition, (seen = new Map()));
    return seen;
  }
}
