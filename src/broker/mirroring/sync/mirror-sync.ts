import type { ClusterImage } from '../../../metadata/cluster/cluster-image.ts';
import type {
  CutoverRequest,
  CutoverResult,
  MirrorSyncStatus,
} from '../../../protocol/mirrors/mirror-status.ts';
import type { MirrorContext } from '../mirror-context.ts';
import type { MirrorPeers } from '../requests/mirror-peers.ts';
import { beginCutover } from './begin-cutover.ts';
import { type MirroredTopic, MirroredTopics } from './mirrored-topics.ts';
import { SyncSession } from './sync-session.ts';
import { SyncTasks } from './sync-tasks.ts';

/**
 * Copies everything of a mirror but its records, and runs its cutovers. One broker is responsible. Another
 * with stale metadata may believe that it is too, so the controller and the coordinators fence all writes.
 */
export class MirrorSync {
  readonly #context: MirrorContext;
  readonly #peers: MirrorPeers;
  readonly #topics: MirroredTopics;
  readonly #requests = new Set<SyncSession>();
  /**
   * The topics in a cutover, grouped by the image that first showed them. A group may combine several
   * commands, as after a restart, but splits only one that is too large for a single metadata batch.
   */
  #cutovers: (readonly MirroredTopic[])[] = [];
  #tasks: SyncTasks | null = null;
  #isClosed = false;

  constructor(context: MirrorContext, peers: MirrorPeers) {
    this.#context = context;
    this.#peers = peers;
    this.#topics = new MirroredTopics(context.metadataCache, context.definition.name);
  }

  /** Null unless this broker is responsible. */
  get status(): MirrorSyncStatus | null {
    return this.#tasks?.status ?? null;
  }

  onMetadata(): void {
    if (this.#isClosed) return;
    const { metadataCache, definition, brokerId } = this.#context;
    let undriven = this.#trackCutovers(this.#topics.update());
    if (responsibleBroker(metadataCache.image.cluster, definition.salt) !== brokerId) {
      this.#tasks?.close();
      this.#tasks = null;
    } else if (this.#tasks === null) {
      this.#tasks = new SyncTasks(new SyncSession(this.#context, this.#peers, this.#topics));
      undriven = this.#cutovers;
    }
    for (const topics of undriven) this.#tasks?.drive(topics);
  }

  /** Works on any broker. */
  async cutOver(request: CutoverRequest): Promise<CutoverResult> {
    const session = new SyncSession(this.#context, this.#peers, this.#topics);
    if (this.#isClosed) session.close();
    this.#requests.add(session);
    try {
      return await beginCutover(session, request);
    } finally {
      this.#requests.delete(session);
      session.close();
    }
  }

  close(): void {
    this.#isClosed = true;
    this.#tasks?.close();
    this.#tasks = null;
    for (const session of this.#requests) session.close();
  }

  /** Returns the cutovers that have just begun. */
  #trackCutovers(changed: readonly MirroredTopic[]): (readonly MirroredTopic[])[] {
    if (changed.length === 0) return [];
    const running = this.#cutovers
      .map((topics) => topics.filter((topic) => this.#topics.isCurrent(topic)))
      .filter((topics) => topics.length > 0);
    const known = new Set(running.flat().map(({ topic }) => topic));
    const added = changed.filter(
      ({ topic, phase }) => (phase === 'promoting' || phase === 'failing-over') && !known.has(topic),
    );
    const begun = [...Map.groupBy(added, ({ phase }) => phase).values()];
    this.#cutovers = [...running, ...begun];
    return begun;
  }
}

/** The salt spreads mirrors over the brokers. Fencing another broker does not move the responsibility. */
function responsibleBroker(cluster: ClusterImage, salt: number): number | undefined {
  const ids = [...cluster.brokers.keys()].sort((a, b) => a - b);
  return [...ids.slice(salt % ids.length), ...ids].find((id) => cluster.broker(id)?.fenced === false);
}
