import { writeInt64 } from '../../records/int64.ts';
import { MAX_INDEX_VALUE } from '../segment/roll-policy.ts';
import type { ScrubbedBatch } from '../scrub/segment-scrub.ts';

/** Keeps the indexes of a segment, which a reader downloads in full, at about 1 MB. */
const MAX_ENTRIES = 65_536;

/**
 * Builds the offset and time index (formats.md §7) of an upload from its verified batches. The local indexes
 * have no checksum, and do not fit an upload that omits the start of the segment.
 */
export class ExportIndexes {
  /** Lowered if the first batch starts earlier. */
  startOffset: number;
  /** The file position of the first batch, or -1 if there is none. */
  position = -1;
  maxTimestampMs = -1;
  #offsetOfMaxTimestamp = -1;
  #indexedPosition = 0;
  readonly #intervalBytes: number;
  readonly #offsetEntries: number[] = [];
  readonly #timeEntries: number[] = [];

  constructor(startOffset: number, sizeBytes: number, intervalBytes: number) {
    this.startOffset = startOffset;
    this.#intervalBytes = Math.max(intervalBytes, sizeBytes / MAX_ENTRIES);
  }

  add({ position, baseOffset, lastOffset, maxTimestampMs }: ScrubbedBatch): void {
    if (this.position < 0) {
      this.position = position;
      this.startOffset = Math.min(this.startOffset, baseOffset);
    }
    const relativeOffset = lastOffset - this.startOffset;
    if (maxTimestampMs > this.maxTimestampMs) {
      this.maxTimestampMs = maxTimestampMs;
      this.#offsetOfMaxTimestamp = Math.min(relativeOffset, MAX_INDEX_VALUE);
    }
    const isDue = position - this.position - this.#indexedPosition > this.#intervalBytes;
    if (!isDue || relativeOffset > MAX_INDEX_VALUE) return;
    this.#indexedPosition = position - this.position;
    this.#offsetEntries.push(relativeOffset, this.#indexedPosition);
    this.#indexMaxTimestamp();
  }

  #indexMaxTimestamp(): void {
    if (this.maxTimestampMs > (this.#timeEntries.at(-2) ?? -1))
      this.#timeEntries.push(this.maxTimestampMs, this.#offsetOfMaxTimestamp);
  }

  finish(): { readonly offset: Buffer; readonly timestamp: Buffer } {
    this.#indexMaxTimestamp();
    const offset = Buffer.alloc(4 * this.#offsetEntries.length);
    for (const [i, value] of this.#offsetEntries.entries()) offset.writeInt32BE(value, 4 * i);
    const timestamp = Buffer.alloc(6 * this.#timeEntries.length);
    for (let i = 0; i < this.#timeEntries.length; i += 2) {
      writeInt64(timestamp, 6 * i, this.#timeEntries[i] as number);
      timestamp.writeInt32BE(this.#timeEntries[i + 1] as number, 6 * i + 8);
    }
    return { offset, timestamp };
  }
}
