/** The blockers and warnings of a cutover that has not begun. */
import { hasUnverifiedCopy } from '../../../metadata/mirrors/mirror-records.ts';
import {
  blocker,
  type ProblemCode,
  someNames,
  uncheckedTombstones,
  warning,
} from '../../../mirroring/catalog/problems.ts';
import type { SourceGroup } from '../../../mirroring/source-catalog.ts';
import type { MirrorProblem, MirrorProgress } from '../../../protocol/mirrors/mirror-status.ts';
import { syncAcls } from './acl-sync.ts';
import type { MirroredTopic } from './mirrored-topics.ts';
import { conflictProblems, deliverOffsets, withEndOffsets } from './offset-delivery.ts';
import {
  consumerProblems,
  type EndOffsets,
  movedEndProblems,
  readEndOffsets,
  readSnapshot,
  uncommittedProblems,
} from './source-snapshot.ts';
import type { SyncSession } from './sync-session.ts';
import { TopicAttacher } from './topic-attachment.ts';
import { forTopics, TopicUpdater } from './topic-updater.ts';

/** For how long the source's end offsets and group offsets must stay unchanged. */
const QUIET_PERIOD_MS = 2000;

/** The promotion blockers that the metadata shows. */
export function stateProblems(session: SyncSession, topics: readonly MirroredTopic[]): MirrorProblem[] {
  const problems = stopProblems(session, topics);
  if (session.context.definition.isPaused)
    problems.push(blocker('paused', null, 'The mirror is paused. Resume it, or fail over.'));
  for (const { topic, isPaused, phase } of topics) {
    if (isPaused)
      problems.push(blocker('paused', topic, `Topic ${topic} is paused. Resume it, or fail over.`));
    if (phase === 'failing-over')
      problems.push(blocker('failing-over', topic, `Topic ${topic} is already failing over.`));
  }
  return problems;
}

export function stopProblems(session: SyncSession, topics: readonly MirroredTopic[]): MirrorProblem[] {
  return topics.flatMap((topic) => {
    const states = session.topics.partitions(topic);
    const partition = states.findIndex(({ stop }) => stop !== null && !stop.isAccepted);
    const message = `Partition ${topic.topic}-${partition} is stopped. ${states[partition]?.stop?.message}`;
    return partition < 0 ? [] : [blocker('stopped', topic.topic, message)];
  });
}

/** Covers the lost tombstones that no leader can detect. */
export function tombstoneWarnings(session: SyncSession, topics: readonly MirroredTopic[]): MirrorProblem[] {
  const { metadataCache, definition } = session.context;
  const names = topics
    .map(({ topic }) => topic)
    .filter((topic) => hasUnverifiedCopy(metadataCache.image.configs, definition.name, topic));
  return uncheckedTombstones(definition.name, names);
}

/** @throws SourceError */
export async function promotionProblems(
  session: SyncSession,
  topics: readonly MirroredTopic[],
): Promise<MirrorProblem[]> {
  const firstEnds = await readEndOffsets(session, (await session.identify(topics)).matches.values());
  const first = await session.catalog.groups(session.context.settings.includesGroup);
  await session.sleep(QUIET_PERIOD_MS);
  const { matches, groups, problems } = await readSnapshot(session, topics);
  const ends = await readEndOffsets(session, matches.values());
  const progress = await session.progress(topics);
  const copies = withEndOffsets(groups, (topic, partition) =>
    progress.get(topic)?.[partition] === undefined ? undefined : ends.get(topic)?.[partition],
  );
  const { conflicts, failures } = await deliverOffsets(session, topics, copies, true);
  const updater = new TopicUpdater(session);
  return [
    ...problems,
    ...first.problems.filter(({ topic }) => topic === null),
    ...movedEndProblems(firstEnds, ends),
    ...movedOffsetProblems(first.groups, groups),
    ...topics.flatMap((topic) => copyProblems(session, topic, progress.get(topic.topic) ?? [], ends)),
    ...(await uncommittedProblems(session, ends)),
    ...(await syncAcls(session, true)).problems,
    ...failures,
    ...conflictProblems(conflicts, true),
    ...[...matches.values()].flatMap(({ name, configs }) => updater.changes(name, configs).problems),
  ];
}

/** The selected source topics that the mirror has not attached. */
export async function unattachedProblems(session: SyncSession): Promise<MirrorProblem[]> {
  const { includesTopic } = session.context.settings;
  const listing = await session.catalog.topics(
    (name) => session.topics.get(name) === undefined && includesTopic(name),
  );
  if (session.isOtherCluster(listing)) return [];
  const attacher = new TopicAttacher(session);
  const problems = await forTopics(session, listing.topics, async (source) => {
    const adoption = await attacher.adoptionOf(source);
    return [adoption !== null && 'code' in adoption ? adoption : notAttachedProblem(source.name)];
  });
  return [...listing.problems, ...problems];
}

export function notAttachedProblem(topic: string): MirrorProblem {
  const message = `Topic ${topic} is not mirrored yet. Wait for it, or add it to topics.exclude.`;
  return blocker('topic-not-attached', topic, message);
}

/** Needs no source. Only a leaderless partition blocks, because the other topics would wait for its seal. */
export async function failoverProblems(
  session: SyncSession,
  topics: readonly MirroredTopic[],
): Promise<MirrorProblem[]> {
  const progress = await session.progress(topics);
  const problems = stopProblems(session, topics).map(({ topic, message }) =>
    warning('stopped', topic, message),
  );
  for (const topic of topics) {
    const reports = progress.get(topic.topic) ?? [];
    const image = session.topics.imageOf(topic);
    const check = partitionCheck(session, topic);
    const warnings = [
      ...check('lag', (i) => reports[i]?.lagRecords !== 0, 'may lack records of the source'),
      ...check('open-transactions', (i) => hasOpenTransactions(reports[i]), 'has transactions to abort'),
    ];
    problems.push(
      ...check('destination-unavailable', (i) => image?.partition(i)?.leader === -1, 'has no leader here'),
      ...warnings.map((problem): MirrorProblem => ({ ...problem, severity: 'warning' })),
    );
  }
  return problems;
}

function copyProblems(
  session: SyncSession,
  topic: MirroredTopic,
  reports: readonly (MirrorProgress | undefined)[],
  ends: EndOffsets,
): MirrorProblem[] {
  const check = partitionCheck(session, topic);
  const isBehind = (partition: number): boolean => {
    const report = reports[partition];
    const end = ends.get(topic.topic)?.[partition];
    return (
      report !== undefined &&
      end !== undefined &&
      (report.state !== 'mirroring' || report.highWatermark !== end)
    );
  };
  return [
    ...check('destination-unavailable', (i) => reports[i] === undefined, 'has no responsive leader here'),
    ...check('lag', isBehind, 'has not caught up with the source'),
    ...check('open-transactions', (i) => hasOpenTransactions(reports[i]), 'has open transactions'),
  ];
}

function hasOpenTransactions(report: MirrorProgress | undefined): boolean {
  return report !== undefined && report.openTransactions.length > 0;
}

/** Returns a function that reports one blocker for all the partitions that fail a check. */
export function partitionCheck(
  session: SyncSession,
  topic: MirroredTopic,
): (code: ProblemCode, fails: (partition: number) => boolean, finding: string) => MirrorProblem[] {
  const partitions = Array.from({ length: session.topics.partitionCount(topic) }, (_, index) => index);
  return (code, fails, finding) => {
    const failed = partitions.filter(fails);
    if (failed.length === 0) return [];
    const noun = failed.length === 1 ? 'partition' : 'partitions';
    return [blocker(code, topic.topic, `Topic ${topic.topic} ${finding} (${noun} ${someNames(failed)}).`)];
  };
}

/** Finds the consumers that assign partitions themselves, and so are not members of their group. */
function movedOffsetProblems(before: readonly SourceGroup[], after: readonly SourceGroup[]): MirrorProblem[] {
  const keyOf = ({ topic, partition, offset }: SourceGroup['offsets'][number]): string =>
    `${topic} ${partition} ${offset}`;
  const earlier = new Map(before.map(({ groupId, offsets }) => [groupId, offsets]));
  return consumerProblems(
    after.flatMap(({ groupId, offsets }) => {
      const keys = new Set(earlier.get(groupId)?.map(keyOf));
      return offsets.filter((offset) => !keys.has(keyOf(offset))).map(({ topic }) => ({ groupId, topic }));
    }),
  );
}
