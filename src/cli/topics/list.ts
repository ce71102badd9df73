import type { TieringReport } from '../../client/admin/tiering-report.ts';
import type { TopicInfo } from '../../client/metadata-cache.ts';
import { REMOTE_LOG_METADATA_TOPIC } from '../../metadata/topics/internal-topics.ts';
import type { ConnectionFlags } from '../command-options.ts';
import { withSession } from '../session.ts';
import { formatTable } from '../output/table.ts';
import { createTopicMatcher, visibleTopics } from './matching.ts';
import { fetchTiering, TIERING_HEADER, tieringCells } from './tiering.ts';

export interface ListTopicsFlags extends ConnectionFlags {
  readonly internal?: boolean;
}

/** Implements `odradek topics list`. */
export async function listTopics(patterns: readonly string[], flags: ListTopicsFlags): Promise<void> {
  const matches = createTopicMatcher(patterns);
  await withSession(flags, async (session) => {
    const metadata = await session.admin.describeTopics(null);
    const all = visibleTopics(metadata, flags.internal ?? false);
    const topics = all.filter(matches);
    // Other clusters are spared a request to every broker.
    const usesTiering = metadata.some(({ name }) => name === REMOTE_LOG_METADATA_TOPIC);
    const report = await fetchTiering(session, usesTiering ? topics : []);
    const rows = topics.map((topic) => topicSummary(topic, report));
    if (session.json) {
      session.out(JSON.stringify(rows, null, 2));
    } else if (topics.length === 0) {
      session.note(all.length === 0 ? 'No topics found.' : 'No matching topics found.');
    } else {
      const isTiered = rows.some(({ tiering }) => tiering !== undefined);
      for (const line of formatTable(
        ['TOPIC', 'PARTITIONS', 'REPLICATION FACTOR', ...(isTiered ? TIERING_HEADER : [])],
        rows.map(({ name, partitions, replicationFactor, tiering }) => [
          name,
          partitions,
          replicationFactor,
          ...(isTiered ? tieringCells(tiering) : []),
        ]),
      ))
        session.out(line);
    }
  });
}

/** Summarizes a topic for output. The replication factor is the largest replica count of any partition. */
export function topicSummary({ name, topicId, isInternal, partitions }: TopicInfo, report: TieringReport) {
  const replicationFactor = Math.max(0, ...partitions.map(({ replicas }) => replicas.length));
  const tiering = report.topic(name, partitions);
  return { name, topicId, internal: isInternal, partitions: partitions.length, replicationFactor, tiering };
}
