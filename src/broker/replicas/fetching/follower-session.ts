import { ErrorCode } from '../../../base/errors.ts';
import type { FetchRequest } from '../../../protocol/messages/fetch.ts';
import type { InputOf } from '../../../protocol/schema.ts';
import type { FollowerPosition } from '../../../replication/fetched-records.ts';
import type { Follower } from '../../../replication/follower.ts';

const MAX_EPOCH = 0x7fffffff;

type Request = InputOf<typeof FetchRequest>;
type Topic = Request['topics'][number];
type Partitions = Topic['partitions'][number][];

/** The session-dependent fields of a Fetch request. */
export interface SessionPart {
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
  #id = 0;
  #epoch = 0;
  /** The positions cached by the leader. */
  readonly #told = new Map<Follower, FollowerPosition>();
  /** New or changed partitions to list in the next request. */
  readonly #wanted = new Set<Follower>();
  /** Partitions to remove from the session in the next request. */
  readonly #unwanted = new Set<Follower>();

  /** @param maxBytes per-partition response size limit */
  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  /** Whether the next request would fetch no partitions. */
  get isEmpty(): boolean {
    return this.#told.size - this.#unwanted.size + this.#wanted.size === 0;
  }

  /** Fetches the partition from its current position. Does nothing while that position is unknown. */
  want(follower: Follower): void {
    if (!follower.isReady) return;
    this.#unwanted.delete(follower);
    const told = this.#told.get(follower);
    if (told === undefined || !isSame(told, follower.position)) this.#wanted.add(follower);
  }

  /**
   * Whether the leader was last sent the follower's current fetch offset. If not, the response may belong to
   * a previous leader epoch.
   */
  hasAsked(follower: Follower): boolean {
    return this.#told.get(follower)?.fetchOffset === follower.position.fetchOffset;
  }

  /** Stops fetching the partition until `include` is called again. */
  leaveOut(follower: Follower): void {
    this.#wanted.delete(follower);
    if (this.#told.has(follower)) this.#unwanted.add(follower);
  }

  /** Builds the session fields of the next request and records its positions as sent. */
  next(): SessionPart {
    const forgotten = [...this.#unwanted];
    this.#unwanted.clear();
    for (const follower of forgotten) this.#told.delete(follower);
    if (this.#epoch === 0) this.#wantAll();
    const ids = { sessionId: this.#id, sessionEpoch: this.#epoch };
    const forgottenTopicsData = this.#epoch === 0 ? [] : this.#without(forgotten);
    return { ...ids, topics: this.#named(), forgottenTopicsData };
  }

  /**
   * A full request lists every partition. The leader fills the response in request order, so partitions that
   * just received records go last.
   */
  #wantAll(): void {
    const moved = [...this.#wanted];
    this.#wanted.clear();
    for (const follower of moved) this.#told.delete(follower);
    for (const follower of [...this.#told.keys(), ...moved]) this.#wanted.add(follower);
  }

  /** Builds the list of forgotten partitions, except those that are re-added with a new leader epoch. */
  #without(forgotten: readonly Follower[]): SessionPart['forgottenTopicsData'] {
    if (forgotten.length === 0) return [];
    const wanted = new Set([...this.#wanted].map(keyOf));
    return forgotten
      .filter((follower) => !wanted.has(keyOf(follower)))
      .map(({ topic, topicId, partition }) => ({ topic, topicId, partitions: [partition] }));
  }

  #named(): Topic[] {
    const topics: (Topic & { readonly partitions: Partitions })[] = [];
    for (const follower of this.#wanted) {
      const { topic, topicId, position } = follower;
      this.#told.set(follower, position);
      // Only consecutive partitions share a topic entry, which preserves the order.
      let named = topics.at(-1);
      if (named?.topicId !== topicId) topics.push((named = { topic, topicId, partitions: [] }));
      named.partitions.push({
        partition: follower.partition,
        currentLeaderEpoch: follower.leaderEpoch,
        partitionMaxBytes: this.#maxBytes,
        ...position,
      });
    }
    this.#wanted.clear();
    return topics;
  }

  /**
   * Updates the session id and epoch from a response. Returns false if the response's partitions must be
   * ignored.
   */
  answered(errorCode: number, sessionId: number): boolean {
    if (errorCode !== ErrorCode.NONE) {
      // The leader does not know the session, so there is nothing to close.
      if (errorCode === ErrorCode.FETCH_SESSION_ID_NOT_FOUND) this.#id = 0;
      this.#epoch = 0;
      return false;
    }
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
  lost(): void {
    this.#epoch = 0;
  }
}

function isSame(a: FollowerPosition, b: FollowerPosition): boolean {
  return (
    a.fetchOffset === b.fetchOffset &&
    a.lastFetchedEpoch === b.lastFetchedEpoch &&
    a.logStartOffset === b.logStartOffset
  );
}

function keyOf({ topicId, partition }: Follower): string {
  return `${topicId}:${partition}`;
}
