/**
 * Copied batches carry the local leader epoch, so their source epochs are recorded separately. Entries are
 * never rewritten, because a replica that still has an earlier leader's uncommitted batches may be elected.
 */
import type { SourceEpoch } from '../../protocol/mirrors/mirror-state.ts';

/** Also the epoch of padding that no source batch follows. */
export const UNKNOWN_EPOCH = -1;
export const MAX_EPOCHS_PER_APPEND = 6;
/** Covers the high watermark, even after two leaders have failed with an append in flight. */
const MAX_ENTRIES = 16;

/** The source epoch of the batch at `offset`, which was appended in `localEpoch`. */
export function sourceEpochOf(entries: readonly SourceEpoch[], localEpoch: number, offset: number): number {
  for (let i = entries.length - 1; i >= 0; i--) {
    const entry = entries[i] as SourceEpoch;
    if (entry[0] <= localEpoch && entry[1] <= offset) return entry[2];
  }
  return UNKNOWN_EPOCH;
}

export function withEpoch(entries: readonly SourceEpoch[], entry: SourceEpoch): readonly SourceEpoch[] {
  return [...entries, entry].slice(-MAX_ENTRIES);
}
