import type { MetadataCache } from '../metadata-cache.ts';

/**
 * Maximum time to stay on the leader after a preferred replica fails. The leader keeps suggesting that
 * replica until the cluster detects the failure.
 */
const MAX_FAILURE_BACKOFF_MS = 5_000;

/**
 * Tracks the broker from which a consumer fetches a partition: the leader or, for a limited time, a preferred
 * read replica (KIP-392).
 */
export class ReadSource {
  readonly #maxAgeMs: number;
  /** -1 while fetching from the leader. */
  #replicaId = -1;
  /** When the preferred replica expires, on the monotonic clock. */
  #expiresAtMs = 0;
  /** No preferred replica is requested before this monotonic time. */
  #backoffUntilMs = 0;

  /** @param maxAgeMs how long to use a preferred replica before returning to the leader. */
  constructor(maxAgeMs: number) {
    this.#maxAgeMs = maxAgeMs;
  }

  get hasPreferredReplica(): boolean {
    return this.#replicaId >= 0;
  }

  /** Returns the ID of the broker to fetch from, or -1 if there is none. */
  selectNode(topic: string, partition: number, metadata: MetadataCache, nowMs: number): number {
    if (this.hasPreferredReplica && (nowMs >= this.#expiresAtMs || !metadata.brokers.has(this.#replicaId)))
      this.#replicaId = -1;
    return this.hasPreferredReplica ? this.#replicaId : metadata.leader(topic, partition);
  }

  /** Whether the next fetch may ask the leader for a preferred replica. */
  canUsePreferredReplica(nowMs: number): boolean {
    return nowMs >= this.#backoffUntilMs;
  }

  /** Switches to the replica suggested by the leader. */
  setPreferredReplica(replicaId: number): void {
    this.#replicaId = replicaId;
    this.#expiresAtMs = Number.POSITIVE_INFINITY;
  }

  /**
   * Called for every fetch. The lifetime of a preferred replica starts with the first fetch from it, because
   * that fetch may have to wait for one already in flight to the same broker.
   */
  onFetch(nowMs: number): void {
    if (this.#expiresAtMs === Number.POSITIVE_INFINITY) this.#expiresAtMs = nowMs + this.#maxAgeMs;
  }

  /**
   * Falls back to the leader after a failed fetch.
   * @returns whether the failed fetch went to a preferred replica.
   */
  fallBackToLeader(nowMs: number): boolean {
    if (!this.hasPreferredReplica) return false;
    this.#replicaId = -1;
    this.#backoffUntilMs = nowMs + Math.min(this.#maxAgeMs, MAX_FAILURE_BACKOFF_MS);
    return true;
  }
}
