import { assert } from '../../base/assert.ts';
import type { Compute } from '../../io/compute.ts';
import type { Disk, DiskCallback, DiskFile } from '../../io/disk.ts';
import { BATCH_HEADER_BYTES, BatchField } from '../../records/batch.ts';
import { compareHalves, fromHalves } from '../../records/int64.ts';
import type { BatchScanner } from './batch-scanner.ts';
import {
  LOG_SUFFIX,
  OFFSET_INDEX_SUFFIX,
  offsetFileName,
  TIME_INDEX_SUFFIX,
  TXN_INDEX_SUFFIX,
} from '../directory/file-names.ts';
import { type DigestMark, EMPTY_GAP_DIGEST } from './gap-digests.ts';
import { OffsetIndex } from '../index/offset-index.ts';
import { verifyTimeIndexEntry, LOOKUP_READ_BYTES } from '../read/offset-lookup.ts';
import { replaceSuffix, SegmentIndexes } from '../index/segment-indexes.ts';
import { asFatalFlushError } from '../disk-errors.ts';
import { TimeIndex } from '../index/time-index.ts';
import { type AbortedTransaction, TransactionIndex } from '../index/transaction-index.ts';
import { TrustedBytes } from './trusted-bytes.ts';

/** `verifyMaxTimestamp` returns after scanning this many bytes, so that its caller can yield. */
const TIMESTAMP_SCAN_STEP_BYTES = 256 * 1024;
const TIMESTAMP_SCAN_READ_BYTES = 64 * 1024;

/** The batch header fields that a segment needs for indexing. */
export interface BatchMetadata {
  readonly lastOffset: number;
  readonly position: number;
  readonly sizeBytes: number;
  readonly maxTimestampHigh: number;
  readonly maxTimestampLow: number;
}

export interface SegmentParts {
  readonly baseOffset: number;
  readonly file: DiskFile;
  readonly offsetIndex: OffsetIndex;
  readonly timeIndex: TimeIndex;
  readonly txnIndex: TransactionIndex;
  readonly createdMs: number;
}

interface VerificationContext {
  readonly scanner: BatchScanner;
  readonly compute: Compute;
  readonly localStartOffset: number;
  reportCorruption(offset: number, reason: string): void;
}

/** The progress of a scan for the max timestamp. */
interface TimestampScan {
  position: number;
  maxTimestampHigh: number;
  maxTimestampLow: number;
  offsetOfMaxTimestamp: number;
}

/**
 * A log segment: the batch file, the sparse offset and time indexes, and the index of transactions aborted in
 * it. `sizeBytes` and the indexes cover only published batches, so the file may be longer while an append is
 * in flight.
 */
export class Segment {
  readonly baseOffset: number;
  /** Only `truncate` may replace it. */
  file: DiskFile;
  readonly indexes: SegmentIndexes;
  /** Until the first read, only the initial size of the file. */
  #trusted: TrustedBytes | number;
  /** Wall clock time of creation. A cleaned segment inherits it from its last source. */
  createdMs: number;
  /** Size of the published batches. */
  sizeBytes = 0;
  /**
   * Identifies this segment in the batch position cache. Resetting it to 0 invalidates the cached positions.
   */
  positionCacheId = 0;
  /** Subtracted from `segment.ms`. */
  rollJitterMs = 0;
  /**
   * The max timestamp as two 32-bit halves, initially -1 (no timestamp), and the last offset of the batch
   * that has it.
   */
  maxTimestampHigh = -1;
  maxTimestampLow = 0xffffffff;
  offsetOfMaxTimestamp: number;
  /** Max timestamp of the first batch, for time-based rolling. Null until known. */
  firstTimestampMs: number | null = null;
  #isPreallocated = false;
  /** Set when an index entry is found not to match the file. */
  hasCorruptIndex = false;
  /** Set when the copy on the device is corrupt. Reads may still get an intact copy from the page cache. */
  hasFailedScrub = false;
  /** If false, the `trusted` bytes have no empty batch. */
  mayHaveEmptyBatch = false;
  /** Set if a truncation met a corrupt batch here, below the truncation offset. */
  lostOffset: number | null = null;
  /** Digest of the inner gaps written so far. Null if it is unknown, as in most loaded segments. */
  gapDigest: number | null = null;
  digestMarks: DigestMark[] | null = null;
  #isMaxTimestampUnverified = false;
  #timestampScan: TimestampScan | null = null;
  /** Bytes appended since the last index entry. */
  #bytesSinceEntry = 0;
  /**
   * Change counters for the file and the indexes, and their values at the last successful flush. The counters
   * start at 1 so that a segment is dirty until it is flushed or `markFlushed` is called.
   */
  #fileChanges = 1;
  #flushedFileChanges = 0;
  #indexChanges = 1;
  #flushedIndexChanges = 0;
  #flushesInFlight = 0;
  #flushWaiters: (() => void)[] | null = null;

  constructor(parts: SegmentParts) {
    this.baseOffset = parts.baseOffset;
    this.file = parts.file;
    this.indexes = new SegmentIndexes(this, parts.offsetIndex, parts.timeIndex, parts.txnIndex);
    this.createdMs = parts.createdMs;
    this.#trusted = parts.file.sizeBytes;
    this.offsetOfMaxTimestamp = parts.baseOffset;
  }

  get offsetIndex(): OffsetIndex {
    return this.indexes.offsets;
  }

  get timeIndex(): TimeIndex {
    return this.indexes.times;
  }

  get txnIndex(): TransactionIndex {
    return this.indexes.transactions;
  }

  get trusted(): TrustedBytes {
    if (typeof this.#trusted === 'number') this.#trusted = new TrustedBytes(this.#trusted, this.createdMs);
    return this.#trusted;
  }

  /** Rounded to the nearest double. -1 if no record has a timestamp. */
  get maxTimestampMs(): number {
    return fromHalves(this.maxTimestampHigh, this.maxTimestampLow);
  }

  /**
   * Accounts for the next batch in the file, and indexes it if more than `indexIntervalBytes` were added
   * since the last index entry. Used by both the append path and recovery.
   */
  add(batch: BatchMetadata, indexIntervalBytes: number): void {
    assert(batch.position === this.sizeBytes, 'a batch must start where the previous one ends');
    this.indexes.markUsed();
    this.#fileChanges++;
    this.#indexChanges++;
    if (this.sizeBytes === 0) {
      this.firstTimestampMs = fromHalves(batch.maxTimestampHigh, batch.maxTimestampLow);
    }
    updateMaxTimestamp(this, batch);
    if (this.#bytesSinceEntry > indexIntervalBytes) {
      this.offsetIndex.append(batch.lastOffset, batch.position);
      this.timeIndex.maybeAppend(this.maxTimestampHigh, this.maxTimestampLow, this.offsetOfMaxTimestamp);
      this.#bytesSinceEntry = 0;
    }
    this.sizeBytes += batch.sizeBytes;
    this.#bytesSinceEntry += batch.sizeBytes;
    if (batch.sizeBytes === BATCH_HEADER_BYTES) this.mayHaveEmptyBatch = true;
  }

  /** Records a transaction whose abort marker is in this segment. */
  addAborted(aborted: AbortedTransaction): void {
    this.#indexChanges++;
    this.txnIndex.append(aborted);
  }

  /**
   * Restores the size, max timestamp and index interval state from valid indexes.
   * @throws DiskError
   */
  restore(sizeBytes: number): void {
    this.sizeBytes = sizeBytes;
    this.#isMaxTimestampUnverified = true;
    this.#timestampScan = null;
    const lastTimeEntry = this.timeIndex.count - 1;
    if (lastTimeEntry >= 0) {
      this.maxTimestampHigh = this.timeIndex.timestampHighAt(lastTimeEntry);
      this.maxTimestampLow = this.timeIndex.timestampLowAt(lastTimeEntry);
      this.offsetOfMaxTimestamp = this.timeIndex.offsetAt(lastTimeEntry);
    } else {
      this.maxTimestampHigh = -1;
      this.maxTimestampLow = 0xffffffff;
      this.offsetOfMaxTimestamp = this.baseOffset;
    }
    const last = this.offsetIndex.count - 1;
    this.#bytesSinceEntry = sizeBytes - (last < 0 ? 0 : this.offsetIndex.positionAt(last));
  }

  /**
   * Updates the max timestamp from the batches after the last index entry, which `restore` does not see.
   * @throws DiskError
   */
  rescanTail(scanner: BatchScanner): void {
    const last = this.offsetIndex.count - 1;
    const indexedOffset = this.timeIndex.count === 0 ? -1 : this.offsetOfMaxTimestamp;
    scanner.over(this.file, last < 0 ? 0 : this.offsetIndex.positionAt(last), this.sizeBytes);
    while (scanner.next()) {
      // Up to the last time index entry, trust the index rather than a possibly corrupt batch.
      if (scanner.lastOffset > indexedOffset) updateMaxTimestamp(this, scanner);
    }
  }

  /** Adds the final time index entry, as Kafka does on roll and close. */
  seal(): void {
    if (this.sizeBytes === 0) return;
    const { count } = this.timeIndex;
    this.timeIndex.maybeAppend(this.maxTimestampHigh, this.maxTimestampLow, this.offsetOfMaxTimestamp);
    if (this.timeIndex.count !== count) this.#indexChanges++;
  }

  /**
   * Extends the file to `lengthBytes`. The segment remains usable if this fails.
   * @throws DiskError
   */
  preallocate(lengthBytes: number): void {
    this.file.preallocate(lengthBytes);
    this.#isPreallocated = true;
  }

  /**
   * Releases unused preallocated space, durably after the next flush. No write may be in flight.
   * @throws DiskError
   */
  trim(): void {
    if (!this.#isPreallocated) return;
    this.file.truncate(this.file.sizeBytes);
    this.#isPreallocated = false;
    this.#fileChanges++;
  }

  isIndexFull(maxBytes: number): boolean {
    return this.offsetIndex.isFull(maxBytes) || this.timeIndex.isFull(maxBytes);
  }

  /**
   * Returns the max timestamp of the first batch, reading it if necessary, or -1 if the segment is empty.
   * @throws DiskError
   */
  firstBatchTimestamp(scanner: BatchScanner): number {
    if (this.sizeBytes === 0) return -1;
    if (this.firstTimestampMs === null) {
      scanner.over(this.file, 0, this.sizeBytes, LOOKUP_READ_BYTES);
      this.firstTimestampMs = scanner.next()
        ? fromHalves(scanner.maxTimestampHigh, scanner.maxTimestampLow)
        : -1;
    }
    return this.firstTimestampMs;
  }

  /**
   * False while the max timestamp comes only from the time index and has not been verified against the
   * batches.
   */
  get isMaxTimestampVerified(): boolean {
    return !this.#isMaxTimestampUnverified;
  }

  /**
   * Runs one step of verifying the max timestamp that was loaded from the time index, and corrects it if
   * necessary. The scan starts after the batch of the last time index entry, so it can cover almost the whole
   * segment, for example if all batches have the same timestamp.
   * @returns true once the verification is complete
   * @throws DiskError
   */
  verifyMaxTimestamp(log: VerificationContext): boolean {
    if (!this.#isMaxTimestampUnverified) return true;
    const { scanner, compute } = log;
    const scan = (this.#timestampScan ??= this.#startTimestampScan(scanner));
    const end = scan.position + TIMESTAMP_SCAN_STEP_BYTES;
    scanner.over(this.file, scan.position, this.sizeBytes, TIMESTAMP_SCAN_READ_BYTES);
    while (scanner.next()) {
      // If the index and a header disagree, only the CRC can tell which of them is corrupt.
      const timestampMs = fromHalves(scanner.maxTimestampHigh, scanner.maxTimestampLow);
      const isDisputed = this.hasCorruptIndex || timestampMs > this.maxTimestampMs;
      if (!isDisputed || scanner.isValid(compute)) updateMaxTimestamp(scan, scanner);
      else {
        const { maxTimestampHigh, maxTimestampLow, offsetOfMaxTimestamp: lastOffset } = this;
        updateMaxTimestamp(scan, { maxTimestampHigh, maxTimestampLow, lastOffset });
        const offset = Math.max(this.baseOffset, log.localStartOffset);
        log.reportCorruption(offset, 'a max timestamp check found an invalid CRC');
      }
      // Save progress after each batch, because a `ColdRead` aborts the call and it is then retried.
      scan.position = scanner.endPosition;
      if (scan.position >= end) return false;
    }
    // The time index is missing its final entry, or that entry is wrong.
    if (scan.offsetOfMaxTimestamp !== this.offsetOfMaxTimestamp) this.hasCorruptIndex = true;
    this.maxTimestampHigh = scan.maxTimestampHigh;
    this.maxTimestampLow = scan.maxTimestampLow;
    this.offsetOfMaxTimestamp = scan.offsetOfMaxTimestamp;
    this.#isMaxTimestampUnverified = false;
    this.#timestampScan = null;
    return true;
  }

  /**
   * Starts after the batch of the last time index entry if that entry is valid, and otherwise at position 0.
   * @throws DiskError
   */
  #startTimestampScan(scanner: BatchScanner): TimestampScan {
    const last = this.timeIndex.count - 1;
    if (last >= 0 && verifyTimeIndexEntry(this, scanner, last)) {
      return {
        position: scanner.endPosition,
        maxTimestampHigh: this.timeIndex.timestampHighAt(last),
        maxTimestampLow: this.timeIndex.timestampLowAt(last),
        offsetOfMaxTimestamp: this.timeIndex.offsetAt(last),
      };
    }
    return {
      position: 0,
      maxTimestampHigh: -1,
      maxTimestampLow: 0xffffffff,
      offsetOfMaxTimestamp: this.baseOffset,
    };
  }

  onIndexesRebuilt(bytesSinceEntry: number): void {
    this.hasCorruptIndex = false;
    // Invalidate the cached positions, which may have come from the corrupt index.
    this.positionCacheId = 0;
    this.#isMaxTimestampUnverified = false;
    this.#bytesSinceEntry = bytesSinceEntry;
    this.#indexChanges++;
  }

  onDirectoryRenamed(directory: string): void {
    this.indexes.moveTo(directory);
  }

  /**
   * Truncates the file at `position`, a batch boundary, and the indexes at `offset`. Revokes leases on the
   * removed bytes.
   * @param prefix a flushed copy of the remaining bytes, which replaces the file and so leaves it unmodified
   * @throws DiskError
   */
  truncate(position: number, offset: number, scanner: BatchScanner, prefix: DiskFile | null = null): void {
    this.indexes.truncateTo(offset);
    // Invalidate the cached positions of the removed batches.
    this.positionCacheId = 0;
    this.trusted.clear(position);
    if (prefix?.sizeBytes === position) this.#replaceFile(prefix);
    else this.file.truncate(position);
    this.restore(position);
    this.rescanTail(scanner);
    this.#fileChanges++;
    this.#indexChanges++;
    if (position === 0) this.firstTimestampMs = null;
  }

  #replaceFile(prefix: DiskFile): void {
    this.file.revokeLeases(prefix.sizeBytes);
    prefix.renameTo(this.file.path);
    this.file.close();
    this.file = prefix;
  }

  /** Durably writes the rebuilt indexes of a sealed segment and frees their memory. */
  replaceIndexes(done: DiskCallback): void {
    const changes = this.#indexChanges;
    this.indexes.replace((error) => {
      if (error === null) this.#flushedIndexChanges = changes;
      done(error);
    });
  }

  /** Whether there are unflushed changes. Index changes are considered only if the segment is `sealed`. */
  needsFlush(sealed: boolean): boolean {
    return (
      this.#flushedFileChanges < this.#fileChanges ||
      (sealed && this.#flushedIndexChanges < this.#indexChanges)
    );
  }

  /**
   * Overwrites the leader epoch of the batch at `position`.
   * @throws DiskError
   */
  writeEpoch(position: number, epoch: number): void {
    const bytes = Buffer.alloc(Int32Array.BYTES_PER_ELEMENT);
    bytes.writeInt32BE(epoch);
    this.file.write(position + BatchField.partitionLeaderEpoch, bytes);
    this.markDirty();
  }

  /** Marks the file as dirty after the caller has truncated it directly. */
  markDirty(): void {
    this.#fileChanges++;
  }

  /** Marks the files as flushed, because they were loaded from a durable state or are empty. */
  markFlushed(): void {
    this.#flushedFileChanges = this.#fileChanges;
    this.#flushedIndexChanges = this.#indexChanges;
  }

  get isFlushing(): boolean {
    return this.#flushesInFlight > 0;
  }

  /** Calls `callback`, possibly synchronously, once no flush is in flight. */
  whenFlushed(callback: () => void): void {
    if (this.isFlushing) (this.#flushWaiters ??= []).push(callback);
    else callback();
  }

  /**
   * Flushes the file and, if the segment is sealed, its indexes. Recovery rebuilds those of the active
   * segment, so only its transaction index is written, without an fsync and ignoring errors.
   */
  flush(sealed: boolean, done: DiskCallback): void {
    this.#flush(sealed, this.#beginFlush(done));
  }

  /** Writes the indexes of a newly sealed segment without an fsync. Counts as a flush for `whenFlushed`. */
  persistIndexes(done: DiskCallback): void {
    this.indexes.persist(true, this.#beginFlush(done));
  }

  #beginFlush(done: DiskCallback): DiskCallback {
    this.#flushesInFlight++;
    return (error) => {
      this.#flushesInFlight--;
      done(error);
      const waiters = this.#flushWaiters ?? [];
      while (!this.isFlushing && waiters.length > 0) waiters.shift()?.();
    };
  }

  #flush(sealed: boolean, done: DiskCallback): void {
    const changes = this.#fileChanges;
    const flushIndexes = (): void => {
      if (sealed) this.#flushIndexes(done);
      else if (this.indexes.hasAbortedTransactions) this.txnIndex.persist(() => done(null));
      else done(null);
    };
    if (this.#flushedFileChanges === changes) return flushIndexes();
    return this.file.flush((error) => {
      if (error !== null) return done(asFatalFlushError(error));
      this.#flushedFileChanges = Math.max(this.#flushedFileChanges, changes);
      return flushIndexes();
    });
  }

  #flushIndexes(done: DiskCallback): void {
    const changes = this.#indexChanges;
    if (this.#flushedIndexChanges === changes) return done(null);
    return this.indexes.flush((error) => {
      if (error === null) this.#flushedIndexChanges = Math.max(this.#flushedIndexChanges, changes);
      done(error);
    });
  }

  /**
   * Revokes all leases and deletes the files. No I/O may be in flight.
   * @throws DiskError
   */
  discard(): void {
    // Unlinking alone would leave the leases readable.
    this.file.revokeLeases();
    this.file.unlink();
    this.indexes.remove();
  }

  /**
   * Deletes a segment that was never part of a log. The batch file is unlinked first, so a crash cannot
   * leave it incomplete. No I/O may be in flight.
   * @throws DiskError
   */
  removeFiles(): void {
    this.file.unlink();
    this.indexes.remove();
  }

  /**
   * Replaces the suffix of the batch file's name. Does nothing if the name does not end with `from`.
   * @throws DiskError
   */
  renameLog(from: string, to: string): void {
    if (this.file.path.endsWith(from)) this.file.renameTo(replaceSuffix(this.file.path, from, to));
  }

  /** Closes the files. No I/O may be in flight. */
  close(): void {
    this.file.close();
    this.indexes.close();
  }
}

function updateMaxTimestamp(
  largest: Omit<TimestampScan, 'position'>,
  batch: Omit<BatchMetadata, 'position' | 'sizeBytes'>,
): void {
  const { maxTimestampHigh: high, maxTimestampLow: low } = batch;
  if (compareHalves(high, low, largest.maxTimestampHigh, largest.maxTimestampLow) <= 0) return;
  largest.maxTimestampHigh = high;
  largest.maxTimestampLow = low;
  largest.offsetOfMaxTimestamp = batch.lastOffset;
}

/**
 * Creates an empty segment, overwriting any existing files. The batch file is created last, so a crash
 * leaves only orphaned indexes. The transaction index file is created with the first aborted transaction.
 * @throws DiskError
 */
export function createSegment(disk: Disk, directory: string, baseOffset: number, nowMs: number): Segment {
  const pathOf = (suffix: string): string => `${directory}/${offsetFileName(baseOffset, suffix)}`;
  const offsetIndex = OffsetIndex.create(disk, pathOf(OFFSET_INDEX_SUFFIX), baseOffset);
  let timeIndex: TimeIndex | null = null;
  try {
    timeIndex = TimeIndex.create(disk, pathOf(TIME_INDEX_SUFFIX), baseOffset);
    const txnIndex = TransactionIndex.empty(disk, pathOf(TXN_INDEX_SUFFIX));
    if (disk.exists(txnIndex.path)) disk.remove(txnIndex.path);
    const file = disk.open(pathOf(LOG_SUFFIX), 'open-or-create');
    const segment = new Segment({ baseOffset, file, offsetIndex, timeIndex, txnIndex, createdMs: nowMs });
    if (file.sizeBytes > 0) file.truncate(0);
    else segment.markFlushed();
    segment.gapDigest = EMPTY_GAP_DIGEST;
    return segment;
  } catch (error) {
    offsetIndex.table.close();
    timeIndex?.table.close();
    // If the log later rolls at another offset, startup would take this index for that of a lost segment.
    if (timeIndex !== null) disk.remove(pathOf(TIME_INDEX_SUFFIX));
    throw error;
  }
}
