import type { TopicIdPartition } from './metadata/remote-segment.ts';

/** Totals for one topic on this broker. */
export class TieringCounters {
  copyRequests = 0;
  copyErrors = 0;
  copyBytes = 0;
  fetchRequests = 0;
  fetchErrors = 0;
  fetchBytes = 0;
  deleteRequests = 0;
  deleteErrors = 0;
  /** Followers that restored their leader epochs and producer state from a remote segment. */
  restoreRequests = 0;
  restoreErrors = 0;
}

/** A failure that has persisted since `sinceMs`, by the wall clock. */
export interface TieringProblem {
  /**
   * - `store`: the object store fails, or lacks an object that another broker has uploaded
   * - `metadata`: `__remote_log_metadata` cannot be created, read or written
   * - `local`: a local segment is corrupt or unreadable, which blocks all later uploads
   * - `missing`: no remote segment is known for records above the log start offset
   * - `read`: a remote segment cannot be downloaded or is corrupt
   */
  readonly kind: 'store' | 'metadata' | 'local' | 'missing' | 'read';
  readonly message: string;
  readonly sinceMs: number;
}

export interface TieredReplicaStatus extends TopicIdPartition {
  readonly isLeader: boolean;
  /** False until the remote metadata has been replayed. The remote sizes and lags are unknown until then. */
  readonly isLoaded: boolean;
  readonly logStartOffset: number;
  readonly localStartOffset: number;
  /** The first offset that has not been uploaded. */
  readonly uploadedEndOffset: number;
  readonly localBytes: number;
  /** The size of all finished uploads, including those that are also local. */
  readonly remoteBytes: number;
  readonly remoteSegments: number;
  /** Rolled segments that have not been uploaded, including those that `remote.copy.lag.*` delays. */
  readonly copyLagBytes: number;
  readonly copyLagSegments: number;
  /** How long the leader's next segment has been due for upload, or 0. */
  readonly copyOverdueMs: number;
  readonly deleteLagBytes: number;
  readonly deleteLagSegments: number;
  readonly problem: TieringProblem | null;
}

export interface RemoteCacheStatus {
  readonly usedBytes: number;
  readonly maxBytes: number;
  readonly hits: number;
  readonly misses: number;
  readonly activeDownloads: number;
  readonly queuedDownloads: number;
}

/** The state of tiered storage on one broker, for metrics and health checks. */
export interface TieringStatus {
  replicas(): Iterable<TieredReplicaStatus>;
  /** Returns null unless this broker has a loaded, tiered replica of the partition. */
  replica(topic: string, partition: number): TieredReplicaStatus | null;
  /** By topic name. The empty name has the totals of deleted topics. */
  readonly counters: ReadonlyMap<string, TieringCounters>;
  readonly cache: RemoteCacheStatus;
  /** The remote size of deleted topics that this broker still has to remove. */
  readonly deletedTopicBytes: number;
}
