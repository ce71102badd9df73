import type { Logger } from '../../../base/logger.ts';
import type { Uuid } from '../../../base/uuid.ts';
import { PeerConnections, type PeerAddress } from '../../../client/connection/peer-connections.ts';
import type { PeerSecurity } from '../../../security/peer-security.ts';
import type { Clock } from '../../../io/clock.ts';
import type { Network } from '../../../io/network.ts';
import type { Follower } from '../../../replication/follower.ts';
import type { RestoreFollower } from '../../../replication/follower-restore.ts';
import type { ReplicationQuota } from '../../../replication/replication-quota.ts';
import type { Counters } from '../../../server/counters.ts';
import { type FetchLimits, LeaderFetcher } from './leader-fetcher.ts';

/** Effectively unlimited, because the leader always returns at least one complete batch. */
const MAX_RESPONSE_BYTES = 0x7fffffff;
/** `maxWaitMs` for the fetches of newly added partitions. */
const INTERIM_MAX_WAIT_MS = 10;

export interface ReplicaFetchersOptions {
  readonly brokerId: number;
  readonly brokerEpoch: () => number;
  /** Returns a broker's inter-broker address, or null if the metadata has none. */
  readonly addressOf: (brokerId: number) => PeerAddress | null;
  readonly limits: FetchLimits;
  /** The follower replication quota. */
  readonly quota: ReplicationQuota;
  readonly network: Network;
  readonly security: PeerSecurity;
  readonly counters: Counters;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly restoreFollower?: RestoreFollower | undefined;
}

/** Distributes this broker's follower replicas across the fetchers of their leaders. */
export class ReplicaFetchers {
  readonly #options: ReplicaFetchersOptions;
  readonly #pairs = new Map<string, FetcherPair>();
  /** Pairs from before a resize that still have followers to hand over. */
  readonly #retired = new Set<FetcherPair>();
  #fetchersPerLeader = 1;
  #closed = false;

  constructor(options: ReplicaFetchersOptions) {
    this.#options = options;
  }

  /** Fetches for `follower` until it ends. */
  follow(follower: Follower): void {
    if (this.#closed) return;
    const { leaderId, topicId, partition } = follower;
    const index = (hashOf(topicId) + partition) % this.#fetchersPerLeader;
    const key = `${leaderId}:${index}`;
    const pair = this.#pairs.get(key) ?? this.#addPair(key, leaderId, index);
    pair.add(follower);
    follower.onEnded = pair.onFollowerEnded;
  }

  #addPair(key: string, leaderId: number, index: number): FetcherPair {
    const pair = new FetcherPair(this.#options, leaderId, index);
    this.#pairs.set(key, pair);
    pair.onFollowerEnded = (follower) => {
      pair.remove(follower);
      if (pair.size > 0) return;
      // Close the empty pair, whether it is current or retired, unless it has already been closed.
      if (this.#pairs.get(key) === pair) this.#pairs.delete(key);
      else if (!this.#retired.delete(pair)) return;
      pair.close();
    };
    return pair;
  }

  /** Sets `num.replica.fetchers`, the number of fetchers per leader, and redistributes the followers. */
  resize(fetchersPerLeader: number): void {
    if (fetchersPerLeader === this.#fetchersPerLeader) return;
    this.#fetchersPerLeader = fetchersPerLeader;
    for (const pair of this.#pairs.values()) {
      this.#retired.add(pair);
      pair.retire((followers) => {
        for (const follower of followers) this.follow(follower);
        if (pair.size === 0 && this.#retired.delete(pair)) pair.close();
      });
    }
    this.#pairs.clear();
  }

  /**
   * Returns the maximum lag of each fetcher, keyed by Apache Kafka's thread name:
   * `ReplicaFetcherThread-<index>-<leaderId>`.
   */
  lags(): Map<string, number> {
    const lags = new Map<string, number>();
    for (const [key, pair] of this.#pairs) {
      const [leaderId, index] = key.split(':');
      lags.set(`ReplicaFetcherThread-${index}-${leaderId}`, pair.lag);
    }
    return lags;
  }

  close(): void {
    this.#closed = true;
    for (const pair of [...this.#pairs.values(), ...this.#retired]) pair.close();
    this.#pairs.clear();
    this.#retired.clear();
  }
}

/**
 * A main and an interim fetcher for one leader. The leader delays a fetch until records arrive, so the main
 * fetcher cannot add partitions while its request is in flight. The interim fetcher covers new partitions
 * until that request completes, because producers are waiting for them after topic creation or a leader
 * change.
 */
class FetcherPair {
  /** Shared by the pair's followers. */
  onFollowerEnded: Follower['onEnded'] = null;
  readonly #main: LeaderFetcher;
  readonly #interim: LeaderFetcher;
  #onHandover: ((followers: readonly Follower[]) => void) | null = null;

  constructor(options: ReplicaFetchersOptions, leaderId: number, index: number) {
    const createFetcher = (
      clientIdSuffix: string,
      maxWaitMs: number,
      beforeFetch?: (proceed: () => void) => void,
    ) => {
      const { brokerId, network, security, clock, limits, addressOf } = options;
      const clientId = `replica-fetcher-${brokerId}-${index}${clientIdSuffix}`;
      const maxResponseBytes = MAX_RESPONSE_BYTES;
      return new LeaderFetcher({
        ...options,
        leaderId,
        address: () => addressOf(leaderId),
        peerConnections: new PeerConnections({
          network,
          security,
          clock,
          clientId,
          requestTimeoutMs: limits.timeoutMs,
          maxResponseBytes,
          deliversResponsesDirectly: true,
        }),
        limits: { ...limits, maxWaitMs: Math.min(limits.maxWaitMs, maxWaitMs) },
        ...(beforeFetch === undefined ? {} : { beforeFetch }),
      });
    };
    this.#interim = createFetcher('-new', INTERIM_MAX_WAIT_MS);
    this.#main = createFetcher('', Number.POSITIVE_INFINITY, (proceed) =>
      this.#mergeInterim(() => {
        if (this.#onHandover !== null) this.#main.handOver(this.#onHandover);
        proceed();
      }),
    );
  }

  /** Maximum lag of both fetchers. */
  get lag(): number {
    return Math.max(this.#main.lag, this.#interim.lag);
  }

  get size(): number {
    return this.#main.size + this.#interim.size;
  }

  add(follower: Follower): void {
    if (this.#main.isFetchInFlight) this.#interim.add(follower);
    else this.#main.add(follower);
  }

  remove(follower: Follower): void {
    this.#main.remove(follower);
    this.#interim.remove(follower);
  }

  /** Before each subsequent fetch, passes the followers that have no write in flight to `onHandover`. */
  retire(onHandover: (followers: readonly Follower[]) => void): void {
    this.#onHandover = onHandover;
  }

  close(): void {
    this.#main.close();
    this.#interim.close();
  }

  #mergeInterim(proceed: () => void): void {
    if (this.#interim.size === 0) return proceed();
    return this.#interim.handOver((followers) => {
      for (const follower of followers) this.#main.add(follower);
      proceed();
    });
  }
}

function hashOf(topicId: Uuid): number {
  let hash = 0;
  for (let i = 0; i < topicId.length; i++) hash = (hash * 31 + topicId.charCodeAt(i)) % 0x7fffffff;
  return hash;
}
