import type { Metric, QuorumGauges } from './metric.ts';

/** Named after Apache Kafka's KafkaController and Raft metrics. */
export const QUORUM_METRICS: readonly Metric[] = [
  gauge('active_controller_count', '1 on the active controller, else 0.', (q) =>
    Number(q.isActiveController),
  ),
  gauge('active_broker_count', 'Registered brokers that serve clients.', (q) => q.activeBrokers),
  gauge('fenced_broker_count', 'Registered brokers that are fenced.', (q) => q.fencedBrokers),
  gauge('global_topic_count', 'Topics of the cluster.', (q) => q.topics),
  gauge('global_partition_count', 'Partitions of the cluster.', (q) => q.partitions),
  gauge('offline_partitions_count', 'Partitions without a leader.', (q) => q.offlinePartitions),
  gauge(
    'preferred_replica_imbalance_count',
    'Partitions that are not led by the first of their replicas.',
    (q) => q.preferredReplicaImbalance,
  ),
  counter(
    'leader_elections_total',
    'Partitions that got another leader, or one again, while this node ran.',
    (q) => q.leaderElections,
  ),
  counter(
    'unclean_leader_elections_total',
    'Those among them whose leader was not in sync: records may be lost.',
    (q) => q.uncleanLeaderElections,
  ),
  gauge('metadata_error_count', 'Failures to read or write the metadata log.', (q) => q.metadataErrors),
  gauge(
    'timed_out_broker_heartbeat_count',
    'Brokers that this controller has fenced because they were silent.',
    (q) => q.timedOutHeartbeats,
  ),
  gauge('last_applied_record_lag_ms', 'Age of the last metadata record in force.', (q) => q.lastRecordLagMs),
  {
    kind: 'gauge',
    name: 'raft_current_state',
    help: '1 for the role of this node in the quorum.',
    label: 'state',
    value: (_, { quorum }) => new Map(quorum === null ? [] : [[quorum.role, 1]]),
  },
  gauge('raft_current_leader', 'Node that leads the quorum, -1 for none.', (q) => q.leaderId),
  gauge('raft_current_epoch', 'Epoch of the quorum.', (q) => q.epoch),
  gauge('raft_high_watermark', 'End of the committed metadata log.', (q) => q.highWatermark),
  gauge('raft_log_end_offset', 'End of the metadata log.', (q) => q.logEndOffset),
  gauge(
    'raft_commit_latency_avg_ms',
    'Mean time to commit a record of this leader, over the last minute.',
    (q) => q.commitLatencyAverageMs,
  ),
  gauge('raft_commit_latency_max_ms', 'Longest of these times.', (q) => q.commitLatencyMaxMs),
];

function gauge(name: string, help: string, read: (quorum: QuorumGauges) => number): Metric {
  return {
    kind: 'gauge',
    name,
    help,
    value: (_, { quorum }) => (quorum === null ? 0 : read(quorum)),
  };
}

function counter(name: string, help: string, read: (quorum: QuorumGauges) => number): Metric {
  return { ...gauge(name, help, read), kind: 'counter' };
}
