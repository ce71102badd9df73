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

/** Bytes whose batches one call of `checkTimes` goes through, and bytes that it reads at once. */
const TIMES_PIECE_BYTES = 256 * 1024;
const TIMES_READ_BYTES = 64 * 1024;

/** What a segment keeps of a batch it has taken in. */
export interface BatchFacts {
  readonly lastOffset: number;
  readonly position: number;
  readonly sizeBytes: number;
  readonly maxTimestampHigh: number;
  readonly maxTimestampLow: number;
}

/** How a segment is made: see `createSegment` and the loader. */
export interface SegmentParts {
  readonly baseOffset: number;
  readonly file: DiskFile;
  readonly offsetIndex: OffsetIndex;
  readonly timeIndex: TimeIndex;
  readonly txnIndex: TransactionIndex;
  readonly createdMs: number;
}

/** How far the search for the largest timestamp has come, and what it has found. */
interface TimesCheck {
  position: number;
  maxTimestampHigh: number;
  maxTimestampLow: number;
  offsetOfMaxTimestamp: number;
}

/**
 * One segment: the file with the batches, the two sparse indexes, and the aborted transactions that end in
 * it. `sizeBytes` and the indexes speak of published batches only; the file may be longer while an append is
 * in flight.
 */
export class Segment {
  readonly baseOffset: number;
  readonly file: DiskFile;
  readonly offsetIndex: OffsetIndex;
  readonly timeIndex: TimeIndex;
  readonly txnIndex: TransactionIndex;
  /** The three of them as files. */
  readonly indexes: SegmentIndexes;
  /** Wall clock at its creation, ms. */
  readonly createdMs: number;
  /** Bytes of published batches. */
  sizeBytes = 0;
  /** See `PlacedSegment`. */
  placesId = 0;
  /** Taken off `segment.ms`, ms. */
  rollJitterMs = 0;
  /** Largest timestamp, and the last offset of the batch that brought it. */
  maxTimestampHigh = -1;
  maxTimestampLow = 0xffffffff;
  offsetOfMaxTimestamp: number;
  /** Max timestamp of the first batch, for rolling by time; NaN until known. */
  firstTimestamp = Number.NaN;
  #isPreallocated = false;
  /** True once an index was found to name a batch that is not there. */
  isSuspect = false;
  /** True once a gap after its last batch is known to be legal. Overrides `isTruncated`. */
  mayEndEarly = false;
  /** True once it is known that records after its last batch were lost. */
  isTruncated = false;
  isGapLogged = false;
  #timesUnchecked = false;
  #timesCheck: TimesCheck | null = null;
  /** Bytes since the batch that was indexed last. */
  #bytesSinceEntry = 0;
  /** Counts the changes of file and indexes, and how many of them a flush has covered. */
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

  /** Nearest double; -1 when no record has a timestamp. */
  get maxTimestampMs(): number {
    return numberOfHalves(this.maxTimestampHigh, this.maxTimestampLow);
  }

  /**
   * Takes in the batch that follows the last one: counts it and indexes it if it is due. Used alike when it
   * is published and when a log is recovered.
   */
  add(batch: BatchFacts, indexIntervalBytes: number): void {
    assert(batch.position === this.sizeBytes, 'batches stand back to back');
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

  /** Notes a transaction whose abort marker lies in this segment. */
  addAborted(aborted: AbortedTransaction): void {
    this.#indexChanges++;
    this.txnIndex.append(aborted);
  }

  /**
   * Brings a segment with right indexes up to date: size, timestamps and the state of the index interval.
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
   * Takes the timestamps of the batches after the last index entries, which `restore` cannot know. @throws
   * DiskError
   */
  rescanTail(scanner: BatchScanner): void {
    const last = this.offsetIndex.count - 1;
    const known = this.timeIndex.count === 0 ? -1 : this.offsetOfMaxTimestamp;
    scanner.over(this.file, last < 0 ? 0 : this.offsetIndex.positionAt(last), this.sizeBytes);
    while (scanner.next()) {
      // Up to the last entry the largest is known, whatever a damaged batch says there.
      if (scanner.lastOffset > known) takeLater(this, scanner);
    }
  }

  /** Adds the final entry of the time index, as Kafka does at roll and close. */
  seal(): void {
    const { count } = this.timeIndex;
    this.timeIndex.maybeAppend(this.maxTimestampHigh, this.maxTimestampLow, this.offsetOfMaxTimestamp);
    if (this.timeIndex.count !== count) this.#indexChanges++;
  }

  /** Makes the file `lengthBytes` long before it is needed. Harmless if it fails. @throws DiskError */
  preallocate(lengthBytes: number): void {
    this.file.preallocate(lengthBytes);
    this.#isPreallocated = true;
  }

  /**
   * Takes back what was preallocated and not used; nothing may be in flight. The next flush makes it durable.
   * @throws DiskError
   */
  trim(): void {
    if (!this.#isPreallocated) return;
    this.file.truncate(this.file.sizeBytes);
    this.#isPreallocated = false;
    this.#fileChanges++;
  }

  /** True if a batch must go to a new segment for the indexes' sake. */
  isIndexFull(maxBytes: number): boolean {
    return this.offsetIndex.isFull(maxBytes) || this.timeIndex.isFull(maxBytes);
  }

  /**
   * Max timestamp of the first batch, read when it is not known; -1 for an empty segment. @throws DiskError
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
   * True if the largest timestamp is that of a batch, and not only what the time index said when the log was
   * loaded.
   */
  get areTimesChecked(): boolean {
    return !this.#timesUnchecked;
  }

  /**
   * Does a piece of what finds out whether the largest timestamp, which was taken from the time index, is
   * that of a batch, and looks for it if not. All of a segment may have to be gone through: what follows the
   * batch that the last entry names, which is the first where all have one time. @returns true once that is
   * done, for good @throws DiskError
   */
  checkTimes(scanner: BatchScanner): boolean {
    if (!this.#timesUnchecked) return true;
    const check = (this.#timesCheck ??= this.#beginTimesCheck(scanner));
    const end = check.position + TIMES_PIECE_BYTES;
    scanner.over(this.file, check.position, this.sizeBytes, TIMES_READ_BYTES);
    while (scanner.next()) {
      takeLater(check, scanner);
      // Kept batch by batch: a read of cold data is begun anew once it has been brought into memory.
      check.position = scanner.endPosition;
      if (check.position >= end) return false;
    }
    // The entry is right, but a later one is missing.
    if (check.offsetOfMaxTimestamp !== this.offsetOfMaxTimestamp) this.isSuspect = true;
    this.maxTimestampHigh = check.maxTimestampHigh;
    this.maxTimestampLow = check.maxTimestampLow;
    this.offsetOfMaxTimestamp = check.offsetOfMaxTimestamp;
    this.#timesUnchecked = false;
    this.#timesCheck = null;
    return true;
  }

  /** Behind the batch that the last entry names, if it is there. @throws DiskError */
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

  /** The indexes are those of the batches now. */
  indexesRebuilt(bytesSinceEntry: number): void {
    this.isSuspect = false;
    this.placesId = 0;
    this.#timesUnchecked = false;
    this.#bytesSinceEntry = bytesSinceEntry;
    this.#indexChanges++;
  }

  /** The directory with its files has another name. */
  moved(directory: string): void {
    this.indexes.moveTo(directory);
  }

  /**
   * Cuts the segment before the batch at `position`, whose offsets begin at `offset` or above; revokes leases
   * into it. @throws DiskError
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

  /** Puts rebuilt indexes of a sealed segment into their files, durably, and gives their memory back. */
  replaceIndexes(done: DiskCallback): void {
    const changes = this.#indexChanges;
    this.indexes.replace((error) => {
      if (error === null) this.#indexFlushed = changes;
      done(error);
    });
  }

  /** True if a flush has something to do; of the active segment only the file counts. */
  needsFlush(sealed: boolean): boolean {
    return this.#fileFlushed < this.#fileChanges || (sealed && this.#indexFlushed < this.#indexChanges);
  }

  /** The file was cut by others, which is not durable yet. */
  markChanged(): void {
    this.#fileChanges++;
  }

  /** The files were found durable when the log was loaded, or are empty and may be lost as well as kept. */
  markFlushed(): void {
    this.#fileFlushed = this.#fileChanges;
    this.#indexFlushed = this.#indexChanges;
  }

  /** True while a flush is under way. */
  get isFlushing(): boolean {
    return this.#flushes > 0;
  }

  /** Calls back once when no flush is under way any more. */
  whenFlushed(callback: () => void): void {
    if (this.isFlushing) this.#flushWaiters.push(callback);
    else callback();
  }

  /**
   * Makes file and (of a sealed segment) indexes durable. Indexes of the active segment are written only, and
   * may fail: recovery does without them.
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

  /**
   * Ends the segment: revokes all leases into it and unlinks its files; nothing may be in flight. @throws
   * DiskError
   */
  discard(): void {
    this.file.truncate(0);
    this.file.unlink();
    this.indexes.remove();
  }

  /**
   * Unlinks the files of a segment that never was a log's; nothing may be in flight. The log goes first and
   * is never seen cut. @throws DiskError
   */
  removeFiles(): void {
    this.file.unlink();
    this.indexes.remove();
  }

  /** Exchanges the end of the log's name. @throws DiskError */
  renameLog(from: string, to: string): void {
    this.file.renameTo(exchangeEnd(this.file.path, from, to));
  }

  /** Closes the files; nothing may be in flight. */
  close(): void {
    this.file.close();
    this.indexes.close();
  }
}

/** Notes the timestamp of a batch if it is the largest so far. */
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
 * Makes an empty segment with its three files (the fourth comes with the first aborted transaction), in place
 * of what was there. The log file comes last: without it the others count for nothing, so that a failure
 * leaves no segment behind. @throws DiskError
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
