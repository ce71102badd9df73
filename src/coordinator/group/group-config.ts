import type { ConfigReader } from '../../config/config-reader.ts';

/** Group coordinator settings. */
export interface GroupConfig {
  /** Whether the broker is loading any group shard. */
  readonly isLoadingShards?: () => boolean;
  /** `offset.metadata.max.bytes`. Despite its name, the limit is in UTF-16 code units, as in Kafka. */
  readonly offsetMetadataMaxLength: number;
  /** `offsets.retention.minutes`. */
  readonly offsetsRetentionMs: number;
  /** `offsets.retention.check.interval.ms`. */
  readonly offsetsRetentionCheckIntervalMs: number;
  /** `group.min.session.timeout.ms` and `group.max.session.timeout.ms`, both inclusive. */
  readonly minSessionTimeoutMs: number;
  readonly maxSessionTimeoutMs: number;
  /** `group.max.size`; applies to classic groups. */
  readonly maxGroupSize: number;
  /** `group.initial.rebalance.delay.ms`. */
  readonly initialRebalanceDelayMs: number;
  readonly consumer: ConsumerGroupConfig;
  /** Returns the broker's effective configs. Read those that a group can override with `settingsOf`. */
  readonly broker: () => ConfigReader;
}

/** Consumer group settings (KIP-848). */
export interface ConsumerGroupConfig {
  /** `group.consumer.max.size`. */
  readonly maxSize: number;
  /** `group.consumer.assignors`, by name; the first is the default. */
  readonly assignors: readonly string[];
  /**
   * Whether `group.consumer.migration.policy` allows converting a classic group to a consumer group, and
   * back.
   */
  readonly upgradeEnabled: boolean;
  readonly downgradeEnabled: boolean;
  /** `group.consumer.regex.refresh.interval.ms`. */
  readonly regexRefreshIntervalMs: number;
  /**
   * Partitions and members processed per step of an incremental assignment. Defaults to
   * `GROUP_LIMITS.assignmentStepSize`; tests set it lower.
   */
  readonly assignmentStepSize?: number | undefined;
}

/**
 * Bounds how long a new member's JoinGroup stays pending, since its client may have disconnected. A client
 * that is still connected must then retry. Not configurable, as in Kafka.
 */
export const NEW_MEMBER_JOIN_TIMEOUT_MS = 5 * 60_000;

/** Limits that keep clients from exhausting the broker's memory or CPU. Kafka leaves this to the operator. */
export const GROUP_LIMITS = {
  /** Groups per `__consumer_offsets` partition. */
  groupsPerShard: 200_000,
  /** Member ids per group that were issued and have not joined yet. */
  pendingMembers: 10_000,
  /** Members per group, even if `group.max.size` is higher. */
  members: 100_000,
  /** Size of a member's metadata for one protocol. The whole group must fit in one record. */
  memberMetadataBytes: 1 << 20,
  /**
   * Length of a regex in characters, and its compiled size in instructions. Matching time is proportional to
   * the compiled size.
   */
  regexLength: 4096,
  regexProgramSize: 4000,
  /** Partitions and members processed per step of an incremental assignment, about a millisecond of work. */
  assignmentStepSize: 2_000,
  /** Topics that a regex may match, so that the result fits in one record. */
  regexTopics: 10_000,
} as const;
