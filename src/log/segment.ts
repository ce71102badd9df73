import { assert } from '../base/assert.ts';
import type { Disk, DiskCallback, DiskFile } from '../io/disk.ts';
import { compareHalves, numberOfHalves } from '../records/int64.ts';
import type { BatchScanner } from './batch-scanner.ts';
import {
  LOG_SUFFIX,
  OFFSET_INDEX_SUFFIX,
  offsetFileName,
  TIME_INDEX_SUFFIX,
  TXN_INDEX_SUFFIX,
} from './file-names.ts';
import { OffsetIndex } from './offset-index.ts';
import { isTimeEntryRight, LOOKUP_READ_BYTES } from './offset-lookup.ts';
import { exchangeEnd, SegmentIndexes } from './segment-indexes.ts';
import { asFatalFlushError } from './shortage.ts';
import { TimeIndex } from './time-index.ts';
import { type AbortedTransaction, TransactionIndex } from './transaction-index.ts';

/** Bytes scanned per `verifyMaxTimestamp` call, and the size of each read. */
const TIMES_PIECE_BYTES = 256 * 1024;
const TIMES_READ_BYTES = 64 * 1024;

/** The batch header fields that a segment needs for indexing. */
export interface BatchFacts {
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

/** The progress of a scan for the max timestamp. */
interface TimesCheck {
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
  readonly file: DiskFile;
  readonly offsetIndex: OffsetIndex;
  readonly timeIndex: TimeIndex;
  readonly txnIndex: TransactionIndex;
  /** File operations on all three indexes. */
  readonly indexes: SegmentIndexes;
  /** Wall clock time of creation. */
  readonly createdMs: number;
  /** Size of the published batches. */
  sizeBytes = 0;
  /** See `CachedSegment`. */
  placesId = 0;
  /** Subtracted from `segment.ms`. */
  rollJitterMs = 0;
  /** The max timestamp as two 32-bit halves, and the last offset of the batch that has it. */
  maxTimestampHigh = -1;
  maxTimestampLow = 0xffffffff;
  offsetOfMaxTimestamp: number;
  /** Max timestamp of the first batch, for time-based rolling. NaN until known. */
  firstTimestamp = Number.NaN;
  #isPreallocated = false;
  /** Set when an index entry is found not to match the file. */
  isSuspect = false;
  /** Set when a gap after the last batch is known to be legal. Overrides `hasLostTail`. */
  mayEndEarly = false;
  /** Set when records after the last batch are known to have been lost. */
  isTruncated = false;
  isGapLogged = false;
  #timesUnchecked = false;
  #timesCheck: TimesCheck | null = null;
  /** Bytes appended since the last index entry. */
  #bytesSinceEntry = 0;
  /** Change counters for the file and the indexes, and their values at the last successful flush. */
  #fileChanges = 1;
  #fileFlushed = 0;
  #indexChanges = 1;
  #indexFlushed = 0;
  #flushes = 0;
  readonly #flushWaiters: (() => void)[] = [];

  constructor(parts: SegmentParts) {
    this.baseOffset = parts.baseOffset;
    this.file = parts.file;
    this.offsetIndex = parts.offsetIndex;
    this.timeIndex = parts.timeIndex;
    this.txnIndex = parts.txnIndex;
    this.indexes = new SegmentIndexes(parts.offsetIndex, parts.timeIndex, parts.txnIndex);
    this.createdMs = parts.createdMs;
    this.offsetOfMaxTimestamp = parts.baseOffset;
  }

  /** Rounded to the nearest double. -1 if no record has a timestamp. */
  get maxTimestampMs(): number {
    return numberOfHalves(this.maxTimestampHigh, this.maxTimestampLow);
  }

  /**
   * Accounts for the next batch in the file, and indexes it if the index interval has passed. Used by both
   * publish and recovery.
   */
  add(batch: BatchFacts, indexIntervalBytes: number): void {
    assert(batch.position === this.sizeBytes, 'a batch must start where the previous one ends');
    this.#fileChanges++;
    this.#indexChanges++;
    if (this.sizeBytes === 0) {
      this.firstTimestamp = numberOfHalves(batch.maxTimestampHigh, batch.maxTimestampLow);
    }
    takeLater(this, batch);
    if (this.#bytesSinceEntry > indexIntervalBytes) {
      this.offsetIndex.append(batch.lastOffset, batch.position);
      this.timeIndex.maybeAppend(this.maxTimestampHigh, this.maxTimestampLow, this.offsetOfMaxTimestamp);
      this.#bytesSinceEntry = 0;
    }
    this.sizeBytes += batch.sizeBytes;
    this.#bytesSinceEntry += batch.sizeBytes;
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
    this.#timesUnchecked = true;
    this.#timesCheck = null;
    const lastTime = this.timeIndex.count - 1;
    if (lastTime >= 0) {
      this.maxTimestampHigh = this.timeIndex.highAt(lastTime);
      this.maxTimestampLow = this.timeIndex.lowAt(lastTime);
      this.offsetOfMaxTimestamp = this.timeIndex.offsetAt(lastTime);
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
    const known = this.timeIndex.count === 0 ? -1 : this.offsetOfMaxTimestamp;
    scanner.over(this.file, last < 0 ? 0 : this.offsetIndex.positionAt(last), this.sizeBytes);
    while (scanner.next()) {
      // Up to the last time index entry, trust the index rather than a possibly corrupt batch.
      if (scanner.lastOffset > known) takeLater(this, scanner);
    }
  }

  /** Adds the final time index entry, as Kafka does on roll and close. */
  seal(): void {
    const { count } = this.timeIndex;
    this.timeIndex.maybeAppend(this.maxTimestampHigh, this.maxTimestampLow, this.offsetOfMaxTimestamp);
    if (this.timeIndex.count !== count) this.#indexChanges++;
  }

  /** Extends the file to `lengthBytes`. A failure is harmless. @throws DiskError */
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
    if (Number.isNaN(this.firstTimestamp)) {
      scanner.over(this.file, 0, this.sizeBytes, LOOKUP_READ_BYTES);
      this.firstTimestamp = scanner.next()
        ? numberOfHalves(scanner.maxTimestampHigh, scanner.maxTimestampLow)
        : -1;
    }
    return this.firstTimestamp;
  }

  /**
   * False while the max timestamp comes only from the time index and has not been verified against the
   * batches.
   */
  get areTimesChecked(): boolean {
    return !this.#timesUnchecked;
  }

  /**
   * Runs one step of verifying the max timestamp that was loaded from the time index, and corrects it if
   * necessary. The scan starts after the last indexed batch, so it covers the whole segment if all batches
   * have the same timestamp.
   * @returns true once the verification is complete
   * @throws DiskError
   */
  checkTimes(scanner: BatchScanner): boolean {
    if (!this.#timesUnchecked) return true;
    const check = (this.#timesCheck ??= this.#beginTimesCheck(scanner));
    const end = check.position + TIMES_PIECE_BYTES;
    scanner.over(this.file, check.position, this.sizeBytes, TIMES_READ_BYTES);
    while (scanner.next()) {
      takeLater(check, scanner);
      // Save progress after each batch, because a `ColdRead` aborts the call and it is then retried.
      check.position = scanner.endPosition;
      if (check.position >= end) return false;
    }
    // The time index is missing its final entry, or that entry is wrong.
    if (check.offsetOfMaxTimestamp !== this.offsetOfMaxTimestamp) this.isSuspect = true;
    this.maxTimestampHigh = check.maxTimestampHigh;
    this.maxTimestampLow = check.maxTimestampLow;
    this.offsetOfMaxTimestamp = check.offsetOfMaxTimestamp;
    this.#timesUnchecked = false;
    this.#timesCheck = null;
    return true;
  }

  /**
   * Starts after the batch of the last time index entry if that entry is valid, and otherwise at position 0.
   * @throws DiskError
   */
  #beginTimesCheck(scanner: BatchScanner): TimesCheck {
    const last = this.timeIndex.count - 1;
    if (last >= 0 && isTimeEntryRight(this, scanner, last)) {
      return {
        position: scanner.endPosition,
        maxTimestampHigh: this.timeIndex.highAt(last),
        maxTimestampLow: this.timeIndex.lowAt(last),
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

  indexesRebuilt(bytesSinceEntry: number): void {
    this.isSuspect = false;
    this.placesId = 0;
    this.#timesUnchecked = false;
    this.#bytesSinceEntry = bytesSinceEntry;
    this.#indexChanges++;
  }

  moved(directory: string): void {
    this.indexes.moveTo(directory);
  }

  /**
   * Truncates the file at `position`, a batch boundary, and the indexes at `offset`. Revokes leases on the
   * removed bytes. @throws DiskError
   */
  truncate(position: number, offset: number, scanner: BatchScanner): void {
    this.indexes.truncateTo(offset);
    this.placesId = 0;
    this.file.truncate(position);
    this.restore(position);
    this.rescanTail(scanner);
    this.#fileChanges++;
    this.#indexChanges++;
    if (position === 0) this.firstTimestamp = Number.NaN;
  }

  /** Durably writes the rebuilt indexes of a sealed segment and frees their memory. */
  replaceIndexes(done: DiskCallback): void {
    const changes = this.#indexChanges;
    this.indexes.replace((error) => {
      if (error === null) this.#indexFlushed = changes;
      done(error);
    });
  }

  /** Whether there are unflushed changes. The indexes of the active segment do not count. */
  needsFlush(sealed: boolean): boolean {
    return this.#fileFlushed < this.#fileChanges || (sealed && this.#indexFlushed < this.#indexChanges);
  }

  /** Marks the file as dirty after the caller has truncated it directly. */
  markChanged(): void {
    this.#fileChanges++;
  }

  /** Marks the files as flushed, because they were loaded from a durable state or are empty. */
  markFlushed(): void {
    this.#fileFlushed = this.#fileChanges;
    this.#indexFlushed = this.#indexChanges;
  }

  get isFlushing(): boolean {
    return this.#flushes > 0;
  }

  /** Calls `callback`, possibly synchronously, once no flush is in flight. */
  whenFlushed(callback: () => void): void {
    if (this.isFlushing) this.#flushWaiters.push(callback);
    else callback();
  }

  /**
   * Flushes the file and, if the segment is sealed, its indexes. The active segment's indexes are written
   * without an fsync and errors are ignored, since recovery rebuilds them.
   */
  flush(sealed: boolean, done: DiskCallback): void {
    this.#flushes++;
    this.#flush(sealed, (error) => {
      this.#flushes--;
      done(error);
      while (!this.isFlushing && this.#flushWaiters.length > 0) this.#flushWaiters.shift()?.();
    });
  }

  #flush(sealed: boolean, done: DiskCallback): void {
    const changes = this.#fileChanges;
    const flushIndexes = (): void => {
      if (sealed) this.#flushIndexes(done);
      else this.indexes.persist(false, () => done(null));
    };
    if (this.#fileFlushed === changes) return flushIndexes();
    return this.file.flush((error) => {
      if (error !== null) return done(asFatalFlushError(error));
      this.#fileFlushed = Math.max(this.#fileFlushed, changes);
      return flushIndexes();
    });
  }

  #flushIndexes(done: DiskCallback): void {
    const changes = this.#indexChanges;
    if (this.#indexFlushed === changes) return done(null);
    return this.indexes.flush((error) => {
      if (error === null) this.#indexFlushed = Math.max(this.#indexFlushed, changes);
      done(error);
    });
  }

  /** Revokes all leases and deletes the files. No I/O may be in flight. @throws DiskError */
  discard(): void {
    this.file.truncate(0);
    this.file.unlink();
    this.indexes.remove();
  }

  /**
   * Deletes a segment that was never part of a log. The batch file is unlinked first and without truncation,
   * so a crash cannot leave it incomplete. No I/O may be in flight. @throws DiskError
   */
  removeFiles(): void {
    this.file.unlink();
    this.indexes.remove();
  }

  /** Replaces the suffix of the batch file's name. @throws DiskError */
  renameLog(from: string, to: string): void {
    this.file.renameTo(exchangeEnd(this.file.path, from, to));
  }

  /** Closes the files. No I/O may be in flight. */
  close(): void {
    this.file.close();
    this.indexes.close();
  }
}

function takeLater(
  largest: Omit<TimesCheck, 'position'>,
  batch: Omit<BatchFacts, 'position' | 'sizeBytes'>,
): void {
  const { maxTimestampHigh: high, maxTimestampLow: low } = batch;
  if (compareHalves(high, low, largest.maxTimestampHigh, largest.maxTimestampLow) <= 0) return;
  largest.maxTimestampHigh = high;
  largest.maxTimestampLow = low;
  largest.offsetOfMaxTimestamp = batch.lastOffset;
}

/**
 * Creates an empty segment, overwriting any existing files. The batch file is created last, so a failure
 * leaves only orphaned indexes. The transaction index file is created with the first aborted transaction.
 * @throws DiskError
 */
export function createSegment(disk: Disk, directory: string, baseOffset: number, nowMs: number): Segment {
  const pathOf = (suffix: string): string => `${directory}/${offsetFileName(baseOffset, suffix)}`;
  const offsetIndex = OffsetIndex.create(disk, pathOf(OFFSET_INDEX_SUFFIX), baseOffset);
  let timeIndex: TimeIndex | null = null;
  try {
    timeIndex = TimeIndex.create(disk, pathOf(TIME_INDEX_SUFFIX), baseOffset);
    const txnIndex = TransactionIndex.none(disk, pathOf(TXN_INDEX_SUFFIX));
    if (disk.exists(txnIndex.path)) disk.remove(txnIndex.path);
    const file = disk.open(pathOf(LOG_SUFFIX), 'open-or-create');
    const segment = new Segment({ baseOffset, file, offsetIndex, timeIndex, txnIndex, createdMs: nowMs });
    if (file.sizeBytes > 0) file.truncate(0);
    else segment.markFlushed();
    return segment;
  } catch (error) {
    offsetIndex.table.close();
    timeIndex?.table.close();
    throw error;
  }
}
