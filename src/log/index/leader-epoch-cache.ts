import { assert } from '../../base/assert.ts';
import type { EpochEntry } from '../directory/checkpoint-file.ts';
import type { EpochEnd } from '../read/read-types.ts';
import type { Irregularities } from '../segment/irregularities.ts';

const MAX_EXACT_ENTRIES = 16;

/**
 * Maps each leader epoch to its start offset (KIP-101; formats.md §9). Both epochs and start
 * offsets are strictly increasing.
 */
export class LeaderEpochCache {
  /**
   * Notified when a new epoch is lower than that of earlier records, as can happen in a log imported from
   * another topic.
   */
  irregularities: Irregularities | null = null;
  #entries: EpochEntry[];
  /** The epoch of the last entry, which every append and fetch needs. */
  #latestEpoch: number;

  constructor(entries: readonly EpochEntry[] = []) {
    this.#entries = entries.slice();
    this.#latestEpoch = entries.at(-1)?.epoch ?? -1;
    this.checkInvariants();
  }

  #onChange(): void {
    this.#latestEpoch = this.#entries.at(-1)?.epoch ?? -1;
  }

  get entries(): readonly EpochEntry[] {
    return this.#entries;
  }

  /** -1 if the cache is empty. */
  get latestEpoch(): number {
    return this.#latestEpoch;
  }

  /**
   * Records that `epoch` starts at `startOffset`, the log end offset. Removes the entries with a higher epoch
   * and those that start at or after `startOffset` (epochs without records). Reassigning the current epoch
   * keeps its original start offset.
   */
  assign(epoch: number, startOffset: number): void {
    // Batches without a leader epoch carry -1.
    if (epoch < 0) return;
    const previousCount = this.#entries.length;
    for (let last = this.#entries.at(-1); last !== undefined; last = this.#entries.at(-1)) {
      if (last.epoch === epoch && last.startOffset <= startOffset) {
        if (this.#entries.length !== previousCount) this.#onChange();
        return;
      }
      if (last.epoch < epoch && last.startOffset < startOffset) break;
      if (last.epoch > epoch && last.startOffset < startOffset) this.irregularities?.add('epoch-decrease');
      this.#entries.pop();
    }
    const entry = { epoch, startOffset };
    // `push` reserves room for 16 more entries, and most logs have only a few.
    if (this.#entries.length < MAX_EXACT_ENTRIES) this.#entries = this.#entries.concat(entry);
    else this.#entries.push(entry);
    this.#onChange();
  }

  /**
   * Records the epoch of a recovered or copied batch. Compaction may have removed the offsets between
   * `previousEndOffset` and `baseOffset`, so epochs that start there are copied from `source`. That is
   * skipped if `source` disagrees with the batch, for example a checkpoint from before a truncation.
   */
  recover(epoch: number, baseOffset: number, previousEndOffset: number, source: LeaderEpochCache): void {
    if (epoch === this.latestEpoch) return;
    if (epoch > this.latestEpoch && source.epochOf(baseOffset) === epoch) {
      const first = source.#floorOfOffset(previousEndOffset - 1) + 1;
      const last = source.#floorOfOffset(baseOffset);
      for (const entry of source.#entries.slice(first, last + 1))
        if (entry.epoch > this.latestEpoch) this.assign(entry.epoch, entry.startOffset);
    }
    this.assign(epoch, baseOffset);
  }

  /** Records the epoch of a repaired batch if it starts there. Returns whether the cache changed. */
  restore(epoch: number, offset: number): boolean {
    const index = this.#floorOfOffset(offset);
    const next = this.#entries[index + 1];
    if (epoch > (next?.epoch ?? Infinity) || epoch <= this.epochOf(offset)) return false;
    const isTaken = this.#entries[index]?.startOffset === offset;
    // Only the first entry can be wrong here, because `truncateFromStart` may have moved it into the gap.
    if (isTaken && index > 0) return false;
    const start = isTaken ? index : index + 1;
    const end = epoch === next?.epoch ? index + 2 : index + 1;
    this.#entries.splice(start, end - start, { epoch, startOffset: offset });
    this.#onChange();
    return true;
  }

  /** Raises the epoch of each offset in `[start, end)` to that in `source`, up to `latestEpoch`. */
  raise(source: LeaderEpochCache, start: number, end: number): void {
    const candidates = source.#entries
      .map(({ epoch, startOffset }) => ({ epoch, startOffset: Math.max(startOffset, start) }))
      .filter(({ epoch, startOffset }) => startOffset < end && epoch <= this.#latestEpoch);
    const merged = [...this.#entries, ...candidates].sort((a, b) => a.startOffset - b.startOffset);
    this.clear();
    for (const { epoch, startOffset } of merged)
      if (epoch > this.#latestEpoch) this.assign(epoch, startOffset);
  }

  /** Removes the epochs that start at or after `endOffset`. */
  truncateFromEnd(endOffset: number): void {
    const previousCount = this.#entries.length;
    while ((this.#entries.at(-1)?.startOffset ?? -1) >= endOffset) this.#entries.pop();
    if (this.#entries.length !== previousCount) this.#onChange();
  }

  /**
   * Removes the epochs that end at or before `startOffset`, and moves the start of the epoch containing it to
   * `startOffset`.
   */
  truncateFromStart(startOffset: number): void {
    const index = this.#floorOfOffset(startOffset);
    const entry = this.#entries[index];
    if (entry === undefined || (index === 0 && entry.startOffset === startOffset)) return;
    this.#entries.splice(0, index + 1, { epoch: entry.epoch, startOffset });
    this.#onChange();
  }

  /** `entries` are in offset order, and may repeat an epoch. */
  replace(entries: readonly EpochEntry[]): void {
    this.clear();
    for (const { epoch, startOffset } of entries) this.assign(epoch, startOffset);
  }

  clear(): void {
    if (this.#entries.length === 0) return;
    this.#entries.length = 0;
    this.#onChange();
  }

  /** Returns the epoch of the record at `offset`, or -1 if it precedes the first known epoch. */
  epochOf(offset: number): number {
    return this.#entries[this.#floorOfOffset(offset)]?.epoch ?? -1;
  }

  /**
   * Returns the largest known epoch <= `epoch` and its end offset. If `epoch` precedes all known epochs,
   * returns `epoch` itself with the start offset of the first one. Returns null if `epoch` is negative or
   * above all known epochs, or if the cache is empty.
   */
  endOffsetFor(epoch: number, logEndOffset: number): EpochEnd | null {
    if (epoch < 0 || epoch > this.latestEpoch) return null;
    if (epoch === this.latestEpoch) return { epoch, endOffset: logEndOffset };
    let next = this.#entries.length;
    while (next > 0 && (this.#entries[next - 1] as EpochEntry).epoch > epoch) next--;
    const endOffset = this.#entries[next]?.startOffset ?? logEndOffset;
    return { epoch: this.#entries[next - 1]?.epoch ?? epoch, endOffset };
  }

  /** Returns the index of the last entry that starts at or below `offset`, or -1 if there is none. */
  #floorOfOffset(offset: number): number {
    let low = -1;
    let high = this.#entries.length - 1;
    while (low < high) {
      const middle = (low + high + 1) >> 1;
      if ((this.#entries[middle] as EpochEntry).startOffset <= offset) low = middle;
      else high = middle - 1;
    }
    return low;
  }

  checkInvariants(): void {
    this.#entries.reduce(
      (previous, entry) => {
        assert(
          entry.epoch > previous.epoch && entry.startOffset > previous.startOffset,
          'leader epochs and their start offsets must increase',
        );
        return entry;
      },
      { epoch: -1, startOffset: -1 },
    );
  }
}
