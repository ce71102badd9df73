import type { Logger } from '../../base/logger.ts';
import type { Random } from '../../base/random.ts';
import type { Steps } from '../../base/steps.ts';
import type { BrokerConfig } from '../../config/broker-config.ts';
import type { Clock } from '../../io/clock.ts';
import type { Compute } from '../../io/compute.ts';
import type { ObjectStore } from '../../io/object-store.ts';
import { segmentRecord } from '../metadata/metadata-records.ts';
import type { RemoteCatalog } from '../metadata/remote-catalog.ts';
import type { RemoteSegment, SegmentState, TopicIdPartition } from '../metadata/remote-segment.ts';
import type { RemoteReader } from '../read/remote-reader.ts';
import type { TieringCounters } from '../tiering-status.ts';
import type { CopyQuota } from './copy-quota.ts';
import type { TaskPool } from './task-pool.ts';

/** Exceeds the time for which a broker retries a record, or acts on stale cluster metadata. */
export const SETTLE_MS = 45_000;

/** Access to `__remote_log_metadata`. */
export interface RemoteMetadataLog {
  /**
   * Commits the record values, if any, and waits until the catalog has replayed them and all earlier records
   * of the partition.
   * @param isWanted checked before each attempt, because a commit may wait for a long time
   * @throws TieringError; the records may be committed nonetheless
   */
  commit(partition: TopicIdPartition, values: readonly Buffer[], isWanted?: () => boolean): Steps<void>;
}

/** What the background tasks of a broker share. */
export interface TieringContext {
  readonly brokerId: number;
  readonly clock: Clock;
  readonly compute: Compute;
  readonly random: Random;
  readonly logger: Logger;
  /** Rate limited, because an outage affects every partition. */
  readonly failureLogger: Logger;
  /** Includes the dynamic configs. */
  readonly config: () => BrokerConfig;
  readonly store: ObjectStore;
  readonly keyPrefix: string;
  readonly chunkBytes: number;
  readonly catalog: RemoteCatalog;
  readonly metadataLog: RemoteMetadataLog;
  readonly pools: Readonly<Record<'copier' | 'expiration' | 'follower', TaskPool>>;
  readonly readCopy: RemoteReader['readCopy'];
  readonly copyQuota: CopyQuota;
  readonly countersOf: (topic: string) => TieringCounters;
  /** False while a leader may still be writing records that an earlier config called for. */
  readonly isSettled: (topic: string) => boolean;
  /** Whether the topic has had `remote.log.delete.on.disable` since this broker started. */
  readonly mayHaveBeenDisabled: (topic: string) => boolean;
  /** False while the broker may be acting on stale cluster metadata. It then deletes nothing remote. */
  readonly hasRecentHeartbeat: () => boolean;
}

/** @throws TieringError */
export function* commitState(
  { metadataLog, brokerId, clock }: TieringContext,
  partition: TopicIdPartition,
  segments: readonly RemoteSegment[],
  state: SegmentState,
  isWanted?: () => boolean,
): Steps<void> {
  const origin = { brokerId, eventTimestampMs: clock.wallMs() };
  const values = segments.map((segment) => segmentRecord(partition, segment, state, origin));
  if (values.length > 0) yield* metadataLog.commit(partition, values, isWanted);
}
