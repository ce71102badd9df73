/** What brokers report about mirrors. Times are wall-clock times. */
import type {
  MirrorDefinition,
  MirrorPartitionState,
  MirrorTopicState,
  OpenTransaction,
} from './mirror-state.ts';

/** Reported by a partition's leader while the topic is read-only. */
export interface MirrorProgress {
  readonly mirror: string;
  readonly topic: string;
  readonly partition: number;
  readonly state: 'starting' | 'mirroring' | 'retrying' | 'paused' | 'stopped' | 'sealing' | 'sealed';
  readonly logStartOffset: number;
  readonly highWatermark: number;
  /** False on a new leader, whose high watermark may still be behind its predecessor's. */
  readonly hasCurrentHighWatermark: boolean;
  /** The source's last known high watermark. Null until this leader has reached it. */
  readonly sourceEndOffset: number | null;
  /** Null unless the state is `mirroring`, and instead of a 0 that a cluster has not confirmed lately. */
  readonly lagRecords: number | null;
  /** The partition has every record that the source had at this time. Null during the initial copy. */
  readonly syncedMs: number | null;
  /** The time since `syncedMs`, or since the initial copy began. It grows while the source is down. */
  readonly lagMs: number;
  /** The first 200. */
  readonly openTransactions: readonly OpenTransaction[];
  /** Why the partition is retrying or stopped, or why its lag is unknown. */
  readonly problem: string | null;
}

export interface MirrorProblem {
  /** A stable kebab-case name, such as `topic-exists`. */
  readonly code: string;
  readonly severity: 'blocker' | 'warning';
  readonly topic: string | null;
  /** Names the cause and the options. */
  readonly message: string;
}

/** Reported by the broker that copies a mirror's topics, configs, group offsets and ACLs. */
export interface MirrorSyncStatus {
  readonly mirror: string;
  /** When each was last copied completely, or null if this broker has not done so yet. */
  readonly topicsSyncedMs: number | null;
  readonly groupsSyncedMs: number | null;
  readonly groupCount: number;
  /** Only for a bucket: when its configs and group offsets were saved. */
  readonly backupMs: number | null;
  /** Only for a bucket: the timestamp of the newest recoverable record of each topic. */
  readonly newestRecords: readonly { readonly topic: string; readonly timestampMs: number }[];
  readonly problems: readonly MirrorProblem[];
}

export interface MirrorPartitionDescription
  extends Pick<
    MirrorPartitionState,
    'startOffset' | 'adoptedOffset' | 'synced' | 'skipped' | 'unverifiedMs' | 'stop' | 'seal'
  > {
  readonly partition: number;
  /** Null if the topic is writable, or its leader did not respond. */
  readonly progress: MirrorProgress | null;
}

export interface MirrorTopicDescription extends MirrorTopicState {
  readonly name: string;
  readonly partitions: readonly MirrorPartitionDescription[];
}

/** The values of sensitive settings are hidden. */
export interface MirrorDescription extends MirrorDefinition {
  /** By a broker's clock, like the other times. */
  readonly describedMs: number;
  /** Null if the responsible broker did not respond. */
  readonly sync: MirrorSyncStatus | null;
  readonly topics: readonly MirrorTopicDescription[];
}

export interface CutoverRequest {
  readonly mirror: string;
  readonly mode: 'promote' | 'failover';
  /** Null selects all read-only topics. */
  readonly topics: readonly string[] | null;
  readonly isPreview: boolean;
}

export interface CutoverResult {
  /** The selected topics. They start together, and only if there is no blocker. */
  readonly topics: readonly string[];
  readonly isStarted: boolean;
  readonly problems: readonly MirrorProblem[];
}
