import { backoffMsFor } from '../../../base/backoff.ts';
import { ErrorCode } from '../../../base/errors.ts';
import { blocker, isBlocker, type ProblemCode } from '../../../mirroring/catalog/problems.ts';
import { SourceError, type SourceGroup } from '../../../mirroring/source-catalog.ts';
import type { MirrorProblem } from '../../../protocol/mirrors/mirror-status.ts';
import { syncAcls } from './acl-sync.ts';
import { partitionCheck, stopProblems } from './cutover-checks.ts';
import { offsetsFor } from './group-sync.ts';
import { fenceOf, type MirroredTopic } from './mirrored-topics.ts';
import { clampOffsets, conflictProblems, deliverOffsets, withEndOffsets } from './offset-delivery.ts';
import {
  type EndOffsets,
  movedEndProblems,
  readEndOffsets,
  readSnapshot,
  uncommittedProblems,
} from './source-snapshot.ts';
import { asOperationalError, type SyncSession } from './sync-session.ts';
import { forTopics, TopicUpdater } from './topic-updater.ts';

const INITIAL_BACKOFF_MS = 25;
const MAX_BACKOFF_MS = 500;
/** After this time, a promotion is rolled back and a failover stops trying to store newer offsets. */
const RETRY_PERIOD_MS = 60_000;
const FAILOVER_SOURCE_TIMEOUT_MS = 3000;
const MAX_REASON_LENGTH = 500;
/** A promotion outlasts these for a while. A rebalancing classic group counts as active on every topic. */
const TRANSIENT: ReadonlySet<string> = new Set<ProblemCode>([
  'acls-not-copied',
  'destination-unavailable',
  'source-unavailable',
  'offsets-unreadable',
  'group-active-here',
]);

/**
 * Completes or rolls back the topics that began a cutover together. Every step is idempotent and fenced by
 * the topics' generations, so another broker can start over at any point.
 */
export class Cutover {
  /** What the cutover is waiting for. */
  problems: readonly MirrorProblem[] = [];
  readonly #session: SyncSession;
  readonly #deadlineMs: number;
  #topics: readonly MirroredTopic[];
  #failoverGroups: readonly SourceGroup[] | null = null;

  /** @param topics all promoting, or all failing over */
  constructor(session: SyncSession, topics: readonly MirroredTopic[]) {
    this.#session = session;
    this.#topics = topics;
    this.#deadlineMs = session.nowMs + RETRY_PERIOD_MS;
  }

  /** Never rejects. */
  async run(): Promise<void> {
    const session = this.#session;
    for (let retry = 0; ; retry++) {
      await session.sleep(backoffMsFor(retry, INITIAL_BACKOFF_MS, MAX_BACKOFF_MS));
      this.#topics = this.#topics.filter((topic) => session.topics.isCurrent(topic));
      if (session.isClosed || this.#topics.length === 0) return;
      this.problems = await this.#attempt().catch((error: unknown) => [session.problemOf(error)]);
      if (this.problems.length === 0) return;
    }
  }

  /** Returns no problems once the cutover has ended either way. */
  async #attempt(): Promise<MirrorProblem[]> {
    const session = this.#session;
    const { logger, definition } = session.context;
    const isPromotion = this.#topics[0]?.phase === 'promoting';
    const problems = await this.#prepare(isPromotion).catch((error: unknown) => [session.problemOf(error)]);
    const blockers = problems.filter(isBlocker);
    const cause =
      blockers.find(({ code }) => !TRANSIENT.has(code)) ??
      (session.nowMs < this.#deadlineMs ? undefined : blockers[0]);
    if (blockers.length > 0 && (!isPromotion || cause === undefined)) return blockers;
    const topics = this.#topics.map(fenceOf);
    const reason = cause?.message.slice(0, MAX_REASON_LENGTH);
    const { errorCode, message } = await session.submit(
      reason === undefined ? { type: 'complete-cutover', topics } : { type: 'roll-back', topics, reason },
    );
    if (errorCode !== ErrorCode.NONE)
      return [blocker('destination-unavailable', null, `Cannot end the cutover: ${message}`)];
    const fields = { mirror: definition.name, topics: topics.map(({ topic }) => topic).join(), reason };
    if (reason === undefined)
      logger.info('Mirror cutover completed', { event: 'mirror.cutover_completed', ...fields });
    else logger.warn('Mirror promotion rolled back', { event: 'mirror.promotion_rolled_back', ...fields });
    return [];
  }

  async #prepare(isPromotion: boolean): Promise<readonly MirrorProblem[]> {
    const { ends, problems: sealProblems } = this.#readSeals(isPromotion);
    if (sealProblems.length > 0) return sealProblems;
    const problems = await (isPromotion ? this.#finishPromotion(ends) : this.#finishFailover(ends));
    if (problems.some(isBlocker)) return problems;
    // A new leader may have sealed a partition at another offset meanwhile.
    const latest = this.#readSeals(isPromotion);
    if (latest.problems.length > 0 || movedEndProblems(ends, latest.ends).length === 0)
      return latest.problems;
    return [blocker('destination-unavailable', null, 'A partition changed its leader during the cutover.')];
  }

  #readSeals(isPromotion: boolean): { readonly ends: EndOffsets; readonly problems: MirrorProblem[] } {
    const session = this.#session;
    const ends = new Map<string, number[]>();
    const problems = isPromotion ? stopProblems(session, this.#topics) : [];
    for (const topic of this.#topics) {
      const seals = session.topics.seals(topic);
      const check = partitionCheck(session, topic);
      const isOpen = (partition: number): boolean =>
        isPromotion && (seals[partition]?.openTransactionCount ?? 0) > 0;
      problems.push(
        ...check('destination-unavailable', (i) => seals[i] === null, 'is waiting for its leaders here'),
        ...check('open-transactions', isOpen, 'has open transactions'),
      );
      ends.set(
        topic.topic,
        seals.map((seal) => seal?.endOffset ?? -1),
      );
    }
    return { ends, problems };
  }

  async #finishPromotion(ends: EndOffsets): Promise<readonly MirrorProblem[]> {
    const session = this.#session;
    const { matches, groups, problems } = await readSnapshot(session, this.#topics);
    if (problems.some(isBlocker)) return problems;
    const copies = withEndOffsets(groups, (topic, partition) => ends.get(topic)?.[partition]);
    const { conflicts, failures } = await deliverOffsets(session, this.#topics, copies);
    const updater = new TopicUpdater(session);
    return [
      ...failures,
      ...conflictProblems(conflicts, true),
      ...(await clampOffsets(session, this.#topics)),
      ...(await forTopics(session, [...matches], ([topic, source]) => updater.update(topic, source))),
      ...(await syncAcls(session)).problems,
      // Last, to leave a producer the least time to write unnoticed.
      ...movedEndProblems(ends, await readEndOffsets(session, matches.values())),
      ...(await uncommittedProblems(session, ends)),
    ];
  }

  async #finishFailover(ends: EndOffsets): Promise<readonly MirrorProblem[]> {
    const session = this.#session;
    this.#failoverGroups ??= await (session.isBucket ? this.#savedGroups() : this.#reachableGroups());
    const copies = withEndOffsets(this.#failoverGroups, (topic, partition) => ends.get(topic)?.[partition]);
    const { failures } = await deliverOffsets(session, this.#topics, copies);
    if (failures.length > 0 && (session.isBucket || session.nowMs < this.#deadlineMs)) return failures;
    return await clampOffsets(session, this.#topics);
  }

  async #reachableGroups(): Promise<SourceGroup[]> {
    const groups = await this.#session.within(
      FAILOVER_SOURCE_TIMEOUT_MS,
      this.#readGroups().catch(asOperationalError),
    );
    return Array.isArray(groups) ? groups : [];
  }

  /** A restore is incomplete without its offsets, so it waits for the bucket. */
  async #savedGroups(): Promise<SourceGroup[]> {
    if (this.#session.context.definition.settings['groups.exclude'] === '.*') return [];
    const groups = await this.#readGroups().catch(asOperationalError);
    if (Array.isArray(groups)) return groups;
    throw new SourceError(
      'The failover is waiting for the saved group offsets; set groups.exclude=.* to skip them. ' +
        groups.message,
    );
  }

  async #readGroups(): Promise<SourceGroup[]> {
    const session = this.#session;
    // A bucket's groups come from its latest listing.
    if (session.isBucket) await session.identify(this.#topics);
    const { groups } = await session.catalog.groups(session.context.settings.includesGroup);
    const { matches } = await session.identify(this.#topics);
    const unchanged = [...matches.keys()].filter((topic) => !session.topics.hasDiverged(topic));
    return offsetsFor(groups, new Set(unchanged.map(({ topic }) => topic)));
  }
}
