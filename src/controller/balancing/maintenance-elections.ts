import { sameList } from '../../base/same-list.ts';
import type { MetadataRecord } from '../../metadata/metadata-record.ts';
import { NO_LEADER } from '../../metadata/topics/partition-registration.ts';
import { acceptableLeaderPredicate, type ControllerContext, topicRules } from '../controller-context.ts';
import { nextBatch } from '../partitions/change-batches.ts';
import { changePartition } from '../partitions/partition-change.ts';
import type { TopicIdPartition } from '../partitions/replica-index.ts';
import { brokersInMaintenance } from './broker-lists.ts';

/**
 * Moves leadership off the brokers that enter maintenance, and back to those that leave it. A partition
 * without another candidate follows later, with the change that expands its ISR.
 */
export class MaintenanceElections {
  readonly #context: ControllerContext;
  /** The partitions still to be examined, by broker. */
  readonly #pending = new Map<number, Iterator<TopicIdPartition>>();
  #listed: readonly number[] = [];

  constructor(context: ControllerContext) {
    this.#context = context;
  }

  /** Called on activation, because the previous controller may not have finished. */
  restart(): void {
    this.#pending.clear();
    this.#listed = [];
  }

  nextDeadlineMs(): number {
    const isCurrent = sameList(this.#listed, brokersInMaintenance(this.#context.state.image));
    return isCurrent && this.#pending.size === 0 ? Infinity : 0;
  }

  /** Returns the next batch of elections, which may be empty, or null if none is due. */
  run(): MetadataRecord[] | null {
    const { image, index } = this.#context.state;
    const listed = brokersInMaintenance(image);
    if (!sameList(this.#listed, listed))
      for (const id of [...listed, ...this.#listed]) this.#pending.set(id, index.iterateWithIsrMember(id));
    this.#listed = listed;
    const [next] = this.#pending;
    if (next === undefined) return null;
    const [brokerId, partitions] = next;
    const { records, isComplete } = nextBatch(partitions, (id) => this.#elect(brokerId, id));
    if (isComplete) this.#pending.delete(brokerId);
    return records;
  }

  #elect(brokerId: number, { topicId, partitionId }: TopicIdPartition): MetadataRecord | null {
    const context = this.#context;
    const topic = context.state.image.topics.byId(topicId);
    const partition = topic?.partition(partitionId);
    if (topic === undefined || partition === undefined || partition.leader === NO_LEADER) return null;
    if (brokerId !== (this.#listed.includes(brokerId) ? partition.leader : partition.replicas[0]))
      return null;
    const isAcceptableLeader = acceptableLeaderPredicate(context, partition);
    // A stopped broker may have retained its leadership, which must not turn into an offline partition.
    if (!partition.isr.some(isAcceptableLeader)) return null;
    const rules = { ...topicRules(context, topic.name), election: 'preferred', isAcceptableLeader } as const;
    return changePartition(topicId, partitionId, partition, {}, rules);
  }
}
