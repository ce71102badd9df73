/**
 * Evens out a `Distribution` by moving partitions between brokers. If no direct move from an overloaded to an
 * underloaded broker is allowed, a chain of moves through other brokers has the same effect (an augmenting
 * path).
 */
import type { Distribution, Scope } from './distribution.ts';

export interface Move<Partition> {
  readonly partition: Partition;
  readonly from: number;
  readonly to: number;
}

/** What is being balanced: replicas or leadership. */
export interface MoveRules<Partition> {
  isAllowed(partition: Partition, from: number, to: number): boolean;
  /** Whether moving a partition that the plan has already changed adds no cost to the plan. */
  isFree(partition: Partition, from: number, to: number): boolean;
  /** Performs the move and updates the distribution. */
  apply(move: Move<Partition>): void;
}

interface Search {
  readonly scope: Scope;
  readonly sources: readonly number[];
  /** The brokers that a chain may enter, least loaded first. */
  readonly candidates: readonly number[];
  /** A chain ends at a broker with at most this count. */
  readonly maxTargetCount: number;
}

/** `reached` is set if there is no chain, and its keys are the brokers that the search reached. */
interface SearchResult<Partition> {
  readonly chain: readonly Move<Partition>[] | null;
  readonly reached?: ReadonlyMap<number, unknown>;
}

interface Cursor<Partition> {
  readonly iterator: Iterator<Partition, undefined>;
  current: Partition | undefined;
}

export class Balancer<Partition extends { readonly topic: string }> {
  readonly #distribution: Distribution<Partition>;
  readonly #brokers: readonly number[];
  readonly #rules: MoveRules<Partition>;
  /** Where the last search stopped, by source and target broker. Rescanning would take quadratic time. */
  readonly #cursors = new Map<string, Cursor<Partition>>();

  /** @param brokers among equally loaded brokers, earlier ones receive partitions first */
  constructor(
    distribution: Distribution<Partition>,
    brokers: readonly number[],
    rules: MoveRules<Partition>,
  ) {
    this.#distribution = distribution;
    this.#brokers = brokers;
    this.#rules = rules;
  }

  /** Balances each topic, and then the totals as far as that is possible without unbalancing a topic. */
  run(): void {
    for (const topic of this.#distribution.topics) this.#balance(topic);
    // A move changes which other moves keep the topics balanced. Each one lowers the sum of the squared
    // totals, so this terminates.
    while (this.#balance(null));
  }

  /** Returns whether anything moved. */
  #balance(scope: Scope): boolean {
    const distribution = this.#distribution;
    const countOf = (broker: number): number => distribution.count(scope, broker);
    let hasMoved = false;
    this.#cursors.clear();
    for (let brokers = this.#brokers; brokers.length > 1; ) {
      const byLoad = brokers.toSorted(
        (a, b) => countOf(a) - countOf(b) || distribution.count(null, a) - distribution.count(null, b),
      );
      const maxCount = countOf(byLoad.at(-1) as number);
      if (maxCount - countOf(byLoad[0] as number) <= 1) break;
      const search = {
        scope,
        sources: byLoad.filter((broker) => countOf(broker) === maxCount).reverse(),
        candidates: byLoad.filter((broker) => countOf(broker) < maxCount),
        maxTargetCount: maxCount - 2,
      };
      const { chain, reached } = this.#findCheapestChain(search);
      for (const move of chain ?? []) this.#rules.apply(move);
      hasMoved ||= chain !== null;
      // No partition can leave the brokers that a failed search reached, so balance the others without them.
      if (reached !== undefined) brokers = brokers.filter((broker) => !reached.has(broker));
    }
    return hasMoved;
  }

  #findCheapestChain(search: Search): SearchResult<Partition> {
    const free = this.#findChain(search, true);
    if (free.chain !== null) return free;
    const resumed = this.#findChain(search, false);
    if (resumed.chain !== null) return resumed;
    // A partition that the cursors have passed may have become movable since.
    this.#cursors.clear();
    return this.#findChain(search, false);
  }

  /** Searches breadth-first for the shortest chain. */
  #findChain(search: Search, onlyFree: boolean): SearchResult<Partition> {
    const { scope, sources, candidates, maxTargetCount } = search;
    const chains = new Map<number, readonly Move<Partition>[]>(sources.map((broker) => [broker, []]));
    for (let frontier = sources; frontier.length > 0; ) {
      const next: number[] = [];
      for (const to of candidates)
        for (const from of frontier) {
          if (chains.has(to)) break;
          const previous = chains.get(from) ?? [];
          const partition = this.#findMovable(scope, { from, to, previous }, onlyFree);
          if (partition === null) continue;
          const chain = [...previous, { partition, from, to }];
          if (this.#distribution.count(scope, to) <= maxTargetCount) return { chain };
          chains.set(to, chain);
          next.push(to);
        }
      frontier = next;
    }
    return { chain: null, reached: chains };
  }

  #findMovable(
    scope: Scope,
    { from, to, previous }: { from: number; to: number; previous: readonly Move<Partition>[] },
    onlyFree: boolean,
  ): Partition | null {
    const distribution = this.#distribution;
    const rules = this.#rules;
    const isMovable = (partition: Partition): boolean =>
      rules.isAllowed(partition, from, to) &&
      (scope !== null ||
        distribution.count(partition.topic, from) > distribution.count(partition.topic, to)) &&
      // Each move is checked against the current placement, so a chain must not move a partition twice.
      previous.every((move) => move.partition !== partition);
    if (onlyFree) {
      for (const partition of distribution.changedPartitions(scope, from))
        if (rules.isFree(partition, from, to) && isMovable(partition)) return partition;
      return null;
    }
    const held = distribution.partitions(scope, from);
    const cursor = this.#cursorOf(`${from}>${to}`, held);
    while (cursor.current !== undefined && !(held.has(cursor.current) && isMovable(cursor.current)))
      cursor.current = cursor.iterator.next().value;
    return cursor.current ?? null;
  }

  #cursorOf(key: string, held: ReadonlySet<Partition>): Cursor<Partition> {
    let cursor = this.#cursors.get(key);
    if (cursor === undefined) {
      const iterator = held.values();
      this.#cursors.set(key, (cursor = { iterator, current: iterator.next().value }));
    }
    return cursor;
  }
}
