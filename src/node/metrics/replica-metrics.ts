import type { Counters } from '../../server/counters.ts';
import type { Metric } from './metric.ts';
import type { ReplicaGauges } from './replica-gauges.ts';

/** Named after Apache Kafka's ReplicaManager and replica fetcher metrics. */
export const REPLICA_METRICS: readonly Metric[] = [
  gauge(
    'under_replicated_partitions',
    'Partitions led by this broker with at least one out-of-sync replica.',
    (replicas) => replicas.underReplicated,
  ),
  gauge(
    'under_min_isr_partition_count',
    'Partitions led by this broker whose ISR is smaller than min.insync.replicas. ' +
      'Produce requests with acks=all fail.',
    (replicas) => replicas.underMinIsr,
  ),
  gauge(
    'at_min_isr_partition_count',
    'Partitions led by this broker whose ISR size equals min.insync.replicas.',
    (replicas) => replicas.atMinIsr,
  ),
  gauge(
    'offline_replica_count',
    'Replicas on this broker whose log is offline or cannot be created.',
    (replicas) => replicas.offlineReplicas,
  ),
  {
    ...gauge(
      'corrupt_replicas',
      'Replicas on this broker with a corrupt log, whether repairable or not.',
      (replicas) => replicas.corruptReplicas,
    ),
  },
  gauge(
    'unrepairable_replicas',
    'Corrupt replicas that no other replica can repair. Their intact records are still served.',
    (replicas) => replicas.unrepairableReplicas,
  ),
  {
    ...counter(
      'corrupt_replicas_total',
      'Times that a replica on this broker was found to be corrupt.',
      (counters) => counters.corruptReplicas,
    ),
  },
  gauge(
    'partitions_with_late_transactions_count',
    'Partitions with an open transaction whose last write is older than transaction.max.timeout.ms plus 5 minutes.',
    (replicas) => replicas.lateTransactions,
  ),
  counter(
    'isr_expands_total',
    'ISR expansions of partitions led by this broker.',
    (counters) => counters.isrExpands,
  ),
  counter(
    'isr_shrinks_total',
    'ISR shrinks of partitions led by this broker.',
    (counters) => counters.isrShrinks,
  ),
  counter(
    'failed_isr_updates_total',
    'ISR changes rejected by the controller.',
    (counters) => counters.failedIsrUpdates,
  ),
  gauge('replica_fetcher_max_lag', 'Maximum lag of any follower on this broker, in records.', (replicas) =>
    Math.max(0, ...replicas.fetcherLags.values()),
  ),
  {
    kind: 'gauge',
    name: 'replica_fetcher_lag',
    help: 'Maximum follower lag of each fetcher, in records. The label is ReplicaFetcherThread-INDEX-LEADER_ID.',
    label: 'fetcher',
    value: (_, { replicas }) => replicas.fetcherLags,
  },
  counter(
    'failed_replica_fetches_total',
    'Failed replica fetch requests, plus partition errors in replica fetches.',
    (counters) => counters.failedReplicaFetches,
  ),
  counter(
    'replication_bytes_in_total',
    'Bytes of record batches fetched from leaders.',
    (counters) => counters.replicationBytesIn,
  ),
  counter(
    'replication_bytes_out_total',
    'Bytes of record batches sent to followers.',
    (counters) => counters.replicationBytesOut,
  ),
  gauge(
    'leader_replication_byte_rate',
    'Bytes per second sent to throttled replicas; limited by leader.replication.throttled.rate.',
    (replicas) => replicas.byteRates.leader,
  ),
  gauge(
    'follower_replication_byte_rate',
    'Bytes per second fetched for throttled replicas; limited by follower.replication.throttled.rate.',
    (replicas) => replicas.byteRates.follower,
  ),
  gauge(
    'alter_log_dirs_replication_byte_rate',
    'Bytes per second copied between log directories; limited by ' +
      'replica.alter.log.dirs.io.max.bytes.per.second.',
    (replicas) => replicas.byteRates.directories,
  ),
];

function gauge(name: string, help: string, read: (replicas: ReplicaGauges) => number): Metric {
  return { kind: 'gauge', name, help, value: (_, { replicas }) => read(replicas) };
}

function counter(name: string, help: string, read: (counters: Counters) => number): Metric {
  return { kind: 'counter', name, help, value: read };
}
