import { passesByWaiting, summarize } from '../../../mirroring/catalog/problems.ts';
import type { MirrorProblem, MirrorSyncStatus } from '../../../protocol/mirrors/mirror-status.ts';
import { Cutover } from './cutover.ts';
import { tombstoneWarnings } from './cutover-checks.ts';
import { GroupSync } from './group-sync.ts';
import type { MirroredTopic } from './mirrored-topics.ts';
import type { SyncSession } from './sync-session.ts';
import { TopicSync } from './topic-sync.ts';

/** Lets the leaders of new topics start before the first offsets are copied. */
const FIRST_GROUP_SYNC_DELAY_MS = 1000;

interface PeriodicTask {
  readonly minIntervalMs: number;
  run(): Promise<MirrorProblem[]>;
}

/** What a broker runs while it is responsible for a mirror. No task waits for another. */
export class SyncTasks {
  readonly #session: SyncSession;
  readonly #topics: TopicSync;
  readonly #groups: GroupSync;
  readonly #cutovers = new Set<Cutover>();
  readonly #problems = new Map<PeriodicTask, readonly MirrorProblem[]>();

  constructor(session: SyncSession) {
    this.#session = session;
    this.#topics = new TopicSync(session);
    this.#groups = new GroupSync(session);
    const { definition, settings } = session.context;
    if (definition.isPaused) return;
    void this.#repeat(this.#topics, 0);
    void this.#repeat(this.#groups, Math.min(FIRST_GROUP_SYNC_DELAY_MS, settings.syncIntervalMs));
  }

  get status(): MirrorSyncStatus {
    const problems = [
      ...Array.from(this.#cutovers, (cutover) => cutover.problems),
      this.#problems.get(this.#topics) ?? [],
      this.#problems.get(this.#groups) ?? [],
      tombstoneWarnings(this.#session, this.#session.topics.all()),
    ];
    const mirror = this.#session.context.definition.name;
    return { mirror, ...this.#topics.status, ...this.#groups.status, problems: summarize(problems.flat()) };
  }

  drive(topics: readonly MirroredTopic[]): void {
    const cutover = new Cutover(this.#session, topics);
    this.#cutovers.add(cutover);
    void cutover.run().then(() => this.#cutovers.delete(cutover));
  }

  close(): void {
    this.#session.close();
  }

  async #repeat(task: PeriodicTask, initialDelayMs: number): Promise<void> {
    const session = this.#session;
    await session.sleep(initialDelayMs);
    while (!session.isClosed) {
      // An outage must not hide the lasting problems, which matter for a failover.
      const lasting = this.#problems.get(task)?.filter((problem) => !passesByWaiting(problem)) ?? [];
      const problems = await task.run().catch((error: unknown) => [session.problemOf(error), ...lasting]);
      if (!session.isClosed) this.#report(task, summarize(problems));
      await session.sleep(Math.max(session.context.settings.syncIntervalMs, task.minIntervalMs));
    }
  }

  #report(task: PeriodicTask, problems: readonly MirrorProblem[]): void {
    const { logger, definition } = this.#session.context;
    const known = new Set(this.#problems.get(task)?.map(({ code, topic }) => `${code} ${topic}`));
    this.#problems.set(task, problems);
    for (const { code, topic, message } of problems) {
      if (known.has(`${code} ${topic}`)) continue;
      const fields = { mirror: definition.name, code, topic, problem: message };
      logger.warn('Mirror synchronization found a problem', { event: 'mirror.sync_problem', ...fields });
    }
  }
}
