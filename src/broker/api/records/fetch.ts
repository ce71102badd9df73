/**
 * Fetch, versions 4–18: long polling, sessions (KIP-227), diverging epochs (v12), topic ids (v13) and leader
 * hints (v16).
 *
 * The handler does not copy records: the response refers to file ranges, which the network layer sends. A
 * delayed fetch registers on the timer wheel and in the progress list of each partition. When woken, it
 * rereads only the partitions that advanced to decide whether it can complete.
 *
 * A follower's fetch acknowledges everything below its fetch offsets. This is recorded once, when the request
 * arrives. While the replication quota is exceeded, throttled replicas outside the ISR receive no records and
 * their fetch is delayed (KIP-73).
 *
 * Consumers may fetch from followers (KIP-392, v11). If this is enabled, the leader redirects a consumer to a
 * suitable follower in its rack, and propagates high watermark changes to followers immediately.
 */
import { ErrorCode } from '../../../base/errors.ts';
import { Timer } from '../../../base/timer-wheel.ts';
import { ZERO_UUID } from '../../../base/uuid.ts';
import { ApiKey } from '../../../protocol/api-keys.ts';
import { FetchRequest, FetchResponse } from '../../../protocol/messages/fetch.ts';
import type { FollowerFetch } from '../../../replication/leader-state.ts';
import type { PartitionReadOptions, ReadIsolation } from '../../../replication/partition-read.ts';
import type { Partition } from '../../../replication/partition.ts';
import { ProgressLink, type ProgressWatcher } from '../../../replication/progress-watcher.ts';
import { type ApiHandler, api } from '../../../server/dispatch-table.ts';
import type { FetchPartition, FetchPlan } from './fetch-session.ts';
import { AclOperation, CLUSTER_RESOURCE, ResourceType } from '../../../security/authorizer.ts';
import { DEFERRED_ERRORS, NO_TRANSACTIONS, type Response, buildTopicResponses } from './fetch-response.ts';
import type { DelayedFetches } from './delayed-fetches.ts';
import { LeaderHints } from '../../cluster/leader-hints.ts';
import type { RequestContext } from '../../../server/request-context.ts';
import type { ConsumerLocation } from './read-replica-selector.ts';
import type { Services } from '../services.ts';
import type { DelayedOperation } from '../../replicas/wake-queue.ts';

/** The first version in which consumers can be redirected to followers and fetch from them. */
const FIRST_VERSION_WITH_READ_REPLICAS = 11;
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
/**
 * Maximum partitions with records in one response, since each holds a file open until it is sent. The
 * remaining partitions are read by the next fetch.
 */
const MAX_RANGES = 512;
const NO_PROGRESS_LINKS: ProgressLink[] = [];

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
      const privileged = replicaIdOf(request, context.apiVersion) >= 0 && canReplicate(services, context);
      const plan = services.fetchSessions.begin(request, context.apiVersion, privileged, nowMs);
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
class FetchCall extends Timer implements ProgressWatcher, DelayedOperation {
  readonly #services: Services;
  readonly #delayedFetches: DelayedFetches;
  readonly #context: Context;
  readonly #plan: FetchPlan;
  readonly #isReplica: boolean;
  /** -1 for consumers. */
  readonly #replicaId: number;
  /** The follower's fetch state. Cleared after the first read so that it is recorded only once. */
  #follower: { -readonly [K in keyof FollowerFetch]: FollowerFetch[K] } | null = null;
  /** Set only for a consumer that sent a rack id, if fetching from followers is enabled. */
  readonly #consumerLocation: ConsumerLocation | null;
  /**
   * Whether a high watermark change completes this follower fetch, since consumers may be waiting on the
   * follower.
   */
  readonly #propagatesHighWatermark: boolean;
  readonly #maxWaitMs: number;
  /** Monotonic time at which the maximum wait ends. 0 until the fetch is first delayed. */
  #deadlineMs = 0;
  /** Replication throttle time determined by the last read, or 0 if no partition was throttled. */
  #replicationThrottleMs = 0;
  readonly #minBytes: number;
  readonly #maxBytes: number;
  readonly #readCommitted: boolean;
  readonly #options: { -readonly [K in keyof PartitionReadOptions]: PartitionReadOptions[K] };
  #progressLinks: ProgressLink[] = NO_PROGRESS_LINKS;
  /** Positions in the plan of the partitions that advanced since the last read. Null until one does. */
  #advanced: Set<number> | null = null;
  /** Total bytes available across the partitions as of their last read. */
  #availableBytes = 0;
  /** Whether the last full read found partitions that need a disk read. */
  #hasColdPartitions = false;
  wakePending = false;

  constructor(
    services: Services,
    delayedFetches: DelayedFetches,
    context: Context,
    request: FetchRequest,
    plan: FetchPlan,
  ) {
    super();
    this.#services = services;
    this.#delayedFetches = delayedFetches;
    this.#context = context;
    this.#plan = plan;
    const replicaId = replicaIdOf(request, context.apiVersion);
    this.#replicaId = replicaId;
    this.#isReplica = replicaId >= 0;
    const brokerEpoch = request.replicaState.replicaEpoch;
    if (this.#isReplica) {
      this.#follower = { replicaId, brokerEpoch, fetchOffset: 0, logStartOffset: 0 };
      if (canReplicate(services, context)) context.connection.isReplica = true;
    }
    const { replicaSelector } = services;
    this.#propagatesHighWatermark = this.#isReplica && replicaSelector !== null;
    this.#consumerLocation =
      this.#isReplica || replicaSelector === null || request.rackId === ''
        ? null
        : { rack: request.rackId, listener: context.connection.listener };
    this.#maxWaitMs = request.maxWaitMs;
    this.#maxBytes = Math.min(
      request.maxBytes,
      services.limits.fetchMaxBytes,
      services.quotas.maxFetchBytes(context),
    );
    this.#minBytes = Math.min(request.minBytes, this.#maxBytes);
    this.#readCommitted = request.isolationLevel === READ_COMMITTED;
    this.#options = {
      maxBytes: 0,
      minOneBatch: true,
      isolation: isolationOf(this.#isReplica, this.#readCommitted),
      currentLeaderEpoch: -1,
      lastFetchedEpoch: -1,
      nonBlocking: true,
      anyReplica: !this.#isReplica && context.apiVersion >= FIRST_VERSION_WITH_READ_REPLICAS,
    };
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
    this.#follower = null;
    if (this.#hasColdPartitions && (coldReads === 0 || (this.#availableBytes === 0 && !mustRespond))) {
      this.#releaseAll();
      this.#prefetch(() => this.start(this.#services.clock.monotonicMs(), coldReads + 1));
      return;
    }
    if (
      mustRespond ||
      this.#hasColdPartitions ||
      this.#maxWaitMs <= 0 ||
      this.#availableBytes >= this.#minBytes ||
      this.#delayedFetches.stopped
    ) {
      this.#respond();
      return;
    }
    this.#releaseAll();
    this.#wait(nowMs);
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
        if (--pending > 0 || this.#context.cancelled) return;
        this.#context.guard(resume);
      });
    }
  }

  #wait(nowMs: number): void {
    if (this.#deadlineMs === 0) {
      this.#services.counters.fetchesDelayed++;
      this.#deadlineMs = nowMs + this.#maxWaitMs;
    }
    const wakeupMs =
      this.#replicationThrottleMs > 0
        ? Math.min(this.#deadlineMs, nowMs + this.#replicationThrottleMs)
        : this.#deadlineMs;
    this.#services.timerWheel.schedule(this, wakeupMs);
    this.#delayedFetches.add(this);
    this.#context.onCancelled = () => this.#stopWaiting();
    const { partitions } = this.#plan;
    this.#progressLinks = [];
    for (let i = 0; i < partitions.length; i++) {
      const { replica } = partitions[i] as FetchPartition;
      if (replica === null) continue;
      const link = new ProgressLink(this, i);
      this.#progressLinks.push(link);
      replica.watch(link);
    }
  }

  #stopWaiting(): void {
    for (const link of this.#progressLinks) link.unlink();
    this.#progressLinks = NO_PROGRESS_LINKS;
    this.#advanced = null;
    this.#services.timerWheel.cancel(this);
    this.#delayedFetches.delete(this);
  }

  onProgress(link: ProgressLink): void {
    this.#advanced ??= new Set();
    this.#advanced.add(link.index);
    this.#services.wakeQueue.wake(this);
  }

  /** Rereads the partitions that advanced and completes the fetch if it is now satisfied. */
  onWake(): void {
    // The fetch completed or was cancelled after it had been woken.
    if (this.#progressLinks.length === 0) return;
    try {
      let mustRespond = false;
      this.#options.minOneBatch = true;
      for (const index of this.#advanced ?? []) {
        const partition = this.#plan.partitions[index] as FetchPartition;
        const previousBytes = partition.lengthBytes;
        if (this.#read(partition, this.#maxBytes)) mustRespond = true;
        // DeleteRecords waits for followers to reach the new log start offset, so propagate it promptly.
        if (this.#isReplica && partition.logStartOffset !== partition.sentLogStartOffset) mustRespond = true;
        if (this.#canAdvanceHighWatermark(partition)) mustRespond = true;
        partition.releaseRange();
        this.#availableBytes += partition.lengthBytes - previousBytes;
      }
      this.#advanced?.clear();
      if (mustRespond || this.#availableBytes >= this.#minBytes) this.#forceComplete();
    } catch (error) {
      this.#fail(error);
    }
  }

  /** Called when the maximum wait time or the replication throttle time has elapsed. */
  override onDeadline(): void {
    const nowMs = this.#services.clock.monotonicMs();
    if (this.#replicationThrottleMs === 0 || nowMs >= this.#deadlineMs || this.#delayedFetches.stopped)
      return this.#forceComplete();
    // Only the throttle time has elapsed, so read again.
    this.#stopWaiting();
    try {
      return this.start(nowMs);
    } catch (error) {
      return this.#fail(error);
    }
  }

  /** Responds with the data available now. */
  #forceComplete(): void {
    this.#stopWaiting();
    try {
      this.#readAll(false);
      this.#respond();
    } catch (error) {
      this.#fail(error);
    }
  }

  #fail(error: unknown): void {
    this.#stopWaiting();
    this.#releaseAll();
    this.#context.fail(error);
  }

  /**
   * Reads all partitions within the size limits. Returns true if the fetch must complete now because of an
   * error outside `DEFERRED_ERRORS`, a diverging epoch, a redirect, a new high watermark for a follower, or
   * no partition to wait for. If `nonBlocking` is false, reads may block on the disk until one of them
   * returns records.
   */
  #readAll(nonBlocking: boolean): boolean {
    let mustRespond = false;
    let waitableCount = 0;
    let remainingBytes = this.#maxBytes;
    let rangeCount = 0;
    this.#hasColdPartitions = false;
    this.#replicationThrottleMs = 0;
    this.#availableBytes = 0;
    this.#options.minOneBatch = true;
    for (const partition of this.#plan.partitions) {
      this.#options.nonBlocking = nonBlocking || this.#availableBytes > 0;
      const cannotWait = this.#read(partition, remainingBytes);
      const isDeferredError = DEFERRED_ERRORS.has(partition.errorCode);
      if (cannotWait && !isDeferredError) mustRespond = true;
      // Without a session, the leader does not know which high watermark it last sent.
      if (this.#plan.session !== null && this.#canAdvanceHighWatermark(partition)) mustRespond = true;
      // A deferred error that the client has already received does not trigger another immediate response.
      if (!isDeferredError || partition.errorCode === partition.sentErrorCode) waitableCount++;
      if (partition.cold !== null) this.#hasColdPartitions = true;
      if (partition.lengthBytes === 0) continue;
      this.#options.minOneBatch = false;
      this.#availableBytes += partition.lengthBytes;
      remainingBytes = ++rangeCount < MAX_RANGES ? Math.max(0, remainingBytes - partition.lengthBytes) : 0;
    }
    this.#options.nonBlocking = false;
    return mustRespond || waitableCount === 0;
  }

  /**
   * Reads one partition and stores the result in it. Returns true on an error, a diverging epoch or a
   * redirect.
   */
  #read(partition: FetchPartition, remainingBytes: number): boolean {
    const errorCode = this.#resolve(partition);
    if (errorCode !== ErrorCode.NONE || partition.replica === null) {
      failPartition(partition, errorCode);
      return true;
    }
    const options = this.#options;
    const follower = this.#follower;
    if (follower !== null) {
      follower.fetchOffset = partition.fetchOffset;
      follower.logStartOffset = partition.followerStartOffset;
    }
    options.follower = follower;
    const { minOneBatch } = options;
    const isThrottled = this.#isReplica && this.#shouldThrottle(partition.replica);
    options.maxBytes = isThrottled ? 0 : Math.min(partition.maxBytes, remainingBytes);
    options.minOneBatch = minOneBatch && !isThrottled;
    options.currentLeaderEpoch = partition.currentLeaderEpoch;
    options.lastFetchedEpoch = partition.lastFetchedEpoch;
    partition.preferredReplica = -1;
    if (
      this.#consumerLocation !== null &&
      this.#redirectToFollower(partition, partition.replica, this.#consumerLocation)
    )
      return true;
    partition.replica.read(partition.fetchOffset, options, partition);
    options.minOneBatch = minOneBatch;
    if (this.#readCommitted) this.#findAborted(partition, options.nonBlocking);
    return partition.errorCode !== ErrorCode.NONE || partition.divergingEpoch !== null;
  }

  /** Whether the follower could advance its high watermark, which cannot pass its own log end offset. */
  #canAdvanceHighWatermark({ highWatermark, sentHighWatermark, fetchOffset }: FetchPartition): boolean {
    return this.#propagatesHighWatermark && Math.min(highWatermark, fetchOffset) > sentHighWatermark;
  }

  /**
   * Redirects the consumer to a follower in its rack. Returns false if the consumer should read from this
   * broker, and true if the partition now has a redirect, an error or a diverging epoch.
   */
  #redirectToFollower(partition: FetchPartition, replica: Partition, location: ConsumerLocation): boolean {
    const replicaId = this.#services.replicaSelector?.select(replica, partition.fetchOffset, location) ?? -1;
    if (replicaId < 0) return false;
    // A zero-byte read validates the request and fills in the partition's offsets.
    replica.read(partition.fetchOffset, { ...this.#options, maxBytes: 0, minOneBatch: false }, partition);
    if (partition.errorCode !== ErrorCode.NONE || partition.divergingEpoch !== null) return true;
    partition.preferredReplica = replicaId;
    partition.aborted = NO_TRANSACTIONS;
    return true;
  }

  /**
   * Whether the replica is subject to the replication quota, is outside the ISR, and the quota is exceeded.
   */
  #shouldThrottle(replica: Partition): boolean {
    const { clock, replicationQuota } = this.#services;
    if (!replicationQuota.isThrottled(replica.topic, replica.partition) || replica.isInSync(this.#replicaId))
      return false;
    const waitMs = replicationQuota.waitMs(clock.monotonicMs());
    if (waitMs > 0) this.#replicationThrottleMs = waitMs;
    return waitMs > 0;
  }

  /** Looks up the local replica if it is not cached, and authorizes the read. */
  #resolve(partition: FetchPartition): ErrorCode {
    const { partitions, metadataCache, authorizer } = this.#services;
    if (this.#isReplica && !canReplicate(this.#services, this.#context))
      return ErrorCode.TOPIC_AUTHORIZATION_FAILED;
    if (partition.replica?.stopped) partition.replica = null;
    if (partition.replica === null) {
      if (this.#plan.usesTopicIds) {
        const topic =
          partition.topicId === ZERO_UUID ? undefined : metadataCache.image.topics.byId(partition.topicId);
        if (topic === undefined) return ErrorCode.UNKNOWN_TOPIC_ID;
        partition.topic = topic.name;
        partition.replica = partitions.findById(partition.topicId, partition.partition);
      } else {
        partition.replica = partitions.find(partition.topic, partition.partition);
      }
    }
    const canRead =
      this.#isReplica ||
      authorizer.authorize(this.#context, AclOperation.READ, ResourceType.TOPIC, partition.topic);
    if (!canRead) return ErrorCode.TOPIC_AUTHORIZATION_FAILED;
    if (partition.replica === null)
      return partitions.missingPartitionError(partition.topic, partition.partition);
    return ErrorCode.NONE;
  }

  #releaseAll(): void {
    for (const partition of this.#plan.partitions) partition.releaseRange();
  }

  #respond(): void {
    const { counters, quotas, fetchSessions, clock, metadataCache } = this.#services;
    const context = this.#context;
    const throttleMs = quotas.fetchThrottleMs(context, this.#availableBytes);
    context.throttleMs = throttleMs;
    // As in Kafka, a throttled client gets an empty response and fetches the same records again later.
    if (throttleMs > 0) {
      this.#releaseAll();
      const sessionId = this.#plan.session?.id ?? 0;
      context.respond({ throttleTimeMs: throttleMs, errorCode: ErrorCode.NONE, sessionId, responses: [] });
      return;
    }
    // The time is needed only when a session is created.
    const finished = fetchSessions.finish(this.#plan, this.#plan.createSession ? clock.monotonicMs() : 0);
    const hints =
      context.apiVersion >= FIRST_VERSION_WITH_LEADER_HINTS
        ? new LeaderHints(metadataCache, context.connection.listener)
        : null;
    if (finished.errorCode !== ErrorCode.NONE) {
      this.#releaseAll();
      counters.api(context.apiKey).errors++;
    }
    this.#recordMetrics(finished.partitions);
    const client = { apiVersion: context.apiVersion, readCommitted: this.#readCommitted, hints };
    const responses = buildTopicResponses(finished.partitions, client);
    if (this.#isReplica) counters.replicationBytesOut += this.#availableBytes;
    else {
      counters.recordBytesFetched += this.#availableBytes;
      this.#delayedFetches.lastResponses.onResponse(
        context.connection,
        this.#availableBytes > 0 ? this.#plan.partitions : null,
      );
    }
    context.respond({
      throttleTimeMs: 0,
      errorCode: finished.errorCode,
      sessionId: finished.sessionId,
      responses,
      nodeEndpoints: hints?.nodes() ?? [],
    });
  }

  /**
   * Records error metrics and replication quota usage. Throttled replicas use up the quota even when in the
   * ISR.
   */
  #recordMetrics(partitions: readonly FetchPartition[]): void {
    const { clock, counters, replicationQuota } = this.#services;
    for (const { topic, partition, errorCode, lengthBytes, replica, fetchOffset } of partitions) {
      if (errorCode !== ErrorCode.NONE) counters.api(this.#context.apiKey).errors++;
      else if (this.#isReplica && lengthBytes > 0) {
        replica?.onSentToFollower(this.#replicaId, fetchOffset, lengthBytes);
        if (replicationQuota.isThrottled(topic, partition))
          replicationQuota.record(lengthBytes, clock.monotonicMs());
      }
    }
  }

  /**
   * Looks up the aborted transactions in the range just read. Without them the consumer would treat aborted
   * records as committed, so the records are dropped if the lookup fails or needs a background disk read.
   */
  #findAborted(partition: FetchPartition, nonBlocking = false): void {
    const { range, replica, fetchOffset, lastStableOffset } = partition;
    partition.aborted = NO_TRANSACTIONS;
    if (range === null || replica === null) return;
    const aborted =
      replica.log?.abortedTransactions(fetchOffset, range, lastStableOffset, nonBlocking) ?? null;
    if (Array.isArray(aborted)) {
      partition.aborted = aborted;
      return;
    }
    partition.releaseRange();
    partition.lengthBytes = 0;
    if (aborted === null) failPartition(partition, ErrorCode.KAFKA_STORAGE_ERROR);
    else partition.cold = aborted;
  }
}

function isolationOf(isReplica: boolean, readCommitted: boolean): ReadIsolation {
  if (isReplica) return 'log-end';
  return readCommitted ? 'last-stable' : 'high-watermark';
}

function replicaIdOf(request: FetchRequest, version: number): number {
  return version >= FIRST_VERSION_WITH_REPLICA_STATE ? request.replicaState.replicaId : request.replicaId;
}

/** Whether the client has CLUSTER_ACTION, which followers need. */
function canReplicate({ authorizer }: Services, context: Context): boolean {
  const { CLUSTER } = ResourceType;
  return authorizer.authorize(context, AclOperation.CLUSTER_ACTION, CLUSTER, CLUSTER_RESOURCE);
}

function failPartition(partition: FetchPartition, errorCode: ErrorCode): void {
  partition.preferredReplica = -1;
  partition.errorCode = errorCode;
  partition.highWatermark = -1;
  partition.lastStableOffset = -1;
  partition.logStartOffset = -1;
  partition.lengthBytes = 0;
  partition.cold = null;
  partition.divergingEpoch = null;
}
