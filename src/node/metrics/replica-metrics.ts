import type { Counters } from '../../server/counters.ts';
import type { Metric } from './metric.ts';
import type { ReplicaGauges } from './replica-gauges.ts';

/** Named after Apache Kafka's ReplicaManager and replica fetcher metrics. */
export const REPLICA_METRICS: readonly Metric[] = [
  gauge(
    'under_replicated_partitions',
    'Partitions led here of which replicas are not in sync.',
    (r) => r.underReplicated,
  ),
  gauge(
    'under_min_isr_partition_count',
    'Those with fewer replicas in sync than min.insync.replicas, which refuse acks=all.',
    (r) => r.underMinIsr,
  ),
  gauge(
    'at_min_isr_partition_count',
    'Those with just as many replicas in sync as min.insync.replicas.',
    (r) => r.atMinIsr,
  ),
  gauge(
    'offline_replica_count',
    'Replicas on this broker whose log is offline or cannot be created.',
    (r) => r.offlineReplicas,
  ),
  gauge(
    'damaged_replicas',
    'Replicas on this broker with a damaged log that is being repaired, or cannot be.',
    (r) => r.damagedReplicas,
  ),
  gauge(
    'unrepairable_replicas',
    'Those of them that no other replica can repair: what is intact is served.',
    (r) => r.unrepairableReplicas,
  ),
  counter(
    'damaged_replicas_total',
    'How often damage was found in the log of a replica here.',
    (c) => c.damagedReplicas,
  ),
  gauge(
    'partitions_with_late_transactions_count',
    'Partitions with a transaction that should have been aborted long ago.',
    (r) => r.lateTransactions,
  ),
  counter('isr_expands_total', 'Replicas that came in sync.', (c) => c.isrExpands),
  counter('isr_shrinks_total', 'Replicas that fell behind their leader here.', (c) => c.isrShrinks),
  counter(
    'failed_isr_updates_total',
    'Changes of in-sync replicas that the controller refused.',
    (c) => c.failedIsrUpdates,
  ),
  gauge('replica_fetcher_max_lag', 'Records that the replica here lacks which is most behind.', (r) =>
    Math.max(0, ...r.fetcherLags.values()),
  ),
  {
    kind: 'gauge',
    name: 'replica_fetcher_lag',
    help: 'The same for each fetcher, named by its number and its leader.',
    label: 'fetcher',
    value: (_, { replicas }) => replicas.fetcherLags,
  },
  counter(
    'failed_replica_fetches_total',
    'Fetches from leaders without an answer, and partitions refused in answers.',
    (c) => c.failedReplicaFetches,
  ),
  counter(
    'replication_bytes_in_total',
    'Bytes of record batches copied from leaders.',
    (c) => c.replicationBytesIn,
  ),
  counter(
    'replication_bytes_out_total',
    'Bytes of record batches sent to followers.',
    (c) => c.replicationBytesOut,
  ),
  gauge(
    'leader_replication_byte_rate',
    'Bytes a second sent to throttled replicas, held against leader.replication.throttled.rate.',
    (r) => r.byteRates.leader,
  ),
  gauge(
    'follower_replication_byte_rate',
    'Bytes a second fetched for throttled replicas, held against follower.replication.throttled.rate.',
    (r) => r.byteRates.follower,
  ),
  gauge(
    'alter_log_dirs_replication_byte_rate',
    'Bytes a second copied between log directories, held against replica.alter.log.dirs.io.max.bytes.per.second.',
    (r) => r.byteRates.directories,
  ),
];

function gauge(name: string, help: string, read: (replicas: ReplicaGauges) => number): Metric {
  return { kind: 'gauge', name, help, value: (_, { replicas }) => read(replicas) };
}

function counter(name: string, help: string, read: (counters: Counters) => number): Metric {
  return { kind: 'counter', name, help, value: read };
}
