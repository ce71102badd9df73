import { ErrorCode } from '../../base/errors.ts';
import type { MetadataImage } from '../../metadata/metadata-image.ts';
import type { PartitionRegistration } from '../../metadata/topics/partition-registration.ts';
import type { Partition } from '../../replication/partition.ts';

/** Replica health of one broker. The ISR and transaction counts include only the partitions that it leads. */
export interface ReplicaGauges {
  /** Partitions with at least one out-of-sync replica. */
  readonly underReplicated: number;
  /** Partitions whose ISR is smaller than `min.insync.replicas`. */
  readonly underMinIsr: number;
  /** Partitions whose ISR size equals `min.insync.replicas`. One more failure blocks acks=all producers. */
  readonly atMinIsr: number;
  /** Local replicas whose log is offline or cannot be created. */
  readonly offlineReplicas: number;
  /**
   * Partitions whose earliest open transaction has had no write for well over the maximum transaction
   * timeout.
   */
  readonly lateTransactions: number;
  /** Local replicas with a corrupt log. */
  readonly corruptReplicas: number;
  /** Corrupt replicas that no other replica can currently repair. */
  readonly unrepairableReplicas: number;
  /** Maximum follower lag in offsets, by fetcher name. */
  readonly fetcherLags: ReadonlyMap<string, number>;
  readonly byteRates: ReplicationByteRates;
}

/** Recent rates in bytes per second. */
export interface ReplicationByteRates {
  /** Sent to throttled replicas. */
  readonly leader: number;
  /** Fetched for throttled replicas. */
  readonly follower: number;
  /** Copied between log directories. */
  readonly directories: number;
}

export interface ReplicaSources {
  readonly brokerId: number;
  /** The local replicas. */
  readonly partitions: Iterable<Partition>;
  readonly image: MetadataImage;
  readonly minInsyncReplicasOf: (topic: string) => number;
  readonly fetcherLags: ReadonlyMap<string, number>;
  readonly byteRates: ReplicationByteRates;
  /** The number of corrupt replicas, and how many of them cannot currently be repaired. */
  readonly corruption: { readonly corrupt: number; readonly unrepairable: number };
  /** An open transaction is late if its producer last wrote before this wall-clock time. */
  readonly lateBeforeMs: number;
}

/** Samples the replica gauges. Costs O(replicas). */
export function replicaGauges(sources: ReplicaSources): ReplicaGauges {
  const { brokerId, partitions, image, minInsyncReplicasOf, fetcherLags, byteRates, lateBeforeMs } = sources;
  const counts = { underReplicated: 0, underMinIsr: 0, atMinIsr: 0, offlineReplicas: 0, lateTransactions: 0 };
  for (const partition of partitions) {
    // -1 skips the leader epoch check.
    if (partition.checkLeader(-1) === ErrorCode.KAFKA_STORAGE_ERROR) counts.offlineReplicas++;
    const registration = image.topics.byId(partition.topicId)?.partition(partition.partition);
    if (registration?.leader !== brokerId) continue;
    const lastWriteMs = partition.log?.earliestTransactionMs ?? -1;
    if (lastWriteMs >= 0 && lastWriteMs < lateBeforeMs) counts.lateTransactions++;
    const { isr, replicas } = registration;
    if (isr.length < expectedIsrSize(registration)) counts.underReplicated++;
    // The effective minimum is capped at the replication factor.
    const minInsyncReplicas = Math.min(minInsyncReplicasOf(partition.topic), replicas.length);
    if (isr.length < minInsyncReplicas) counts.underMinIsr++;
    if (isr.length === minInsyncReplicas) counts.atMinIsr++;
  }
  const { corrupt: corruptReplicas, unrepairable: unrepairableReplicas } = sources.corruption;
  return { ...counts, corruptReplicas, unrepairableReplicas, fetcherLags, byteRates };
}

/** Excludes the replicas being added by a reassignment, which are not expected to be in sync yet. */
function expectedIsrSize({ replicas, addingReplicas }: PartitionRegistration): number {
  return replicas.length - addingReplicas.length;
}
