import type { Steps } from '../../base/steps.ts';
import type { MetadataImage } from '../../metadata/metadata-image.ts';
import type { MetadataRecord, MetadataRecordOf } from '../../metadata/metadata-record.ts';
import { mergePartition, type PartitionRegistration } from '../../metadata/topics/partition-registration.ts';
import type { TopicImage } from '../../metadata/topics/topics-image.ts';
import { DRAIN_CONFIG } from '../../placement/balancer-status.ts';
import type { ReplicaMove } from '../../placement/throttle-configs.ts';
import { targetReplicas } from '../partitions/reassignment.ts';
import { unlistBrokers } from './broker-lists.ts';
import { isOwnedMove, ownershipRecord } from './owned-moves.ts';
import { type Owner, throttleRecords } from './throttles.ts';

/**
 * Collects the records of an AlterPartitionReassignments request. The operator prevails over the balancer:
 * the request takes over the balancer's moves, and ends the drain of a broker that gains a replica.
 */
export class OperatorChanges {
  readonly #image: MetadataImage;
  readonly #records: MetadataRecord[] = [];
  readonly #copies: ReplicaMove[] = [];
  readonly #receivers = new Set<number>();

  constructor(image: MetadataImage) {
    this.#image = image;
  }

  /** @param record null if the partition already has the requested target */
  add(
    topic: TopicImage,
    partitionId: number,
    record: MetadataRecordOf<'PartitionChangeRecord'> | null,
  ): void {
    const before = topic.partition(partitionId) as PartitionRegistration;
    const after = record === null ? before : mergePartition(before, record.value);
    if (record !== null) this.#records.push(record);
    const id = { topicId: topic.id, partitionId };
    if (isOwnedMove(this.#image, id)) this.#records.push(ownershipRecord(id, null));
    const previousTarget = targetReplicas(before);
    for (const replica of targetReplicas(after))
      if (!previousTarget.includes(replica)) this.#receivers.add(replica);
    const to = after.addingReplicas;
    const from = after.replicas.filter((replica) => !to.includes(replica));
    if (to.length > 0) this.#copies.push({ topic: topic.name, partition: partitionId, from, to });
  }

  /** @param bytesPerSecond 0 for no throttle */
  *finish(bytesPerSecond: number, owner: Owner): Steps<MetadataRecord[]> {
    const copies = bytesPerSecond > 0 ? this.#copies : [];
    const rate = Math.min(bytesPerSecond, Number.MAX_SAFE_INTEGER);
    return [
      ...(yield* throttleRecords(this.#image, copies, owner, rate)),
      ...this.#records,
      ...unlistBrokers(this.#image, DRAIN_CONFIG, this.#receivers),
    ];
  }
}
