import type { ClusterNode } from '../cluster/cluster-node.ts';
import { storedRecords } from './stored-records.ts';

/** Collects the offsets that faults have removed from each replica's disk. */
export class DestroyedRecords {
  readonly #topics: readonly string[];
  readonly #offsets = new Map<string, number[]>();

  constructor(topics: readonly string[]) {
    this.#topics = topics;
  }

  /** Runs a synchronous fault. */
  during<T>(node: ClusterNode, fault: () => T): T {
    const { disk } = node.machine;
    const before = new Map(this.#topics.map((topic) => [topic, storedRecords(disk, topic)]));
    const result = fault();
    for (const [topic, stored] of before) {
      const after = storedRecords(disk, topic);
      const destroyed = [...stored.keys()].filter((offset) => !after.has(offset));
      this.#offsets.set(`${node.host} ${topic}`, [...this.take(node, topic), ...destroyed]);
    }
    return result;
  }

  take({ host }: ClusterNode, topic: string): number[] {
    const offsets = this.#offsets.get(`${host} ${topic}`) ?? [];
    this.#offsets.delete(`${host} ${topic}`);
    return offsets;
  }
}
