import { ErrorCode } from '../../base/errors.ts';
import { partitionKey } from '../../base/partition-key.ts';
import { responseError } from '../../client/client-error.ts';
import type { TopicPartition } from '../../client/consumer-protocol.ts';
import { UsageError, parseInteger } from '../command-options.ts';
import type { Session } from '../session.ts';
import { withTopicSuggestion } from '../output/suggestion.ts';

/**
 * Resolves arguments of the form `topic` (all partitions) or `topic:0,2` to distinct partitions.
 * @throws UsageError for an invalid partition
 * @throws ClientError if a topic does not exist
 */
export async function resolveTopicArguments(
  session: Session,
  args: readonly string[],
): Promise<TopicPartition[]> {
  const requested = args.map(parseTopicArgument);
  const topics = await session.admin.describeTopics([...new Set(requested.map(({ topic }) => topic))]);
  const topicsByName = new Map(topics.map((topic) => [topic.name, topic]));
  const topicPartitions = new Map<string, TopicPartition>();
  for (const { topic, partitions } of requested) {
    const info = topicsByName.get(topic);
    const errorCode = info?.errorCode ?? ErrorCode.UNKNOWN_TOPIC_OR_PARTITION;
    if (info === undefined || errorCode !== ErrorCode.NONE)
      throw await withTopicSuggestion(session, responseError(`topic ${topic}`, errorCode), topic);
    for (const partition of partitions ?? info.partitions.map((partitionInfo) => partitionInfo.partition)) {
      if (partition >= info.partitions.length)
        throw new UsageError(
          `partition ${topic}:${partition} does not exist; ${topic} has partitions 0 to ` +
            `${info.partitions.length - 1}`,
        );
      topicPartitions.set(partitionKey(topic, partition), { topic, partition });
    }
  }
  return [...topicPartitions.values()];
}

function parseTopicArgument(text: string): {
  readonly topic: string;
  readonly partitions: readonly number[] | null;
} {
  const separator = text.indexOf(':');
  if (separator < 0) return { topic: text, partitions: null };
  const partitions = text
    .slice(separator + 1)
    .split(',')
    .map((value) => parseInteger(`partition of topic ${text.slice(0, separator)}`, value.trim()));
  return { topic: text.slice(0, separator), partitions };
}
