import type { ErrorCode } from '../base/errors.ts';
import type { EpochEnd } from '../log/read/read-types.ts';
import type { LogPrefix } from '../log/tier/log-prefix.ts';

/** The position that a follower reports in a Fetch request. */
export interface FollowerPosition {
  /** The follower has all records below this offset. */
  readonly fetchOffset: number;
  /**
   * The epoch of the follower's last record, or -1 if it has none. The leader uses it to detect divergence.
   */
  readonly lastFetchedEpoch: number;
  readonly logStartOffset: number;
}

/** One partition of a successful Fetch response from the leader. */
export interface FetchedRecords {
  readonly highWatermark: number;
  readonly logStartOffset: number;
  /** Where the follower's log diverges from the leader's, or null if it does not. */
  readonly divergingEpoch: EpochEnd | null;
  /**
   * The leader's batches; the last one may be partial. The log owns the buffer until the append completes.
   */
  readonly records: Buffer;
}

/** The bounds of the leader's log. */
export interface LeaderRange {
  readonly startOffset: number;
  /** The leader epoch at `startOffset`, or -1 if it is unknown. */
  readonly startEpoch: number;
  readonly endOffset: number;
}

/** Receives `NONE` on success. After an error, the operation may be retried. */
export type FollowerCallback = (errorCode: ErrorCode, errorMessage: string | null) => void;

/**
 * The prefix that replaces a follower's log. For a repair, it can also be the remote batches from the fetch
 * offset on, `corrupt` if those are unreadable too, or null if the corrupt segment has been deleted.
 */
export type Restoration = LogPrefix | Buffer | 'corrupt' | null;
