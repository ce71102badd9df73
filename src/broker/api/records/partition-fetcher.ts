import { ErrorCode } from '../../../base/errors.ts';
import { ZERO_UUID } from '../../../base/uuid.ts';
import type { FollowerFetch, FollowerSessionClock } from '../../../replication/leader-state.ts';
import type { PartitionReadOptions } from '../../../replication/partition-read.ts';
import type { Partition } from '../../../replication/partition.ts';
import {
  AclOperation,
  CLUSTER_RESOURCE,
  type Requester,
  ResourceType,
} from '../../../security/authorizer.ts';
import type { Services } from '../services.ts';
import type { IdlePolicy } from './active-partitions.ts';
import { type FetchPartition, NO_TRANSACTIONS } from './fetch-partition.ts';
import type { Fetcher } from './fetcher.ts';
import type { ConsumerLocation } from './read-replica-selector.ts';

/** Later Fetch versions get runs of empty batches, because ending a response at each one is slow. */
const LAST_KAFKA_GO_READER_VERSION = 10;

type Mutable<T> = { -readonly [K in keyof T]: T[K] };

/** Reads single partitions for one Fetch request, applying ACLs, redirects and the replication quota. */
export class PartitionFetcher implements IdlePolicy {
  /** Whether reads report the follower's position to the leader, which must happen once per request. */
  reportsPosition = true;
  /** The replication throttle time of the last throttled read. The caller resets it to 0. */
  throttleMs = 0;
  readonly #services: Services;
  readonly #requester: Requester;
  readonly #fetcher: Fetcher;
  /** Null for consumers. */
  readonly #follower: Mutable<FollowerFetch> | null;
  /** Set only for a consumer that sent a rack id, if fetching from followers is enabled. */
  readonly #consumerLocation: ConsumerLocation | null;
  readonly #options: Mutable<PartitionReadOptions>;

  constructor(services: Services, requester: Requester, fetcher: Fetcher, apiVersion: number) {
    const { replicaId, brokerEpoch, rack, isolation, anyReplica } = fetcher;
    this.#services = services;
    this.#requester = requester;
    this.#fetcher = fetcher;
    this.#follower = replicaId < 0 ? null : { replicaId, brokerEpoch, fetchOffset: 0, logStartOffset: 0 };
    this.#consumerLocation = rack === '' ? null : { rack, listener: requester.connection.listener };
    this.#options = {
      maxBytes: 0,
      minOneBatch: true,
      isolation,
      currentLeaderEpoch: -1,
      lastFetchedEpoch: -1,
      nonBlocking: true,
      skipsEmptyBatches: isolation !== 'log-end',
      endsAtEmptyRun: isolation !== 'log-end' && apiVersion <= LAST_KAFKA_GO_READER_VERSION,
      anyReplica,
      follower: null,
    };
  }

  /**
   * Reads one partition and stores the result in it. Returns true on an error, a diverging epoch or a
   * redirect. See `PartitionReadOptions` for the parameters.
   */
  read(partition: FetchPartition, maxBytes: number, minOneBatch: boolean, nonBlocking: boolean): boolean {
    const errorCode = this.#resolve(partition);
    const { replica } = partition;
    if (errorCode !== ErrorCode.NONE || replica === null) {
      partition.fail(errorCode);
      return true;
    }
    const options = this.#options;
    options.follower = this.reportsPosition ? this.#positionOf(partition) : null;
    const isThrottled = this.#follower !== null && this.#shouldThrottle(replica);
    options.maxBytes = isThrottled ? 0 : Math.min(partition.maxBytes, maxBytes);
    options.minOneBatch = minOneBatch && !isThrottled;
    options.nonBlocking = nonBlocking;
    options.currentLeaderEpoch = partition.currentLeaderEpoch;
    options.lastFetchedEpoch = partition.lastFetchedEpoch;
    partition.preferredReplica = -1;
    if (
      this.#consumerLocation !== null &&
      this.#redirectToFollower(partition, replica, this.#consumerLocation)
    )
      return true;
    replica.read(partition.fetchOffset, options, partition);
    if (options.isolation === 'last-stable') this.#findAborted(partition, nonBlocking);
    // A session must not retain the batch headers of an evicted chunk.
    if (partition.range !== null) partition.remote = null;
    return partition.errorCode !== ErrorCode.NONE || partition.divergingEpoch !== null;
  }

  /** Whether the fetch offset is below the replica's upper bound, so that a read probably returns records. */
  hasRecords({ replica, fetchOffset }: FetchPartition): boolean {
    return replica !== null && fetchOffset < replica.upperBound(this.#fetcher.isolation);
  }

  /**
   * Returns true if another read would neither return anything nor have an effect until the replica notifies
   * its watchers. From then on, `session` supplies the follower's caught-up time.
   */
  tryMarkIdle(partition: FetchPartition, session: FollowerSessionClock): boolean {
    const { isolation, anyReplica } = this.#fetcher;
    if (partition.mustRespond || !partition.isUpToDate(isolation, anyReplica)) return false;
    const replica = partition.replica as Partition;
    const position = this.#positionOf(partition);
    if (position !== null) return replica.markFollowerIdle(position, session);
    // A follower can reach the consumer's offset, and become its read replica, without a notification.
    const location = this.#consumerLocation;
    return location === null || this.#services.replicaSelector?.hasCandidate(replica, location) !== true;
  }

  /** Returns null for consumers. The result is valid until the next call. */
  #positionOf(partition: FetchPartition): FollowerFetch | null {
    const follower = this.#follower;
    if (follower === null) return null;
    follower.fetchOffset = partition.fetchOffset;
    follower.logStartOffset = partition.followerStartOffset;
    return follower;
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
    if (
      !replicationQuota.isThrottled(replica.topic, replica.partition) ||
      replica.isInSync(this.#fetcher.replicaId)
    )
      return false;
    const waitMs = replicationQuota.waitMs(clock.monotonicMs());
    if (waitMs > 0) this.throttleMs = waitMs;
    return waitMs > 0;
  }

  /** Looks up the local replica if it is not cached, and authorizes the read. */
  #resolve(partition: FetchPartition): ErrorCode {
    const { partitions, metadataCache, authorizer } = this.#services;
    if (this.#follower !== null && !canReplicate(this.#services, this.#requester))
      return ErrorCode.TOPIC_AUTHORIZATION_FAILED;
    if (partition.replica?.stopped) {
      partition.unlink();
      partition.replica = null;
    }
    if (partition.replica === null) {
      if (this.#fetcher.usesTopicIds) {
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
      this.#follower !== null ||
      authorizer.authorize(this.#requester, AclOperation.READ, ResourceType.TOPIC, partition.topic);
    if (!canRead) return ErrorCode.TOPIC_AUTHORIZATION_FAILED;
    if (partition.replica === null)
      return partitions.missingPartitionError(partition.topic, partition.partition);
    return ErrorCode.NONE;
  }

  /**
   * Looks up the aborted transactions in the range just read. Without them the consumer would treat aborted
   * records as committed, so the records are dropped if the lookup fails or needs a background disk read.
   */
  #findAborted(partition: FetchPartition, nonBlocking: boolean): void {
    const { range, replica, fetchOffset, lastStableOffset, remote } = partition;
    partition.aborted = NO_TRANSACTIONS;
    if (range === null || replica === null) return;
    if (remote !== null && typeof remote !== 'string') {
      partition.aborted = remote.aborted;
      return;
    }
    const aborted =
      replica.log?.abortedTransactions(fetchOffset, range, lastStableOffset, nonBlocking) ?? null;
    if (Array.isArray(aborted)) {
      partition.aborted = aborted;
      return;
    }
    partition.releaseRange();
    partition.lengthBytes = 0;
    if (aborted === null) partition.fail(ErrorCode.KAFKA_STORAGE_ERROR);
    else partition.cold = aborted;
  }
}

/** Whether the client has CLUSTER_ACTION, which followers need. */
export function canReplicate({ authorizer }: Services, requester: Requester): boolean {
  const { CLUSTER } = ResourceType;
  return authorizer.authorize(requester, AclOperation.CLUSTER_ACTION, CLUSTER, CLUSTER_RESOURCE);
}
