import { ErrorCode } from '../base/errors.ts';
import type { PartitionLog } from '../log/partition-log.ts';
import { AbandonedReads } from './abandoned-reads.ts';
import type { LeaderState } from './leader-state.ts';
import type { PartitionLeader } from './partition-leader.ts';
import {
  failRead,
  type PartitionRead,
  type PartitionReadOptions,
  type ReadIsolation,
} from './partition-read.ts';

/** The offsets that bound a fetch. */
export interface FetchBounds {
  readonly highWatermark: number;
  readonly lastStableOffset: number;
  upperBound(isolation: ReadIsolation): number;
}

/** Serves the fetches of one partition: validates the position, detects divergence and reads the log. */
export class FetchReader {
  readonly #bounds: FetchBounds;
  readonly #leader: Pick<PartitionLeader, 'state' | 'onFollowerFetch'>;
  /** Records at or above this offset are hidden, because one is corrupt and leadership is about to move. */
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
    (this.#abandonedReads ??= new AbandonedReads()).left(offset);
  }

  /**
   * The caller has checked the leader epoch and the role, and has cleared the previous contents of `result`.
   */
  read(log: PartitionLog, fetchOffset: number, options: PartitionReadOptions, into: PartitionRead): void {
    const { state } = this.#leader;
    // The leader may have this offset already, and OFFSET_OUT_OF_RANGE would make the consumer reset.
    if (state === null && fetchOffset > log.logEndOffset)
      return failRead(into, ErrorCode.OFFSET_NOT_AVAILABLE);
    const follower = options.follower ?? null;
    if (follower !== null) {
      const problem = (state as LeaderState).problemOf(follower, options.currentLeaderEpoch);
      if (problem !== ErrorCode.NONE) return failRead(into, problem);
    }
    const { lastFetchedEpoch } = options;
    if (lastFetchedEpoch >= 0 && this.#checkDivergence(log, fetchOffset, lastFetchedEpoch, into)) return;
    if (follower !== null && isInRange(log, fetchOffset))
      this.#leader.onFollowerFetch(follower, log.logEndOffset);
    else if (this.#abandonedReads?.isTakenUp(fetchOffset)) log.damage.examine(fetchOffset, options.maxBytes);
    if (options.maxBytes <= 0 && !options.minOneBatch) {
      if (isInRange(log, fetchOffset)) this.#fillOffsets(log, into);
      else failRead(into, ErrorCode.OFFSET_OUT_OF_RANGE);
      return;
    }
    const read = log.read(fetchOffset, {
      maxBytes: Math.max(1, options.maxBytes),
      upperBoundOffset: Math.min(this.#bounds.upperBound(options.isolation), this.#withheldFrom),
      minOneBatch: options.minOneBatch,
      skipsEmptyEnd: options.isolation !== 'log-end',
      withoutWaiting: options.withoutWaiting === true,
    });
    if (read.errorCode !== ErrorCode.NONE) return failRead(into, read.errorCode);
    this.#fillOffsets(log, into);
    into.range = read.range;
    into.cold = read.cold;
    into.lengthBytes = read.lengthBytes;
  }

  /** Returns true and fills in `result` if the fetcher's log diverges or its position is unknown. */
  #checkDivergence(
    log: PartitionLog,
    fetchOffset: number,
    lastFetchedEpoch: number,
    into: PartitionRead,
  ): boolean {
    const end = log.endOffsetForEpoch(lastFetchedEpoch);
    if (end === null || fetchOffset < log.logStartOffset) {
      failRead(into, ErrorCode.OFFSET_OUT_OF_RANGE);
      return true;
    }
    if (end.epoch >= lastFetchedEpoch && end.endOffset >= fetchOffset) return false;
    this.#fillOffsets(log, into);
    into.divergingEpoch = end;
    return true;
  }

  #fillOffsets(log: PartitionLog, into: PartitionRead): void {
    into.errorCode = ErrorCode.NONE;
    into.highWatermark = this.#bounds.highWatermark;
    into.lastStableOffset = this.#bounds.lastStableOffset;
    into.logStartOffset = log.logStartOffset;
  }
}

function isInRange(log: PartitionLog, offset: number): boolean {
  return offset >= log.logStartOffset && offset <= log.logEndOffset;
}
