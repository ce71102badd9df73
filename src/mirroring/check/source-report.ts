import { isOperationalError } from '../../base/printable.ts';
import type { MirrorSettings } from '../../config/mirror/mirror-settings.ts';
import type { MirrorDescription, MirrorProblem } from '../../protocol/mirrors/mirror-status.ts';
import type { SourceCatalog, SourcePartition, SourceTopic } from '../source-catalog.ts';

export interface CheckSelection {
  readonly settings: MirrorSettings;
  /** The topics that were selected by name, which must exist. */
  readonly namedTopics: readonly string[];
}

export interface TopicSize {
  /** Of one replica. */
  readonly bytes: number;
  /** Whether it was extrapolated from sampled batches. */
  readonly isSampled: boolean;
}

/** What the checks have found out about a source. */
export class SourceReport {
  clusterId = '';
  /** Only for a bucket: when its configs and group offsets were saved. */
  backupMs: number | null = null;
  topics: readonly SourceTopic[] = [];
  partitions: readonly SourcePartition[] = [];
  groupIds: readonly string[] = [];
  /** Only for a failback: the source's own mirrors, or why they are unknown. */
  mirrors: readonly MirrorDescription[] | Error = [];
  readonly sizes = new Map<string, TopicSize>();
  readonly problems: MirrorProblem[] = [];

  addBlocker(code: string, topic: string | null, message: string): void {
    this.problems.push({ code, severity: 'blocker', topic, message });
  }

  addWarning(code: string, topic: string | null, message: string): void {
    this.problems.push({ code, severity: 'warning', topic, message });
  }

  /** A check that fails is a blocker, because it might have found one. */
  async attempt(subject: string, check: () => Promise<void>): Promise<void> {
    try {
      await check();
    } catch (error) {
      if (!(error instanceof Error) || !isOperationalError(error)) throw error;
      this.addBlocker('check-failed', null, `The check of ${subject} failed: ${error.message}.`);
    }
  }
}

/** Reads everything but the records, in the same way as a mirror. */
export async function checkCatalog(
  catalog: SourceCatalog,
  { settings, namedTopics }: CheckSelection,
  report: SourceReport,
): Promise<void> {
  await report.attempt('the topics', async () => {
    const { clusterId, backupMs, topics, problems } = await catalog.topics(settings.includesTopic);
    report.clusterId = clusterId;
    report.backupMs = backupMs;
    report.topics = topics.toSorted((a, b) => (a.name < b.name ? -1 : 1));
    for (const problem of problems) report.problems.push(problem);
    const isBucket = settings.source.kind === 'bucket';
    const cause = isBucket ? 'is not in the bucket' : 'does not exist or lacks the Describe permission';
    for (const topic of namedTopics)
      if (!topics.some(({ name }) => name === topic))
        report.addBlocker('unknown-topic', topic, `Topic ${topic} ${cause}.`);
    if (topics.length === 0)
      report[isBucket ? 'addBlocker' : 'addWarning']('no-topics', null, 'The source has no selected topics.');
    report.partitions = await catalog.offsets(topics);
  });
  if (report.topics.length === 0) return;
  await report.attempt('the groups', async () => {
    const { groups, problems } = await catalog.groups(settings.includesGroup);
    report.groupIds = groups
      .filter(({ offsets }) => offsets.some(({ topic }) => settings.includesTopic(topic)))
      .map(({ groupId }) => groupId);
    for (const problem of problems) report.problems.push(problem);
  });
}
