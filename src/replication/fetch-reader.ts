import { ErrorCode } from '../base/errors.ts';
import type { PartitionLog } from '../log/partition-log.ts';
import type { ReadOptions } from '../log/read/read-types.ts';
import { AbandonedReads } from './abandoned-reads.ts';
import type { LeaderState } from './leader-state.ts';
import type { PartitionLeader } from './partition-leader.ts';
import {
  failRead,
  type PartitionRead,
  type PartitionReadOptions,
  type ReadIsolation,
} from './partition-read.ts';
import type { RemoteReads, RemoteWaiter } from './remote-reads.ts';

/** The offsets that bound a fetch, and the remote tier below them. */
export interface FetchBounds extends RemoteWaiter {
  readonly remoteReads: RemoteReads | null;
  readonly highWatermark: number;
  readonly lastStableOffset: number;
  upperBound(isolation: ReadIsolation): number;
}

/** Serves the fetches of one partition: validates the position, detects divergence and reads the log. */
export class FetchReader {
  readonly #bounds: FetchBounds;
  readonly #leader: Pick<PartitionLeader, 'state' | 'onFollowerFetch'>;
  /**
   * Records at or above this offset are hidden, because the log is corrupt there and leadership is about to
   * move.
   */
  #withheldFrom = Number.POSITIVE_INFINITY;
  /** Created on first use. */
  #abandonedReads: AbandonedReads | null = null;

  constructor(bounds: FetchBounds, leader: Pick<PartitionLeader, 'state' | 'onFollowerFetch'>) {
    this.#bounds = bounds;
    this.#leader = leader;
  }

  get isWithholding(): boolean {
    return this.#withheldFrom !== Number.POSITIVE_INFINITY;
  }

  /** Hides the records at and above `offset`. Null makes them visible again. */
  withhold(offset: number | null): void {
    this.#withheldFrom = offset ?? Number.POSITIVE_INFINITY;
  }

  /** A later fetch at `offset` may verify the records there; see `AbandonedReads`. */
  recordAbandonedRead(offset: number): void {
    (this.#abandonedReads ??= new AbandonedReads()).record(offset);
  }

  /**
   * The caller has checked the leader epoch and the role, and has cleared the previous contents of `result`.
   */
  read(log: PartitionLog, fetchOffset: number, options: PartitionReadOptions, result: PartitionRead): void {
    const { state } = this.#leader;
    // This replica is a follower, and the leader may already have this offset. OFFSET_OUT_OF_RANGE would make
    // the consumer reset its position.
    if (state === null && fetchOffset > log.logEndOffset)
      return failRead(result, ErrorCode.OFFSET_NOT_AVAILABLE);
    const follower = options.follower ?? null;
    if (follower !== null) {
      const errorCode = (state as LeaderState).validateFollowerFetch(follower, options.currentLeaderEpoch);
      if (errorCode !== ErrorCode.NONE) return failRead(result, errorCode);
    }
    const { lastFetchedEpoch } = options;
    if (lastFetchedEpoch >= 0 && this.#checkDivergence(log, fetchOffset, lastFetchedEpoch, result)) return;
    if (fetchOffset < log.localStartOffset && fetchOffset >= log.logStartOffset)
      return this.#readRemote(log, fetchOffset, options, result);
    if (follower !== null && isInRange(log, fetchOffset))
      this.#leader.onFollowerFetch(follower, log.logEndOffset);
    else if (this.#abandonedReads?.shouldVerify(fetchOffset))
      log.corruption.verifyInBackground(fetchOffset, options.maxBytes);
    const upperBoundOffset = Math.min(this.#bounds.upperBound(options.isolation), this.#withheldFrom);
    // There are no records to read, or the fetch has used up its byte limit, so return only the offsets.
    if (fetchOffset >= upperBoundOffset || (options.maxBytes <= 0 && !options.minOneBatch)) {
      if (isInRange(log, fetchOffset)) this.#fillOffsets(log, result);
      else failRead(result, ErrorCode.OFFSET_OUT_OF_RANGE);
      return;
    }
    const read = log.read(fetchOffset, {
      maxBytes: Math.max(1, options.maxBytes),
      upperBoundOffset,
      minOneBatch: options.minOneBatch,
      skipsEmptyBatches: options.skipsEmptyBatches === true,
      endsAtEmptyRun: options.endsAtEmptyRun === true,
      checkOffsets: this.#offsetCheck(log, fetchOffset, options.isolation),
      correctsEpochs: options.isolation === 'log-end',
      nonBlocking: options.nonBlocking === true,
    });
    // Another replica is about to take over, so return an error that clients retry.
    if (
      this.isWithholding &&
      (read.errorCode === ErrorCode.CORRUPT_MESSAGE || this.#withheldFrom < upperBoundOffset)
    ) {
      read.range?.release();
      return failRead(result, ErrorCode.KAFKA_STORAGE_ERROR);
    }
    if (read.errorCode !== ErrorCode.NONE) return failRead(result, read.errorCode);
    this.#fillOffsets(log, result);
    result.range = read.range;
    result.cold = read.cold;
    result.lengthBytes = read.lengthBytes;
  }

  #readRemote(
    log: PartitionLog,
    fetchOffset: number,
    options: PartitionReadOptions,
    result: PartitionRead,
  ): void {
    const { maxBytes, minOneBatch, isolation } = options;
    const { remoteReads } = this.#bounds;
    this.#fillOffsets(log, result);
    if (isolation === 'log-end') {
      result.errorCode = ErrorCode.OFFSET_MOVED_TO_TIERED_STORAGE;
      return;
    }
    // The records exist, but this broker has no remote storage configured.
    if (remoteReads === null) return failRead(result, ErrorCode.KAFKA_STORAGE_ERROR);
    if (maxBytes <= 0 && !minOneBatch) return;
    if (this.#abandonedReads?.shouldVerify(fetchOffset)) remoteReads.invalidate(log, fetchOffset);
    const upperBoundOffset = Math.min(this.#bounds.upperBound(isolation), this.#withheldFrom);
    const isReadCommitted = isolation === 'last-stable';
    const query = {
      fetchOffset,
      maxBytes,
      minOneBatch,
      upperBoundOffset,
      isReadCommitted,
      skipsEmptyBatches: options.skipsEmptyBatches === true,
      endsAtEmptyRun: options.endsAtEmptyRun === true,
    };
    const remote = remoteReads.read(log, query, this.#bounds);
    if (remote === 'local')
      return this.read(log, log.localStartOffset, { ...options, lastFetchedEpoch: -1 }, result);
    result.remote = remote;
    if (remote === null || typeof remote === 'string') return;
    result.range = remote.range;
    result.lengthBytes = remote.range.lengthBytes;
  }

  /**
   * Above the high watermark, a follower detects a moved batch by the gap that it leaves. That fails where
   * gaps are legal: in a mirror, and in compacted data above a stale high watermark.
   */
  #offsetCheck(
    log: PartitionLog,
    fetchOffset: number,
    isolation: ReadIsolation,
  ): ReadOptions['checkOffsets'] {
    if (isolation !== 'log-end') return 'untrusted';
    if (fetchOffset >= this.#bounds.highWatermark)
      return log.config.mirror !== null || log.mayBeSparse(fetchOffset) ? 'first' : undefined;
    return log.expectsGaps ? 'first' : 'untrusted';
  }

  /**
   * Returns true if the fetch must not proceed, after filling in `result` with the diverging epoch, or with
   * OFFSET_OUT_OF_RANGE if the fetcher's position cannot be checked against this log.
   */
  #checkDivergence(
    log: PartitionLog,
    fetchOffset: number,
    lastFetchedEpoch: number,
    result: PartitionRead,
  ): boolean {
    const end = log.endOffsetForEpoch(lastFetchedEpoch);
    if (end === null || fetchOffset < log.logStartOffset) {
      failRead(result, ErrorCode.OFFSET_OUT_OF_RANGE);
      return true;
    }
    if (end.epoch >= lastFetchedEpoch && end.endOffset >= fetchOffset) return false;
    this.#fillOffsets(log, result);
    result.divergingEpoch = end;
    return true;
  }

  #fillOffsets(log: PartitionLog, result: PartitionRead): void {
    result.errorCode = ErrorCode.NONE;
    result.highWatermark = this.#bounds.highWatermark;
    result.lastStableOffset = this.#bounds.lastStableOffset;
    result.logStartOffset = log.logStartOffset;
  }
}

function isInRange(log: PartitionLog, offset: number): boolean {
  return offset >= log.logStartOffset && offset <= log.logEndOffset;
}
