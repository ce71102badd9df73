/**
 * The client side of an incremental fetch session (KIP-227). The broker caches the partitions and their fetch
 * offsets, so a request lists only what has changed.
 *
 * | request epoch | request contents                   | next epoch                                 |
 * | ------------- | ---------------------------------- | ------------------------------------------ |
 * | 0             | all partitions; asks for a session | 1 if the response has a session ID, else 0 |
 * | n > 0         | changed and removed partitions     | n + 1, wrapping from 2147483647 to 1       |
 *
 * After a session error or a lost response, the next request uses epoch 0 with the old session ID, which
 * closes the old session.
 */
import { ErrorCode } from '../../base/errors.ts';
import { partitionKey } from '../../base/partition-key.ts';
import type { Uuid } from '../../base/uuid.ts';
import type { TopicPartition } from '../consumer-protocol.ts';

export interface FetchTarget extends TopicPartition {
  /** Without one, the request names its topics, so it cannot tell that one was re-created. */
  readonly topicId?: Uuid;
  readonly fetchOffset: number;
  readonly leaderEpoch?: number;
  /** The leader epoch of the record before `fetchOffset`. It lets the leader detect a truncation. */
  readonly lastFetchedEpoch?: number | undefined;
  readonly maxBytes: number;
}

/** The session-related fields of a Fetch request. */
export interface SessionRequest {
  readonly sessionId: number;
  readonly sessionEpoch: number;
  /** Partitions to include in the request. */
  readonly targets: readonly FetchTarget[];
  /** Partitions to remove from the session. */
  readonly forgotten: readonly FetchTarget[];
}

const MAX_EPOCH = 2_147_483_647;

export class ClientFetchSession {
  #sessionId = 0;
  #epoch = 0;
  /**
   * The partitions that the broker has cached once it processes the latest request, keyed by
   * `topicId/topic-partition`.
   */
  #sessionPartitions = new Map<string, FetchTarget>();

  /** Builds the request that makes the session contain exactly `targets`. */
  nextRequest(targets: readonly FetchTarget[]): SessionRequest {
    const current = new Map(targets.map((target) => [keyOf(target), target]));
    const previous = this.#sessionPartitions;
    this.#sessionPartitions = current;
    const ids = { sessionId: this.#sessionId, sessionEpoch: this.#epoch };
    if (this.#epoch === 0) return { ...ids, targets, forgotten: [] };
    return {
      ...ids,
      targets: targets.filter((target) => !hasSameFetchParameters(target, previous.get(keyOf(target)))),
      forgotten: [...previous].filter(([key]) => !current.has(key)).map(([, target]) => target),
    };
  }

  onResponse(errorCode: ErrorCode, sessionId: number): void {
    if (errorCode !== ErrorCode.NONE) {
      // The broker has no such session, so there is nothing to close.
      if (errorCode === ErrorCode.FETCH_SESSION_ID_NOT_FOUND) this.#sessionId = 0;
      this.#epoch = 0;
      return;
    }
    // The broker did not create a session or has closed it, so the next request is a full one.
    if (sessionId === 0) {
      this.#sessionId = 0;
      this.#epoch = 0;
    } else if (this.#epoch === 0 || sessionId !== this.#sessionId) {
      this.#sessionId = sessionId;
      this.#epoch = 1;
    } else {
      this.#epoch = this.#epoch === MAX_EPOCH ? 1 : this.#epoch + 1;
    }
  }

  /** Called when a request fails without a response. The broker may or may not have processed it. */
  reset(): void {
    this.#epoch = 0;
  }
}

function keyOf({ topicId, topic, partition }: FetchTarget): string {
  return `${topicId}/${partitionKey(topic, partition)}`;
}

function hasSameFetchParameters(a: FetchTarget, b: FetchTarget | undefined): boolean {
  return (
    b !== undefined &&
    a.fetchOffset === b.fetchOffset &&
    a.leaderEpoch === b.leaderEpoch &&
    a.lastFetchedEpoch === b.lastFetchedEpoch &&
    a.maxBytes === b.maxBytes
  );
}
