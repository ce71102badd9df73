/** DescribeConfigs reports the effective value under this name, whatever prefix the broker uses. */
export const REMOTE_METADATA_REPLICATION_FACTOR = 'rlmm.config.remote.log.metadata.topic.replication.factor';

/** Name of the config that sets an internal topic's replication factor. */
export type InternalReplicationFactor =
  | 'offsets.topic.replication.factor'
  | 'transaction.state.log.replication.factor'
  | 'share.coordinator.state.topic.replication.factor'
  | typeof REMOTE_METADATA_REPLICATION_FACTOR;

/** Replication factor config for each internal topic. */
export const INTERNAL_REPLICATION_FACTORS: ReadonlyMap<string, InternalReplicationFactor> = new Map([
  ['__consumer_offsets', 'offsets.topic.replication.factor'],
  ['__transaction_state', 'transaction.state.log.replication.factor'],
  ['__share_group_state', 'share.coordinator.state.topic.replication.factor'],
  ['__remote_log_metadata', REMOTE_METADATA_REPLICATION_FACTOR],
]);
