/**
 * Evens out a `Distribution` by moving partitions between brokers. If no direct move from an overloaded to an
 * underloaded broker is allowed, a chain of moves through other brokers has the same effect (an augmenting
 * path).
 */
import type { Steps } from '../base/steps.ts';
import type { WorkBudget } from '../base/work-budget.ts';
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

export class CountBalancer<Partition extends { readonly topic: string }> {
  readonly #distribution: Distribution<Partition>;
  readonly #brokers: readonly number[];
  readonly #rules: MoveRules<Partition>;
  readonly #budget: WorkBudget;
  /** Where the last search stopped, by source and target broker. Rescanning would take quadratic time. */
  readonly #cursors = new Map<number, Map<number, Cursor<Partition>>>();
  /** The same for free moves. */
  readonly #freeCursors = new Map<number, Map<number, Cursor<Partition>>>();

  /** @param brokers among equally loaded brokers, earlier ones receive partitions first */
  constructor(
    distribution: Distribution<Partition>,
    brokers: readonly number[],
    rules: MoveRules<Partition>,
    budget: WorkBudget,
  ) {
    this.#budget = budget;
    this.#distribution = distribution;
    this.#brokers = brokers;
    this.#rules = rules;
  }

  /** Balances each topic, and then the totals as far as that is possible without unbalancing a topic. */
  *run(): Steps<void> {
    for (const topic of this.#distribution.topics()) yield* this.#balance(topic);
    // A move changes which other moves keep the topics balanced. Each one lowers the sum of the squared
    // totals, so this terminates.
    while (yield* this.#balance(null));
  }

  /** Returns whether anything moved. */
  *#balance(scope: Scope): Steps<boolean> {
    const distribution = this.#distribution;
    const countOf = (broker: number): number => distribution.count(scope, broker);
    let hasMoved = false;
    this.#cursors.clear();
    this.#freeCursors.clear();
    for (let brokers = this.#brokers; brokers.length > 1;) {
      if (this.#budget.shouldYield(brokers.length)) yield;
      const counts = brokers.map(countOf);
      const maxCount = Math.max(...counts);
      if (maxCount - Math.min(...counts) <= 1) break;
      yield* distribution.select(scope, this.#budget);
      const byLoad = brokers
        .map((id, i) => ({ id, count: counts[i] as number, total: distribution.count(null, id) }))
        .sort((a, b) => a.count - b.count || a.total - b.total);
      const candidates = byLoad.map(({ id }) => id);
      const sources = candidates.splice(byLoad.findIndex(({ count }) => count === maxCount)).reverse();
      const search = { scope, sources, candidates, maxTargetCount: maxCount - 2 };
      const { chain, reached } = yield* this.#findCheapestChain(search);
      for (const move of chain ?? []) {
        this.#rules.apply(move);
        this.#freeCursors.delete(move.to);
      }
      hasMoved ||= chain !== null;
      // No partition can leave the brokers that a failed search reached, so balance the others without them.
      if (reached !== undefined) brokers = brokers.filter((broker) => !reached.has(broker));
    }
    return hasMoved;
  }

  *#findCheapestChain(search: Search): Steps<SearchResult<Partition>> {
    const free = yield* this.#findChain(search, true);
    if (free.chain !== null) return free;
    const resumed = yield* this.#findChain(search, false);
    if (resumed.chain !== null) return resumed;
    // A partition that the cursors have passed may have become movable since.
    this.#cursors.clear();
    return yield* this.#findChain(search, false);
  }

  /** Searches breadth-first for the shortest chain. */
  *#findChain(search: Search, onlyFree: boolean): Steps<SearchResult<Partition>> {
    const { scope, sources, candidates, maxTargetCount } = search;
    const chains = new Map<number, readonly Move<Partition>[]>(sources.map((broker) => [broker, []]));
    for (let frontier = sources; frontier.length > 0;) {
      const next: number[] = [];
      const givers = frontier.filter((from) => this.#held(scope, from, onlyFree).size > 0);
      for (const to of candidates)
        for (const from of givers) {
          if (chains.has(to)) break;
          if (this.#budget.shouldYield(1)) yield;
          const cursor = this.#cursorOf(scope, from, to, onlyFree);
          if (cursor.current === undefined) continue;
          const previous = chains.get(from) ?? [];
          while (!this.#advance(cursor, scope, { from, to, previous }, onlyFree)) yield;
          const partition = cursor.current as Partition | undefined;
          if (partition === undefined) continue;
          const chain = [...previous, { partition, from, to }];
          if (this.#distribution.count(scope, to) <= maxTargetCount) return { chain };
          chains.set(to, chain);
          next.push(to);
        }
      frontier = next;
    }
    return { chain: null, reached: chains };
  }

  /** Advances the cursor to a movable partition or to its end. Returns false if it has to yield first. */
  #advance(
    cursor: Cursor<Partition>,
    scope: Scope,
    { from, to, previous }: { from: number; to: number; previous: readonly Move<Partition>[] },
    onlyFree: boolean,
  ): boolean {
    const rules = this.#rules;
    const held = this.#held(scope, from, onlyFree);
    while (cursor.current !== undefined) {
      const partition = cursor.current;
      const isMovable =
        rules.isAllowed(partition, from, to) &&
        (!onlyFree || rules.isFree(partition, from, to)) &&
        held.has(partition) &&
        (scope !== null || this.#distribution.hasSurplus(partition.topic, from, to)) &&
        // Each move is checked against the current placement, so a chain must not move a partition twice.
        previous.every((move) => move.partition !== partition);
      if (isMovable) break;
      cursor.current = cursor.iterator.next().value;
      if (this.#budget.shouldYield(1)) return false;
    }
    return true;
  }

  #held(scope: Scope, broker: number, onlyFree: boolean): ReadonlySet<Partition> {
    const distribution = this.#distribution;
    return onlyFree ? distribution.changedPartitions(scope, broker) : distribution.partitions(scope, broker);
  }

  #cursorOf(scope: Scope, from: number, to: number, onlyFree: boolean): Cursor<Partition> {
    const bySource = onlyFree ? this.#freeCursors : this.#cursors;
    let byTarget = bySource.get(from);
    if (byTarget === undefined) bySource.set(from, (byTarget = new Map()));
    let cursor = byTarget.get(to);
    if (cursor === undefined) {
      const iterator = this.#held(scope, from, onlyFree).values();
      byTarget.set(to, (cursor = { iterator, current: iterator.next().value }));
    }
    return cursor;
  }
}
