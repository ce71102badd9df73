/**
 * Per-topic and per-partition metrics. The `kafka_*` names are those of the JMX exporter and kafka_exporter.
 */
import type { Partition } from '../../replication/partition.ts';
import type { TopicTraffic } from '../../replication/topic-traffic.ts';
import type { ScrapeFamily } from './scrape.ts';
import type { ReportedPartition } from './topic-sample.ts';

const BY_TOPIC = { labels: ['topic'], overflow: 'sum' } as const;
const BY_PARTITION = { labels: ['topic', 'partition'], overflow: 'sum' } as const;

export const TOPIC_FAMILIES: readonly ScrapeFamily[] = [
  traffic('messagesin', 'Records appended by producers.', ({ recordsIn }) => recordsIn),
  traffic('bytesin', 'Bytes appended by producers.', ({ bytesIn }) => bytesIn),
  traffic('bytesout', 'Bytes sent to consumers.', ({ bytesOut }) => bytesOut),
  traffic('totalproducerequests', 'Partitions in Produce requests.', (topic) => topic.produceRequests),
  traffic(
    'failedproducerequests',
    'Rejected appends, except for oversized or corrupt batches, leader changes and offline logs.',
    (topic) => topic.failedProduceRequests,
  ),
  traffic(
    'totalfetchrequests',
    'Partitions in Fetch responses to consumers and followers.',
    (topic) => topic.fetchRequests,
  ),
  traffic(
    'failedfetchrequests',
    'Failed reads, except for offsets out of range, leader changes and offline logs.',
    (topic) => topic.failedFetchRequests,
  ),
  {
    ...BY_TOPIC,
    kind: 'gauge',
    name: 'odradek_topic_log_bytes',
    help: "Size of the topic's replicas on this broker.",
    *series({ topics }) {
      for (const { name, sizeBytes } of topics.hosted) yield { labels: [name], value: sizeBytes };
    },
  },
  {
    ...BY_TOPIC,
    kind: 'gauge',
    name: 'kafka_topic_partitions',
    help: 'Partitions in the topic. Exported with its partition 0.',
    *series({ topics }) {
      for (const { topic, partition, partitionCount } of topics.reported)
        if (partition === 0) yield { labels: [topic], value: partitionCount };
    },
  },
  perReplica('gauge', 'kafka_log_log_size', 'Size of the log in bytes.', ({ log }) => log?.sizeBytes),
  perReplica(
    'counter',
    'odradek_partition_bytes_in_total',
    'Bytes appended by producers. Omitted while 0.',
    ({ bytesIn }) => (bytesIn > 0 ? bytesIn : undefined),
  ),
  perReplica(
    'counter',
    'odradek_partition_bytes_out_total',
    'Bytes sent to consumers. Omitted while 0.',
    ({ bytesOut }) => (bytesOut > 0 ? bytesOut : undefined),
  ),
  offset('kafka_topic_partition_current_offset', 'High watermark.', ({ leader }) =>
    leader?.hasCurrentHighWatermark === true ? leader.highWatermark : undefined,
  ),
  offset(
    'kafka_topic_partition_oldest_offset',
    'Log start offset.',
    ({ leader }) => leader?.log?.logStartOffset,
  ),
  perPartition(
    'kafka_topic_partition_replicas',
    'Replicas.',
    ({ registration }) => registration.replicas.length,
  ),
  perPartition(
    'kafka_cluster_partition_replicascount',
    'Replication factor, which excludes the replicas that a reassignment is adding.',
    replicationFactor,
  ),
  perPartition(
    'kafka_topic_partition_in_sync_replica',
    'In-sync replicas.',
    ({ registration }) => registration.isr.length,
  ),
  perPartition(
    'kafka_topic_partition_leader_is_preferred',
    '1 if the first replica is the leader.',
    ({ registration }) => Number(registration.leader === registration.replicas[0]),
  ),
  perPartition(
    'kafka_topic_partition_under_replicated_partition',
    '1 if the ISR is smaller than the replication factor.',
    (partition) => Number(partition.registration.isr.length < replicationFactor(partition)),
  ),
  perPartition(
    'kafka_cluster_partition_atminisr',
    '1 if the partition has a leader and its ISR size equals min.insync.replicas.',
    ({ leader, registration, minIsrSize }) =>
      Number(leader !== null && registration.isr.length === minIsrSize),
  ),
  perPartition(
    'kafka_cluster_partition_underminisr',
    '1 if the partition has a leader and its ISR is smaller than min.insync.replicas.',
    ({ leader, registration, minIsrSize }) => Number(leader !== null && registration.isr.length < minIsrSize),
  ),
];

function replicationFactor({ registration }: ReportedPartition): number {
  return registration.replicas.length - registration.addingReplicas.length;
}

/** As in Kafka, the series without a topic is the total, and a topic appears once it has had a request. */
function traffic(name: string, help: string, read: (traffic: TopicTraffic) => number): ScrapeFamily {
  return {
    ...BY_TOPIC,
    overflow: 'drop',
    kind: 'counter',
    name: `kafka_server_brokertopicmetrics_${name}_total`,
    help,
    *series({ topics }) {
      if (topics.allTraffic !== null) yield { labels: [], value: read(topics.allTraffic) };
      for (const { name: topic, traffic: counters } of topics.hosted)
        if (counters.produceRequests + counters.fetchRequests > 0)
          yield { labels: [topic], value: read(counters) };
    },
  };
}

function perReplica(
  kind: ScrapeFamily['kind'],
  name: string,
  help: string,
  read: (replica: Partition) => number | undefined,
): ScrapeFamily {
  return {
    ...BY_PARTITION,
    overflow: kind === 'counter' ? 'drop' : 'sum',
    kind,
    name,
    help,
    *series({ topics }) {
      for (const replica of topics.replicas) {
        const value = read(replica);
        if (value !== undefined) yield { labels: [replica.topic, replica.partition], value };
      }
    },
  };
}

function offset(...definition: Parameters<typeof perPartition>): ScrapeFamily {
  return { ...perPartition(...definition), overflow: 'drop' };
}

function perPartition(
  name: string,
  help: string,
  read: (partition: ReportedPartition) => number | undefined,
): ScrapeFamily {
  return {
    ...BY_PARTITION,
    kind: 'gauge',
    name,
    help,
    *series({ topics }) {
      for (const reported of topics.reported) {
        const value = read(reported);
        if (value !== undefined) yield { labels: [reported.topic, reported.partition], value };
      }
    },
  };
}
