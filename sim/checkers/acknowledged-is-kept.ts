import { type PartitionName, type RecordIdentity, recordKey, type SimulationEvent } from '../events.ts';
import { type Checker, Violation } from './checker.ts';

interface Promised {
  readonly record: RecordIdentity;
  readonly durable: boolean;
}

/**
 * Checks the durability guarantee. Every acknowledged record survives a process crash, and a durable one also
 * survives a power loss. A power loss may drop a suffix of non-durable records, but never a record below the
 * recovered end offset. `LogStartOffsetChecker` covers records below the log start offset.
 */
export class AcknowledgedIsKept implements Checker {
  readonly invariant = 'acknowledged records are not lost';
  readonly #promised = new Map<PartitionName, Map<number, Promised>>();

  on(event: SimulationEvent): void {
    if (event.kind === 'acknowledged') this.#of(event.partition).set(event.offset, event);
    if (event.kind === 'truncated') this.#cut(event.partition, event.end, event.cause);
    if (event.kind === 'audit') {
      const there = new Map(event.records.map(({ offset, record }) => [offset, recordKey(record)]));
      for (const [offset, { record }] of this.#of(event.partition)) {
        if (offset < event.start) continue;
        const found = there.get(offset);
        if (found !== recordKey(record)) {
          this.#fail(
            `${recordKey(record)} was acknowledged at ${event.partition}@${offset}, but the audit ` +
              `found ${found ?? 'nothing'} there`,
          );
        }
      }
    }
  }

  #cut(partition: PartitionName, end: number, cause: 'power' | 'truncation'): void {
    const promised = this.#of(partition);
    for (const [offset, { record, durable }] of promised) {
      if (offset < end) continue;
      if (durable && cause === 'power') {
        this.#fail(
          `${recordKey(record)} was acknowledged as durable at ${partition}@${offset}, but the log ` +
            `ends at ${end} after a power loss`,
        );
      }
      promised.delete(offset);
    }
  }

  #of(partition: PartitionName): Map<number, Promised> {
    let promised = this.#promised.get(partition);
    if (promised === undefined) this.#promised.set(partition, (promised = new Map()));
    return promised;
  }

  #fail(detail: string): never {
    throw new Violation(this.invariant, detail);
  }
}
