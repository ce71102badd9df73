import { REPLAY_TOPIC } from '../../base/replay-topic.ts';

/** Stores group metadata and committed offsets. */
export const GROUP_METADATA_TOPIC = '__consumer_offsets';
/** Stores the state of each transactional id. */
export const TRANSACTION_STATE_TOPIC = '__transaction_state';
/** Stores the delivery state of share partitions. */
export const SHARE_STATE_TOPIC = '__share_group_state';

/**
 * Topics in which coordinators store their state. Keys are assigned to partitions by hash modulo the
 * partition count, so the count cannot change after creation.
 */
export const INTERNAL_TOPICS: ReadonlySet<string> = new Set([
  GROUP_METADATA_TOPIC,
  TRANSACTION_STATE_TOPIC,
  SHARE_STATE_TOPIC,
]);

export function isInternalTopic(name: string): boolean {
  return INTERNAL_TOPICS.has(name);
}

/** Brokers read and write it as clients do, so Kafka does not count it among the internal topics. */
export const REMOTE_LOG_METADATA_TOPIC = '__remote_log_metadata';

/** Whether brokers create the topic, with settings that they depend on. */
export function isBrokerOwnedTopic(name: string): boolean {
  return isInternalTopic(name) || name === REMOTE_LOG_METADATA_TOPIC;
}

/** Whether the topic's settings are the product's, so that neither defaults nor policies apply to it. */
export function hasFixedSettings(name: string): boolean {
  return isBrokerOwnedTopic(name) || name === REPLAY_TOPIC;
}
