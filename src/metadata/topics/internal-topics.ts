/** Name of the config that sets an internal topic's replication factor. */
export type InternalReplicationFactor =
  | 'offsets.topic.replication.factor'
  | 'transaction.state.log.replication.factor'
  | 'share.coordinator.state.topic.replication.factor';

/** Stores group metadata and committed offsets. */
export const GROUP_METADATA_TOPIC = '__consumer_offsets';
/** Stores the state of each transactional id. */
export const TRANSACTION_STATE_TOPIC = '__transaction_state';
/** Stores the delivery state of share partitions. */
export const SHARE_STATE_TOPIC = '__share_group_state';

/**
 * Topics in which coordinators store their state. Keys are assigned to partitions by hash modulo the
 * partition count, so the count cannot change after creation. See docs/formats.md §30.
 */
export const INTERNAL_TOPICS: ReadonlySet<string> = new Set([
  GROUP_METADATA_TOPIC,
  TRANSACTION_STATE_TOPIC,
  SHARE_STATE_TOPIC,
]);

/** Replication factor config for each internal topic. */
export const INTERNAL_REPLICATION_FACTORS: ReadonlyMap<string, InternalReplicationFactor> = new Map([
  [GROUP_METADATA_TOPIC, 'offsets.topic.replication.factor'],
  [TRANSACTION_STATE_TOPIC, 'transaction.state.log.replication.factor'],
  [SHARE_STATE_TOPIC, 'share.coordinator.state.topic.replication.factor'],
]);

export function isInternalTopic(name: string): boolean {
  return INTERNAL_TOPICS.has(name);
}
