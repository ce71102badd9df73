/** Partition and cluster descriptions shared by Metadata and DescribeTopicPartitions. */
import { ErrorCode } from '../../../base/errors.ts';
import type { Uuid } from '../../../base/uuid.ts';
import { isOnlineDirectory } from '../../../metadata/cluster/directory-id.ts';
import { directoryOf, type PartitionRegistration } from '../../../metadata/topics/partition-registration.ts';
import type { MetadataCache } from '../../cluster/metadata-cache.ts';
import type { Services } from '../services.ts';

/** A partition as seen by the clients of one listener. */
export interface PartitionDescription {
  readonly errorCode: ErrorCode;
  readonly partitionIndex: number;
  readonly leaderId: number;
  readonly leaderEpoch: number;
  readonly replicaNodes: readonly number[];
  readonly isrNodes: readonly number[];
  readonly offlineReplicas: readonly number[];
}

/** Caches, for one response, which brokers are reachable on a listener. */
export class Reachability {
  readonly #metadataCache: MetadataCache;
  readonly #listener: string;
  /** Online log directories by broker id, or null if the broker is unreachable. */
  readonly #directoriesByBroker = new Map<number, readonly Uuid[] | null>();

  constructor(metadataCache: MetadataCache, listener: string) {
    this.#metadataCache = metadataCache;
    this.#listener = listener;
  }

  /** Whether the broker is unfenced and has an endpoint on the listener. */
  isReachable(brokerId: number): boolean {
    return this.#directoriesOf(brokerId) !== null;
  }

  #directoriesOf(brokerId: number): readonly Uuid[] | null {
    let directories = this.#directoriesByBroker.get(brokerId);
    if (directories === undefined) {
      const reachable = this.#metadataCache.node(brokerId, this.#listener) !== null;
      directories = reachable ? (this.#metadataCache.image.cluster.broker(brokerId)?.logDirs ?? []) : null;
      this.#directoriesByBroker.set(brokerId, directories);
    }
    return directories;
  }

  /** Whether the replica is on a reachable broker and in an online log directory. */
  #isOnline(registration: PartitionRegistration, brokerId: number): boolean {
    const directories = this.#directoriesOf(brokerId);
    return directories !== null && isOnlineDirectory(directoryOf(registration, brokerId), directories);
  }

  /**
   * Describes a partition. A leader that is not reachable on the listener is reported as -1 with an error.
   *
   * @param supportsListenerError true if the client understands LISTENER_NOT_FOUND (Metadata v6+).
   */
  describe(
    partitionIndex: number,
    registration: PartitionRegistration,
    supportsListenerError: boolean,
  ): PartitionDescription {
    const { leader, leaderEpoch, replicas, isr } = registration;
    const offlineReplicas = replicas.every((id) => this.#isOnline(registration, id))
      ? NO_REPLICAS
      : replicas.filter((id) => !this.#isOnline(registration, id));
    const reachable = leader >= 0 && this.isReachable(leader);
    return {
      errorCode: reachable ? ErrorCode.NONE : this.#leaderError(leader, supportsListenerError),
      partitionIndex,
      leaderId: reachable ? leader : -1,
      leaderEpoch,
      replicaNodes: replicas,
      isrNodes: isr,
      offlineReplicas,
    };
  }

  #leaderError(leader: number, supportsListenerError: boolean): ErrorCode {
    // A fenced leader is a stopped worker that has retained leadership. Its listeners are not at fault.
    return supportsListenerError && this.#metadataCache.image.cluster.isUnfenced(leader)
      ? ErrorCode.LISTENER_NOT_FOUND
      : ErrorCode.LEADER_NOT_AVAILABLE;
  }
}

const NO_REPLICAS: readonly number[] = [];

/**
 * The broker to advertise as the controller. Every broker forwards to the controller, so this is the local
 * broker if it is reachable on the listener, otherwise the first reachable broker, or -1 if there is none.
 */
export function controllerIdFor({ metadataCache, nodeId }: Services, listener: string): number {
  return metadataCache.node(nodeId, listener) !== null
    ? nodeId
    : (metadataCache.nodes(listener)[0]?.nodeId ?? -1);
}
