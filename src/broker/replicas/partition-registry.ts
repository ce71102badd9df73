import { assert } from '../../base/assert.ts';
import type { Uuid } from '../../base/uuid.ts';
import type { Partition } from '../../replication/partition.ts';
import { TopicTraffic } from '../../replication/topic-traffic.ts';
import type { TopicPartitions } from './partition-work.ts';

/** The partitions hosted by this broker, indexed by topic ID and by topic name. */
export class PartitionRegistry {
  readonly #byId = new Map<Uuid, TopicPartitions>();
  readonly #byName = new Map<string, TopicPartitions>();
  /** The traffic of the topics that have been removed. */
  readonly pastTraffic = new TopicTraffic();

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
      topic = { name, id, partitions: new Map(), traffic: new TopicTraffic() };
      this.#byId.set(id, topic);
      this.#byName.set(name, topic);
    }
    return topic;
  }

  /** Removing the last partition removes the topic. */
  remove(topic: TopicPartitions, partition: number): void {
    assert(topic.partitions.get(partition)?.stopped, 'a replica must be stopped before it is removed');
    topic.partitions.delete(partition);
    if (topic.partitions.size > 0) return;
    if (this.#byId.delete(topic.id)) this.pastTraffic.add(topic.traffic);
    // The name may already belong to a re-created topic.
    if (this.#byName.get(topic.name) === topic) this.#byName.delete(topic.name);
  }

  clear(): void {
    for (const { traffic } of this.#byId.values()) this.pastTraffic.add(traffic);
    this.#byId.clear();
    this.#byName.clear();
  }
}
