import { OVERFLOW_LABEL } from '../exposition.ts';
import type { ScrapeFamily } from '../scrape.ts';
import type { PartitionLag, TopicLag } from './lag-sample.ts';

export const LAG_FAMILIES: readonly ScrapeFamily[] = [
  {
    ...perPartition('kafka_consumergroup_current_offset', 'Committed offset.', ({ offset }) => offset),
    overflow: 'drop',
  },
  perPartition(
    'kafka_consumergroup_lag',
    'High watermark minus the committed offset or, if higher, the log start offset. Omitted while the leader is unavailable.',
    ({ lag }) => lag,
  ),
  ifKnown('lag_records', 'Lag, summed over the partitions.', 'sum', ({ lag }) => lag),
  ifKnown('max_lag_records', 'Lag of the partition that is furthest behind.', 'max', ({ maxLag }) => maxLag),
  ifKnown(
    'lag_seconds',
    'Estimated age of the oldest record that the group has not committed, or 0 if there is none.',
    'max',
    ({ maxAgeMs }) => Math.round(maxAgeMs) / 1000,
  ),
  ifKnown(
    'backlog_seconds',
    'Like lag_seconds, but ignores partitions with a lag of 1, which a final transaction marker can cause.',
    'max',
    ({ maxBacklogAgeMs }) => Math.round(maxBacklogAgeMs) / 1000,
  ),
  perTopic(
    'committed_offsets',
    'Sum of the committed offsets. Its slope is the rate of consumption.',
    'drop',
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
        if (value !== null)
          yield {
            labels: [row.groupId, row.topic, row.partition],
            value,
            isOverflow: row.topic === OVERFLOW_LABEL,
          };
      }
    },
  };
}

/** Omits the series if no partition's lag is known, because 0 would look healthy. */
function ifKnown(...[name, help, overflow, read]: Parameters<typeof perTopic>): ScrapeFamily {
  return perTopic(name, help, overflow, (lag) => (lag.knownPartitions > 0 ? read(lag) : null));
}

function perTopic(
  name: string,
  help: string,
  overflow: 'sum' | 'max' | 'drop',
  read: (lag: TopicLag) => number | null,
): ScrapeFamily {
  return {
    kind: 'gauge',
    name: `odradek_consumer_group_${name}`,
    help,
    labels: ['consumergroup', 'topic'],
    overflow,
    *series({ lag }) {
      for (const row of lag.topics) {
        const value = read(row);
        if (value !== null)
          yield { labels: [row.groupId, row.topic], value, isOverflow: row.topic === OVERFLOW_LABEL };
      }
    },
  };
}
