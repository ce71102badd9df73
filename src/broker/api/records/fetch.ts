/**
 * Fetch, versions 4–18: long polling, sessions (KIP-227), diverging epochs (v12), topic ids (v13) and leader
 * hints (v16).
 *
 * The handler does not copy records: the response refers to file ranges, which the network layer sends. A
 * fetch reads only the `ActivePartitions` of its session. A delayed fetch registers on the timer wheel and
 * watches all partitions. When woken, it checks only those that advanced to decide whether it can complete.
 *
 * A follower's fetch acknowledges everything below its fetch offsets. This is recorded once, when the request
 * arrives. While the replication quota is exceeded, throttled replicas outside the ISR receive no records and
 * their fetch is delayed (KIP-73).
 *
 * Consumers may fetch from followers (KIP-392, v11). If this is enabled, the leader redirects a consumer to a
 * suitable follower in its rack, and propagates high watermark changes to followers immediately.
 *
 * A partition whose remote records are being downloaded is treated as having none, and wakes the fetch later.
 */
import { appendItem } from '../../../base/append-item.ts';
import { assert } from '../../../base/assert.ts';
import { ErrorCode } from '../../../base/errors.ts';
import { Timer } from '../../../base/timer-wheel.ts';
import { ApiKey } from '../../../protocol/api-keys.ts';
import { FetchRequest, FetchResponse } from '../../../protocol/messages/fetch.ts';
import type { ReadIsolation } from '../../../replication/partition-read.ts';
import { type ApiHandler, api } from '../../../server/dispatch-table.ts';
import type { RequestContext } from '../../../server/request-context.ts';
import { LeaderHints } from '../../cluster/leader-hints.ts';
import type { DelayedOperation } from '../../replicas/wake-queue.ts';
import type { Services } from '../services.ts';
import type { FetchWaiter } from './active-partitions.ts';
import type { DelayedFetches } from './delayed-fetches.ts';
import { FetchBacklog } from './fetch-backlog.ts';
import type { FetchPartition } from './fetch-partition.ts';
import { DEFERRED_ERRORS, type Response, buildTopicResponses } from './fetch-response.ts';
import type { FetchPlan } from './fetch-session.ts';
import type { Fetcher } from './fetcher.ts';
import { canReplicate, PartitionFetcher } from './partition-fetcher.ts';
import { MAX_RANGES } from './range-limit.ts';

/** The first version in which consumers can be redirected to followers and fetch from them. */
const FIRST_VERSION_WITH_READ_REPLICAS = 11;
const FIRST_VERSION_WITH_TOPIC_IDS = 13;
const FIRST_VERSION_WITH_REPLICA_STATE = 15;
const FIRST_VERSION_WITH_LEADER_HINTS = 16;
const READ_COMMITTED = 1;
/**
 * Maximum rounds of background disk reads for a fetch that has no data yet. A partition is "cold" if its
 * offset lookup needs data that is not in memory.
 */
const MAX_COLD_READS = 8;
/**
 * Maximum partitions per round of background reads, which bounds the thread pool work that one client can
 * queue. The remaining partitions are read by the next fetch.
 */
const MAX_COLD_PARTITIONS = 64;
const NO_PARTITIONS: readonly FetchPartition[] = [];

type Context = RequestContext<Response>;

/** Creates the Fetch handler. Delayed fetches complete immediately once `stopWaiting` has been called. */
export function fetchApi(services: Services, delayedFetches: DelayedFetches): ApiHandler {
  return api({
    apiKey: ApiKey.FETCH,
    minVersion: 4,
    maxVersion: 18,
    request: FetchRequest,
    response: FetchResponse,
    handle(context, request) {
      const nowMs = context.receivedMs;
      const fetcher = fetcherOf(services, context, request);
      if (fetcher.privileged && !context.connection.isReplica) {
        context.connection.isReplica = true;
        context.connection.trafficAccount = undefined;
      }
      const plan = services.fetchSessions.begin(request, fetcher, nowMs);
      if (plan.errorCode !== ErrorCode.NONE) {
        services.counters.api(context.apiKey).errors++;
        context.respond({ errorCode: plan.errorCode, sessionId: 0, responses: [] });
        return;
      }
      new FetchCall(services, delayedFetches, context, request, plan).start(nowMs);
    },
  });
}

/** A Fetch request in progress. */
class FetchCall extends Timer implements FetchWaiter, DelayedOperation {
  readonly #services: Services;
  readonly #delayedFetches: DelayedFetches;
  readonly #context: Context;
  readonly #plan: FetchPlan;
  readonly #reader: PartitionFetcher;
  readonly #isReplica: boolean;
  /** -1 for consumers. */
  readonly #replicaId: number;
  /**
   * Whether a high watermark change completes this follower fetch, since consumers may be waiting on the
   * follower.
   */
  readonly #propagatesHighWatermark: boolean;
  readonly #maxWaitMs: number;
  /** Monotonic time at which the maximum wait ends. 0 until the fetch is first delayed. */
  #deadlineMs = 0;
  #minBytes: number;
  readonly #maxBytes: number;
  readonly #readCommitted: boolean;
  #isWaiting = false;
  /** The partitions that advanced since they were last checked. Null if there are none. */
  #advanced: FetchPartition[] | null = null;
  /** Total bytes available across the partitions as of their last read. */
  #availableBytes = 0;
  /** Whether the last full read found partitions that need a disk read. */
  #hasColdPartitions = false;
  /** `remote.fetch.max.wait.ms` if the last full read found partitions that wait for a download, or 0. */
  #remoteWaitMs = 0;
  /** Created when the reads first fall short of `minBytes` although there are records. */
  #backlog: FetchBacklog | null = null;
  /** The first partition whose records the last full read left out because of `MAX_RANGES`. */
  #firstSkipped: FetchPartition | null = null;
  wakePending = false;
  delayedIndex = -1;

  constructor(
    services: Services,
    delayedFetches: DelayedFetches,
    context: Context,
    request: FetchRequest,
    plan: FetchPlan,
  ) {
    super();
    const { fetcher } = plan.active;
    this.#services = services;
    this.#delayedFetches = delayedFetches;
    this.#context = context;
    this.#plan = plan;
    this.#reader = new PartitionFetcher(services, context, fetcher, context.apiVersion);
    this.#replicaId = fetcher.replicaId;
    this.#isReplica = fetcher.replicaId >= 0;
    this.#propagatesHighWatermark = this.#isReplica && services.replicaSelector !== null;
    this.#maxWaitMs = request.maxWaitMs;
    this.#maxBytes = Math.min(
      request.maxBytes,
      services.limits.fetchMaxBytes,
      services.quotas.maxFetchBytes(context),
    );
    this.#minBytes = Math.min(request.minBytes, this.#maxBytes);
    this.#readCommitted = request.isolationLevel === READ_COMMITTED;
  }

  /**
   * Reads the partitions, then responds or waits: first for background disk reads, then for new records.
   * After the first round of disk reads, available data is returned without waiting for partitions that are
   * still cold.
   * @param coldReads the number of rounds of background disk reads so far.
   */
  start(nowMs: number, coldReads = 0): void {
    if (coldReads === 0 && !this.#isReplica)
      this.#delayedFetches.lastResponses.onRequest(this.#context.connection, this.#plan);
    // Fall back to a blocking read if pages keep being evicted as fast as they are loaded.
    const mustRespond = this.#readAll(coldReads < MAX_COLD_READS);
    this.#reader.reportsPosition = false;
    if (this.#hasColdPartitions && (coldReads === 0 || (this.#availableBytes === 0 && !mustRespond))) {
      this.#releaseAll();
      this.#prefetch(() => this.start(this.#services.clock.monotonicMs(), coldReads + 1));
      return;
    }
    if (!mustRespond && (this.#maxWaitMs <= 0 || this.#minBytes <= 0) && this.#waitForRemote()) return;
    if (
      mustRespond ||
      this.#hasColdPartitions ||
      this.#maxWaitMs <= 0 ||
      this.#hasMinBytes(this.#plan.partitions) ||
      this.#delayedFetches.stopped
    ) {
      this.#respond();
      return;
    }
    this.#releaseAll();
    this.#wait(nowMs);
  }

  /**
   * As in Kafka, an empty fetch waits for remote records whatever its own limits, so that the client does not
   * spin. Returns false if it should respond instead, and then reports the failed downloads. Errors make
   * clients refresh their metadata, so a response with records never has these.
   */
  #waitForRemote(): boolean {
    if (this.#remoteWaitMs === 0 || this.#availableBytes > 0 || this.#delayedFetches.stopped) return false;
    const nowMs = this.#services.clock.monotonicMs();
    const deadlineMs = this.#context.receivedMs + this.#remoteWaitMs;
    if (nowMs < deadlineMs) {
      this.#minBytes = 1;
      this.#deadlineMs = deadlineMs;
      this.#wait(nowMs);
      return true;
    }
    for (const partition of this.#plan.partitions)
      if (partition.remote === 'failing') partition.fail(ErrorCode.KAFKA_STORAGE_ERROR);
    return false;
  }

  /** @param changed the partitions that have been read since the previous call */
  #hasMinBytes(changed: readonly FetchPartition[]): boolean {
    if (this.#availableBytes >= this.#minBytes) return true;
    // Any backlog is then throttled or withheld, and an empty response would make the client spin.
    if (this.#availableBytes === 0) return false;
    this.#backlog ??= new FetchBacklog(this.#plan.active.fetcher.isolation, this.#minBytes);
    return this.#backlog.update(changed);
  }

  /** Whether this is a full fetch that `MAX_RANGES` may cut short. */
  #isWideFullFetch(): boolean {
    return this.#plan.session === null && this.#plan.partitions.length > MAX_RANGES;
  }

  /** Loads the data that the offset lookups need on the thread pool, then calls `resume`. */
  #prefetch(resume: () => void): void {
    const cold = this.#plan.partitions
      .flatMap((partition) => partition.cold ?? [])
      .slice(0, MAX_COLD_PARTITIONS);
    this.#services.counters.coldLookups += cold.length;
    let pending = cold.length;
    for (const read of cold) {
      read.warm(() => {
        if (--pending > 0) return;
        if (this.#context.cancelled) this.#plan.abandon();
        else this.#context.guard(resume);
      });
    }
  }

  #wait(nowMs: number): void {
    assert(!this.#isWaiting, 'a fetch must not be delayed twice');
    if (this.#deadlineMs === 0) {
      this.#services.counters.fetchesDelayed++;
      this.#deadlineMs = nowMs + this.#maxWaitMs;
    }
    const { throttleMs } = this.#reader;
    const wakeupMs = throttleMs > 0 ? Math.min(this.#deadlineMs, nowMs + throttleMs) : this.#deadlineMs;
    this.#services.timerWheel.schedule(this, wakeupMs);
    this.#delayedFetches.add(this);
    this.#context.onCancelled = () => {
      this.#stopWaiting();
      this.#plan.abandon();
    };
    this.#isWaiting = true;
    const { active, session } = this.#plan;
    if (session !== null) active.markIdle(this.#reader);
    active.wait(this);
  }

  #stopWaiting(): void {
    const { active } = this.#plan;
    if (active.waiter === this) active.waiter = null;
    this.#isWaiting = false;
    this.#takeAdvanced();
    this.#services.timerWheel.cancel(this);
    this.#delayedFetches.delete(this);
  }

  onProgress(partition: FetchPartition): void {
    if (partition.hasAdvanced) return;
    partition.hasAdvanced = true;
    this.#advanced = appendItem(this.#advanced, partition);
    this.#services.wakeQueue.wake(this);
  }

  onInterrupted(): void {
    this.#takeAdvanced();
    this.#services.wakeQueue.wake(this);
  }

  #takeAdvanced(): readonly FetchPartition[] {
    const advanced = this.#advanced ?? NO_PARTITIONS;
    this.#advanced = null;
    for (const partition of advanced) partition.hasAdvanced = false;
    return advanced;
  }

  /** Checks the partitions that advanced and completes the fetch if it is now satisfied. */
  onWake(): void {
    // The fetch completed or was cancelled after it had been woken.
    if (!this.#isWaiting) return;
    if (this.#plan.active.waiter !== this) {
      this.#forceComplete();
      return;
    }
    try {
      const advanced = this.#takeAdvanced();
      if (this.#completeWithAnyRecords(advanced)) return;
      let mustRespond = false;
      for (const partition of advanced) {
        const previousBytes = partition.lengthBytes;
        if (this.#reader.read(partition, this.#maxBytes, true, false)) mustRespond = true;
        // DeleteRecords waits for followers to reach the new log start offset, so propagate it promptly.
        if (this.#isReplica && partition.logStartOffset !== partition.sentLogStartOffset) mustRespond = true;
        if (this.#canAdvanceHighWatermark(partition)) mustRespond = true;
        partition.releaseRange();
        this.#availableBytes += partition.lengthBytes - previousBytes;
      }
      if (mustRespond || this.#hasMinBytes(advanced)) this.#forceComplete();
    } catch (error) {
      this.#fail(error);
    }
  }

  /**
   * Handles the usual case, in which any record satisfies the fetch, without first measuring the new records.
   * Returns whether the fetch has completed.
   */
  #completeWithAnyRecords(advanced: readonly FetchPartition[]): boolean {
    const reader = this.#reader;
    if (this.#minBytes > 1 || reader.throttleMs > 0) return false;
    if (!advanced.some((partition) => reader.hasRecords(partition))) return false;
    this.#readAll(false);
    // The records may be throttled, withheld or compacted away.
    if (this.#availableBytes === 0) return false;
    this.#stopWaiting();
    this.#respond();
    return true;
  }

  /** Called when the maximum wait time or the replication throttle time has elapsed. */
  override onDeadline(): void {
    const nowMs = this.#services.clock.monotonicMs();
    if (this.#reader.throttleMs === 0 || nowMs >= this.#deadlineMs || this.#delayedFetches.stopped)
      return this.#forceComplete(true);
    // Only the throttle time has elapsed, so read again.
    this.#stopWaiting();
    try {
      return this.start(nowMs);
    } catch (error) {
      return this.#fail(error);
    }
  }

  /** Responds with the data available now. */
  #forceComplete(hasExpired = false): void {
    this.#stopWaiting();
    try {
      const mustRespond = this.#readAll(false);
      if (mustRespond || !hasExpired || !this.#waitForRemote()) this.#respond();
    } catch (error) {
      this.#fail(error);
    }
  }

  #fail(error: unknown): void {
    this.#stopWaiting();
    this.#releaseAll();
    this.#plan.abandon();
    this.#context.fail(error);
  }

  /**
   * Reads all active partitions within the size limits. Returns true if the fetch must complete now because
   * of an error outside `DEFERRED_ERRORS`, a diverging epoch, a redirect, a new high watermark for a
   * follower, a closed or superseded session, `MAX_RANGES`, or no partition to wait for. If `nonBlocking` is
   * false, reads may block on the disk until one of them returns records.
   */
  #readAll(nonBlocking: boolean): boolean {
    const plan = this.#plan;
    this.#hasColdPartitions = false;
    this.#remoteWaitMs = 0;
    this.#reader.throttleMs = 0;
    this.#availableBytes = 0;
    if (plan.isSuperseded) return true;
    let mustRespond = plan.active.isClosed;
    let waitableCount = plan.active.idleCount;
    let remainingBytes = this.#maxBytes;
    let rangeCount = 0;
    this.#firstSkipped = null;
    const partitions = this.#isWideFullFetch()
      ? this.#delayedFetches.skipped.readOrder(this.#context.connection, plan.partitions)
      : plan.partitions;
    for (const partition of partitions) {
      const isFirst = rangeCount === 0;
      const cannotWait = this.#reader.read(partition, remainingBytes, isFirst, nonBlocking || !isFirst);
      const { errorCode, lengthBytes } = partition;
      const isDeferredError = errorCode !== ErrorCode.NONE && DEFERRED_ERRORS.has(errorCode);
      if (cannotWait && !isDeferredError) mustRespond = true;
      // Without a session, the leader does not know which high watermark it last sent.
      if (plan.session !== null && this.#canAdvanceHighWatermark(partition)) mustRespond = true;
      // A deferred error that the client has already received does not trigger another immediate response.
      if (!isDeferredError || errorCode === partition.sentErrorCode) waitableCount++;
      if (partition.cold !== null) this.#hasColdPartitions = true;
      if (partition.remote !== null) this.#remoteWaitMs = partition.replica?.remoteReads?.maxWaitMs ?? 0;
      if (rangeCount === MAX_RANGES && this.#reader.hasRecords(partition)) this.#firstSkipped ??= partition;
      if (lengthBytes === 0) continue;
      this.#availableBytes += lengthBytes;
      remainingBytes = ++rangeCount < MAX_RANGES ? Math.max(0, remainingBytes - lengthBytes) : 0;
    }
    return mustRespond || waitableCount === 0 || this.#firstSkipped !== null;
  }

  /** Whether the follower could advance its high watermark, which cannot pass its own log end offset. */
  #canAdvanceHighWatermark({ highWatermark, sentHighWatermark, fetchOffset }: FetchPartition): boolean {
    return this.#propagatesHighWatermark && Math.min(highWatermark, fetchOffset) > sentHighWatermark;
  }

  #releaseAll(): void {
    for (const partition of this.#plan.partitions) partition.releaseRange();
  }

  #respond(): void {
    assert(!this.#isWaiting, 'a fetch must stop waiting before it responds');
    const { counters, quotas, fetchSessions, clock, metadataCache } = this.#services;
    const context = this.#context;
    const throttleMs = quotas.fetchThrottleMs(context, this.#availableBytes);
    context.throttleMs = throttleMs;
    // As in Kafka, a throttled client gets an empty response and fetches the same records again later.
    if (throttleMs > 0) {
      this.#recordThrottledTopics();
      this.#releaseAll();
      this.#plan.abandon();
      const sessionId = this.#plan.session?.id ?? 0;
      context.respond({ throttleTimeMs: throttleMs, errorCode: ErrorCode.NONE, sessionId, responses: [] });
      return;
    }
    if (this.#isWideFullFetch())
      this.#delayedFetches.skipped.onResponse(context.connection, this.#firstSkipped);
    // The time is needed only when a session is created.
    const finished = fetchSessions.finish(this.#plan, this.#plan.createSession ? clock.monotonicMs() : 0);
    const hints =
      context.apiVersion >= FIRST_VERSION_WITH_LEADER_HINTS
        ? new LeaderHints(metadataCache, context.connection.listener)
        : null;
    if (finished.errorCode !== ErrorCode.NONE) counters.api(context.apiKey).errors++;
    this.#recordMetrics(finished.partitions);
    const client = { apiVersion: context.apiVersion, readCommitted: this.#readCommitted, hints };
    const responses = buildTopicResponses(finished.partitions, client);
    if (this.#isReplica) counters.replicationBytesOut += this.#availableBytes;
    else {
      counters.recordBytesFetched += this.#availableBytes;
      this.#delayedFetches.lastResponses.onResponse(
        context.connection,
        this.#availableBytes > 0 ? finished.partitions : null,
      );
    }
    if (finished.errorCode === ErrorCode.NONE) this.#plan.active.markIdle(this.#reader);
    context.respond({
      throttleTimeMs: 0,
      errorCode: finished.errorCode,
      sessionId: finished.sessionId,
      responses,
      nodeEndpoints: hints?.nodes() ?? [],
    });
  }

  #recordThrottledTopics(): void {
    const { traffic } = this.#services;
    for (const { topic, lengthBytes } of this.#plan.partitions) {
      if (lengthBytes === 0) continue;
      traffic?.recordTopic(this.#context, topic, 0, 0);
      traffic?.recordTopicThrottle(this.#context, topic);
    }
  }

  /**
   * Records metrics and replication quota usage. Throttled replicas use up the quota even when in the ISR.
   */
  #recordMetrics(partitions: readonly FetchPartition[]): void {
    const { clock, counters, replicationQuota, traffic } = this.#services;
    for (const { topic, partition, errorCode, lengthBytes, replica, fetchOffset } of partitions) {
      replica?.topicTraffic.recordFetch(errorCode);
      // Polling thousands of idle topics must not fill the traffic table.
      if (lengthBytes > 0 || errorCode !== ErrorCode.NONE)
        traffic?.recordTopic(this.#context, topic, 0, lengthBytes);
      if (errorCode !== ErrorCode.NONE) traffic?.recordTopicError(this.#context, topic);
      if (errorCode !== ErrorCode.NONE) counters.api(this.#context.apiKey).errors++;
      else if (this.#isReplica && lengthBytes > 0) {
        replica?.onSentToFollower(this.#replicaId, fetchOffset, lengthBytes);
        if (replicationQuota.isThrottled(topic, partition))
          replicationQuota.record(lengthBytes, clock.monotonicMs());
      } else if (replica !== null) {
        replica.bytesOut += lengthBytes;
        replica.topicTraffic.bytesOut += lengthBytes;
      }
    }
  }
}

function fetcherOf(services: Services, context: Context, request: FetchRequest): Fetcher {
  const { apiVersion, connection } = context;
  const { acls, cluster } = services.metadataCache.image;
  const replicaId =
    apiVersion >= FIRST_VERSION_WITH_REPLICA_STATE ? request.replicaState.replicaId : request.replicaId;
  const isReplica = replicaId >= 0;
  const rack = isReplica || services.replicaSelector === null ? '' : request.rackId;
  return {
    connectionId: connection.id,
    principal: connection.principal,
    replicaId,
    brokerEpoch: request.replicaState.replicaEpoch,
    privileged: isReplica && canReplicate(services, context),
    usesTopicIds: apiVersion >= FIRST_VERSION_WITH_TOPIC_IDS,
    isolation: isolationOf(isReplica, request.isolationLevel === READ_COMMITTED),
    anyReplica: !isReplica && apiVersion >= FIRST_VERSION_WITH_READ_REPLICAS,
    rack,
    acls,
    brokers: rack === '' ? (cluster.broker(replicaId) ?? null) : cluster,
  };
}

function isolationOf(isReplica: boolean, readCommitted: boolean): ReadIsolation {
  if (isReplica) return 'log-end';
  return readCommitted ? 'last-stable' : 'high-watermark';
}
