import { ZERO_UUID, type Uuid } from '../../src/base/uuid.ts';

export interface KnownTopic {
  readonly id: Uuid;
  readonly partitions: number;
}

/** Topic metadata shared by all clients in a run, as if each had just refreshed it. */
export class GroupTopics {
  readonly #topics = new Map<string, KnownTopic>();
  /** IDs of topics that are deleted or being deleted. */
  readonly #deletedIds = new Set<Uuid>();

  /**
   * Records a new or expanded topic. Returns false if the metadata is stale because the topic is being
   * deleted.
   */
  set(name: string, topic: KnownTopic): boolean {
    if (this.#deletedIds.has(topic.id)) return false;
    this.#topics.set(name, topic);
    return true;
  }

  /** Marks a topic as deleted or being deleted. */
  delete(name: string): void {
    this.#deletedIds.add(this.idOf(name));
    this.#topics.delete(name);
  }

  /** Returns the partition count of each named topic that exists. */
  counts(names: readonly string[]): Map<string, number> {
    const counts = new Map<string, number>();
    for (const name of names) {
      const topic = this.#topics.get(name);
      if (topic !== undefined) counts.set(name, topic.partitions);
    }
    return counts;
  }

  /** Returns the topic's ID, or `ZERO_UUID` if it does not exist. */
  idOf(name: string): Uuid {
    return this.#topics.get(name)?.id ?? ZERO_UUID;
  }

  /** Returns the topic's name, or an empty string if it does not exist. */
  nameOf(id: Uuid): string {
    for (const [name, topic] of this.#topics) if (topic.id === id) return name;
    return '';
  }
}
