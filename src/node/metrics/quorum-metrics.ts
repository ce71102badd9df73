import type { Metric, QuorumGauges } from './metric.ts';
import { GOALS } from '../../placement/placement.ts';

/** Mostly named after Apache Kafka's KafkaController and Raft metrics. */
export const QUORUM_METRICS: readonly Metric[] = [
  gauge('active_controller_count', '1 on the active controller, otherwise 0.', (quorum) =>
    Number(quorum.isActiveController),
  ),
  gauge('active_broker_count', 'Registered brokers that are not fenced.', (quorum) => quorum.activeBrokers),
  gauge('fenced_broker_count', 'Registered brokers that are fenced.', (quorum) => quorum.fencedBrokers),
  gauge('global_topic_count', 'Topics in the cluster.', (quorum) => quorum.topics),
  gauge('global_partition_count', 'Partitions in the cluster.', (quorum) => quorum.partitions),
  gauge('offline_partitions_count', 'Partitions without a leader.', (quorum) => quorum.offlinePartitions),
  gauge(
    'unclean_recovery_partitions_count',
    'Offline partitions that have no replica known to be complete and wait for the logs to be compared.',
    (quorum) => quorum.uncleanRecoveryPartitions,
  ),
  gauge(
    'preferred_replica_imbalance_count',
    'Partitions that are not led by their preferred replica.',
    (quorum) => quorum.preferredReplicaImbalance,
  ),
  counter(
    'leader_elections_total',
    'Partition leader elections observed since this node started.',
    (quorum) => quorum.leaderElections,
  ),
  counter(
    'unclean_leader_elections_total',
    'Elections of an out-of-sync replica as leader, which may lose records.',
    (quorum) => quorum.uncleanLeaderElections,
  ),
  gauge(
    'metadata_error_count',
    'Failures to open or replay the metadata log.',
    (quorum) => quorum.metadataErrors,
  ),
  gauge(
    'timed_out_broker_heartbeat_count',
    'Brokers fenced by this controller after a heartbeat timeout.',
    (quorum) => quorum.timedOutHeartbeats,
  ),
  gauge(
    'last_applied_record_lag_ms',
    'Age of the last applied metadata record.',
    (quorum) => quorum.lastRecordLagMs,
  ),
  {
    kind: 'gauge',
    name: 'raft_current_state',
    help: 'Current Raft state of this node, given by the state label. The value is always 1.',
    label: 'state',
    value: (_, { quorum }) => new Map(quorum === null ? [] : [[quorum.role, 1]]),
  },
  gauge('raft_current_leader', 'ID of the quorum leader, or -1 if unknown.', (quorum) => quorum.leaderId),
  gauge(
    'raft_has_leader',
    '1 if this node is the quorum leader or has recently fetched from it, otherwise 0.',
    (quorum) => Number(quorum.hasLeaderContact),
  ),
  gauge('raft_current_epoch', 'Current quorum epoch.', (quorum) => quorum.epoch),
  gauge('raft_high_watermark', 'High watermark of the metadata log.', (quorum) => quorum.highWatermark),
  gauge('raft_log_end_offset', 'End offset of the metadata log.', (quorum) => quorum.logEndOffset),
  gauge(
    'raft_commit_latency_avg_ms',
    'Average time for this leader to commit a record, over the last minute.',
    (quorum) => quorum.commitLatencyAverageMs,
  ),
  gauge(
    'raft_commit_latency_max_ms',
    'Maximum time for this leader to commit a record, over the last minute.',
    (quorum) => quorum.commitLatencyMaxMs,
  ),
  gauge(
    'maintenance_broker_count',
    'Brokers in maintenance; 0 except on the active controller.',
    ({ balancer }) => balancer?.maintenance.length ?? 0,
  ),
  gauge(
    'balancer_running_moves',
    'Reassignments that the balancer is running.',
    ({ balancer }) => balancer?.running.length ?? 0,
  ),
  gauge(
    'balancer_proposed_moves',
    'Moves that the balancer has planned but not started.',
    ({ balancer }) => balancer?.proposedCount ?? 0,
  ),
  {
    kind: 'gauge',
    name: 'balancer_goal_unmet',
    help: '1 on the active controller if the balancer cannot meet the goal, otherwise 0.',
    label: 'goal',
    value: (_, { quorum }) =>
      new Map(
        GOALS.map((goal) => [goal, quorum?.balancer?.unmet.some((each) => each.goal === goal) ? 1 : 0]),
      ),
  },
];

function gauge(name: string, help: string, read: (quorum: QuorumGauges) => number): Metric {
  return {
    kind: 'gauge',
    name,
    help,
    // The metrics are 0 until the node has joined the quorum.
    value: (_, { quorum }) => (quorum === null ? 0 : read(quorum)),
  };
}

function counter(name: string, help: string, read: (quorum: QuorumGauges) => number): Metric {
  return { ...gauge(name, help, read), kind: 'counter' };
}
