import type { MetadataCache } from '../broker/cluster/metadata-cache.ts';
import { notReadyReason, unhealthyReason } from './node-health.ts';
import type { NodeParts } from './node-parts.ts';

/**
 * The `/insyncz` probe, which tells a rolling restart when it is safe to stop the next node. Once it has
 * passed, it follows `/healthz`: a lagging replica or a lost quorum must not make the brokers unreachable.
 */
export class ReplicaCatchUp {
  readonly #parts: NodeParts;
  readonly #metadataCache: MetadataCache;
  #hasCaughtUp = false;

  constructor(parts: NodeParts, metadataCache: MetadataCache) {
    this.#parts = parts;
    this.#metadataCache = metadataCache;
  }

  /** Returns why the probe fails, or null. */
  problem(): string | null {
    if (this.#hasCaughtUp) return unhealthyReason(this.#parts);
    const problem = notReadyReason(this.#parts) ?? this.#outOfSyncReplica();
    this.#hasCaughtUp = problem === null;
    return problem;
  }

  #outOfSyncReplica(): string | null {
    const { topics } = this.#metadataCache.image;
    for (const { topic, topicId, partition, localId } of this.#parts.partitions?.all() ?? []) {
      const registration = topics.partition(topicId, partition);
      // Without a leader the replica cannot catch up, and a replica that is being added protects nothing yet.
      if (registration === undefined || registration.leader < 0) continue;
      const { replicas, addingReplicas, isr } = registration;
      if (replicas.includes(localId) && !addingReplicas.includes(localId) && !isr.includes(localId))
        return `the replica of ${topic}-${partition} has not rejoined the ISR`;
    }
    return null;
  }
}
