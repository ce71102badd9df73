import { ErrorCode } from '../base/errors.ts';
import { partitionKey } from '../base/partition-key.ts';
import type { FetchRequest } from '../protocol/messages/fetch.ts';
import type { InputOf } from '../protocol/schema.ts';
import type { FollowerPosition } from './fetched-records.ts';
import type { Follower } from './follower.ts';

const MAX_EPOCH = 0x7fffffff;
/**
 * Maximum partitions that one request adds to the session. Both brokers process a fetch without yielding, and
 * one that lists tens of thousands of partitions can delay a controller in the same process.
 */
export const MAX_ADDED_PARTITIONS = 2048;

type Request = InputOf<typeof FetchRequest>;
type TopicEntry = Request['topics'][number];
type PartitionEntries = TopicEntry['partitions'][number][];

/** A follower or a mirrored partition. The topic ID is zero if the leader has none. */
export type SessionMember = Pick<
  Follower,
  'topic' | 'topicId' | 'partition' | 'leaderEpoch' | 'isReady' | 'fetchOffset' | 'position'
>;

/** The session-dependent fields of a Fetch request. */
export interface SessionRequestFields {
  readonly sessionId: number;
  readonly sessionEpoch: number;
  readonly topics: Request['topics'];
  readonly forgottenTopicsData: Request['forgottenTopicsData'];
}

/**
 * The follower's side of an incremental fetch session (KIP-227). The leader caches the fetch position of each
 * partition, so a request lists only the partitions that have changed.
 */
export class FollowerSession {
  readonly #maxBytes: number;
  /** 0 while there is no session. */
  #id = 0;
  /** 0 if the next request must be a full fetch. */
  #epoch = 0;
  /** Whether the leader declined to create a session, so that every request must list all partitions. */
  #isDeclined = false;
  /** The positions cached by the leader. */
  readonly #sent = new Map<SessionMember, FollowerPosition>();
  /** New or changed partitions to list in the next request. */
  readonly #toSend = new Set<SessionMember>();
  /** Partitions to remove from the session in the next request. */
  readonly #toForget = new Set<SessionMember>();
  /** Partitions that the last request added, until it succeeds. */
  #unconfirmed: SessionMember[] | null = null;

  /** @param maxBytes per-partition response size limit */
  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  /** Whether the next request would fetch no partitions. */
  get isEmpty(): boolean {
    return this.#sent.size - this.#toForget.size + this.#toSend.size === 0;
  }

  /** After `nextRequest`, whether partitions are left for a later request to add. */
  get hasBacklog(): boolean {
    return this.#toSend.size > 0;
  }

  /** Fetches the partition from its current position. Does nothing while that position is unknown. */
  include(follower: SessionMember): void {
    if (!follower.isReady) return;
    if (this.#toForget.size > 0) this.#toForget.delete(follower);
    const sent = this.#sent.get(follower);
    if (sent === undefined || !isSamePosition(sent, follower.position)) this.#toSend.add(follower);
  }

  /**
   * Whether the leader was last sent the follower's current fetch offset. If not, the response may belong to
   * a previous leader epoch.
   */
  isPositionSent(follower: SessionMember): boolean {
    return this.#sent.get(follower)?.fetchOffset === follower.fetchOffset;
  }

  /** Stops fetching the partition until `include` is called again. */
  exclude(follower: SessionMember): void {
    this.#toSend.delete(follower);
    if (this.#sent.has(follower)) this.#toForget.add(follower);
  }

  /** Builds the session fields of the next request and records its positions as sent. */
  nextRequest(): SessionRequestFields {
    const forgotten = this.#takeForgotten();
    if (this.#epoch === 0) this.#includeAll();
    const listed = this.#takeListed();
    return {
      sessionId: this.#id,
      sessionEpoch: this.#epoch,
      topics: this.#buildTopics(listed),
      forgottenTopicsData: this.#epoch === 0 ? [] : buildForgottenTopics(forgotten, listed),
    };
  }

  #takeForgotten(): readonly SessionMember[] {
    if (this.#toForget.size === 0) return [];
    const forgotten = [...this.#toForget];
    this.#toForget.clear();
    for (const follower of forgotten) this.#sent.delete(follower);
    return forgotten;
  }

  /**
   * Starts the session over with every partition. The leader fills the response in request order, so
   * partitions that just received records go last. If several requests are needed, the partitions that are
   * still waiting for their first response go first instead, so that repeated resets starve none of them.
   */
  #includeAll(): void {
    const unconfirmed = this.#unconfirmed?.filter((follower) => this.#sent.has(follower)) ?? [];
    const changed = [...this.#toSend];
    this.#toSend.clear();
    for (const follower of changed) this.#sent.delete(follower);
    const unchanged = [...this.#sent.keys()];
    this.#sent.clear();
    const fitsOneRequest = changed.length + unchanged.length <= this.#maxAddedPartitions();
    const ordered = fitsOneRequest ? [...unchanged, ...changed] : [...unconfirmed, ...changed, ...unchanged];
    for (const follower of ordered) this.#toSend.add(follower);
  }

  #maxAddedPartitions(): number {
    return this.#isDeclined ? Number.POSITIVE_INFINITY : MAX_ADDED_PARTITIONS;
  }

  /** Takes all changed partitions, and as many new ones as one request may add. */
  #takeListed(): readonly SessionMember[] {
    let room = this.#maxAddedPartitions();
    const listed: SessionMember[] = [];
    this.#unconfirmed = null;
    for (const follower of this.#toSend) {
      if (!this.#sent.has(follower)) {
        if (room-- <= 0) continue;
        (this.#unconfirmed ??= []).push(follower);
      }
      listed.push(follower);
    }
    if (room >= 0) this.#toSend.clear();
    else for (const follower of listed) this.#toSend.delete(follower);
    return listed;
  }

  #buildTopics(listed: readonly SessionMember[]): TopicEntry[] {
    const topics: (TopicEntry & { readonly partitions: PartitionEntries })[] = [];
    for (const follower of listed) {
      const { topic, topicId, position } = follower;
      this.#sent.set(follower, position);
      // Only consecutive partitions share a topic entry, which preserves the order.
      let entry = topics.at(-1);
      if (entry?.topicId !== topicId || entry.topic !== topic)
        topics.push((entry = { topic, topicId, partitions: [] }));
      entry.partitions.push({
        partition: follower.partition,
        currentLeaderEpoch: follower.leaderEpoch,
        partitionMaxBytes: this.#maxBytes,
        fetchOffset: position.fetchOffset,
        lastFetchedEpoch: position.lastFetchedEpoch,
        logStartOffset: position.logStartOffset,
      });
    }
    return topics;
  }

  /**
   * Updates the session id and epoch from a response. Returns false if the response's partitions must be
   * ignored.
   */
  onResponse(errorCode: number, sessionId: number): boolean {
    if (errorCode !== ErrorCode.NONE) {
      // The leader does not know the session, so there is nothing to close.
      if (errorCode === ErrorCode.FETCH_SESSION_ID_NOT_FOUND) this.#id = 0;
      this.#epoch = 0;
      return false;
    }
    this.#unconfirmed = null;
    // The leader did not create a session, or has closed it.
    this.#isDeclined = sessionId === 0;
    if (sessionId === 0) {
      this.#id = 0;
      this.#epoch = 0;
    } else if (this.#epoch === 0 || sessionId !== this.#id) {
      this.#id = sessionId;
      this.#epoch = 1;
    } else {
      this.#epoch = this.#epoch === MAX_EPOCH ? 1 : this.#epoch + 1;
    }
    return true;
  }

  /**
   * Called when the leader's session state is unknown. The next request is a full fetch that closes the old
   * session.
   */
  reset(): void {
    this.#epoch = 0;
  }
}

/** Builds the list of forgotten partitions, except those that are re-added with a new leader epoch. */
function buildForgottenTopics(
  forgotten: readonly SessionMember[],
  listed: readonly SessionMember[],
): SessionRequestFields['forgottenTopicsData'] {
  if (forgotten.length === 0) return [];
  const readded = new Set(listed.map(keyOf));
  return forgotten
    .filter((follower) => !readded.has(keyOf(follower)))
    .map(({ topic, topicId, partition }) => ({ topic, topicId, partitions: [partition] }));
}

function isSamePosition(a: FollowerPosition, b: FollowerPosition): boolean {
  return (
    a.fetchOffset === b.fetchOffset &&
    a.lastFetchedEpoch === b.lastFetchedEpoch &&
    a.logStartOffset === b.logStartOffset
  );
}

function keyOf({ topic, topicId, partition }: SessionMember): string {
  return partitionKey(topicId + topic, partition);
}
