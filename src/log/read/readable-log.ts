import type { Uuid } from '../../base/uuid.ts';
import type { ColdRead, FileRange } from '../../io/disk.ts';
import { findAbortedTransactions, findLocalMarkers, type MarkerQuery } from './aborted-transactions.ts';
import { backlogBytes } from './backlog.ts';
import { checkedRead } from './checked-read.ts';
import type { LogConfig } from '../log-config.ts';
import type { LogCore } from '../log-core.ts';
import type { LogDirectory } from '../directory/log-directory.ts';
import type { LogOffsets } from '../log-offsets.ts';
import type { EpochEnd, ReadResult, ReadOptions } from './read-types.ts';
import type { ProducerEntry } from '../producer/producer-entry.ts';
import type { Segment } from '../segment/segment.ts';
import { type LookupCallback, lookUpMaxTimestamp, lookUpTimestamp } from './timestamp-lookup.ts';
import type { AbortedTransaction } from '../index/transaction-index.ts';
import {
  type BatchHeader,
  type FetchedRange,
  type HeaderScan,
  leaseBatches,
  readBatchHeaders,
} from './batch-headers.ts';

/** The read side of a partition's log: offsets, records, leader epochs and producers, as published. */
export abstract class ReadableLog {
  readonly #core: LogCore;

  protected constructor(core: LogCore) {
    this.#core = core;
  }

  get topic(): string {
    return this.#core.topic;
  }

  get partition(): number {
    return this.#core.partition;
  }

  /** `ZERO_UUID` if the partition directory has no `partition.metadata`. */
  get topicId(): Uuid {
    return this.#core.topicId;
  }

  get directory(): LogDirectory {
    return this.#core.directory;
  }

  get directoryId(): Uuid {
    return this.#core.directory.directoryId;
  }

  /** Absolute path of the partition directory. Changes when the directory is renamed. */
  get path(): string {
    return this.#core.location.path;
  }

  get config(): LogConfig {
    return this.#core.config;
  }

  /** True after a fatal disk error, deletion or close. Appends and reads fail with KAFKA_STORAGE_ERROR. */
  get offline(): boolean {
    return this.#core.offline;
  }

  /** Exposed for checkpointing. */
  get offsets(): LogOffsets {
    return this.#core.offsets;
  }

  get logStartOffset(): number {
    return this.#core.offsets.start;
  }

  /** Above the log start offset only in a tiered log. The lookups of this class see no earlier records. */
  get localStartOffset(): number {
    return this.#core.offsets.localStart;
  }

  /** The offset after the last published record. */
  get logEndOffset(): number {
    return this.#core.offsets.end;
  }

  /** Equals `corruption.isRecreated`, but allocates nothing. */
  get isRecreated(): boolean {
    return this.#core.isRecreated;
  }

  /** See `LogCore.hasFoundLoss`. */
  get hasFoundLoss(): boolean {
    return this.#core.hasFoundLoss;
  }

  /** Every record below this offset is durable. */
  get flushedEndOffset(): number {
    return this.#core.offsets.flushedEnd;
  }

  /** See `LogCore.isFlushDue`. */
  get isFlushDue(): boolean {
    return this.#core.isFlushDue;
  }

  /** The local bound on acknowledgments. It stays behind while a flush is due. */
  get acknowledgedEndOffset(): number {
    const { offsets, config } = this.#core;
    if (!this.isFlushDue) return offsets.end;
    const { localStart, end, flushedEnd, highWatermark, abortedEnd } = offsets;
    // An abort that was acknowledged before a crash must not hide the records after it.
    if (abortedEnd <= highWatermark && end - flushedEnd < config.flushMessages) return end;
    return Math.max(localStart, flushedEnd, config.flushMessages <= 1 ? 0 : highWatermark);
  }

  /**
   * The upper bound for READ_COMMITTED: the high watermark or, if lower, the first offset of a transaction
   * that is still open or whose marker is at or above the high watermark.
   */
  get lastStableOffset(): number {
    return this.#core.lastStableOffset;
  }

  get sizeBytes(): number {
    return this.#core.segments.sizeBytes;
  }

  get segmentCount(): number {
    return this.#core.segments.count;
  }

  /** In offset order, the active segment last. Only for the log module and its tests. */
  get segments(): readonly Segment[] {
    return this.#core.segments.all();
  }

  /** Whether the topic is compacted, or this log shows that it was. */
  get expectsGaps(): boolean {
    return this.#core.expectsGaps;
  }

  /** Whether a legal gap may follow `offset`. */
  mayBeSparse(offset: number): boolean {
    return this.#core.gaps.mayBeSparse(offset);
  }

  /** Reads one byte range at `fetchOffset`. The caller must release its lease. */
  read(fetchOffset: number, options: ReadOptions): ReadResult {
    return checkedRead(this.#core, fetchOffset, options);
  }

  /**
   * The size of the batches from `fetchOffset` up to `upperBoundOffset`, which a size-limited read does not
   * reveal. Infinity if they span segments or cannot be located without waiting for the disk.
   */
  backlogBytes(fetchOffset: number, upperBoundOffset: number): number {
    return backlogBytes(this.#core, fetchOffset, upperBoundOffset);
  }

  /**
   * The aborted transactions that overlap `range`, up to `upperBoundOffset`. `range` is the result of `read`
   * at `fetchOffset`, and the log must not have changed since.
   * @returns null on a disk error or a lost marker; a `ColdRead` if `nonBlocking` is set and the
   * lookup would block
   */
  abortedTransactions(
    fetchOffset: number,
    range: FileRange,
    upperBoundOffset: number,
    nonBlocking = false,
  ): AbortedTransaction[] | ColdRead | null {
    return findAbortedTransactions(this.#core, { fetchOffset, range, upperBoundOffset, nonBlocking });
  }

  /** Like `abortedTransactions`, for remote records whose abort markers are local. */
  abortedTransactionsBetween(query: MarkerQuery): AbortedTransaction[] | ColdRead | null {
    return findLocalMarkers(this.#core, query);
  }

  /**
   * The headers of the first batches in a range, without reading their records. There is at least one.
   * @returns null on a disk error or corruption; a `ColdRead` if `nonBlocking` is set and the scan would
   * block
   */
  batchHeaders(scan: HeaderScan): BatchHeader[] | ColdRead | null {
    return readBatchHeaders(this.#core, scan);
  }

  /** Leases the part of a range from batch `first` to batch `last`. The caller must release the lease. */
  leaseBatches(fetched: FetchedRange, first: BatchHeader, last: BatchHeader): FileRange {
    return leaseBatches(this.#core, fetched, first, last);
  }

  /**
   * Finds the first record with a timestamp >= `timestampMs`, or null. May complete asynchronously if a large
   * batch must be decompressed.
   */
  offsetForTimestamp(timestampMs: number, done: LookupCallback): void {
    lookUpTimestamp(() => this.#coreIfOnline(), this.#core.resources.environment, timestampMs, done);
  }

  /**
   * Finds the first record with the largest timestamp (ListOffsets -3). The result is null if no record has a
   * timestamp, and may be null if the record with the largest one is below the log start offset.
   */
  offsetForMaxTimestamp(done: LookupCallback): void {
    lookUpMaxTimestamp(() => this.#coreIfOnline(), this.#core.resources.environment, done);
  }

  /** The last epoch in the leader epoch cache, or -1 if the cache is empty. */
  get latestEpoch(): number {
    return this.#core.epochs.latestEpoch;
  }

  /**
   * The largest known epoch <= `epoch` and its end offset. Null if `epoch` is negative or above all known
   * epochs.
   */
  endOffsetForEpoch(epoch: number): EpochEnd | null {
    return this.#core.epochs.endOffsetFor(epoch, this.logEndOffset);
  }

  /** The leader epoch of the record at `offset`, or -1 if unknown. */
  epochOfOffset(offset: number): number {
    return this.#core.epochs.epochOf(offset);
  }

  /** Whether the broker has no room for more producers, except for the margin that clients may use. */
  get isProducerMemoryFull(): boolean {
    return this.#core.resources.producerMemory.share.isFull;
  }

  get producerCount(): number {
    return this.#core.producersIfAny?.size ?? 0;
  }

  get openTransactionCount(): number {
    return this.#core.producersIfAny?.transactions.openCount ?? 0;
  }

  /** Callers must not modify the entries. */
  producers(): IterableIterator<ProducerEntry> {
    return this.#core.producers.entries();
  }

  /** A producer's state as of the published batches, or null if unknown. Callers must not modify it. */
  producer(producerId: number): ProducerEntry | null {
    return this.#core.producers.get(producerId);
  }

  /** Timestamp of the last write by the producer of the earliest open transaction, or -1 if none is open. */
  get earliestTransactionMs(): number {
    const producers = this.#core.producersIfAny;
    return producers?.get(producers.transactions.earliestProducerId)?.lastTimestampMs ?? -1;
  }

  /** Asynchronous lookups call this at each step, because the log can go offline between steps. */
  #coreIfOnline(): LogCore | null {
    return this.#core.offline ? null : this.#core;
  }
}
