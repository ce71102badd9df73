import type { Uuid } from '../../../base/uuid.ts';

/** A map keyed by topic id and partition index. A lookup builds no key string. */
export class PartitionMap<V> {
  readonly #byTopic = new Map<Uuid, Map<number, V>>();
  #size = 0;

  get size(): number {
    return this.#size;
  }

  get(topicId: Uuid, partition: number): V | undefined {
    return this.#byTopic.get(topicId)?.get(partition);
  }

  /** Returns the entries of one topic, by partition index. */
  ofTopic(topicId: Uuid): ReadonlyMap<number, V> | undefined {
    return this.#byTopic.get(topicId);
  }

  set(topicId: Uuid, partition: number, value: V): void {
    const partitions = this.#byTopic.get(topicId) ?? new Map<number, V>();
    this.#byTopic.set(topicId, partitions);
    if (!partitions.has(partition)) this.#size++;
    partitions.set(partition, value);
  }

  delete(topicId: Uuid, partition: number): void {
    const partitions = this.#byTopic.get(topicId);
    if (partitions?.delete(partition) !== true) return;
    this.#size--;
    if (partitions.size === 0) this.#byTopic.delete(topicId);
  }

  clear(): void {
    this.#byTopic.clear();
    this.#size = 0;
  }

  *values(): IterableIterator<V> {
    for (const partitions of this.#byTopic.values()) yield* partitions.values();
  }
}
