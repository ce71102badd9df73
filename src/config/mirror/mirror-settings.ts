/** The settings of a mirror, other than the properties for connecting to its source. */
export interface MirrorSettings {
  /** `bootstrap.servers`, or `remote.storage` (`s3://bucket/prefix` or a directory). */
  readonly source: { readonly kind: 'cluster' | 'bucket'; readonly location: string };
  /** `topics.include` and `topics.exclude`. False for the topics that brokers own. */
  readonly includesTopic: (topic: string) => boolean;
  /** `groups.include` and `groups.exclude`. */
  readonly includesGroup: (groupId: string) => boolean;
  /** `acls.include` matches the principal. Null if ACLs are not copied. */
  readonly includesAcl: ((principal: string) => boolean) | null;
  /** `skip.expired.topics`: whether records that expire unread are skipped without waiting for an operator. */
  readonly skipsExpired: (topic: string) => boolean;
  /** `throttle.bytes.per.second`, for each broker. Infinity if unset. */
  readonly throttleBytesPerSecond: number;
  /** `sync.interval.ms`, for topics, configs, group offsets and ACLs. */
  readonly syncIntervalMs: number;
  /** `replication.factor`. Null selects the source's, as far as this cluster can place it. */
  readonly replicationFactor: number | null;
  /** `topic.config.NAME`: replaces the source's value. */
  readonly topicConfigs: ReadonlyMap<string, string>;
  /** `retention`, which cannot be altered. With `source`, only the source's log start offset deletes records. */
  readonly retention: 'source' | 'local';
  /** `failback`: whether to attach the topics that the source had mirrored from this cluster. */
  readonly isFailback: boolean;
}
