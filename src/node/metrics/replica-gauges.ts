import { ErrorCode } from '../../base/errors.ts';
import type { MetadataImage } from '../../metadata/metadata-image.ts';
import type { PartitionRegistration } from '../../metadata/partition-registration.ts';
import type { Partition } from '../../replication/partition.ts';

/** How the replicas of a broker are doing. Partitions count where they are led. */
export interface ReplicaGauges {
  /** Partitions with replicas that are not in sync. */
  readonly underReplicated: number;
  /** Partitions with fewer replicas in sync than `min.insync.replicas`. */
  readonly underMinIsr: number;
  /** Partitions with just as many: the next loss stops producers with acks=all. */
  readonly atMinIsr: number;
  /** Replicas of this broker whose log is offline or cannot be created. */
  readonly offlineReplicas: number;
  /** Partitions with an open transaction that should have been aborted long ago. */
  readonly lateTransactions: number;
  /** Replicas of this broker with damaged logs. */
  readonly damagedReplicas: number;
  /** Those of them that no other replica can repair now. */
  readonly unrepairableReplicas: number;
  /** See `Replication.fetcherLags`. */
  readonly fetcherLags: ReadonlyMap<string, number>;
  readonly byteRates: ReplicationByteRates;
}

/** Bytes a second lately. */
export interface ReplicationByteRates {
  /** Sent to throttled replicas. */
  readonly leader: number;
  /** Fetched for throttled replicas. */
  readonly follower: number;
  /** Copied between log directories. */
  readonly directories: number;
}

/** What the replicas are held against. */
export interface ReplicaSources {
  readonly brokerId: number;
  /** Those of this broker. */
  readonly partitions: Iterable<Partition>;
  readonly image: MetadataImage;
  /** `min.insync.replicas` of a topic. */
  readonly minInsyncReplicasOf: (topic: string) => number;
  readonly fetcherLags: ReadonlyMap<string, number>;
  readonly byteRates: ReplicationByteRates;
  /** See `DamagedReplicas`. */
  readonly damage: { readonly damaged: number; readonly unrepairable: number };
  /** Open transactions whose producers have not written since then, ms, are late. */
  readonly lateBeforeMs: number;
}

/** Looks at every replica of a broker. */
export function replicaGauges(sources: ReplicaSources): ReplicaGauges {
  const { brokerId, partitions, image, minInsyncReplicasOf, fetcherLags, byteRates, lateBeforeMs } = sources;
  const counts = { underReplicated: 0, underMinIsr: 0, atMinIsr: 0, offlineReplicas: 0, lateTransactions: 0 };
  for (const partition of partitions) {
    if (partition.checkLeader(-1) === ErrorCode.KAFKA_STORAGE_ERROR) counts.offlineReplicas++;
    const registration = image.topics.byId(partition.topicId)?.partition(partition.partition);
    if (registration?.leader !== brokerId) continue;
    const openSinceMs = partition.log?.earliestTransactionMs ?? -1;
    if (openSinceMs >= 0 && openSinceMs < lateBeforeMs) counts.lateTransactions++;
    const { isr, replicas } = registration;
    if (isr.length < intendedCount(registration)) counts.underReplicated++;
    const minInsyncReplicas = Math.min(minInsyncReplicasOf(partition.topic), replicas.length);
    if (isr.length < minInsyncReplicas) counts.underMinIsr++;
    if (isr.length === minInsyncReplicas) counts.atMinIsr++;
  }
  const { damaged: damagedReplicas, unrepairable: unrepairableReplicas } = sources.damage;
  return { ...counts, damagedReplicas, unrepairableReplicas, fetcherLags, byteRates };
}

/** Replicas that are on their way to new brokers are not missed yet. */
function intendedCount({ replicas, addingReplicas }: PartitionRegistration): number {
  return replicas.length - addingReplicas.length;
}
