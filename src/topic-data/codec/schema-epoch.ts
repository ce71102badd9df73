/**
 * An ID can be permanently deleted and imported with another schema. A lookup is therefore valid only for
 * records that were written before it, and a reader that follows a topic repeats it for newer ones.
 */
import { partitionKey } from '../../base/partition-key.ts';
import type { Clock } from '../../io/clock.ts';

/** New records wait up to this long, so that a busy topic does not flood the registry with lookups. */
export const MIN_EPOCH_MS = 500;
/** An older record shows that its reader lags by more than those waits explain. */
const MAX_FRESH_AGE_MS = 2 * MIN_EPOCH_MS;

export interface FetchedRange {
  readonly topic: string;
  readonly partition: number;
  readonly nextOffset: number;
  readonly highWatermark: number;
}

export class SchemaEpoch {
  readonly #clock: Clock;
  /** The offsets of each partition that are unread and were written before this epoch. */
  readonly #backlogs = new Map<string, { start: number; end: number }>();
  #epoch = 0;
  /** Null until a schema is looked up in this epoch. */
  #firstLookupMs: number | null = null;
  #laggedAtMs = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get current(): number {
    return this.#epoch;
  }

  onLookup(): void {
    this.#firstLookupMs ??= this.#clock.monotonicMs();
  }

  /** Call this before decoding the records of a fetch. */
  async onFetch(ranges: readonly FetchedRange[]): Promise<void> {
    const isBacklog = ranges.every(({ topic, partition, nextOffset }) => {
      const { start = 0, end = 0 } = this.#backlogs.get(partitionKey(topic, partition)) ?? {};
      return start < nextOffset && nextOffset <= end;
    });
    for (const { topic, partition, nextOffset, highWatermark } of ranges) {
      const key = partitionKey(topic, partition);
      const end = isBacklog ? (this.#backlogs.get(key)?.end ?? 0) : highWatermark;
      this.#backlogs.set(key, { start: nextOffset, end });
    }
    const nowMs = this.#clock.monotonicMs();
    if (ranges.some((range) => range.nextOffset < range.highWatermark)) this.#laggedAtMs = nowMs;
    // A fetch says nothing about the partitions of the other leaders.
    if (!isBacklog) await this.advance({ isCaughtUp: nowMs >= this.#laggedAtMs + MIN_EPOCH_MS });
  }

  /** The same for a ShareFetch, which has no high watermark and may be small despite a backlog. */
  async onShareFetch(timestampsMs: readonly number[]): Promise<void> {
    const nowMs = this.#clock.wallMs();
    const isFresh = (timestampMs: number): boolean => Math.abs(nowMs - timestampMs) < MAX_FRESH_AGE_MS;
    await this.advance({ isCaughtUp: timestampsMs.every(isFresh) });
  }

  /** Invalidates all lookups. A reader that lags is not delayed. */
  async advance({ isCaughtUp }: { readonly isCaughtUp: boolean }): Promise<void> {
    const deadlineMs = (this.#firstLookupMs ?? Number.NEGATIVE_INFINITY) + MIN_EPOCH_MS;
    if (isCaughtUp && this.#clock.monotonicMs() < deadlineMs)
      await new Promise<void>((resolve) => {
        this.#clock.schedule(deadlineMs, resolve);
      });
    this.#firstLookupMs = null;
    this.#epoch++;
  }
}
