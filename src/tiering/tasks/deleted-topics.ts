import { runSteps, type Steps } from '../../base/steps.ts';
import { MAX_LISTED_KEYS } from '../../io/object-store.ts';
import { completeStore } from '../../io/object-store-steps.ts';
import { partitionPrefix } from '../layout/object-keys.ts';
import { topicDeletedRecord } from '../metadata/metadata-records.ts';
import type { RemotePartition } from '../metadata/remote-partition.ts';
import {
  abortUploads,
  LATE_WRITE_MS,
  liveSegments,
  MAX_SEGMENTS_PER_ROUND,
  type RemoteDeleter,
} from './remote-deleter.ts';
import type { TieringContext } from './tiering-context.ts';
import { attempt, TieringError } from './tiering-error.ts';

/** After this time, another broker takes over a cleanup even if the first one is still running. */
const CLAIM_TIMEOUT_MS = 2 * LATE_WRITE_MS;

/**
 * Deletes the remote segments of deleted topics. A topic missing from the cluster metadata may just be
 * new, so only a broker that once knew it reports the deletion. That record is proof for the other brokers,
 * and makes its writer responsible for the cleanup.
 */
export class DeletedTopics {
  readonly #context: TieringContext;
  readonly #deleter: RemoteDeleter;
  readonly #isBrokerActive: (brokerId: number) => boolean;
  /** Infinity while a partition's cleanup is running. */
  readonly #dueMs = new WeakMap<RemotePartition, number>();

  constructor(
    context: TieringContext,
    deleter: RemoteDeleter,
    isBrokerActive: (brokerId: number) => boolean,
  ) {
    this.#context = context;
    this.#deleter = deleter;
    this.#isBrokerActive = isBrokerActive;
  }

  get remainingBytes(): number {
    let bytes = 0;
    for (const remote of this.#context.catalog.withoutTopic()) {
      if (remote.deletion?.brokerId !== this.#context.brokerId) continue;
      bytes += this.#deleter
        .backlog(remote)
        .reduce((sum, { segment }) => sum + segment.sizeBytes, remote.finishedBytes);
    }
    return bytes;
  }

  poll(): void {
    const { catalog, clock, config, failureLogger, hasRecentHeartbeat } = this.#context;
    if (!hasRecentHeartbeat()) return;
    for (const remote of catalog.withoutTopic()) {
      if ((this.#dueMs.get(remote) ?? 0) > clock.monotonicMs()) continue;
      this.#dueMs.set(remote, Infinity);
      runSteps(clock, attempt(this.#cleanUp(remote)), (error, failure) => {
        if (error !== null) throw error;
        this.#dueMs.set(remote, clock.monotonicMs() + config().get('remote.log.manager.task.interval.ms'));
        if (!(failure instanceof TieringError) || failure.kind === 'canceled') return;
        const fields = {
          topic: remote.topic,
          partition: remote.partition,
          task: 'topic-deletion',
          why: failure.message,
        };
        failureLogger.warn('Tiered storage task failed; retrying', {
          event: 'tiering.task_failed',
          ...fields,
        });
      });
    }
  }

  *#cleanUp(remote: RemotePartition): Steps<void> {
    const { catalog, metadataLog, brokerId, clock, pools } = this.#context;
    // Checked before anything else: a topic that is new now may be known, and in use, after the next wait.
    if (!remote.wasTopicKnown && remote.deletion === null) {
      if (remote.isEmpty) catalog.remove(remote);
      return;
    }
    // The claim must be kept, because a leader with stale metadata may still add segments.
    if (remote.isEmpty && this.#hasRecentClaim(remote)) return;
    yield* metadataLog.commit(remote, []);
    if (!remote.isEmpty && this.#isUnclaimed(remote))
      yield* metadataLog.commit(remote, [
        topicDeletedRecord(remote, { brokerId, eventTimestampMs: clock.wallMs() }),
      ]);
    const isResponsible = (): boolean =>
      remote.deletion?.brokerId === brokerId && catalog.get(remote) === remote;
    for (let hasMore = !remote.isEmpty; hasMore && isResponsible();) {
      // Comes before the last segments, whose records make a broker resume the cleanup after a crash.
      if (remote.finished.length + this.#deleter.backlog(remote).length <= MAX_SEGMENTS_PER_ROUND)
        yield* pools.expiration.run(this.#deletePrefix(remote));
      hasMore = yield* this.#deleter.delete(remote, liveSegments(remote));
    }
    if (remote.isEmpty && !this.#hasRecentClaim(remote) && catalog.get(remote) === remote)
      catalog.remove(remote);
  }

  #hasRecentClaim({ deletion }: RemotePartition): boolean {
    return deletion !== null && this.#context.clock.wallMs() - deletion.timestampMs <= CLAIM_TIMEOUT_MS;
  }

  #isUnclaimed(remote: RemotePartition): boolean {
    const ownerId = remote.deletion?.brokerId ?? -1;
    return (
      ownerId !== this.#context.brokerId && !(this.#isBrokerActive(ownerId) && this.#hasRecentClaim(remote))
    );
  }

  /** Also removes objects that have no metadata. The prefix contains the topic ID. */
  *#deletePrefix(remote: RemotePartition): Steps<void> {
    const { store, keyPrefix } = this.#context;
    const prefix = partitionPrefix(keyPrefix, remote);
    yield* abortUploads(store, prefix);
    for (let afterKey = ''; ;) {
      const keys = yield* completeStore<string[]>((done) => store.list(prefix, afterKey, done));
      for (const key of keys) yield* completeStore((done) => store.delete(key, done));
      if (keys.length < MAX_LISTED_KEYS) return;
      afterKey = keys.at(-1) as string;
    }
  }
}
