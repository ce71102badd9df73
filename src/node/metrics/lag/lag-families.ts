import type { ScrapeFamily } from '../scrape.ts';
import type { PartitionLag, TopicLag } from './consumer-lag.ts';

export const LAG_FAMILIES: readonly ScrapeFamily[] = [
  perPartition('kafka_consumergroup_current_offset', 'Committed offset.', ({ offset }) => offset),
  perPartition(
    'kafka_consumergroup_lag',
    'High watermark minus the committed offset. Omitted while the leader is unavailable.',
    ({ lag }) => lag,
  ),
  perTopic('lag_records', 'Lag, summed over the partitions.', 'sum', ({ lag }) => lag),
  perTopic('max_lag_records', 'Lag of the partition that is furthest behind.', 'max', ({ maxLag }) => maxLag),
  perTopic(
    'lag_seconds',
    'Estimated age of the oldest record that the group has not committed, or 0 if there is none.',
    'max',
    ({ maxAgeMs }) => Math.round(maxAgeMs) / 1000,
  ),
  perTopic(
    'committed_offsets',
    'Sum of the committed offsets. Its slope is the rate of consumption.',
    'sum',
    ({ committedOffsets }) => committedOffsets,
  ),
  perTopic(
    'unknown_lag_partitions',
    'Partitions that are missing from the lag because their leader is unavailable.',
    'sum',
    ({ unknownPartitions }) => unknownPartitions,
  ),
];

function perPartition(name: string, help: string, read: (lag: PartitionLag) => number | null): ScrapeFamily {
  return {
    kind: 'gauge',
    name,
    help,
    labels: ['consumergroup', 'topic', 'partition'],
    overflow: 'sum',
    *series({ lag }) {
      for (const row of lag.partitions) {
        const value = read(row);
        if (value !== null) yield { labels: [row.groupId, row.topic, row.partition], value };
      }
    },
  };
}

function perTopic(
  name: string,
  help: string,
  overflow: 'sum' | 'max',
  read: (lag: TopicLag) => number,
): ScrapeFamily {
  return {
    kind: 'gauge',
    name: `odradek_consumer_group_${name}`,
    help,
    labels: ['consumergroup', 'topic'],
    overflow,
    *series({ lag }) {
      for (const row of lag.topics) yield { labels: [row.groupId, row.topic], value: read(row) };
    },
  };
}
