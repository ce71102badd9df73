import { ErrorCode } from '../../../base/errors.ts';
import type { FetchRequest } from '../../../protocol/messages/fetch.ts';
import type { InputOf } from '../../../protocol/schema.ts';
import type { FollowerPosition } from '../../../replication/fetched-records.ts';
import type { Follower } from '../../../replication/follower.ts';

const MAX_EPOCH = 0x7fffffff;

type Request = InputOf<typeof FetchRequest>;
type Topic = Request['topics'][number];
type Partitions = Topic['partitions'][number][];

/** The part of a Fetch request that the session decides. */
export interface SessionPart {
  readonly sessionId: number;
  readonly sessionEpoch: number;
  readonly topics: Request['topics'];
  readonly forgottenTopicsData: Request['forgottenTopicsData'];
}

/**
 * A fetch session (KIP-227) as a follower keeps it. The leader remembers where each partition is fetched
 * from; a request names what has changed, and what stands still costs nothing.
 */
export class FollowerSession {
  readonly #maxBytes: number;
  #id = 0;
  #epoch = 0;
  /** What the leader remembers. */
  readonly #told = new Map<Follower, FollowerPosition>();
  /** To be named next: new ones, and those that have moved. */
  readonly #wanted = new Set<Follower>();
  /** To be taken out next. */
  readonly #unwanted = new Set<Follower>();

  /** @param maxBytes most bytes of one partition in an answer */
  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  /** True if the leader would be asked for nothing. */
  get isEmpty(): boolean {
    return this.#told.size - this.#unwanted.size + this.#wanted.size === 0;
  }

  /** The partition is fetched from where it stands, if that is known. */
  want(follower: Follower): void {
    if (!follower.isReady) return;
    this.#unwanted.delete(follower);
    const told = this.#told.get(follower);
    if (told === undefined || !isSame(told, follower.position)) this.#wanted.add(follower);
  }

  /**
   * True if the last request asked for the partition from where it stands: the answer may be for its epoch
   * before.
   */
  hasAsked(follower: Follower): boolean {
    return this.#told.get(follower)?.fetchOffset === follower.position.fetchOffset;
  }

  /** The partition is not fetched for now. */
  leaveOut(follower: Follower): void {
    this.#wanted.delete(follower);
    if (this.#told.has(follower)) this.#unwanted.add(follower);
  }

  /** The next request. */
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
   * A full request names every partition. The leader fills its response in that order, so partitions that
   * just received records go last.
   */
  #wantAll(): void {
    const moved = [...this.#wanted];
    this.#wanted.clear();
    for (const follower of moved) this.#told.delete(follower);
    for (const follower of [...this.#told.keys(), ...moved]) this.#wanted.add(follower);
  }

  /** Takes out what is fetched no more; a partition of a new leader epoch stays. */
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

  /** The request was answered. @returns true if the answer's partitions count */
  answered(errorCode: number, sessionId: number): boolean {
    if (errorCode !== ErrorCode.NONE) {
      // An id that the leader does not know needs no closing.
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

  /** Nobody knows what the leader remembers: the next request names everything, and ends the old session. */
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
