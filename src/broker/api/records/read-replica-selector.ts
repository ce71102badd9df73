import type { Partition } from '../../../replication/partition.ts';
import { selectReplicaInRack } from '../../../replication/replica-selector.ts';
import type { MetadataCache } from '../../cluster/metadata-cache.ts';

/** A consumer's rack and the listener it uses to connect to brokers. */
export interface ConsumerLocation {
  readonly rack: string;
  readonly listener: string;
}

/** Selects a preferred read replica in the consumer's rack (KIP-392). */
export class ReadReplicaSelector {
  readonly #metadataCache: MetadataCache;

  constructor(metadataCache: MetadataCache) {
    this.#metadataCache = metadataCache;
  }

  /**
   * Returns the id of the follower to read from at `fetchOffset`, or -1 if the consumer should use the leader
   * or this broker is not the leader.
   */
  select(partition: Partition, fetchOffset: number, { rack, listener }: ConsumerLocation): number {
    if (!partition.isLeader) return -1;
    const rackOf = (brokerId: number): string | null => this.#rackOf(brokerId, listener);
    return selectReplicaInRack(rack, partition.localId, partition.readReplicas(fetchOffset), rackOf);
  }

  /** Whether `select` would return a follower if all in-sync followers had the consumer's fetch offset. */
  hasCandidate(partition: Partition, { rack, listener }: ConsumerLocation): boolean {
    if (!partition.isLeader || this.#rackOf(partition.localId, listener) === rack) return false;
    return partition.isr.some((brokerId) => this.#rackOf(brokerId, listener) === rack);
  }

  #rackOf(brokerId: number, listener: string): string | null {
    return this.#metadataCache.node(brokerId, listener)?.rack ?? null;
  }
}
