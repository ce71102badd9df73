import { BatchView, CURRENT_MAGIC } from '../../records/batch.ts';
import { highHalf, lowHalf } from '../../records/int64.ts';
import { readLegacyEntry } from '../../records/legacy.ts';
import {
  CLEANED_SUFFIX,
  LOG_SUFFIX,
  OFFSET_INDEX_SUFFIX,
  offsetFileName,
  TIME_INDEX_SUFFIX,
  TXN_INDEX_SUFFIX,
} from '../directory/file-names.ts';
import type { LogCore } from '../log-core.ts';
import { OffsetIndex } from '../index/offset-index.ts';
import { EMPTY_GAP_DIGEST, type GapDigest, gapDigestOf, recordGap } from '../segment/gap-digests.ts';
import { Segment } from '../segment/segment.ts';
import { completeDisk } from '../../io/disk-steps.ts';
import { type Steps } from '../../base/steps.ts';
import { TimeIndex } from '../index/time-index.ts';
import { TransactionIndex } from '../index/transaction-index.ts';

/** The output segment for one group of source segments, written to files with the `.cleaned` suffix. */
export class CleanedSegment {
  readonly segment: Segment;
  /** Whether the segment has replaced its sources. Its files then belong to the log. */
  isSwappedIn = false;
  /** End offset of the last valid batch. */
  endOffset: number;
  readonly #core: LogCore;
  readonly #indexIntervalBytes: number;
  readonly #view = new BatchView();
  #parts: Buffer[] = [];
  #partsBytes = 0;

  /**
   * Creates the files, overwriting any left by an earlier pass.
   * @throws DiskError
   */
  constructor(core: LogCore, sources: readonly [Segment, ...Segment[]]) {
    const { disk } = core.resources.environment;
    const { baseOffset } = sources[0];
    this.endOffset = baseOffset;
    const pathOf = (suffix: string): string =>
      `${core.location.path}/${offsetFileName(baseOffset, suffix)}${CLEANED_SUFFIX}`;
    const offsetIndex = OffsetIndex.create(disk, pathOf(OFFSET_INDEX_SUFFIX), baseOffset);
    const timeIndex = TimeIndex.create(disk, pathOf(TIME_INDEX_SUFFIX), baseOffset);
    const txnIndex = TransactionIndex.empty(disk, pathOf(TXN_INDEX_SUFFIX));
    if (disk.exists(txnIndex.path)) disk.remove(txnIndex.path);
    const file = disk.open(pathOf(LOG_SUFFIX), 'open-or-create');
    if (file.sizeBytes > 0) file.truncate(0);
    const { createdMs } = sources.at(-1) as Segment;
    this.segment = new Segment({ baseOffset, file, offsetIndex, timeIndex, txnIndex, createdMs });
    this.segment.gapDigest = EMPTY_GAP_DIGEST;
    this.#indexIntervalBytes = core.config.indexIntervalBytes;
    this.#core = core;
    core.pendingSegment = this.segment;
  }

  /**
   * Deletes the files, unless the segment has replaced its sources.
   * @throws DiskError
   */
  discard(): void {
    if (this.isSwappedIn) return;
    this.#core.pendingSegment = null;
    this.segment.removeFiles();
  }

  /** Null if the segment has corrupt bytes. */
  digest(nextBaseOffset: number): GapDigest | null {
    const { segment } = this;
    return segment.gapDigest === null
      ? null
      : gapDigestOf(segment, nextBaseOffset, segment.gapDigest, segment.digestMarks);
  }

  /** Bytes that the next `write` will write. */
  get queuedBytes(): number {
    return this.#partsBytes;
  }

  /** Like `addBatch` for consecutive batches with magic 2. Returns the number of their records. */
  addBatches(batches: Buffer): number {
    let totalRecords = 0;
    for (let start = 0; start < batches.length;) {
      const { sizeBytes, recordCount } = this.#view.moveTo(batches, start);
      this.#indexBatch(batches, start, sizeBytes);
      totalRecords += recordCount;
      start += sizeBytes;
    }
    if (batches.length > 0) this.#queue(batches, 0, batches.length);
    return totalRecords;
  }

  /** Queues the batch at `start` of `buffer`. The bytes must stay valid until `write` returns. */
  addBatch(buffer: Buffer, start: number, sizeBytes: number): void {
    this.#indexBatch(buffer, start, sizeBytes);
    this.#queue(buffer, start, sizeBytes);
  }

  #indexBatch(buffer: Buffer, start: number, sizeBytes: number): void {
    const view = this.#view.moveTo(buffer, start);
    const { segment } = this;
    const legacy = view.magic === CURRENT_MAGIC ? null : readLegacyEntry(buffer, start);
    const { lastOffset } = legacy ?? view;
    if (legacy === null) recordGap(segment, segment.sizeBytes, this.endOffset, view.baseOffset);
    this.endOffset = lastOffset + 1;
    segment.add(
      {
        lastOffset,
        position: segment.sizeBytes,
        sizeBytes,
        maxTimestampHigh: legacy === null ? view.maxTimestampHigh : highHalf(legacy.maxTimestampMs),
        maxTimestampLow: legacy === null ? view.maxTimestampLow : lowHalf(legacy.maxTimestampMs),
      },
      this.#indexIntervalBytes,
    );
  }

  #queue(buffer: Buffer, start: number, sizeBytes: number): void {
    const last = this.#parts.at(-1);
    // Merge batches that are adjacent in the chunk into one slice.
    if (
      last !== undefined &&
      last.buffer === buffer.buffer &&
      last.byteOffset + last.length === buffer.byteOffset + start
    )
      this.#parts[this.#parts.length - 1] = Buffer.from(
        last.buffer,
        last.byteOffset,
        last.length + sizeBytes,
      );
    else this.#parts.push(buffer.subarray(start, start + sizeBytes));
    this.#partsBytes += sizeBytes;
  }

  /** Queues corrupt bytes unchanged, as a placeholder for the batches up to `lastOffset`. */
  addCorruptBytes(bytes: Buffer, lastOffset: number): void {
    if (bytes.length === 0) return;
    this.segment.gapDigest = null;
    const { sizeBytes: position } = this.segment;
    // The two halves of -1 (no timestamp), since a corrupt header cannot be trusted.
    const timestamps = { maxTimestampHigh: -1, maxTimestampLow: 0xffffffff };
    this.segment.add(
      { lastOffset, position, sizeBytes: bytes.length, ...timestamps },
      this.#indexIntervalBytes,
    );
    this.#parts.push(bytes);
    this.#partsBytes += bytes.length;
  }

  /**
   * Writes the queued batches and returns the number of bytes written.
   * @throws DiskError
   */
  *write(): Steps<number> {
    const parts = this.#parts;
    const bytes = this.#partsBytes;
    this.#parts = [];
    this.#partsBytes = 0;
    if (parts.length === 0) return 0;
    yield* completeDisk((done) => this.segment.file.append(parts, done));
    return bytes;
  }

  /**
   * Seals the segment and flushes its files. Call after the last `write`.
   * @throws DiskError
   */
  *finish(): Steps<void> {
    this.segment.seal();
    // Delays a rename of the partition directory, which would fail a queued fsync of that directory.
    const ticket = this.#core.background.beginWrite();
    try {
      yield* completeDisk((done) => this.segment.flush(true, done));
    } finally {
      this.#core.background.endWrite(ticket);
    }
  }
}
