import { runSteps, type Steps } from '../../base/steps.ts';
import type { Uuid } from '../../base/uuid.ts';
import type { MirrorProblem } from '../../protocol/mirrors/mirror-status.ts';
import { TaskPool } from '../../tiering/tasks/task-pool.ts';
import {
  type SourceAcl,
  type SourceCatalog,
  SourceError,
  type SourceGroup,
  type SourceGroups,
  type SourcePartition,
  type SourceTopic,
  type SourceTopics,
} from '../source-catalog.ts';
import { ACLS, GROUPS } from './backup-documents.ts';
import {
  type BackupChoice,
  backupTime,
  groupDocumentNames,
  type SelectedBackup,
  selectBackup,
  unlessCorrupt,
} from './backup-selection.ts';
import { isBucketFailure } from './bucket-steps.ts';
import { type BucketOptions, BucketView, POLL_MS_PER_LIST_REQUEST } from './bucket-view.ts';
import {
  chooseTopics,
  keptWarnings,
  latest,
  loadTopics,
  problemsOf,
  type StoredTopic,
  warning,
} from './stored-topics.ts';

type TopicFilter = (topic: string) => boolean;

interface Snapshot {
  readonly view: BucketView;
  readonly backup: SelectedBackup | null;
  /** The topics whose segments were not listed. */
  readonly skipped: ReadonlySet<string>;
  readonly expiresMs: number;
}

/**
 * Describes a bucket, and never writes to it. `topics` lists the bucket, and the other calls use that
 * listing. Its cluster ID is the backup ID.
 */
export class BucketCatalog implements SourceCatalog {
  readonly #options: BucketOptions & BackupChoice;
  readonly #calls: TaskPool;
  #snapshot: Snapshot | null = null;
  #topics = new Map<string, StoredTopic>();

  constructor(options: BucketOptions & BackupChoice) {
    this.#options = options;
    this.#calls = new TaskPool(options.ports.clock, () => 1);
  }

  topics(isSelected: TopicFilter): Promise<SourceTopics> {
    return this.#run(this.#readTopics(isSelected));
  }

  offsets(topics: readonly SourceTopic[]): Promise<SourcePartition[]> {
    return this.#run(this.#readOffsets(topics));
  }

  groups(isSelected: (groupId: string) => boolean): Promise<SourceGroups> {
    return this.#run(this.#readGroups(isSelected));
  }

  acls(): Promise<SourceAcl[]> {
    return this.#run(this.#readAcls());
  }

  /** The size of a topic that the last call of `topics` returned. Overlapping segments count twice. */
  sizeBytes(topic: string): number {
    const extents = this.#topics.get(topic)?.logs.flatMap((log) => log.extents) ?? [];
    return extents.reduce((sum, { segment }) => sum + segment.sizeBytes, 0);
  }

  close(): void {
    this.#options.store.close();
  }

  #run<T>(steps: Steps<T>): Promise<T> {
    return new Promise((resolve, reject) =>
      runSteps(this.#options.ports.clock, this.#calls.run(steps), (error, value) => {
        if (error === null) resolve(value as T);
        else reject(isBucketFailure(error) ? new SourceError(error.message) : (error as Error));
      }),
    );
  }

  *#list(isSelected: TopicFilter, mayBeExpired: boolean): Steps<Snapshot> {
    const { ports, keyPrefix, isLocalTopic } = this.#options;
    const last = this.#snapshot;
    if (
      last !== null &&
      (mayBeExpired || ports.clock.monotonicMs() < last.expiresMs) &&
      ![...last.skipped].some(isSelected)
    )
      return last;
    const skipped = new Set<string>();
    const isListed = (topic: string, topicId: Uuid): boolean => {
      if (isLocalTopic?.(topicId) === true) return false;
      if (!isSelected(topic)) skipped.add(topic);
      return !skipped.has(topic);
    };
    const view = yield* BucketView.open(this.#options, isListed, last?.view ?? null);
    const backup = yield* selectBackup(view, this.#options);
    const { topics, nestedPrefix, requestCount } = view.listing;
    if (backup === null && topics.size + skipped.size === 0) {
      const hint =
        nestedPrefix === null
          ? 'use the location that the source had in odradek.remote.storage'
          : `there are some under "${nestedPrefix}"`;
      throw new SourceError(
        `The store has no segments or backups of another cluster under the prefix "${keyPrefix}"; ${hint}`,
      );
    }
    this.#snapshot = {
      view,
      backup,
      skipped,
      expiresMs: ports.clock.monotonicMs() + (requestCount - 1) * POLL_MS_PER_LIST_REQUEST,
    };
    return this.#snapshot;
  }

  *#readTopics(isSelected: TopicFilter): Steps<SourceTopics> {
    const { view, backup } = yield* this.#list(isSelected, false);
    const problems = view.warnings.map((message) => warning('object-unreadable', null, message));
    const consequence =
      'configs and group offsets are unknown, retention is unlimited, and the last partitions are missing if they had no upload.';
    if (backup === null)
      problems.push(
        warning('no-backup', null, `Without a backup, only tiered topics are restored. Their ${consequence}`),
      );
    const chosen = chooseTopics(
      yield* loadTopics(this.#options.ports.clock, view, backup, isSelected),
      backup,
      problems,
    );
    const topics: SourceTopic[] = [];
    for (const stored of chosen) {
      const { topic, isInBackup } = stored;
      if (backup !== null && !isInBackup)
        problems.push(
          warning(
            'no-backup',
            topic.name,
            `Topic ${topic.name} is newer than the backup. Its ${consequence}`,
          ),
        );
      problems.push(...problemsOf(stored));
      const newestRecordMs = latest(stored, 'newestRecordMs');
      topics.push(newestRecordMs < 0 ? topic : { ...topic, newestRecordMs });
      yield;
    }
    if (backup !== null) problems.push(...keptWarnings(view, backup.id, topics));
    this.#topics = new Map(chosen.map((stored) => [stored.topic.name, stored]));
    const backupMs = backup && (yield* backupTime(view, backup.id, backup.topics));
    return { clusterId: this.#options.backupId ?? backup?.id ?? '', topics, backupMs, problems };
  }

  *#readOffsets(topics: readonly SourceTopic[]): Steps<SourcePartition[]> {
    const names = new Set(topics.map(({ name }) => name));
    const { view } = yield* this.#list((name) => names.has(name), true);
    const partitions: SourcePartition[] = [];
    for (const { name, topicId, partitionCount } of topics)
      for (let partition = 0; partition < partitionCount; partition++) {
        const { startOffset, endOffset } = yield* view.log(topicId, partition);
        partitions.push({ topic: name, partition, logStartOffset: startOffset, highWatermark: endOffset });
        yield;
      }
    return partitions;
  }

  *#readGroups(isSelected: (groupId: string) => boolean): Steps<SourceGroups> {
    const { view, backup } = yield* this.#list(() => false, true);
    if (backup === null) return { groups: [], problems: [] };
    const names = new Map(
      backup.topics.rows.flatMap(({ topicId, name }) => (this.#topics.has(name) ? [] : [[topicId, name]])),
    );
    for (const [name, { topic }] of this.#topics) names.set(topic.topicId, name);
    const groups = new Map<string, SourceGroup['offsets'][number][]>();
    const missing: string[] = [];
    const ahead = new Set<string>();
    for (const name of groupDocumentNames(backup.topics)) {
      const document = yield* unlessCorrupt(view.document(backup.id, name, GROUPS));
      if (document === null) missing.push(name);
      for (const { groupId, topicId, partition, offset, metadata } of document?.rows ?? []) {
        yield;
        const topic = names.get(topicId);
        if (topic === undefined || !isSelected(groupId)) continue;
        if (!groups.has(groupId)) groups.set(groupId, []);
        groups.get(groupId)?.push({ topic, partition, offset, metadata });
        if (offset > (this.#topics.get(topic)?.logs[partition]?.endOffset ?? Infinity)) ahead.add(topic);
      }
    }
    const problems: MirrorProblem[] = [...ahead].map((topic) =>
      warning(
        'groups-ahead',
        topic,
        `Groups had consumed records of ${topic} that were not uploaded. They continue at the restored end, but their state and output may reflect the lost records.`,
      ),
    );
    if (missing.length > 0) {
      const message = `Some group offsets cannot be restored, because these documents of backup ${backup.id} are missing or corrupt: ${missing.join(', ')}. A failover continues without them.`;
      problems.push({ code: 'groups-incomplete', severity: 'blocker', topic: null, message });
    }
    return { groups: [...groups].map(([groupId, offsets]) => ({ groupId, offsets })), problems };
  }

  *#readAcls(): Steps<SourceAcl[]> {
    const { view, backup } = yield* this.#list(() => false, true);
    const document = backup && (yield* view.document(backup.id, 'acls', ACLS));
    if (document === null) throw new SourceError('The store has no backup of the ACLs');
    return [...document.rows];
  }
}
