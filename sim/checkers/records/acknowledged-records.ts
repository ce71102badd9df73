import {
  type PartitionName,
  type RecordIdentity,
  recordKey,
  type SimulationEvent,
} from '../../core/events.ts';
import { type Checker, Violation } from '../checker.ts';

interface Acknowledgement {
  readonly record: RecordIdentity;
  readonly durable: boolean;
}

/**
 * Checks the durability guarantee. Every acknowledged record survives a process crash, and a durable one also
 * survives a power loss. A power loss may drop a suffix of non-durable records, but never a record below the
 * recovered end offset. `LogStartOffsetChecker` covers records below the log start offset.
 */
export class AcknowledgedRecordsChecker implements Checker {
  readonly invariant = 'acknowledged records are not lost';
  readonly #acknowledged = new Map<PartitionName, Map<number, Acknowledgement>>();

  onEvent(event: SimulationEvent): void {
    if (event.kind === 'acknowledged') this.#acknowledgedIn(event.partition).set(event.offset, event);
    if (event.kind === 'truncated') this.#onTruncation(event.partition, event.end, event.cause);
    if (event.kind === 'audit') {
      const keysByOffset = new Map(event.records.map(({ offset, record }) => [offset, recordKey(record)]));
      for (const [offset, { record }] of this.#acknowledgedIn(event.partition)) {
        if (offset < event.start) continue;
        const found = keysByOffset.get(offset);
        if (found !== recordKey(record)) {
          this.#fail(
            `${recordKey(record)} was acknowledged at ${event.partition}@${offset}, but the audit ` +
              `found ${found ?? 'nothing'} there`,
          );
        }
      }
    }
  }

  #onTruncation(partition: PartitionName, end: number, cause: 'power' | 'truncation'): void {
    const acknowledged = this.#acknowledgedIn(partition);
    for (const [offset, { record, durable }] of acknowledged) {
      if (offset < end) continue;
      if (durable && cause === 'power') {
        this.#fail(
          `${recordKey(record)} was acknowledged as durable at ${partition}@${offset}, but the log ` +
            `ends at ${end} after a power loss`,
        );
      }
      acknowledged.delete(offset);
    }
  }

  #acknowledgedIn(partition: PartitionName): Map<number, Acknowledgement> {
    let acknowledged = this.#acknowledged.get(partition);
    if (acknowledged === undefined) this.#acknowledged.set(partition, (acknowledged = new Map()));
    return acknowledged;
  }

  #fail(detail: string): never {
    throw new Violation(this.invariant, detail);
  }
}
