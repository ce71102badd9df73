/**
 * Fetch sessions (KIP-227). The broker caches the partitions a client fetches, so that requests and responses
 * only need to carry changes.
 *
 *     sessionId  epoch  behavior
 *     0          -1     full fetch without a session
 *     0           0     full fetch; creates a session on completion if the cache has space
 *     id         -1     closes the session, then same as 0/-1
 *     id          0     closes the session, then same as 0/0
 *     id        n > 0   incremental fetch: adds, updates and removes partitions; n must be the expected epoch
 */
import { appendItem } from '../../../base/append-item.ts';
import { assert } from '../../../base/assert.ts';
import { ErrorCode } from '../../../base/errors.ts';
import type { Random } from '../../../base/random.ts';
import { ZERO_UUID } from '../../../base/uuid.ts';
import type { MemoryShare } from '../../../base/memory-budget.ts';
import type { FetchRequest } from '../../../protocol/messages/fetch.ts';
import type { Counters } from '../../../server/counters.ts';
import { ActivePartitions } from './active-partitions.ts';
import { FetchPartition } from './fetch-partition.ts';
import { type Fetcher, isSameFetcher } from './fetcher.ts';

const FINAL_EPOCH = -1;
const INITIAL_EPOCH = 0;
const MAX_EPOCH = 0x7fffffff;
const MAX_SESSION_ID = 0x7fffffff;
/**
 * The age at which a session becomes evictable, because it has been idle or has existed for this long; see
 * `#evictionCandidate`. Kafka calls it `MIN_INCREMENTAL_FETCH_SESSION_EVICTION_MS`.
 */
const MIN_EVICTION_AGE_MS = 120_000;
const SESSION_PARTITION_BYTES = 400;

class FetchSession {
  readonly id: number;
  readonly usesTopicIds: boolean;
  /** True for follower sessions, which take priority over consumer sessions in the cache. */
  readonly privileged: boolean;
  readonly createdMs: number;
  lastUsedMs: number;
  /** Expected epoch of the next request. */
  epoch = 1;
  /** Number of partitions, active or idle. */
  size = 0;
  readonly active: ActivePartitions;
  readonly #byTopic = new Map<string, Map<number, FetchPartition>>();

  /** Takes over the partitions of the full fetch that creates the session. */
  constructor(id: number, active: ActivePartitions, nowMs: number) {
    this.id = id;
    this.usesTopicIds = active.fetcher.usesTopicIds;
    this.privileged = active.fetcher.privileged;
    this.createdMs = nowMs;
    this.lastUsedMs = nowMs;
    this.active = active;
    // If a partition is listed twice, the first entry wins.
    const duplicates = active.inReadOrder().filter((partition) => !this.#index(partition));
    for (const partition of duplicates) partition.releaseRange();
    active.remove(duplicates);
  }

  /** Returns false if the partition is already in the session. */
  #index(partition: FetchPartition): boolean {
    const key = this.usesTopicIds ? partition.topicId : partition.topic;
    let partitions = this.#byTopic.get(key);
    if (partitions === undefined) {
      partitions = new Map();
      this.#byTopic.set(key, partitions);
    }
    if (partitions.has(partition.partition)) return false;
    partitions.set(partition.partition, partition);
    this.size++;
    return true;
  }

  *#partitions(): IterableIterator<FetchPartition> {
    for (const partitions of this.#byTopic.values()) yield* partitions.values();
  }

  /** Applies the changes in an incremental request. */
  update(request: FetchRequest, fetcher: Fetcher, nowMs: number): void {
    const { active } = this;
    active.interrupt();
    if (!isSameFetcher(active.fetcher, fetcher)) {
      this.#activateAll();
      active.fetcher = fetcher;
    }
    for (const topic of request.topics) {
      const key = this.usesTopicIds ? topic.topicId : topic.topic;
      let cached = this.#byTopic.get(key);
      for (const requested of topic.partitions) {
        const existing = cached?.get(requested.partition);
        if (existing !== undefined) {
          active.activate(existing);
          existing.update(requested);
          continue;
        }
        const partition = new FetchPartition(active, topic.topic, topic.topicId, requested);
        this.#index(partition);
        active.add(partition);
        cached ??= this.#byTopic.get(key);
      }
    }
    if (request.forgottenTopicsData.length > 0) this.#removeForgotten(request);
    // This comes last, because the request counts as a fetch only for the partitions that are still idle.
    active.lastFetchMs = nowMs;
    this.lastUsedMs = nowMs;
  }

  #removeForgotten(request: FetchRequest): void {
    const forgotten: FetchPartition[] = [];
    for (const topic of request.forgottenTopicsData) {
      const key = this.usesTopicIds ? topic.topicId : topic.topic;
      const partitions = this.#byTopic.get(key);
      if (partitions === undefined) continue;
      for (const index of topic.partitions) {
        const partition = partitions.get(index);
        if (partition === undefined) continue;
        forgotten.push(partition);
        partitions.delete(index);
      }
      if (partitions.size === 0) this.#byTopic.delete(key);
    }
    this.size -= forgotten.length;
    this.active.remove(forgotten);
  }

  #activateAll(): void {
    for (const partition of this.#partitions()) this.active.activate(partition);
  }

  close(): void {
    this.#activateAll();
    this.active.close();
  }

  checkInvariants(): void {
    const { active } = this;
    const { isolation, anyReplica } = active.fetcher;
    assert(
      active.inReadOrder().length + active.idleCount === this.size,
      'each partition of a session must be either active or idle',
    );
    for (const partition of this.#partitions()) {
      assert(partition.range === null, 'idle session must not hold a file range');
      if (partition.activity !== 'idle') continue;
      assert(partition.isLinked, 'an idle partition must watch its replica');
      assert(
        partition.isUpToDate(isolation, anyReplica),
        'an idle partition must have no undelivered records, offsets or errors',
      );
    }
  }
}

/** The partitions to read for a request, and the session state needed to build the response. */
export class FetchPlan {
  /** A session error. If it is not `NONE`, the response contains no partitions. */
  errorCode: ErrorCode = ErrorCode.NONE;
  readonly active: ActivePartitions;
  /** The session of an incremental fetch, or null for a full fetch. */
  readonly session: FetchSession | null;
  /** Whether to create a session when the fetch completes. */
  readonly createSession: boolean;
  readonly #sessionEpoch: number;

  constructor(active: ActivePartitions, session: FetchSession | null, createSession: boolean) {
    this.active = active;
    this.session = session;
    this.createSession = createSession;
    this.#sessionEpoch = session?.epoch ?? INITIAL_EPOCH;
  }

  /** The partitions to read, in order. An incremental fetch skips the idle partitions of its session. */
  get partitions(): readonly FetchPartition[] {
    return this.active.inReadOrder();
  }

  /** Whether a newer request has arrived in the session, and now owns its partitions. */
  get isSuperseded(): boolean {
    return this.session !== null && this.session.epoch !== this.#sessionEpoch;
  }

  /** Must be called if the request ends without `FetchSessionCache.finish`. */
  abandon(): void {
    if (this.session === null) this.active.close();
  }
}

/** The contents of the response to a completed fetch. */
export interface FinishedFetch {
  /** Top-level error. */
  readonly errorCode: ErrorCode;
  readonly sessionId: number;
  readonly partitions: readonly FetchPartition[];
}

export interface FetchSessionLimits {
  /** `max.incremental.fetch.session.cache.slots`. */
  readonly maxSessions: number;
  /** Followers count toward it, but are not limited by it. */
  readonly memory?: MemoryShare;
}

/** The broker's fetch session cache. */
export class FetchSessionCache {
  readonly #limits: FetchSessionLimits;
  readonly #random: Random;
  readonly #counters: Counters;
  readonly #byId = new Map<number, FetchSession>();
  #partitionCount = 0;

  constructor(limits: FetchSessionLimits, random: Random, counters: Counters) {
    this.#limits = limits;
    this.#random = random;
    this.#counters = counters;
    limits.memory?.track(() => this.#partitionCount * SESSION_PARTITION_BYTES);
  }

  get size(): number {
    return this.#byId.size;
  }

  /** Total number of cached partitions across all sessions. */
  get partitionCount(): number {
    return this.#partitionCount;
  }

  /**
   * Resolves the session id and epoch of a request into a fetch plan.
   * @param nowMs monotonic time.
   */
  begin(request: FetchRequest, fetcher: Fetcher, nowMs: number): FetchPlan {
    const session = this.#byId.get(request.sessionId);
    if (request.sessionEpoch === FINAL_EPOCH || request.sessionEpoch === INITIAL_EPOCH) {
      if (session !== undefined) this.#close(session);
      const active = requestedPartitions(request, fetcher, nowMs);
      return new FetchPlan(active, null, request.sessionEpoch === INITIAL_EPOCH);
    }
    if (session === undefined) return emptyPlan(fetcher, ErrorCode.FETCH_SESSION_ID_NOT_FOUND);
    if (session.epoch !== request.sessionEpoch)
      return emptyPlan(fetcher, ErrorCode.INVALID_FETCH_SESSION_EPOCH);
    if (session.usesTopicIds !== fetcher.usesTopicIds)
      return emptyPlan(fetcher, ErrorCode.FETCH_SESSION_TOPIC_ID_ERROR);
    const previousSize = session.size;
    session.update(request, fetcher, nowMs);
    this.#partitionCount += session.size - previousSize;
    if (session.size > previousSize && !session.privileged && this.#limits.memory?.admitGrowth() === false) {
      // The client falls back to full fetches.
      this.#close(session);
      return emptyPlan(fetcher, ErrorCode.FETCH_SESSION_ID_NOT_FOUND);
    }
    // As in Kafka, removing the last partition closes the session.
    if (session.size === 0) {
      this.#close(session);
      return emptyPlan(fetcher, ErrorCode.NONE);
    }
    session.epoch = session.epoch === MAX_EPOCH ? 1 : session.epoch + 1;
    return new FetchPlan(session.active, session, false);
  }

  /**
   * Completes a plan after its partitions have been read. Returns the session id and the partitions to
   * include in the response, and marks them as sent. If the session has meanwhile advanced on another
   * connection, returns an error and leaves the session unchanged.
   */
  finish(fetchPlan: FetchPlan, nowMs: number): FinishedFetch {
    const { session, active } = fetchPlan;
    if (session !== null && fetchPlan.isSuperseded) {
      return { errorCode: ErrorCode.INVALID_FETCH_SESSION_EPOCH, sessionId: session.id, partitions: [] };
    }
    const errorCode = ErrorCode.NONE;
    const sessionId = session?.id ?? (fetchPlan.createSession ? this.#create(fetchPlan, nowMs) : 0);
    if (sessionId === 0) {
      active.close();
      return { errorCode, sessionId, partitions: fetchPlan.partitions };
    }
    let partitions: FetchPartition[] = [];
    for (const partition of fetchPlan.partitions) {
      if (session !== null && !partition.mustRespond) continue;
      partition.markSent();
      partitions = appendItem(partitions, partition);
    }
    active.rotate();
    return { errorCode, sessionId, partitions };
  }

  /** Returns the id of the new session, or 0 if the cache has no room. */
  #create(fetchPlan: FetchPlan, nowMs: number): number {
    if (!this.#ensureCapacity(fetchPlan, nowMs)) return 0;
    let id = 0;
    do id = this.#random.between(1, MAX_SESSION_ID);
    while (this.#byId.has(id));
    const session = new FetchSession(id, fetchPlan.active, nowMs);
    this.#byId.set(id, session);
    this.#partitionCount += session.size;
    this.#counters.sessionsCreated++;
    return id;
  }

  #close(session: FetchSession): void {
    this.#byId.delete(session.id);
    this.#partitionCount -= session.size;
    session.close();
  }

  /** Returns whether the cache has a slot for a new session, evicting an eligible session if necessary. */
  #ensureCapacity(fetchPlan: FetchPlan, nowMs: number): boolean {
    if (this.#limits.maxSessions <= 0) return false;
    const { memory } = this.#limits;
    const lacksMemory = memory !== undefined && !fetchPlan.active.fetcher.privileged && memory.isFull;
    if (this.#byId.size < this.#limits.maxSessions && !lacksMemory) return true;
    const victim = this.#evictionCandidate(fetchPlan, nowMs);
    if (victim !== null) {
      this.#close(victim);
      this.#counters.sessionsEvicted++;
      if (lacksMemory) memory.evictions++;
    }
    return lacksMemory ? memory.admitNew() : victim !== null;
  }

  /**
   * Returns the session to evict, or null if there is none. The least recently used session is chosen if it
   * has been idle for more than `MIN_EVICTION_AGE_MS`. Otherwise the smallest evictable session is chosen: a
   * follower may evict any consumer session, and any client may evict a smaller session of its own kind that
   * is older than `MIN_EVICTION_AGE_MS`.
   */
  #evictionCandidate(fetchPlan: FetchPlan, nowMs: number): FetchSession | null {
    const { privileged } = fetchPlan.active.fetcher;
    let stalest: FetchSession | null = null;
    let smallest: FetchSession | null = null;
    for (const session of this.#byId.values()) {
      if (stalest === null || session.lastUsedMs < stalest.lastUsedMs) stalest = session;
      const isEvictable =
        (privileged && !session.privileged) ||
        (session.privileged === privileged &&
          nowMs - session.createdMs > MIN_EVICTION_AGE_MS &&
          session.size < fetchPlan.partitions.length);
      if (isEvictable && (smallest === null || session.size < smallest.size)) smallest = session;
    }
    if (stalest !== null && nowMs - stalest.lastUsedMs > MIN_EVICTION_AGE_MS) return stalest;
    return smallest;
  }

  /** Checks the invariants that hold between requests. */
  checkInvariants(): void {
    assert(
      this.#byId.size <= Math.max(0, this.#limits.maxSessions),
      'session cache must not exceed its limit',
    );
    for (const [id, session] of this.#byId) {
      assert(id === session.id && id > 0, 'session must be cached under its own positive id');
      session.checkInvariants();
    }
  }
}

function emptyPlan(fetcher: Fetcher, errorCode: ErrorCode): FetchPlan {
  const plan = new FetchPlan(new ActivePartitions(fetcher, 0), null, false);
  plan.errorCode = errorCode;
  return plan;
}

function requestedPartitions(request: FetchRequest, fetcher: Fetcher, nowMs: number): ActivePartitions {
  const active = new ActivePartitions(fetcher, nowMs);
  for (const topic of request.topics) {
    const topicId = topic.topicId === '' ? ZERO_UUID : topic.topicId;
    for (const partition of topic.partitions)
      active.add(new FetchPartition(active, topic.topic, topicId, partition));
  }
  return active;
}
