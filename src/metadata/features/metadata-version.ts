/** A level of the `metadata.version` feature, from 7 (3.3-IV3) to 33 (4.4-IV2). See formats.md §10. */
export type MetadataVersion = number;

/** The feature that determines the format of metadata records. */
export const METADATA_VERSION_FEATURE = 'metadata.version';
/** Lowest supported level. Also assumed for a log without a FeatureLevelRecord. */
export const MINIMUM_METADATA_VERSION: MetadataVersion = 7;
/** Highest supported level (Kafka 4.4) and the default for new clusters. */
export const LATEST_METADATA_VERSION: MetadataVersion = 33;

/** Levels that introduced records or fields that earlier levels cannot read. */
const LEVELS_WITH_NEW_METADATA: ReadonlySet<MetadataVersion> = new Set([
  7, 8, 11, 13, 14, 15, 17, 23, 30, 32, 33,
]);

/** Whether metadata written at level `high` may be unreadable at the lower level `low`. */
export function changesMetadata(high: MetadataVersion, low: MetadataVersion): boolean {
  for (let level = high; level > low; level--) if (LEVELS_WITH_NEW_METADATA.has(level)) return true;
  return false;
}

/**
 * Version 2 of RegisterBrokerRecord adds the ZooKeeper migration flag, version 3 the log directories, and
 * version 4 the cordoned directories.
 */
export function registerBrokerRecordVersion(level: MetadataVersion): number {
  if (hasCordonedLogDirs(level)) return 4;
  if (hasDirectoryAssignment(level)) return 3;
  return level >= 8 ? 2 : 1;
}

/** Version of both PartitionRecord and PartitionChangeRecord. */
export function partitionRecordVersion(level: MetadataVersion): number {
  if (hasEligibleLeaderReplicas(level)) return 2;
  return hasDirectoryAssignment(level) ? 1 : 0;
}

/** Whether the metadata records each replica's log directory (KIP-858). */
export function hasDirectoryAssignment(level: MetadataVersion): boolean {
  return level >= 17;
}

/** Whether partitions track eligible leader replicas (KIP-966). */
export function hasEligibleLeaderReplicas(level: MetadataVersion): boolean {
  return level >= 23;
}

/** Whether controller registration is supported (KIP-919). */
export function hasControllerRegistration(level: MetadataVersion): boolean {
  return level >= 15;
}

/** Whether log directories can be cordoned (KIP-1066). */
export function hasCordonedLogDirs(level: MetadataVersion): boolean {
  return level >= 30;
}

/** Whether the host of an ACL may be a CIDR block. */
export function hasCidrAcls(level: MetadataVersion): boolean {
  return level >= 32;
}

/** Whether a controller's registration can be removed. */
export function hasControllerUnregistration(level: MetadataVersion): boolean {
  return level >= 33;
}

/** Whether SCRAM credentials can be stored in the metadata log. */
export function hasScramCredentials(level: MetadataVersion): boolean {
  return level >= 11;
}

/** Whether metadata transactions, which apply several batches atomically, are supported (KIP-868). */
export function hasTransactions(level: MetadataVersion): boolean {
  return level >= 13;
}

/**
 * Whether an ISR shrink must bump the leader epoch, because followers at this level would not notice it
 * otherwise.
 */
export function needsEpochBumpOnIsrShrink(level: MetadataVersion): boolean {
  return level < 12;
}
