import type { PartitionName, SimulationEvent } from '../events.ts';
import { type Checker, Violation } from './checker.ts';

interface Starts {
  /** Valid log start offsets: 0 and every offset that a client requested in DeleteRecords. */
  readonly asked: Set<number>;
  /** Acknowledged deletions, in ascending order of both time and offset. */
  readonly deleted: { readonly atMs: number; readonly below: number }[];
}

/**
 * Checks three properties of the log start offset. It never falls below an acknowledged deletion, even after
 * a power loss. Without retention, it is always an offset that a client requested. It never exceeds the high
 * watermark.
 */
export class LogStartIsKept implements Checker {
  readonly invariant = 'the log start offset reflects the requested deletions';
  readonly #isRetained: (partition: PartitionName) => boolean;
  readonly #starts = new Map<PartitionName, Starts>();

  /** @param hasRetention whether time or size retention applies to a partition */
  constructor(isRetained: (partition: PartitionName) => boolean) {
    this.#isRetained = isRetained;
  }

  on(event: SimulationEvent): void {
    if (event.kind === 'delete-requested') this.#of(event.partition).asked.add(event.offset);
    if (event.kind === 'deleted') {
      this.#check(event.partition, event.lowWatermark, event.atMs);
      this.#of(event.partition).deleted.push({ atMs: event.atMs, below: event.lowWatermark });
    }
    if (event.kind === 'log-start') {
      this.#check(event.partition, event.start, event.askedMs);
      if (event.ends !== null && event.start > event.ends)
        this.#fail(`${event.partition} starts at ${event.start}, above its high watermark ${event.ends}`);
    }
    if (event.kind === 'audit') this.#check(event.partition, event.start, Number.POSITIVE_INFINITY);
  }

  #check(partition: PartitionName, start: number, askedMs: number): void {
    const { asked, deleted } = this.#of(partition);
    // Only deletions acknowledged before the request was sent must be reflected in its response.
    const below = deleted.findLast(({ atMs }) => atMs < askedMs)?.below ?? 0;
    if (start < below)
      this.#fail(`${partition} starts at ${start}, but deletion below ${below} was acknowledged`);
    if (!this.#isRetained(partition) && !asked.has(start))
      this.#fail(`${partition} starts at ${start}, which no client requested`);
  }

  #of(partition: PartitionName): Starts {
    let starts = this.#starts.get(partition);
    if (starts === undefined) this.#starts.set(partition, (starts = { asked: new Set([0]), deleted: [] }));
    return starts;
  }

  #fail(detail: string): never {
    throw new Violation(this.invariant, detail);
  }
}
