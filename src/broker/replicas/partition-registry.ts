import type { Uuid } from '../../base/uuid.ts';
import type { Partition } from '../../replication/partition.ts';
import type { TopicPartitions } from './partition-work.ts';

/** The partitions hosted by this broker, indexed by topic ID and by topic name. */
export class PartitionRegistry {
  readonly #byId = new Map<Uuid, TopicPartitions>();
  readonly #byName = new Map<string, TopicPartitions>();

  topicById(id: Uuid): TopicPartitions | undefined {
    return this.#byId.get(id);
  }

  topicByName(name: string): TopicPartitions | undefined {
    return this.#byName.get(name);
  }

  topics(): IterableIterator<TopicPartitions> {
    return this.#byId.values();
  }

  *partitions(): IterableIterator<Partition> {
    for (const topic of this.#byId.values()) yield* topic.partitions.values();
  }

  getOrAddTopic(name: string, id: Uuid): TopicPartitions {
    let topic = this.#byId.get(id);
    if (topic === undefined) {
      topic = { name, id, partitions: new Map() };
      this.#byId.set(id, topic);
      this.#byName.set(name, topic);
    }
    return topic;
  }

  /** Removing the last partition removes the topic. */
  remove(topic: TopicPartitions, partition: number): void {
    topic.partitions.delete(partition);
    if (topic.partitions.size > 0) return;
    this.#byId.delete(topic.id);
    // The name may already belong to a re-created topic.
    if (this.#byName.get(topic.name) === topic) this.#byName.delete(topic.name);
  }

  clear(): void {
    this.#byId.clear();
    this.#byName.clear();
  }
}
