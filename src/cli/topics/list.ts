import type { TopicInfo } from '../../client/metadata-cache.ts';
import type { ConnectionFlags } from '../command-options.ts';
import { withSession } from '../session.ts';
import { formatTable } from '../output/table.ts';
import { createTopicMatcher, visibleTopics } from './matching.ts';

export interface ListTopicsFlags extends ConnectionFlags {
  readonly internal?: boolean;
}

/** Implements `odradek topics list`. */
export async function listTopics(patterns: readonly string[], flags: ListTopicsFlags): Promise<void> {
  const matches = createTopicMatcher(patterns);
  await withSession(flags, async (session) => {
    const all = visibleTopics(await session.admin.describeTopics(null), flags.internal ?? false);
    const topics = all.filter(matches);
    if (session.json) {
      session.out(JSON.stringify(topics.map(topicSummary), null, 2));
    } else if (topics.length === 0) {
      session.note(all.length === 0 ? 'No topics found.' : 'No matching topics found.');
    } else {
      const rows = topics.map(topicSummary);
      for (const line of formatTable(
        ['TOPIC', 'PARTITIONS', 'REPLICATION FACTOR'],
        rows.map(({ name, partitions, replicationFactor }) => [name, partitions, replicationFactor]),
      ))
        session.out(line);
    }
  });
}

/** Summarizes a topic for output. The replication factor is the largest replica count of any partition. */
export function topicSummary({ name, topicId, isInternal, partitions }: TopicInfo) {
  const replicationFactor = Math.max(0, ...partitions.map(({ replicas }) => replicas.length));
  return { name, topicId, internal: isInternal, partitions: partitions.length, replicationFactor };
}
