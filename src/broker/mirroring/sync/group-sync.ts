import { isBlocker } from '../../../mirroring/catalog/problems.ts';
import { SourceError, type SourceGroup } from '../../../mirroring/source-catalog.ts';
import type {
  MirrorProblem,
  MirrorProgress,
  MirrorSyncStatus,
} from '../../../protocol/mirrors/mirror-status.ts';
import type { OffsetConflict } from '../../../protocol/mirrors/offset-copy.ts';
import { isFollowing, type MirroredTopic } from './mirrored-topics.ts';
import { clampOffsets, conflictProblems, deliverOffsets, withEndOffsets } from './offset-delivery.ts';
import type { SyncSession } from './sync-session.ts';

/**
 * Unchanged offsets are sent again after this time per partition and offset. That repairs local deletions and
 * the writes of a broker that wrongly believed itself responsible.
 */
const RESEND_INTERVAL_MS_PER_ENTRY = 10;
const MAX_RESEND_INTERVAL_MS = 600_000;
/** While no offset changes, a source with many of them is polled less often than `sync.interval.ms`. */
const IDLE_INTERVAL_MS_PER_OFFSET = 1.5;
const MAX_IDLE_INTERVAL_MS = 30_000;

interface SentGroup extends SourceGroup {
  readonly conflicts: readonly OffsetConflict[];
  /** False if sending the same offsets again may get further. */
  readonly isSettled: boolean;
}

interface Outcome {
  readonly failures: readonly MirrorProblem[];
  /** The topics of which some offsets were not sent. */
  readonly withheld: ReadonlySet<string>;
  /** Whether a partition is only temporarily unable to accept its offsets. */
  readonly isWaiting: boolean;
}

/** Copies the source's group offsets. If none has changed, a run only reads and compares them. */
export class GroupSync {
  status: Pick<MirrorSyncStatus, 'groupsSyncedMs' | 'groupCount'> = { groupsSyncedMs: null, groupCount: 0 };
  /** The least time until the next run. */
  minIntervalMs = 0;
  readonly #session: SyncSession;
  readonly #sent = new Map<string, SentGroup>();
  #followed: ReadonlyMap<string, MirroredTopic> = new Map();
  #topicsVersion = -1;
  #nextResendMs = -Infinity;
  #nextExpiryMs = -Infinity;

  constructor(session: SyncSession) {
    this.#session = session;
  }

  async run(): Promise<MirrorProblem[]> {
    const session = this.#session;
    const { topics, context } = session;
    const startedMs = context.ports.clock.wallMs();
    const resendsAll = topics.version !== this.#topicsVersion || session.nowMs >= this.#nextResendMs;
    if (resendsAll) {
      this.#topicsVersion = topics.version;
      this.#followed = new Map(
        topics
          .readOnly()
          .filter(isFollowing)
          .map((topic) => [topic.topic, topic]),
      );
      this.#sent.clear();
    }
    const source =
      this.#followed.size === 0
        ? { groups: [], problems: [] }
        : await session.catalog.groups(context.settings.includesGroup);
    const groups = offsetsFor(source.groups, this.#followed);
    const changed = groups.filter((group) => {
      const sent = this.#sent.get(group.groupId);
      return sent?.isSettled !== true || !hasSameOffsets(sent, group);
    });
    const idleCount = changed.length === 0 ? offsetCount(source.groups) : 0;
    this.minIntervalMs = Math.min(idleCount * IDLE_INTERVAL_MS_PER_OFFSET, MAX_IDLE_INTERVAL_MS);
    const { failures, withheld, isWaiting } = await this.#send(changed);
    const problems = [...source.problems, ...failures];
    const isComplete = !problems.some(isBlocker);
    if (resendsAll) this.#scheduleResend(groups);
    if (resendsAll && isComplete && session.nowMs >= this.#nextExpiryMs) await this.#expire(withheld);
    const groupsSyncedMs = isComplete && !isWaiting ? startedMs : this.status.groupsSyncedMs;
    this.status = { groupsSyncedMs, groupCount: groups.length };
    const conflicts = groups.flatMap(({ groupId }) => this.#sent.get(groupId)?.conflicts ?? []);
    return [...problems, ...conflictProblems(conflicts)];
  }

  async #send(groups: readonly SourceGroup[]): Promise<Outcome> {
    const session = this.#session;
    const withheld = new Set<string>();
    if (groups.length === 0) return { failures: [], withheld, isWaiting: false };
    const names = new Set(groups.flatMap(({ offsets }) => offsets.map(({ topic }) => topic)));
    const topics = await this.#unchangedTopics([...names]);
    const progress = await session.progress(topics);
    // In any other state, the leader cannot rule out that the source has truncated its log.
    const isValidated = (report: MirrorProgress | undefined): report is MirrorProgress =>
      report?.state === 'mirroring' && report.hasCurrentHighWatermark;
    const copies = withEndOffsets(groups, (topic, partition) => {
      const report = progress.get(topic)?.[partition];
      if (isValidated(report)) return report.highWatermark;
      withheld.add(topic);
      return undefined;
    });
    const { conflicts, failures } = await deliverOffsets(session, topics, copies);
    const conflictsByGroup = Map.groupBy(conflicts, ({ groupId }) => groupId);
    let isWaiting = false;
    for (const group of groups) {
      const isRepeated = hasSameOffsets(this.#sent.get(group.groupId), group);
      let isSettled = failures.length === 0;
      for (const { topic, partition, offset } of group.offsets) {
        const report = progress.get(topic)?.[partition];
        if (!progress.has(topic) || report?.state === 'stopped') continue;
        isWaiting ||= !isValidated(report);
        // A group may have committed beyond the end of the source's log.
        isSettled &&=
          isValidated(report) && (offset <= report.highWatermark || (isRepeated && report.lagRecords === 0));
      }
      this.#sent.set(group.groupId, {
        ...group,
        isSettled,
        conflicts: conflictsByGroup.get(group.groupId) ?? [],
      });
    }
    return { failures, withheld, isWaiting };
  }

  /** The topics whose offsets still denote the same records on both sides. `TopicSync` reports the others. */
  async #unchangedTopics(names: readonly string[]): Promise<MirroredTopic[]> {
    const session = this.#session;
    const { matches, problems } = await session.identify(
      names.flatMap((name) => this.#followed.get(name) ?? []),
    );
    const failure = problems.find((problem) => problem.topic === null && isBlocker(problem));
    if (failure !== undefined) throw new SourceError(failure.message);
    return [...matches.keys()].filter(
      (topic) => session.topics.isCurrent(topic) && !session.topics.hasDiverged(topic),
    );
  }

  #scheduleResend(groups: readonly SourceGroup[]): void {
    let entries = offsetCount(groups);
    for (const topic of this.#followed.values()) entries += 1 + this.#session.topics.partitionCount(topic);
    this.#nextResendMs =
      this.#session.nowMs + Math.min(entries * RESEND_INTERVAL_MS_PER_ENTRY, MAX_RESEND_INTERVAL_MS);
  }

  /** Requires that all of the source's offsets have just been renewed, except for the withheld topics. */
  async #expire(withheld: ReadonlySet<string>): Promise<void> {
    const session = this.#session;
    const names = [...this.#followed.keys()].filter((name) => !withheld.has(name));
    if (names.length === 0) return;
    this.#nextExpiryMs = session.nowMs + session.context.config.get('offsets.retention.check.interval.ms');
    await clampOffsets(session, await this.#unchangedTopics(names));
  }
}

/** The groups' offsets for the given topics. */
export function offsetsFor(
  groups: readonly SourceGroup[],
  topics: { has(name: string): boolean },
): SourceGroup[] {
  return groups
    .map(({ groupId, offsets }) => ({ groupId, offsets: offsets.filter(({ topic }) => topics.has(topic)) }))
    .filter(({ offsets }) => offsets.length > 0);
}

function offsetCount(groups: readonly SourceGroup[]): number {
  return groups.reduce((sum, { offsets }) => sum + offsets.length, 0);
}

/** A different order counts as a change, which costs only a request. */
function hasSameOffsets(previous: SourceGroup | undefined, { offsets }: SourceGroup): boolean {
  return (
    previous?.offsets.length === offsets.length &&
    previous.offsets.every(({ topic, partition, offset, metadata }, i) => {
      const other = offsets[i];
      return (
        other?.offset === offset &&
        other.partition === partition &&
        other.topic === topic &&
        other.metadata === metadata
      );
    })
  );
}
