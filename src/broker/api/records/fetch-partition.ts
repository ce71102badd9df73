import { ErrorCode } from '../../../base/errors.ts';
import type { Uuid } from '../../../base/uuid.ts';
import type { ColdRead, FileRange } from '../../../io/disk.ts';
import type { AbortedTransaction } from '../../../log/index/transaction-index.ts';
import type { EpochEnd } from '../../../log/read/read-types.ts';
import type { FetchRequest } from '../../../protocol/messages/fetch.ts';
import type { PartitionRead, ReadIsolation } from '../../../replication/partition-read.ts';
import type { Partition } from '../../../replication/partition.ts';
import { ProgressLink, type ProgressWatcher } from '../../../replication/progress-watcher.ts';

/** Shared empty list of aborted transactions. */
export const NO_TRANSACTIONS: readonly AbortedTransaction[] = [];

type RequestPartition = FetchRequest['topics'][number]['partitions'][number];

/**
 * Per-partition fetch state: the request parameters, the result of the last read and, in a session, the
 * values last sent to the client. It is also the link with which the fetch watches the replica.
 */
export class FetchPartition extends ProgressLink implements PartitionRead {
  /** Empty while the topic id is unresolved. */
  topic: string;
  readonly topicId: Uuid;
  readonly partition: number;
  fetchOffset = 0;
  maxBytes = 0;
  currentLeaderEpoch = -1;
  lastFetchedEpoch = -1;
  /** Log start offset of the fetching follower. */
  followerStartOffset = -1;
  /** The cached local replica. Looked up again once it has stopped. */
  replica: Partition | null = null;

  errorCode: ErrorCode = ErrorCode.NONE;
  highWatermark = -1;
  lastStableOffset = -1;
  logStartOffset = -1;
  range: FileRange | null = null;
  lengthBytes = 0;
  /** The disk read that must complete before this partition can be read without blocking, if any. */
  cold: ColdRead | null = null;
  remote: PartitionRead['remote'] = null;
  divergingEpoch: EpochEnd | null = null;
  /** The preferred read replica to redirect the client to, or -1 for none. */
  preferredReplica = -1;
  /** Aborted transactions that overlap the fetched records (read_committed only). */
  aborted: readonly AbortedTransaction[] = NO_TRANSACTIONS;

  sentHighWatermark = -1;
  sentLogStartOffset = -1;
  sentErrorCode: ErrorCode = ErrorCode.NONE;

  /**
   * Partitions are read in ascending order of this number. Managed by `ActivePartitions`, like `activity`.
   */
  readOrder = 0;
  activity: 'active' | 'idle' | 'removed' = 'active';
  /** Whether the delayed fetch has been notified of progress and has yet to check the partition. */
  hasAdvanced = false;

  constructor(watcher: ProgressWatcher, topic: string, topicId: Uuid, request: RequestPartition) {
    super(watcher, request.partition);
    this.topic = topic;
    this.topicId = topicId;
    this.partition = request.partition;
    this.update(request);
  }

  /** Updates the fetch parameters from a request. */
  update(request: RequestPartition): void {
    this.fetchOffset = request.fetchOffset;
    this.maxBytes = request.partitionMaxBytes;
    this.currentLeaderEpoch = request.currentLeaderEpoch;
    this.lastFetchedEpoch = request.lastFetchedEpoch;
    this.followerStartOffset = request.logStartOffset;
  }

  /** Releases the file range of the last read unless a response has taken ownership of it. */
  releaseRange(): void {
    this.range?.release();
    this.range = null;
  }

  /** Replaces the result of the last read with an error. */
  fail(errorCode: ErrorCode): void {
    this.preferredReplica = -1;
    this.errorCode = errorCode;
    this.highWatermark = -1;
    this.lastStableOffset = -1;
    this.logStartOffset = -1;
    this.lengthBytes = 0;
    this.cold = null;
    this.remote = null;
    this.divergingEpoch = null;
  }

  /** Whether the replica, in its current state, has nothing that the client has not been sent. */
  isUpToDate(isolation: ReadIsolation, anyReplica: boolean): boolean {
    const { replica } = this;
    return (
      replica !== null &&
      replica.highWatermark === this.sentHighWatermark &&
      replica.log?.logStartOffset === this.sentLogStartOffset &&
      replica.upperBound(isolation) <= this.fetchOffset &&
      replica.checkReadable(this.currentLeaderEpoch, anyReplica) === ErrorCode.NONE
    );
  }

  /** Whether an incremental response must include this partition. */
  get mustRespond(): boolean {
    return (
      this.lengthBytes > 0 ||
      this.errorCode !== ErrorCode.NONE ||
      this.divergingEpoch !== null ||
      this.preferredReplica >= 0 ||
      this.highWatermark !== this.sentHighWatermark ||
      this.logStartOffset !== this.sentLogStartOffset
    );
  }

  /**
   * Records the values sent to the client. It ignores them next to an error or a diverging epoch, so the high
   * watermark is then recorded as -1, which includes the partition again.
   */
  markSent(): void {
    this.sentHighWatermark =
      this.errorCode === ErrorCode.NONE && this.divergingEpoch === null ? this.highWatermark : -1;
    this.sentLogStartOffset = this.logStartOffset;
    this.sentErrorCode = this.errorCode;
  }
}
