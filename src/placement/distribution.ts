/** A topic name, or null for all topics. */
export type Scope = string | null;

/** The partitions that one broker holds in one scope, in insertion order. */
interface Holding<Partition> {
  readonly all: Set<Partition>;
  /** The subset whose placement the plan has already changed. */
  changed: Set<Partition> | null;
}

const NONE: ReadonlySet<never> = new Set();

/** Tracks which brokers hold the replicas, or the leadership, of partitions: per topic and overall. */
export class Distribution<Partition extends { readonly topic: string }> {
  /** The sum of the squared counts per topic and broker. The more even the topics are, the lower it is. */
  topicSquares = 0;
  readonly #holdings = new Map<Scope, Map<number, Holding<Partition>>>();

  *topics(): Generator<string> {
    for (const scope of this.#holdings.keys()) if (scope !== null) yield scope;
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

  /** Whether a move between the brokers leaves the scope's counts at least as even as they are. */
  hasSurplus(scope: Scope, from: number, to: number): boolean {
    return this.count(scope, from) > this.count(scope, to);
  }

  /** Adding a partition again keeps its position. */
  add(partition: Partition, broker: number, isChanged: boolean): void {
    const ofTopic = this.#holding(partition.topic, broker);
    if (!ofTopic.all.has(partition)) this.topicSquares += 2 * ofTopic.all.size + 1;
    for (const holding of [ofTopic, this.#holding(null, broker)]) {
      holding.all.add(partition);
      if (isChanged) (holding.changed ??= new Set()).add(partition);
    }
  }

  remove(partition: Partition, broker: number): void {
    const ofTopic = this.#holding(partition.topic, broker);
    this.topicSquares -= 2 * ofTopic.all.size - 1;
    for (const { all, changed } of [ofTopic, this.#holding(null, broker)]) {
      all.delete(partition);
      changed?.delete(partition);
    }
  }

  #holding(scope: Scope, broker: number): Holding<Partition> {
    let byBroker = this.#holdings.get(scope);
    if (byBroker === undefined) this.#holdings.set(scope, (byBroker = new Map()));
    let holding = byBroker.get(broker);
    if (holding === undefined) byBroker.set(broker, (holding = { all: new Set(), changed: null }));
    return holding;
  }
}
