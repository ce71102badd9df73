/** Implements `odradek mirror status`. */
import { BrokerError } from '../../base/broker-error.ts';
import { pluralize } from '../../base/units.ts';
import { describeMirrors } from '../../client/admin/mirror-admin.ts';
import { formatSomePartitions } from '../../client/format-partitions.ts';
import { isBlocker, passesByWaiting } from '../../mirroring/catalog/problems.ts';
import { isWritablePhase } from '../../protocol/mirrors/mirror-state.ts';
import type {
  MirrorDescription,
  MirrorPartitionDescription,
  MirrorTopicDescription,
} from '../../protocol/mirrors/mirror-status.ts';
import { UsageError } from '../command-options.ts';
import { showProgress } from '../output/progress.ts';
import { type Cell, formatTable } from '../output/table.ts';
import { type Session, withSession } from '../session.ts';
import { isCaughtUp, isFailing, mirrorHealth, partitionHealth, worstOf } from './health.ts';
import { describeMirror, parseTopics, Poller, selectTopics, type TopicFlags } from './mirror-session.ts';
import { formatAge, formatRange, printLines, problemLines, sumOf } from './output.ts';
import { namedTopics } from './settings.ts';
import { parseSelection } from './source-access.ts';

interface StatusFlags extends TopicFlags {
  readonly partitions?: boolean;
  readonly wait?: boolean;
}

/** Null if it is unknown for any partition. */
interface Lag {
  readonly lagRecords: number | null;
  readonly lagMs: number | null;
}

export async function showStatus(name: string | undefined, flags: StatusFlags): Promise<void> {
  if (name === undefined && (flags.wait === true || flags.topic !== undefined))
    throw new UsageError('--wait and --topic need the name of a mirror');
  await withSession({ ...flags, toleratesUnreachableBrokers: true }, (session) =>
    printStatus(session, name, flags),
  );
}

export async function printStatus(
  session: Session,
  name: string | undefined,
  flags: StatusFlags,
): Promise<void> {
  const topics = parseTopics(flags);
  const { mirrors, isBehind } =
    name !== undefined && flags.wait === true
      ? await waitUntilCaughtUp(session, name, topics)
      : {
          mirrors: (await describeMirrors(session.admin, name ?? null)).map((mirror) =>
            narrow(mirror, topics),
          ),
          isBehind: false,
        };
  const described = mirrors.map((mirror) => ({
    ...mirror,
    state: mirrorHealth(mirror),
    ...mirrorLag(mirror),
  }));
  if (session.json) session.out(JSON.stringify(described, null, 2));
  else if (mirrors.length === 0) session.note('No mirrors found.');
  else
    for (const [i, mirror] of mirrors.entries()) {
      if (i > 0) session.out('');
      printLines(session.out, mirrorLines(mirror, flags, session.ports.clock.wallMs()));
    }
  for (const mirror of described) {
    const fail = (problem: string): void =>
      session.fail(new BrokerError('UNHEALTHY', `mirror ${mirror.name} ${problem}`));
    const unknown = topics?.find((topic) => !mirror.topics.some((known) => known.name === topic));
    if (unknown !== undefined) fail(`has no topic ${unknown}`);
    else if (isBehind && mirror.state === 'empty')
      fail('has no topics; check its patterns and its permissions on the source');
    else if (isBehind) fail(`has not caught up; its state is ${mirror.state}`);
    else if (isFailing(mirror.state)) fail(`is not healthy; its state is ${mirror.state}`);
  }
}

/** Gives up early if only an operator can help. */
async function waitUntilCaughtUp(
  session: Session,
  name: string,
  topics: readonly string[] | null,
): Promise<{ readonly mirrors: MirrorDescription[]; readonly isBehind: boolean }> {
  const poller = new Poller(session);
  let startMs: number | undefined;
  for (;;) {
    const { elapsedMs } = poller;
    const mirror = narrow(await describeMirror(session, name), topics);
    startMs ??= mirror.describedMs;
    const isBehind = mirror.topics.length < (topics?.length ?? 0) || !isCaughtUp(mirror, startMs);
    const state = mirrorHealth(mirror);
    const isStuck =
      state === 'stopped' ||
      state === 'paused' ||
      (state === 'empty' && (mirror.sync?.topicsSyncedMs ?? 0) >= startMs) ||
      mirror.sync?.problems.some((problem) => isBlocker(problem) && !passesByWaiting(problem)) === true;
    showProgress(`State: ${state}, lag: ${mirrorLag(mirror).lagRecords ?? 'unknown'}`);
    if (!isBehind || (isStuck && elapsedMs > graceMs(mirror)) || !(await poller.next()))
      return { mirrors: [mirror], isBehind };
  }
}

/** A problem that the operator has just fixed is still reported until the next synchronization. */
function graceMs({ settings }: MirrorDescription): number {
  return 1000 + 2 * parseSelection(settings).syncIntervalMs;
}

function narrow(mirror: MirrorDescription, topics: readonly string[] | null): MirrorDescription {
  const { sync } = mirror;
  const isSelected = ({ topic }: { readonly topic: string | null }): boolean =>
    topic === null || (topics?.includes(topic) ?? true);
  return {
    ...mirror,
    topics: selectTopics(mirror, topics),
    sync: sync && { ...sync, problems: sync.problems.filter(isSelected) },
  };
}

function mirrorLag({ topics }: MirrorDescription): Lag {
  return lagOf(topics.flatMap(({ phase, partitions }) => (isWritablePhase(phase) ? [] : partitions)));
}

function lagOf(partitions: readonly MirrorPartitionDescription[]): Lag {
  if (partitions.length === 0 || partitions.some(({ progress }) => progress === null))
    return { lagRecords: null, lagMs: null };
  return {
    lagRecords: sumOf(partitions.map(({ progress }) => progress?.lagRecords ?? null)),
    lagMs: partitions.reduce((max, { progress }) => Math.max(max, progress?.lagMs ?? 0), 0),
  };
}

function* mirrorLines(mirror: MirrorDescription, flags: StatusFlags, nowMs: number): Iterable<string> {
  const { name, settings, sync, topics } = mirror;
  yield `${name}  ${mirrorHealth(mirror)}, ${pluralize(topics.length, 'topic')}`;
  for (const [setting, value] of Object.entries(settings)) yield `  ${setting}=${value}`;
  if (sync === null) yield '  No broker reported on the topics and group offsets.';
  else if (!mirror.isPaused) {
    const age = (timeMs: number | null): string => (timeMs === null ? 'not yet' : formatAge(timeMs, nowMs));
    yield `  Topics synced: ${age(sync.topicsSyncedMs)}. Offsets of ${pluralize(sync.groupCount, 'group')} synced: ${age(sync.groupsSyncedMs)}.`;
    if (sync.backupMs !== null)
      yield `  The bucket's configs and group offsets were saved ${age(sync.backupMs)}.`;
  }
  const newest = new Map(sync?.newestRecords.map(({ topic, timestampMs }) => [topic, timestampMs]));
  const header = [
    'TOPIC',
    flags.partitions === true ? 'PARTITION' : 'PARTITIONS',
    'STATE',
    'LAG',
    'LAG SECONDS',
    'SKIPPED',
  ];
  if (newest.size > 0) header.push('NEWEST RECORD');
  const rows = topics.flatMap((topic) => {
    const row = (number: number, partitions: readonly MirrorPartitionDescription[]): Cell[] => [
      topic.name,
      number,
      ...progressCells(topic, partitions),
      ...(newest.size > 0 ? [formatAge(newest.get(topic.name), nowMs)] : []),
    ];
    return flags.partitions === true
      ? topic.partitions.map((entry) => row(entry.partition, [entry]))
      : [row(topic.partitions.length, topic.partitions)];
  });
  const table = rows.length === 0 ? [] : formatTable(header, rows);
  for (const line of [...table, ...noteLines(topics), ...problemLines(sync?.problems ?? [])])
    yield `  ${line}`;
  if (flags.topic === undefined)
    for (const topic of missingTopics(mirror))
      yield `  warning (unknown-topic): Topic ${topic} is selected, but was not found on the source.`;
}

/** Selected names that are probably misspelled. A blocker can be another reason for their absence. */
function missingTopics({ settings, sync, topics }: MirrorDescription): string[] {
  if (sync === null || sync.topicsSyncedMs === null || sync.problems.some(isBlocker)) return [];
  const { includesTopic } = parseSelection(settings);
  const names = namedTopics({ topic: settings['topics.include']?.replaceAll('\\.', '.') ?? '' });
  return names.filter((topic) => includesTopic(topic) && !topics.some(({ name }) => name === topic));
}

function progressCells(
  topic: MirrorTopicDescription,
  partitions: readonly MirrorPartitionDescription[],
): Cell[] {
  const { lagRecords, lagMs } = lagOf(partitions);
  const absent = isWritablePhase(topic.phase) ? null : 'unknown';
  return [
    worstOf(partitions.map((partition) => partitionHealth(topic, partition))),
    lagRecords ?? absent,
    lagMs === null ? absent : Math.round(lagMs / 1000),
    sumOf(partitions.map(({ skipped }) => skipped?.totalCount ?? 0)),
  ];
}

/** Partitions with the same note share a line. */
function* noteLines(topics: readonly MirrorTopicDescription[]): Iterable<string> {
  const notes = topics.flatMap((topic) =>
    topic.partitions.flatMap((entry) =>
      Array.from(notesOf(topic, entry), (note) => ({ topic: topic.name, partition: entry.partition, note })),
    ),
  );
  for (const [note, partitions] of Map.groupBy(notes, (entry) => entry.note))
    yield `${formatSomePartitions(partitions)} ${note}`;
}

function* notesOf(
  { phase, rollbackReason }: MirrorTopicDescription,
  { stop, progress, skipped }: MirrorPartitionDescription,
): Iterable<string> {
  if (skipped !== null) yield `last skipped ${formatRange(skipped)}`;
  if (isWritablePhase(phase)) return;
  if (stop !== null) yield `stopped (${stop.cause}): ${stop.message}`;
  else if (progress === null) yield 'unknown: the leader is offline or did not respond';
  else if (progress.problem !== null) yield `${progress.state}: ${progress.problem}`;
  if (phase === 'mirroring' && rollbackReason !== null) yield `last promotion rolled back: ${rollbackReason}`;
}
