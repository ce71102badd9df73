/**
 * Fetch sessions (KIP-227). The broker caches the partitions a client fetches, so that requests and responses
 * only need to carry changes. See docs/formats.md §24.
 *
 *     sessionId  epoch  behavior
 *     0          -1     full fetch without a session
 *     0           0     full fetch; creates a session on completion if the cache has space
 *     id         -1     closes the session, then same as 0/-1
 *     id          0     closes the session, then same as 0/0
 *     id        n > 0   incremental fetch: adds, updates and removes partitions; n must be the expected epoch
 */
import { assert } from '../../../base/assert.ts';
import { ErrorCode } from '../../../base/errors.ts';
import type { Random } from '../../../base/random.ts';
import { type Uuid, ZERO_UUID } from '../../../base/uuid.ts';
import type { ColdRead, FileRange } from '../../../io/disk.ts';
import type { EpochEnd } from '../../../log/read/read-types.ts';
import type { AbortedTransaction } from '../../../log/index/transaction-index.ts';
import type { FetchRequest } from '../../../protocol/messages/fetch.ts';
import type { PartitionRead } from '../../../replication/partition-read.ts';
import type { Partition } from '../../../replication/partition.ts';
import type { Counters } from '../../../server/counters.ts';

const FINAL_EPOCH = -1;
const INITIAL_EPOCH = 0;
const MAX_EPOCH = 0x7fffffff;
const MAX_SESSION_ID = 0x7fffffff;
const FIRST_VERSION_WITH_TOPIC_IDS = 13;
/**
 * The age at which a session becomes evictable, because it has been idle or has existed for this long; see
 * `#evictionCandidate`. Kafka calls it `MIN_INCREMENTAL_FETCH_SESSION_EVICTION_MS`.
 */
const MIN_EVICTION_AGE_MS = 120_000;

type RequestTopic = FetchRequest['topics'][number];
type RequestPartition = RequestTopic['partitions'][number];

/**
 * Per-partition fetch state: the request parameters, the result of the last read and, in a session, the
 * values last sent to the client.
 */
export class FetchPartition implements PartitionRead {
  /** Empty while the topic id is unresolved. */
  topic: string;
  readonly topicId: Uuid;
  readonly partition: number;
  fetchOffset = 0;
  maxBytes = 0;
  currentLeaderEpoch = -1;
  lastFetchedEpoch = -1;
  /** Log start offset of the fetching follower. */
  followerStartOffset = -1;
  /** The cached local replica. Looked up again once it has stopped. */
  replica: Partition | null = null;

  errorCode: ErrorCode = ErrorCode.NONE;
  highWatermark = -1;
  lastStableOffset = -1;
  logStartOffset = -1;
  range: FileRange | null = null;
  lengthBytes = 0;
  /** The disk read that must complete before this partition can be read without blocking, if any. */
  cold: ColdRead | null = null;
  divergingEpoch: EpochEnd | null = null;
  /** The preferred read replica to redirect the client to, or -1 for none. */
  preferredReplica = -1;
  /** Aborted transactions that overlap the fetched records (read_committed only). */
  aborted: readonly AbortedTransaction[] = [];

  sentHighWatermark = -1;
  sentLogStartOffset = -1;
  sentErrorCode: ErrorCode = ErrorCode.NONE;

  constructor(topic: string, topicId: Uuid, request: RequestPartition) {
    this.topic = topic;
    this.topicId = topicId;
    this.partition = request.partition;
    this.update(request);
  }

  /** Updates the fetch parameters from a request. */
  update(request: RequestPartition): void {
    this.fetchOffset = request.fetchOffset;
    this.maxBytes = request.partitionMaxBytes;
    this.currentLeaderEpoch = request.currentLeaderEpoch;
    this.lastFetchedEpoch = request.lastFetchedEpoch;
    this.followerStartOffset = request.logStartOffset;
  }

  /** Releases the file range of the last read unless a response has taken ownership of it. */
  releaseRange(): void {
    this.range?.release();
    this.range = null;
  }

  /** Whether an incremental response must include this partition. */
  get mustRespond(): boolean {
    return (
      this.lengthBytes > 0 ||
      this.errorCode !== ErrorCode.NONE ||
      this.divergingEpoch !== null ||
      this.preferredReplica >= 0 ||
      this.highWatermark !== this.sentHighWatermark ||
      this.logStartOffset !== this.sentLogStartOffset
    );
  }

  /**
   * Records the values sent to the client. After an error, the high watermark is recorded as -1 so that the
   * partition is included again when the error clears.
   */
  markSent(): void {
    this.sentHighWatermark = this.errorCode === ErrorCode.NONE ? this.highWatermark : -1;
    this.sentLogStartOffset = this.logStartOffset;
    this.sentErrorCode = this.errorCode;
  }
}

class FetchSession {
  readonly id: number;
  readonly usesTopicIds: boolean;
  /** True for follower sessions, which take priority over consumer sessions in the cache. */
  readonly privileged: boolean;
  readonly createdMs: number;
  lastUsedMs: number;
  /** Expected epoch of the next request. */
  epoch = 1;
  /** Partitions in read order. A partition that returns records moves to the end. */
  order: FetchPartition[] = [];
  readonly #byTopic = new Map<string, Map<number, FetchPartition>>();

  constructor(init: { id: number; usesTopicIds: boolean; privileged: boolean; nowMs: number }) {
    this.id = init.id;
    this.usesTopicIds = init.usesTopicIds;
    this.privileged = init.privileged;
    this.createdMs = init.nowMs;
    this.lastUsedMs = init.nowMs;
  }

  /** Adds a partition. Returns false if it is already in the session. */
  add(partition: FetchPartition): boolean {
    const key = this.usesTopicIds ? partition.topicId : partition.topic;
    let partitions = this.#byTopic.get(key);
    if (partitions === undefined) {
      partitions = new Map();
      this.#byTopic.set(key, partitions);
    }
    if (partitions.has(partition.partition)) return false;
    partitions.set(partition.partition, partition);
    this.order.push(partition);
    return true;
  }

  /** Applies the changes in an incremental request. */
  update(request: FetchRequest): void {
    for (const topic of request.topics) {
      const cached = this.#byTopic.get(this.usesTopicIds ? topic.topicId : topic.topic);
      for (const partition of topic.partitions) {
        const existing = cached?.get(partition.partition);
        if (existing !== undefined) existing.update(partition);
        else this.add(new FetchPartition(topic.topic, topic.topicId, partition));
      }
    }
    if (request.forgottenTopicsData.length > 0) this.#removeForgotten(request);
  }

  #removeForgotten(request: FetchRequest): void {
    const forgotten = new Set<FetchPartition>();
    for (const topic of request.forgottenTopicsData) {
      const key = this.usesTopicIds ? topic.topicId : topic.topic;
      const partitions = this.#byTopic.get(key);
      if (partitions === undefined) continue;
      for (const index of topic.partitions) {
        const partition = partitions.get(index);
        if (partition === undefined) continue;
        forgotten.add(partition);
        partitions.delete(index);
      }
      if (partitions.size === 0) this.#byTopic.delete(key);
    }
    this.order = this.order.filter((partition) => !forgotten.has(partition));
  }

  /** Moves partitions that returned records to the end, so that the byte limits do not starve the others. */
  rotate(): void {
    const withoutRecords = this.order.filter((partition) => partition.lengthBytes === 0);
    if (withoutRecords.length === 0 || withoutRecords.length === this.order.length) return;
    this.order = [...withoutRecords, ...this.order.filter((partition) => partition.lengthBytes > 0)];
  }
}

/** The partitions to read for a request, and the session state needed to build the response. */
export interface FetchPlan {
  /** A session error. If it is not `NONE`, the response contains no partitions. */
  readonly errorCode: ErrorCode;
  readonly partitions: readonly FetchPartition[];
  /** The session of an incremental fetch, or null for a full fetch. */
  readonly session: FetchSession | null;
  /** The session's epoch after this request. A different value means that a newer request has arrived. */
  readonly sessionEpoch: number;
  /** Whether to create a session when the fetch completes. */
  readonly createSession: boolean;
  readonly usesTopicIds: boolean;
  readonly privileged: boolean;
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
}

/** The broker's fetch session cache. */
export class FetchSessionCache {
  readonly #limits: FetchSessionLimits;
  readonly #random: Random;
  readonly #counters: Counters;
  readonly #byId = new Map<number, FetchSession>();

  constructor(limits: FetchSessionLimits, random: Random, counters: Counters) {
    this.#limits = limits;
    this.#random = random;
    this.#counters = counters;
  }

  get size(): number {
    return this.#byId.size;
  }

  /** Total number of cached partitions across all sessions. */
  get partitionCount(): number {
    let count = 0;
    for (const session of this.#byId.values()) count += session.order.length;
    return count;
  }

  /**
   * Resolves the session id and epoch of a request into a fetch plan.
   * @param privileged true if the request comes from a follower.
   * @param nowMs monotonic time.
   */
  begin(request: FetchRequest, version: number, privileged: boolean, nowMs: number): FetchPlan {
    const usesTopicIds = version >= FIRST_VERSION_WITH_TOPIC_IDS;
    if (request.sessionEpoch === FINAL_EPOCH || request.sessionEpoch === INITIAL_EPOCH) {
      if (request.sessionId !== 0) this.#byId.delete(request.sessionId);
      const createSession = request.sessionEpoch === INITIAL_EPOCH;
      return plan({ partitions: requestedPartitions(request), createSession, usesTopicIds, privileged });
    }
    const session = this.#byId.get(request.sessionId);
    if (session === undefined) return plan({ errorCode: ErrorCode.FETCH_SESSION_ID_NOT_FOUND });
    if (session.epoch !== request.sessionEpoch) {
      return plan({ errorCode: ErrorCode.INVALID_FETCH_SESSION_EPOCH });
    }
    if (session.usesTopicIds !== usesTopicIds) {
      return plan({ errorCode: ErrorCode.FETCH_SESSION_TOPIC_ID_ERROR });
    }
    session.update(request);
    // As in Kafka, removing the last partition closes the session.
    if (session.order.length === 0) {
      this.#byId.delete(session.id);
      return plan({ usesTopicIds, privileged });
    }
    session.epoch = session.epoch === MAX_EPOCH ? 1 : session.epoch + 1;
    session.lastUsedMs = nowMs;
    const { order: partitions, epoch: sessionEpoch } = session;
    return plan({ partitions, session, sessionEpoch, usesTopicIds, privileged });
  }

  /**
   * Completes a plan after its partitions have been read. Returns the session id and the partitions to
   * include in the response, and marks them as sent. If the session has meanwhile advanced on another
   * connection, returns an error and leaves the session unchanged.
   */
  finish(fetchPlan: FetchPlan, nowMs: number): FinishedFetch {
    const { session } = fetchPlan;
    if (session !== null && session.epoch !== fetchPlan.sessionEpoch) {
      return { errorCode: ErrorCode.INVALID_FETCH_SESSION_EPOCH, sessionId: session.id, partitions: [] };
    }
    const errorCode = ErrorCode.NONE;
    if (session !== null) {
      const partitions = fetchPlan.partitions.filter((partition) => partition.mustRespond);
      for (const partition of partitions) partition.markSent();
      session.rotate();
      return { errorCode, sessionId: session.id, partitions };
    }
    if (!fetchPlan.createSession) return { errorCode, sessionId: 0, partitions: fetchPlan.partitions };
    const created = this.#create(fetchPlan, nowMs);
    const partitions = created?.order.slice() ?? fetchPlan.partitions;
    created?.rotate();
    return { errorCode, sessionId: created?.id ?? 0, partitions };
  }

  #create(fetchPlan: FetchPlan, nowMs: number): FetchSession | null {
    if (!this.#ensureCapacity(fetchPlan, nowMs)) return null;
    let id = 0;
    do id = this.#random.between(1, MAX_SESSION_ID);
    while (this.#byId.has(id));
    const { usesTopicIds, privileged } = fetchPlan;
    const session = new FetchSession({ id, usesTopicIds, privileged, nowMs });
    for (const partition of fetchPlan.partitions) {
      // If a partition is listed twice, the first entry wins.
      if (session.add(partition)) partition.markSent();
      else partition.releaseRange();
    }
    this.#byId.set(id, session);
    this.#counters.sessionsCreated++;
    return session;
  }

  /** Returns whether the cache has a slot for a new session, evicting an eligible session if necessary. */
  #ensureCapacity(fetchPlan: FetchPlan, nowMs: number): boolean {
    if (this.#limits.maxSessions <= 0) return false;
    if (this.#byId.size < this.#limits.maxSessions) return true;
    const victim = this.#evictionCandidate(fetchPlan, nowMs);
    if (victim === null) return false;
    this.#byId.delete(victim.id);
    this.#counters.sessionsEvicted++;
    return true;
  }

  /**
   * Returns the session to evict, or null if there is none. The least recently used session is chosen if it
   * has been idle for more than `MIN_EVICTION_AGE_MS`. Otherwise the smallest evictable session is chosen: a
   * follower may evict any consumer session, and any client may evict a smaller session of its own kind that
   * is older than `MIN_EVICTION_AGE_MS`.
   */
  #evictionCandidate(fetchPlan: FetchPlan, nowMs: number): FetchSession | null {
    let stalest: FetchSession | null = null;
    let smallest: FetchSession | null = null;
    for (const session of this.#byId.values()) {
      if (stalest === null || session.lastUsedMs < stalest.lastUsedMs) stalest = session;
      const isEvictable =
        (fetchPlan.privileged && !session.privileged) ||
        (session.privileged === fetchPlan.privileged &&
          nowMs - session.createdMs > MIN_EVICTION_AGE_MS &&
          session.order.length < fetchPlan.partitions.length);
      if (isEvictable && (smallest === null || session.order.length < smallest.order.length))
        smallest = session;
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
      for (const partition of session.order)
        assert(partition.range === null, 'idle session must not hold a file range');
    }
  }
}

function plan(fields: Partial<FetchPlan>): FetchPlan {
  return {
    errorCode: fields.errorCode ?? ErrorCode.NONE,
    partitions: fields.partitions ?? [],
    session: fields.session ?? null,
    sessionEpoch: fields.sessionEpoch ?? 0,
    createSession: fields.createSession ?? false,
    usesTopicIds: fields.usesTopicIds ?? false,
    privileged: fields.privileged ?? false,
  };
}

function requestedPartitions(request: FetchRequest): FetchPartition[] {
  const partitions: FetchPartition[] = [];
  for (const topic of request.topics) {
    const topicId = topic.topicId === '' ? ZERO_UUID : topic.topicId;
    for (const partition of topic.partitions)
      partitions.push(new FetchPartition(topic.topic, topicId, partition));
  }
  return partitions;
}
