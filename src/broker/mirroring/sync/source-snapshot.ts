/** What a promotion reads from the source, both before it begins and before it completes. */
import { blocker, isBlocker, someNames } from '../../../mirroring/catalog/problems.ts';
import type { SourceGroup, SourceTopic } from '../../../mirroring/source-catalog.ts';
import type { MirrorProblem } from '../../../protocol/mirrors/mirror-status.ts';
import { offsetsFor } from './group-sync.ts';
import type { MirroredTopic } from './mirrored-topics.ts';
import type { MatchedTopics, SyncSession } from './sync-session.ts';

export interface SourceSnapshot extends MatchedTopics {
  readonly groups: readonly SourceGroup[];
}

/** The high watermarks, by topic and partition. */
export type EndOffsets = ReadonlyMap<string, readonly number[]>;

/** Members are read before offsets, so that the last commit of a member that has left is included. */
export async function readSnapshot(
  session: SyncSession,
  topics: readonly MirroredTopic[],
): Promise<SourceSnapshot> {
  const { catalog, cluster } = session;
  const { includesGroup } = session.context.settings;
  const names = new Set(topics.map(({ topic }) => topic));
  const active = await cluster?.activeGroups(includesGroup);
  const promoted = topics.map((topic) => ({
    name: topic.topic,
    partitionCount: session.topics.partitionCount(topic),
  }));
  const source = await (cluster?.groups(includesGroup, promoted) ?? catalog.groups(includesGroup));
  const groups = offsetsFor(source.groups, names);
  const { matches, problems: topicProblems } = session.match(
    topics,
    await catalog.topics((name) => names.has(name)),
  );
  const committed = new Map(groups.map(({ groupId, offsets }) => [groupId, offsets]));
  const consumers = (active?.groups ?? []).flatMap(({ groupId, assignedTopics, isRebalancing }) => {
    const possible = isRebalancing ? (committed.get(groupId) ?? []).map(({ topic }) => topic) : [];
    return [...assignedTopics, ...possible].map((topic) => ({ groupId, topic }));
  });
  const problems = [
    ...topicProblems,
    ...(active?.problems ?? []),
    ...source.problems,
    ...consumerProblems(consumers),
  ].filter(({ topic }) => topic === null || names.has(topic));
  const blocked = new Set(problems.filter(isBlocker).map(({ topic }) => topic));
  for (const topic of topics) {
    const name = topic.topic;
    const count = matches.get(topic)?.partitionCount ?? 0;
    const localCount = session.topics.partitionCount(topic);
    if (count === localCount || (count === 0 && (blocked.has(name) || blocked.has(null)))) continue;
    const message = `Topic ${name} has ${count} partitions on the source, but ${localCount} here.`;
    problems.push(blocker('partitions-not-mirrored', name, message));
  }
  return { matches, groups, problems };
}

export async function readEndOffsets(
  session: SyncSession,
  topics: Iterable<SourceTopic>,
): Promise<EndOffsets> {
  const byTopic = new Map<string, number[]>();
  for (const { topic, partition, highWatermark } of await session.catalog.offsets([...topics])) {
    const ends = byTopic.get(topic) ?? [];
    ends[partition] = highWatermark;
    byTopic.set(topic, ends);
  }
  return byTopic;
}

/** Finds acknowledged records beyond `ends`: those written with acks=1, or to a stale leader's successor. */
export async function uncommittedProblems(session: SyncSession, ends: EndOffsets): Promise<MirrorProblem[]> {
  const problems = new Map<string, MirrorProblem>();
  for (const { topic, partition, broker, offset } of (await session.cluster?.logEnds([...ends.keys()])) ??
    []) {
    const end = ends.get(topic)?.[partition] ?? offset;
    if (offset <= end) continue;
    const message =
      `Source broker ${broker} has ${topic}-${partition} up to offset ${offset}, but the high watermark was ` +
      `${end}. Stop the topic's producers, and check its in-sync replicas on the source.`;
    problems.set(topic, blocker('lag', topic, message));
  }
  return [...problems.values()];
}

export function movedEndProblems(before: EndOffsets, after: EndOffsets): MirrorProblem[] {
  return [...before].flatMap(([topic, ends]) => {
    const partition = ends.findIndex((end, index) => end !== (after.get(topic)?.[index] ?? end));
    if (partition < 0) return [];
    const message =
      `The end offset of ${topic}-${partition} on the source moved from ${ends[partition]} to ` +
      `${after.get(topic)?.[partition]}. Stop the topic's producers.`;
    return [blocker('source-written', topic, message)];
  });
}

export function consumerProblems(
  consumers: readonly { readonly groupId: string; readonly topic: string }[],
): MirrorProblem[] {
  return Array.from(
    Map.groupBy(consumers, ({ topic }) => topic),
    ([topic, all]) => {
      const groups = someNames([...new Set(all.map(({ groupId }) => groupId))].sort());
      const message = `Groups still consume ${topic} on the source: ${groups}. Stop them, or add them to groups.exclude.`;
      return blocker('group-active-on-source', topic, message);
    },
  );
}
