import type { MetadataDelta } from '../../metadata/metadata-delta.ts';
import { MetadataImage } from '../../metadata/metadata-image.ts';
import type { MetadataPublisher } from '../../metadata/metadata-publisher.ts';
import { type PartitionRegistration, RECOVERING } from '../../metadata/topics/partition-registration.ts';
import type { TopicImage } from '../../metadata/topics/topics-image.ts';

/** A stopped worker of the only machine is fenced, but remains the leader in the metadata. */
export function isOfflineLeader({ cluster }: MetadataImage, leader: number): boolean {
  return leader < 0 || cluster.broker(leader)?.fenced === true;
}

/**
 * Cluster-wide topic, partition and broker counts. Partition counts are updated incrementally from deltas.
 */
export class ClusterCounts implements MetadataPublisher {
  #image: MetadataImage = MetadataImage.EMPTY;
  partitions = 0;
  readonly #partitionsByLeader = new Map<number, number>();
  /** Offline partitions that have no replica known to be complete. */
  uncleanRecoveryPartitions = 0;
  /** Partitions that are not led by their preferred replica, including those without a leader. */
  preferredReplicaImbalance = 0;
  /** Leader elections observed since this node started. */
  leaderElections = 0;
  /** Elections whose new leader may lack acknowledged records. */
  uncleanLeaderElections = 0;

  /** Partitions without an available leader. */
  get offlinePartitions(): number {
    let total = 0;
    for (const [leader, count] of this.#partitionsByLeader)
      if (isOfflineLeader(this.#image, leader)) total += count;
    return total;
  }

  get topics(): number {
    return this.#image.topics.size;
  }

  /** Returns the number of fenced or of unfenced brokers. */
  brokers(fenced: boolean): number {
    let count = 0;
    for (const broker of this.#image.cluster.brokers.values()) if (broker.fenced === fenced) count++;
    return count;
  }

  /** Wall-clock timestamp of the last applied metadata record. */
  get lastRecordMs(): number {
    return this.#image.provenance.timestampMs;
  }

  onMetadata(delta: MetadataDelta, image: MetadataImage): void {
    const before = this.#image;
    this.#image = image;
    if (delta.topics === null) return;
    for (const id of delta.topics.deletedTopics.keys()) this.#removeTopic(before.topics.byId(id));
    for (const [id, { changedPartitions }] of delta.topics.changedTopics) {
      const topic = before.topics.byId(id);
      for (const [partition, registration] of changedPartitions) {
        const previous = topic?.partition(partition);
        this.#count(previous, -1);
        this.#count(registration, 1);
        if (previous !== undefined) this.#countElection(previous, registration);
      }
    }
  }

  #countElection(
    previous: PartitionRegistration,
    { leader, leaderRecoveryState }: PartitionRegistration,
  ): void {
    if (leader < 0 || leader === previous.leader) return;
    this.leaderElections++;
    if (leaderRecoveryState === RECOVERING && !previous.isr.includes(leader)) this.uncleanLeaderElections++;
  }

  #removeTopic(topic: TopicImage | undefined): void {
    for (const partition of topic?.partitions.values() ?? []) this.#count(partition, -1);
  }

  #count(partition: PartitionRegistration | undefined, change: 1 | -1): void {
    if (partition === undefined) return;
    this.partitions += change;
    const { leader } = partition;
    this.#partitionsByLeader.set(leader, (this.#partitionsByLeader.get(leader) ?? 0) + change);
    if (partition.isr.length === 0 && partition.elr.length === 0) this.uncleanRecoveryPartitions += change;
    if (leader !== partition.replicas[0]) this.preferredReplicaImbalance += change;
  }
}
