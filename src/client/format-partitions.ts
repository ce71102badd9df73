import { compareTopicPartitions, type TopicPartition } from './consumer-protocol.ts';

const MAX_LISTED_PARTITIONS = 10;

/** Formats partitions in command-line syntax, such as `orders:0,2 payments:1`. */
export function formatPartitions(topicPartitions: readonly TopicPartition[]): string {
  return [...Map.groupBy(topicPartitions.toSorted(compareTopicPartitions), ({ topic }) => topic)]
    .map(([topic, partitions]) => `${topic}:${partitions.map(({ partition }) => partition).join(',')}`)
    .join(' ');
}

/** Like `formatPartitions`, but lists only the first few partitions and counts the rest. */
export function formatSomePartitions(topicPartitions: readonly TopicPartition[]): string {
  const more = topicPartitions.length - MAX_LISTED_PARTITIONS;
  return `${formatPartitions(topicPartitions.slice(0, MAX_LISTED_PARTITIONS))}${more > 0 ? ` and ${more} more` : ''}`;
}
