/** A topic name, or null for all topics. */
export type Scope = string | null;

/** The partitions that one broker holds in one scope, in insertion order. */
interface Holding<Partition> {
  readonly all: Set<Partition>;
  /** The subset whose placement the plan has already changed. */
  readonly changed: Set<Partition>;
}

const NONE: ReadonlySet<never> = new Set();

/** Tracks which brokers hold the replicas, or the leadership, of partitions: per topic and overall. */
export class Distribution<Partition extends { readonly topic: string }> {
  readonly #holdings = new Map<Scope, Map<number, Holding<Partition>>>();

  get topics(): string[] {
    return [...this.#holdings.keys()].filter((scope) => scope !== null);
  }

  count(scope: Scope, broker: number): number {
    return this.partitions(scope, broker).size;
  }

  partitions(scope: Scope, broker: number): ReadonlySet<Partition> {
    return this.#holdings.get(scope)?.get(broker)?.all ?? NONE;
  }

  changedPartitions(scope: Scope, broker: number): ReadonlySet<Partition> {
    return this.#holdings.get(scope)?.get(broker)?.changed ?? NONE;
  }

  /** Adding a partition again keeps its position. */
  add(partition: Partition, broker: number, isChanged: boolean): void {
    for (const { all, changed } of this.#holdingsOf(partition, broker)) {
      all.add(partition);
      if (isChanged) changed.add(partition);
    }
  }

  remove(partition: Partition, broker: number): void {
    for (const { all, changed } of this.#holdingsOf(partition, broker)) {
      all.delete(partition);
      changed.delete(partition);
    }
  }

  #holdingsOf({ topic }: Partition, broker: number): Holding<Partition>[] {
    return [topic, null].map((scope) => {
      const byBroker = this.#holdings.get(scope) ?? new Map<number, Holding<Partition>>();
      const holding = byBroker.get(broker) ?? { all: new Set<Partition>(), changed: new Set<Partition>() };
      this.#holdings.set(scope, byBroker.set(broker, holding));
      return holding;
    });
  }
}
