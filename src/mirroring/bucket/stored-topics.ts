/** Decides which topics a bucket has, and describes what cannot be restored. */
import type { StepClock, Steps } from '../../base/steps.ts';
import type { Uuid } from '../../base/uuid.ts';
import type { MirrorProblem } from '../../protocol/mirrors/mirror-status.ts';
import type { SourceTopic } from '../source-catalog.ts';
import { isExpiring, sequenceOf } from './backup-keys.ts';
import type { SelectedBackup } from './backup-selection.ts';
import { forEachConcurrently } from './bucket-steps.ts';
import { type BucketView, MAX_CONCURRENT_LOOKUPS } from './bucket-view.ts';
import type { StoredLog } from './stored-log.ts';

/** The destination's default retention could delete what was just restored, or fill its disks. */
const FALLBACK_CONFIGS: ReadonlyMap<string, string> = new Map([
  ['cleanup.policy', 'delete'],
  ['local.retention.ms', '3600000'],
  ['remote.storage.enable', 'true'],
  ['retention.bytes', '-1'],
  ['retention.ms', '-1'],
]);
const MAX_EXAMPLES = 3;

export interface StoredTopic {
  readonly topic: SourceTopic;
  readonly logs: StoredLog[];
  readonly isInBackup: boolean;
}

export function warning(code: string, topic: string | null, message: string): MirrorProblem {
  return { code, severity: 'warning', topic, message };
}

/** The result may have several topics of one name. */
export function* loadTopics(
  clock: StepClock,
  view: BucketView,
  backup: SelectedBackup | null,
  isSelected: (topic: string) => boolean,
): Steps<StoredTopic[]> {
  const found = new Map<Uuid, StoredTopic>();
  for (const [topicId, { name, partitions }] of view.listing.topics) {
    if (!isSelected(name) || backup?.otherTopicIds.has(topicId) === true) continue;
    const partitionCount = [...partitions.keys()].reduce((a, b) => Math.max(a, b)) + 1;
    found.set(topicId, {
      topic: { name, topicId, partitionCount, replicationFactor: null, configs: FALLBACK_CONFIGS },
      logs: [],
      isInBackup: false,
    });
  }
  for (const row of backup?.topics.rows ?? []) {
    if (!isSelected(row.name)) continue;
    const partitionCount = Math.max(row.partitionCount, found.get(row.topicId)?.topic.partitionCount ?? 1);
    const configs = new Map(Object.entries({ ...backup?.topics.header.defaults, ...row.configs }));
    found.set(row.topicId, { topic: { ...row, partitionCount, configs }, logs: [], isInBackup: true });
    yield;
  }
  const topics = [...found.values()];
  const partitions = topics.flatMap(({ topic, logs }) =>
    Array.from({ length: topic.partitionCount }, (_, partition) => ({ topic, logs, partition })),
  );
  yield* forEachConcurrently(
    clock,
    partitions,
    MAX_CONCURRENT_LOOKUPS,
    function* ({ topic, logs, partition }) {
      logs[partition] = yield* view.log(topic.topicId, partition);
    },
  );
  return topics;
}

export function latest({ logs }: StoredTopic, time: 'uploadedMs' | 'newestRecordMs'): number {
  return logs.reduce((latestMs, log) => Math.max(latestMs, log[time]), -1);
}

/** Keeps one topic of each name: the backup's if it has records, or else the one with the latest upload. */
export function chooseTopics(
  candidates: readonly StoredTopic[],
  backup: SelectedBackup | null,
  problems: MirrorProblem[],
): StoredTopic[] {
  const ranked = candidates.map((stored) => {
    const uploadedMs = latest(stored, 'uploadedMs');
    const hasSegments = stored.logs.some(
      ({ objects }) => objects.copy === null && objects.segments.length > 0,
    );
    return { stored, uploadedMs, rank: stored.isInBackup && hasSegments ? Number.MAX_VALUE : uploadedMs };
  });
  const chosen = new Map<string, StoredTopic>();
  for (const { stored, uploadedMs } of ranked.sort((a, b) => b.rank - a.rank)) {
    const { name, topicId } = stored.topic;
    const other = chosen.get(name)?.topic.topicId;
    if (other !== undefined)
      problems.push(
        warning(
          'several-topic-ids',
          name,
          `The store has several topics named ${name}. ID ${other} is restored; to restore ${topicId} instead, copy its objects to another prefix.`,
        ),
      );
    else if (backup !== null && !stored.isInBackup && uploadedMs < backup.topics.savedMs)
      problems.push(
        warning(
          'topic-deleted',
          name,
          `Topic ${name} with ID ${topicId} was deleted before the backup, or belongs to another cluster. To restore its segments, use --backup none.`,
        ),
      );
    else chosen.set(name, stored);
  }
  return [...chosen.values()].sort((a, b) => (a.topic.name < b.topic.name ? -1 : 1));
}

/** Points out the kept versions that are older than those being restored. */
export function keptWarnings(
  { listing }: BucketView,
  id: string,
  topics: readonly SourceTopic[],
): MirrorProblem[] {
  const names = new Map(topics.map(({ topicId, name }) => [topicId, name]));
  const firstMs = new Map<string | null, number>();
  for (const { backupId, name, key, keptMs } of listing.kept) {
    if (isExpiring(key)) continue;
    const [kind, topicId = ''] = name.split('.');
    const topic = kind === 'groups' ? null : names.get(topicId);
    const restored = listing.backups.get(id)?.get(name);
    const isEarlier = restored === undefined || (restored !== key && sequenceOf(key) <= sequenceOf(restored));
    if (backupId === id && topic !== undefined && isEarlier)
      firstMs.set(topic, Math.min(keptMs, firstMs.get(topic) ?? Infinity));
  }
  return [...firstMs].map(([topic, keptMs]) =>
    warning(
      'earlier-backup-kept',
      topic,
      `The source had lost ${topic === null ? 'group offsets' : `records of ${topic}`} by ${new Date(keptMs).toJSON()}. To restore the state before that, use --backup ${id}@${keptMs}.`,
    ),
  );
}

export function problemsOf({ topic: { name }, logs }: StoredTopic): MirrorProblem[] {
  const problems: MirrorProblem[] = [];
  const report = (
    code: string,
    find: (log: StoredLog, partition: string) => string | string[],
    describe: (list: string) => string,
  ): void => {
    const items = logs.flatMap((log, partition) => find(log, `${name}-${partition}`));
    const rest = items.length > MAX_EXAMPLES ? `; and ${items.length - MAX_EXAMPLES} more` : '';
    if (items.length > 0)
      problems.push(warning(code, name, describe(items.slice(0, MAX_EXAMPLES).join('; ') + rest)));
  };
  const range = (partition: string, start: number, end: number): string[] =>
    start < end ? [`offsets ${start} to ${end - 1} of ${partition}`] : [];
  report(
    'object-unreadable',
    (log) => log.objects.badObjects.map(({ message }) => message),
    (list) => `${list}.`,
  );
  if (problems[0] !== undefined && logs.every(({ extents }) => extents.length === 0))
    return [
      {
        ...problems[0],
        severity: 'blocker',
        message: `${problems[0].message} Replace the objects, or exclude the topic.`,
      },
    ];
  report(
    'segments-missing',
    (log, partition) => log.holes.flatMap((hole) => range(partition, hole.startOffset, hole.endOffset)),
    (list) =>
      `The store lacks ${list}. The restore stops there until you replace the objects or accept the loss.`,
  );
  report(
    'segments-expired',
    (log, partition) => (log.saved === null ? [] : range(partition, log.deletedOffset, log.startOffset)),
    (list) =>
      `The store lacks ${list}, which have expired since the backup or are lost. The restore starts after them.`,
  );
  report(
    'segments-diverged',
    (log, partition) =>
      log.divergedOffset < Infinity ? `${partition} from offset ${log.divergedOffset}` : [],
    (list) =>
      `An unclean election has replaced uploaded records of ${list}. The latest leader's are restored.`,
  );
  const isLocalOnly = logs.every(({ saved, extents }) => saved?.isUploaded !== true && extents.length === 0);
  report(
    isLocalOnly ? 'topic-not-uploaded' : 'records-not-uploaded',
    ({ saved, endOffset }, partition) =>
      saved === null ? [] : range(partition, Math.max(endOffset, saved.logStartOffset), saved.highWatermark),
    (list) =>
      isLocalOnly
        ? `Topic ${name} was neither tiered nor compacted, so it is restored empty, without ${list}.`
        : `At least these records were not uploaded, and cannot be restored: ${list}.`,
  );
  return problems;
}
