import type { PartitionName, SimulationEvent } from '../../core/events.ts';
import { type Checker, Violation } from '../checker.ts';

interface DeletionHistory {
  /** Valid log start offsets: 0 and every offset that a client requested in DeleteRecords. */
  readonly requested: Set<number>;
  /** Acknowledged deletions, in ascending order of both time and offset. */
  readonly deleted: { readonly atMs: number; readonly lowWatermark: number }[];
}

/**
 * Checks three properties of the log start offset. It never falls below an acknowledged deletion, even after
 * a power loss. Without retention, it is always an offset that a client requested. It never exceeds the high
 * watermark.
 */
export class LogStartOffsetChecker implements Checker {
  readonly invariant = 'the log start offset reflects the requested deletions';
  readonly #hasRetention: (partition: PartitionName) => boolean;
  readonly #histories = new Map<PartitionName, DeletionHistory>();

  /** @param hasRetention whether time or size retention applies to a partition */
  constructor(hasRetention: (partition: PartitionName) => boolean) {
    this.#hasRetention = hasRetention;
  }

  onEvent(event: SimulationEvent): void {
    if (event.kind === 'delete-requested') this.#historyOf(event.partition).requested.add(event.offset);
    if (event.kind === 'deleted') {
      this.#check(event.partition, event.lowWatermark, event.atMs);
      this.#historyOf(event.partition).deleted.push({ atMs: event.atMs, lowWatermark: event.lowWatermark });
    }
    if (event.kind === 'log-start') {
      this.#check(event.partition, event.start, event.requestedMs);
      if (event.highWatermark !== null && event.start > event.highWatermark)
        this.#fail(
          `${event.partition} starts at ${event.start}, above its high watermark ${event.highWatermark}`,
        );
    }
    if (event.kind === 'audit') this.#check(event.partition, event.start, Number.POSITIVE_INFINITY);
  }

  #check(partition: PartitionName, start: number, requestedMs: number): void {
    const { requested, deleted } = this.#historyOf(partition);
    // Only deletions acknowledged before the request was sent must be reflected in its response.
    const lowWatermark = deleted.findLast(({ atMs }) => atMs < requestedMs)?.lowWatermark ?? 0;
    if (start < lowWatermark)
      this.#fail(`${partition} starts at ${start}, but deletion below ${lowWatermark} was acknowledged`);
    if (!this.#hasRetention(partition) && !requested.has(start))
      this.#fail(`${partition} starts at ${start}, which no client requested`);
  }

  #historyOf(partition: PartitionName): DeletionHistory {
    let history = this.#histories.get(partition);
    if (history === undefined)
      this.#histories.set(partition, (history = { requested: new Set([0]), deleted: [] }));
    return history;
  }

  #fail(detail: string): never {
    throw new Violation(this.invariant, detail);
  }
}
