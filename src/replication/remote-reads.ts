import type { FileRange } from '../io/disk.ts';
import type { AbortedTransaction } from '../log/index/transaction-index.ts';
import type { PartitionLog } from '../log/partition-log.ts';
import type { BatchHeader } from '../log/read/batch-headers.ts';
import type { LookupCallback } from '../log/read/timestamp-lookup.ts';

/** Notified once, asynchronously, when a read that missed is worth repeating. */
export interface RemoteWaiter {
  onRemoteProgress(): void;
}

/** Why a read has no result yet. It is `failing` from a failed attempt until a later one succeeds. */
export type RemoteMiss = 'loading' | 'failing';

export interface RemoteQuery {
  readonly fetchOffset: number;
  readonly maxBytes: number;
  readonly minOneBatch: boolean;
  readonly upperBoundOffset: number;
  /** If set, `upperBoundOffset` must not exceed the last stable offset. */
  readonly isReadCommitted: boolean;
  /** See `ReadOptions.skipsEmptyBatches`. */
  readonly skipsEmptyBatches?: boolean;
  /** See `ReadOptions.endsAtEmptyRun`. */
  readonly endsAtEmptyRun?: boolean;
}

/** Complete, verified batches. The methods may be called until `range` is released. */
export interface RemoteRecords {
  /** The caller must release it. */
  readonly range: FileRange;
  /** Empty unless the query is `isReadCommitted`. */
  readonly aborted: readonly AbortedTransaction[];
  /** Ends with the first batch that reaches `untilOffset`. */
  headers(untilOffset: number): BatchHeader[];
  /** Leases a part of `range`. */
  lease(first: BatchHeader, last: BatchHeader): FileRange;
}

export interface TimestampQuery {
  /** `max` finds the first record with the largest timestamp. */
  readonly timestampMs: number | 'max';
  /** Whether a remote segment's last offset and largest timestamp stand in for a download. */
  readonly estimatesRemote?: boolean;
  /** When the request arrived, in monotonic time. Defaults to now. */
  readonly startedMs?: number;
  /** Unless positive, `remote.list.offsets.request.timeout.ms` applies. */
  readonly timeoutMs?: number;
}

/** Reads the offsets of tiered logs from the log start offset up to the local start offset. */
export interface RemoteReads {
  /** `remote.fetch.max.wait.ms` */
  readonly maxWaitMs: number;
  /**
   * Never blocks. A miss starts a download that does not depend on the request.
   * @returns null if the limits allow no batch; `local` if compaction has left no record before the local log
   */
  read(
    log: PartitionLog,
    query: RemoteQuery,
    waiter: RemoteWaiter,
  ): RemoteRecords | RemoteMiss | 'local' | null;
  /** Drops the cached copy of the batch at `offset`, because the cache's disk may have corrupted it. */
  invalidate(log: PartitionLog, offset: number): void;
  /**
   * Searches both tiers. Fails with OFFSET_NOT_AVAILABLE or REQUEST_TIMED_OUT if it cannot read a remote
   * segment that it needs.
   */
  findTimestamp(log: PartitionLog, query: TimestampQuery, done: LookupCallback): void;
  /** The first offset not uploaded, -1 if nothing is remote, or null until the metadata has been replayed. */
  uploadedEndOffset(log: PartitionLog): number | null;
}
