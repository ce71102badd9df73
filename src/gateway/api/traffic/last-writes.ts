/**
 * Tracks when each partition was last written. Looking up the largest timestamp reads the log, so that is
 * done only for writes that the samples cannot date.
 */
import { partitionKeyOf } from '../../../base/partition-key.ts';
import { OffsetSpec } from '../../../client/list-offsets.ts';
import type { Clock } from '../../../io/clock.ts';
import type { ClusterView } from '../cluster/cluster-view.ts';
import { listLeaderOffsets } from '../cluster/leader-offsets.ts';
import { MAX_RECENT_INTERVAL_MS, type Round, type SampledPartition } from '../cluster/throughput.ts';

const PARTITIONS_PER_LOOKUP = 250;
/** No further lookup starts after this long. The next update continues with the remaining partitions. */
const LOOKUP_BUDGET_MS = 1_000;
const RETRY_MS = 30_000;
export const NO_WRITE = -1;

export interface WriteTime {
  /** Epoch milliseconds, `NO_WRITE` if there is no record to date, or null if the time is unknown. */
  readonly wallMs: number | null;
  /** False for a record's timestamp, which its producer may have chosen. */
  readonly isObserved: boolean;
}

interface LastWrite extends WriteTime {
  readonly endOffset: number;
  /** On the monotonic clock. */
  readonly expiresMs: number;
}

export class LastWrites {
  readonly #view: ClusterView;
  readonly #clock: Clock;
  #writes = new Map<string, LastWrite>();

  constructor(view: ClusterView, clock: Clock) {
    this.#view = view;
    this.#clock = clock;
  }

  of({ key }: SampledPartition): WriteTime {
    return this.#writes.get(key) ?? { wallMs: null, isObserved: false };
  }

  /** Returns the number of partitions that remain to be looked up. */
  async update(round: Round): Promise<number> {
    const previous = this.#writes;
    this.#writes = new Map();
    const undated: (SampledPartition & { endOffset: number })[] = [];
    for (const partition of round.partitions) {
      const { key } = partition;
      const change = round.changes.get(key);
      if (change === undefined) continue;
      const { before, after } = change;
      const { startOffset, endOffset, timeMs } = after;
      const known = previous.get(key);
      if (known?.endOffset === endOffset && timeMs < known.expiresMs) this.#writes.set(key, known);
      else if (
        before !== null &&
        endOffset > before.endOffset &&
        timeMs - before.timeMs <= MAX_RECENT_INTERVAL_MS
      )
        this.#set(key, endOffset, round.wallMs, true);
      else if (startOffset === endOffset) this.#set(key, endOffset, NO_WRITE);
      else undated.push({ ...partition, endOffset });
    }
    const deadlineMs = this.#clock.monotonicMs() + LOOKUP_BUDGET_MS;
    await Promise.all(
      [...Map.groupBy(undated, ({ leader }) => leader)].map(async ([leader, led]) => {
        while (led.length > 0 && this.#clock.monotonicMs() < deadlineMs) {
          const batch = led.splice(0, PARTITIONS_PER_LOOKUP);
          const found = await listLeaderOffsets(this.#view, leader, batch, OffsetSpec.MAX_TIMESTAMP);
          for (const partition of batch)
            this.#set(
              partition.key,
              partition.endOffset,
              found.get(partitionKeyOf(partition))?.timestampMs ?? null,
            );
        }
      }),
    );
    return undated.filter(({ key }) => !this.#writes.has(key)).length;
  }

  #set(key: string, endOffset: number, wallMs: number | null, isObserved = false): void {
    const expiresMs = wallMs === null ? this.#clock.monotonicMs() + RETRY_MS : Number.POSITIVE_INFINITY;
    this.#writes.set(key, { endOffset, wallMs, isObserved, expiresMs });
  }
}
