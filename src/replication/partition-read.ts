import type { ErrorCode } from '../base/errors.ts';
import type { ColdRead, FileRange } from '../io/disk.ts';
import type { EpochEnd } from '../log/read/read-types.ts';
import type { FollowerFetch } from './leader-state.ts';
import type { RemoteMiss, RemoteRecords } from './remote-reads.ts';

/**
 * The upper bound of a read: the high watermark or last stable offset for consumers, the log end for
 * replicas.
 */
export type ReadIsolation = 'high-watermark' | 'last-stable' | 'log-end';

export interface PartitionReadOptions {
  readonly maxBytes: number;
  readonly minOneBatch: boolean;
  readonly isolation: ReadIsolation;
  /** The leader epoch known to the fetcher, or -1 to skip the check. */
  readonly currentLeaderEpoch: number;
  /** The epoch of the fetcher's last record, or -1 to skip the divergence check. */
  readonly lastFetchedEpoch: number;
  /** Whether to set `PartitionRead.cold` instead of blocking on the disk. */
  readonly nonBlocking?: boolean;
  /** See `ReadOptions.skipsEmptyBatches`. */
  readonly skipsEmptyBatches?: boolean;
  /** See `ReadOptions.endsAtEmptyRun`. */
  readonly endsAtEmptyRun?: boolean;
  /** Whether the consumer may also fetch from a follower (KIP-392). */
  readonly anyReplica?: boolean;
  /**
   * The follower's fetch state. Set only on the first read of a Fetch request, so that it is recorded once.
   * Null for consumers.
   */
  readonly follower?: FollowerFetch | null;
}

/** The result of a read. The caller reuses one instance for many reads. */
export interface PartitionRead {
  errorCode: ErrorCode;
  /** The offsets are -1 if `errorCode` is set, except to OFFSET_MOVED_TO_TIERED_STORAGE. */
  highWatermark: number;
  lastStableOffset: number;
  logStartOffset: number;
  /** A lease that the caller must release, or null if there are no records. */
  range: FileRange | null;
  lengthBytes: number;
  /** Set if the read would have blocked on the disk; see `ReadResult.cold`. */
  cold: ColdRead | null;
  /** Describes a remote `range`, or why there is none yet. Watchers are notified when a miss may be over. */
  remote: RemoteRecords | RemoteMiss | null;
  /**
   * Where the fetcher's log diverges from this one, or null if it does not. It diverges if this log lacks its
   * last epoch, or ends that epoch below the fetch offset.
   */
  divergingEpoch: EpochEnd | null;
}

export function failRead(result: PartitionRead, errorCode: ErrorCode): void {
  result.errorCode = errorCode;
  result.highWatermark = -1;
  result.lastStableOffset = -1;
  result.logStartOffset = -1;
}
