import { ErrorCode } from '../../base/errors.ts';
import { brokerAnswer } from '../../client/client-error.ts';
import { byPartition, type TopicPartition } from '../../client/consumer-protocol.ts';
import { UsageError, wholeNumber } from '../command-options.ts';
import type { Session } from '../session.ts';
import { withNearestTopic } from '../suggestion.ts';

/**
 * Resolves arguments of the form `topic` (all partitions) or `topic:0,2` to distinct partitions.
 * @throws UsageError for an invalid partition
 * @throws ClientError if a topic does not exist
 */
export async function partitionsOf(session: Session, texts: readonly string[]): Promise<TopicPartition[]> {
  const wanted = texts.map(parseTopic);
  const topics = await session.admin.describeTopics([...new Set(wanted.map(({ topic }) => topic))]);
  const known = new Map(topics.map((topic) => [topic.name, topic]));
  const places = new Map<string, TopicPartition>();
  for (const { topic, partitions } of wanted) {
    const info = known.get(topic);
    const errorCode = info?.errorCode ?? ErrorCode.UNKNOWN_TOPIC_OR_PARTITION;
    if (info === undefined || errorCode !== ErrorCode.NONE)
      throw await withNearestTopic(session, brokerAnswer(`topic ${topic}`, errorCode), topic);
    for (const partition of partitions ?? info.partitions.map((one) => one.partition)) {
      if (partition >= info.partitions.length)
        throw new UsageError(
          `partition ${topic}:${partition} does not exist; ${topic} has partitions 0 to ` +
            `${info.partitions.length - 1}`,
        );
      places.set(`${topic}-${partition}`, { topic, partition });
    }
  }
  return [...places.values()];
}

/** Formats partitions in command-line syntax, such as `orders:0,2 payments:1`. */
export function placesText(places: readonly TopicPartition[]): string {
  return [...Map.groupBy(places.toSorted(byPartition), ({ topic }) => topic)]
    .map(([topic, partitions]) => `${topic}:${partitions.map(({ partition }) => partition).join(',')}`)
    .join(' ');
}

function parseTopic(text: string): { readonly topic: string; readonly partitions: readonly number[] | null } {
  const at = text.indexOf(':');
  if (at < 0) return { topic: text, partitions: null };
  const partitions = text
    .slice(at + 1)
    .split(',')
    .map((word) => wholeNumber(`partition of topic ${text.slice(0, at)}`, word.trim()));
  return { topic: text.slice(0, at), partitions };
}
