import { ErrorCode } from '../../../base/errors.ts';
import { Timer } from '../../../base/timer-wheel.ts';
import type { Uuid } from '../../../base/uuid.ts';
import type { RequestContext } from '../../../server/request-context.ts';
import { LeaderHints } from '../../cluster/leader-hints.ts';
import type { LeaderHint, ReachableNode } from '../../cluster/metadata-cache.ts';
import type {
  Delivery,
  HostedSharePartition,
  ShareError,
  WriteWaiter,
} from '../../share/hosted-share-partition.ts';
import { partitionKey } from '../../../base/partition-key.ts';
import type { Services } from '../services.ts';

/** What a ShareFetch or ShareAcknowledge request has found for one partition. */
export interface PartitionResult {
  readonly topicId: Uuid;
  readonly partition: number;
  fetchError: ShareError | null;
  acknowledgeError: ShareError | null;
  /** The state of the request's latest write for this partition. */
  write: 'none' | 'pending' | 'written' | 'failed';
  delivery: Delivery | null;
}

/** A fencing write stores no acknowledgement of the request, and only permits a delivery. */
type WritePurpose = 'acknowledgement' | 'fencing';

/** How long a response waits for writes. Covers a coordinator failover, and is below the clients' timeout. */
export const MAX_WRITE_WAIT_MS = 15_000;
/** The write is still being retried, so it may yet succeed. */
export const WRITE_TIMED_OUT: ShareError = {
  errorCode: ErrorCode.COORDINATOR_NOT_AVAILABLE,
  errorMessage: 'The share coordinator did not respond in time.',
};
const NO_LEADER_HINT: LeaderHint = { leaderId: 0, leaderEpoch: 0 };

/**
 * Collects the results of a request, and holds its response back until the writes it depends on are complete.
 */
export class ShareResponse extends Timer {
  readonly #services: Services;
  readonly #results = new Map<string, PartitionResult>();
  readonly #writes = new Map<WriteWaiter, { hosted: HostedSharePartition; purpose: WritePurpose }>();
  #onSettled: (() => void) | null = null;

  constructor(services: Services) {
    super();
    this.#services = services;
  }

  resultFor(topicId: Uuid, partition: number): PartitionResult {
    const key = partitionKey(topicId, partition);
    let result = this.#results.get(key);
    if (result === undefined) {
      result = {
        topicId,
        partition,
        fetchError: null,
        acknowledgeError: null,
        write: 'none',
        delivery: null,
      };
      this.#results.set(key, result);
    }
    return result;
  }

  awaitWrite(
    hosted: HostedSharePartition,
    writeId: number,
    result: PartitionResult,
    purpose: WritePurpose,
  ): void {
    const waiter: WriteWaiter = {
      writeId,
      onWritten: (error) => {
        this.#writes.delete(waiter);
        result.write = error === null ? 'written' : 'failed';
        if (purpose === 'acknowledgement') result.acknowledgeError = error;
        if (this.#writes.size === 0) this.#settle();
      },
    };
    result.write = 'pending';
    this.#writes.set(waiter, { hosted, purpose });
    hosted.writeWaiters.add(waiter);
  }

  /** Calls `done` when all writes have completed, failed or timed out. */
  whenWritten(timeoutMs: number, done: () => void): void {
    if (this.#writes.size === 0) return done();
    const { timerWheel, clock } = this.#services;
    this.#onSettled = done;
    return timerWheel.schedule(this, clock.monotonicMs() + timeoutMs);
  }

  /** Stops waiting for the writes. */
  override onDeadline(): void {
    this.abandon('fencing');
    this.abandon('acknowledgement');
  }

  abandon(abandoned: WritePurpose): void {
    for (const [waiter, { hosted, purpose }] of this.#writes) {
      if (purpose !== abandoned) continue;
      hosted.writeWaiters.delete(waiter);
      waiter.onWritten(WRITE_TIMED_OUT);
    }
  }

  #settle(): void {
    const done = this.#onSettled;
    this.#onSettled = null;
    this.#services.timerWheel.cancel(this);
    done?.();
  }

  #recordTraffic(context: RequestContext, result: PartitionResult): void {
    const { traffic, metadataCache } = this.#services;
    if (traffic === undefined) return;
    const name = metadataCache.image.topics.byId(result.topicId)?.name ?? '';
    traffic.recordTopic(context, name, 0, result.delivery?.range.lengthBytes ?? 0);
    if (result.fetchError !== null || result.acknowledgeError !== null)
      traffic.recordTopicError(context, name);
    if (context.throttleMs > 0) traffic.recordTopicThrottle(context, name);
  }

  /** Groups the results by topic, with the current leader of each partition that has moved (KIP-951). */
  build<P>(
    context: RequestContext,
    toPartition: (result: PartitionResult, currentLeader: LeaderHint) => P,
  ): { responses: { topicId: Uuid; partitions: P[] }[]; nodeEndpoints: readonly ReachableNode[] } {
    const { metadataCache, counters } = this.#services;
    const hints = new LeaderHints(metadataCache, context.connection.listener);
    const toEntry = (result: PartitionResult): P => {
      const { topicId, partition, fetchError, acknowledgeError } = result;
      this.#recordTraffic(context, result);
      if (fetchError === null && acknowledgeError === null) return toPartition(result, NO_LEADER_HINT);
      counters.api(context.apiKey).errors++;
      const hasMoved = [fetchError, acknowledgeError].some(
        (error) => error?.errorCode === ErrorCode.NOT_LEADER_OR_FOLLOWER,
      );
      const name = metadataCache.image.topics.byId(topicId)?.name ?? '';
      return toPartition(result, hasMoved ? hints.hintFor(name, partition) : NO_LEADER_HINT);
    };
    const responses = [...Map.groupBy(this.#results.values(), ({ topicId }) => topicId)].map(
      ([topicId, results]) => ({ topicId, partitions: results.map(toEntry) }),
    );
    return { responses, nodeEndpoints: hints.nodes() };
  }
}
