/**
 * Selects the first records of a page from partitions that are read independently, in bounded memory.
 *
 * Records are ranked by the running maximum of their partition's timestamps (the minimum when reading
 * backward). That merges the partitions by time and keeps each one in offset order even if its timestamps are
 * not, so the selection always holds a contiguous run of each partition that starts at the cut.
 */
import { assert } from '../../base/assert.ts';
import type { LogRecord } from './log-record.ts';

/** Limit on the total size of a page's records in the log, after decompression. */
export const MAX_PAGE_RECORD_BYTES = 32 * 1024 * 1024;

interface Entry {
  readonly rank: bigint;
  readonly record: LogRecord;
}

export class PageSelection {
  readonly #limit: number;
  readonly #sign: bigint;
  readonly #entries: Entry[] = [];
  readonly #latestRanks = new Map<number, bigint>();
  /** The offset of each partition's first record that did not fit. */
  readonly #firstExcluded = new Map<number, number>();
  /** The first entry that did not fit. Later ones are excluded too, even if they are smaller. */
  #cutoff: { readonly rank: bigint; readonly partition: number } | null = null;
  #sizeBytes = 0;

  constructor(limit: number, isBackward: boolean) {
    this.#limit = limit;
    this.#sign = isBackward ? -1n : 1n;
  }

  /** In reading order. */
  get records(): LogRecord[] {
    return this.#entries.map(({ record }) => record);
  }

  get size(): number {
    return this.#entries.length;
  }

  /** Once this returns an offset, no more records of the partition may be offered. */
  firstExcluded(partition: number): number | undefined {
    return this.#firstExcluded.get(partition);
  }

  /** Offers a partition's next record in reading order. Its bytes are copied if it is selected. */
  offer(record: LogRecord): void {
    const { partition } = record;
    assert(!this.#firstExcluded.has(partition), 'a page must not have a gap within a partition');
    const own = record.timestampMs * this.#sign;
    const latest = this.#latestRanks.get(partition) ?? own;
    const rank = own > latest ? own : latest;
    this.#latestRanks.set(partition, rank);
    const cutoff = this.#cutoff;
    if (cutoff !== null && !this.#precedes(rank, partition, cutoff.rank, cutoff.partition)) {
      this.#firstExcluded.set(partition, record.offset);
      return;
    }
    const index = this.#entries.findLastIndex(
      (entry) => !this.#precedes(rank, partition, entry.rank, entry.record.partition),
    );
    this.#entries.splice(index + 1, 0, { rank, record: { ...record, bytes: Buffer.from(record.bytes) } });
    this.#sizeBytes += record.bytes.length;
    while (this.size > this.#limit || (this.#sizeBytes > MAX_PAGE_RECORD_BYTES && this.size > 1))
      this.#excludeLast();
  }

  /** Keeps only the first `count` records. */
  truncate(count: number): void {
    while (this.size > count) this.#excludeLast();
  }

  #excludeLast(): void {
    const { rank, record } = this.#entries.pop() as Entry;
    this.#sizeBytes -= record.bytes.length;
    this.#firstExcluded.set(record.partition, record.offset);
    this.#cutoff = { rank, partition: record.partition };
  }

  /** Ties are broken by partition, so that both directions produce the same order. */
  #precedes(rank: bigint, partition: number, otherRank: bigint, otherPartition: number): boolean {
    if (rank !== otherRank) return rank < otherRank;
    return this.#sign > 0n ? partition < otherPartition : partition > otherPartition;
  }
}
