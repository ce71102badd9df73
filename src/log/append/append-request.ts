import type { ErrorCode } from '../../base/errors.ts';
import type { RecordError } from '../../records/record-error.ts';
import type { LeaderEpochCache } from '../index/leader-epoch-cache.ts';
import type { VerificationGuard } from '../producer/verification-guard.ts';

/**
 * The source of an append, which determines how it is validated.
 * - `client`: a Produce request with one batch, fully validated.
 * - `coordinator`: a local coordinator. Control batches are allowed, and producer epochs are checked.
 * - `raft`: the metadata log leader. Batches are trusted; the pipeline assigns offsets and the epoch.
 * - `replica`: a follower. Offsets and epochs come from the leader. Batch headers and CRCs are checked, but
 *   records are not.
 * - `mirror`: the leader of a mirror topic, which has set the offsets and its epoch. Checked like `replica`.
 */
export type AppendOrigin = 'client' | 'coordinator' | 'raft' | 'replica' | 'mirror';

export function hasAssignedOffsets(origin: AppendOrigin): boolean {
  return origin === 'replica' || origin === 'mirror';
}

export interface AppendRequest {
  /**
   * Holds the batches in `[start, end)`. The log owns these bytes until the callback runs, and patches
   * offsets, epoch and timestamps in place.
   */
  readonly buffer: Buffer;
  readonly start: number;
  readonly end: number;
  /**
   * The leader epoch to write into the batches. For `replica`, the epoch of the fetch: the append stops
   * before the first batch with a higher epoch, and -1 means no limit.
   */
  readonly leaderEpoch: number;
  readonly origin: AppendOrigin;
  /** Version of the Produce request (zstd needs 7); ignored for other origins. */
  readonly produceVersion: number;
  /** Wall clock, ms since the epoch. */
  readonly nowMs: number;
  /**
   * The `transaction.version` for the markers in this append; defaults to 0. From version 2 on, a marker must
   * bump the producer epoch (KIP-890). Only for `coordinator`.
   */
  readonly transactionVersion?: number;
  /** Set by the metadata log, whose `replica` appends must not queue behind clients on the I/O threads. */
  readonly isPrioritized?: boolean;
  /** The source log's epochs, for a `replica` append that `hasEpochGap`. Costs a checkpoint write. */
  readonly sourceEpochs?: LeaderEpochCache | undefined;
  /** Set for a transactional `client` batch, unless verification is disabled. */
  readonly guard?: VerificationGuard | undefined;
}

export interface AppendResult {
  /** `NONE` if the records are in the log. They are in the page cache, but not necessarily flushed. */
  readonly errorCode: ErrorCode;
  /** Details for the response and the broker log, or null if the error code is sufficient. */
  readonly errorMessage: string | null;
  /** The records that caused the rejection, by index in the batch. Usually empty. */
  readonly recordErrors: readonly RecordError[];
  /** Offset of the first record, -1 on error. */
  readonly baseOffset: number;
  /**
   * Offset after the last record, -1 on error. The append is committed once the high watermark reaches it.
   */
  readonly endOffset: number;
  /**
   * The assigned timestamp on a LogAppendTime topic, otherwise -1. For a duplicate, the timestamp of the
   * original batch.
   */
  readonly logAppendTimeMs: number;
  /** The log start offset when the append completed. */
  readonly logStartOffset: number;
  /** Whether the batch was a retry that is already in the log. The offsets are then those of the original. */
  readonly duplicate: boolean;
}

/** Called exactly once per append, either synchronously or in a later event loop iteration. */
export type AppendCallback = (result: AppendResult) => void;
