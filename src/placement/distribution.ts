import { assert } from '../base/assert.ts';
import type { Steps } from '../base/steps.ts';
import type { WorkBudget } from '../base/work-budget.ts';

/** A topic name, or null for all topics. */
export type Scope = string | null;

/** The partitions that one broker holds in one scope, in insertion order. */
interface Holding<Partition> {
  readonly all: Set<Partition>;
  /** The subset whose placement the plan has already changed. */
  readonly changed: Set<Partition>;
}

const NONE: ReadonlySet<never> = new Set();

/**
 * Tracks which brokers hold the replicas, or the leadership, of partitions. All topics are counted, but only
 * the selected one is listed by broker, because sets for every topic would dominate the planner's memory.
 */
export class Distribution<Partition extends { readonly topic: string }> {
  /** The sum of the squared counts per topic and broker. The more even the topics are, the lower it is. */
  topicSquares = 0;
  readonly #brokersOf: (partition: Partition) => readonly number[];
  readonly #byTopic = new Map<string, Partition[]>();
  /** By broker and topic. */
  readonly #counts = new Map<number, Map<string, number>>();
  readonly #overall = new Map<number, Holding<Partition>>();
  readonly #selected = new Map<number, Holding<Partition>>();
  #selectedTopic: string | null = null;

  /** @param brokersOf returns the brokers that currently hold a partition */
  constructor(brokersOf: (partition: Partition) => readonly number[]) {
    this.#brokersOf = brokersOf;
  }

  /** Adds a new partition to its brokers. */
  load(partition: Partition, isChanged: boolean): void {
    const ofTopic = this.#byTopic.get(partition.topic);
    if (ofTopic === undefined) this.#byTopic.set(partition.topic, [partition]);
    else ofTopic.push(partition);
    for (const broker of this.#brokersOf(partition)) this.add(partition, broker, isChanged);
  }

  topics(): Iterable<string> {
    return this.#byTopic.keys();
  }

  /** Makes a scope available to `partitions` and `changedPartitions`. */
  *select(scope: Scope, budget: WorkBudget): Steps<void> {
    if (scope === this.#selectedTopic) return;
    this.#selectedTopic = scope;
    this.#selected.clear();
    for (const partition of scope === null ? [] : (this.#byTopic.get(scope) ?? []))
      for (const broker of this.#brokersOf(partition)) {
        hold(this.#selected, broker, partition, this.changedPartitions(null, broker).has(partition));
        if (budget.shouldYield(1)) yield;
      }
  }

  count(scope: Scope, broker: number): number {
    return scope === null ? this.partitions(null, broker).size : (this.#counts.get(broker)?.get(scope) ?? 0);
  }

  partitions(scope: Scope, broker: number): ReadonlySet<Partition> {
    return this.#holding(scope, broker)?.all ?? NONE;
  }

  changedPartitions(scope: Scope, broker: number): ReadonlySet<Partition> {
    return this.#holding(scope, broker)?.changed ?? NONE;
  }

  /** Whether a move between the brokers leaves the scope's counts at least as even as they are. */
  hasSurplus(scope: Scope, from: number, to: number): boolean {
    return this.count(scope, from) > this.count(scope, to);
  }

  /** Adding a partition again keeps its position. */
  add(partition: Partition, broker: number, isChanged: boolean): void {
    if (!this.partitions(null, broker).has(partition)) this.#addToCount(partition.topic, broker, 1);
    hold(this.#overall, broker, partition, isChanged);
    if (partition.topic === this.#selectedTopic) hold(this.#selected, broker, partition, isChanged);
  }

  remove(partition: Partition, broker: number): void {
    this.#addToCount(partition.topic, broker, -1);
    for (const holding of [this.#overall.get(broker), this.#selected.get(broker)]) {
      holding?.all.delete(partition);
      holding?.changed.delete(partition);
    }
  }

  #addToCount(topic: string, broker: number, change: number): void {
    const counts = this.#counts.get(broker) ?? new Map<string, number>();
    const count = counts.get(topic) ?? 0;
    this.#counts.set(broker, counts.set(topic, count + change));
    this.topicSquares += (count + change) ** 2 - count ** 2;
  }

  #holding(scope: Scope, broker: number): Holding<Partition> | undefined {
    assert(scope === null || scope === this.#selectedTopic, 'the topic must be selected');
    return (scope === null ? this.#overall : this.#selected).get(broker);
  }
}

function hold<Partition>(
  holdings: Map<number, Holding<Partition>>,
  broker: number,
  partition: Partition,
  isChanged: boolean,
): void {
  let holding = holdings.get(broker);
  if (holding === undefined) holdings.set(broker, (holding = { all: new Set(), changed: new Set() }));
  holding.all.add(partition);
  if (isChanged) holding.changed.add(partition);
}
