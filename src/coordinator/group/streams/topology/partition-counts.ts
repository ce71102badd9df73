import { ErrorCode } from '../../../../base/errors.ts';
import type { TopicsImage } from '../../../../metadata/topics/topics-image.ts';
import { Rejection } from '../../modern/rejection.ts';
import { type Status, StatusCode } from '../status.ts';
import { inputTopicsOf, type Subtopology, type Topology } from './topology.ts';

export function invalidTopology(message: string): Rejection {
  return new Rejection(ErrorCode.STREAMS_INVALID_TOPOLOGY, message);
}

export function incorrectlyPartitioned(statusDetail: string): Status {
  return { statusCode: StatusCode.INCORRECTLY_PARTITIONED_TOPICS, statusDetail };
}

/** Decides the partition counts of a topology's internal topics. All source topics must exist. */
export class PartitionCounts {
  readonly #subtopologies: readonly Subtopology[];
  readonly #topics: TopicsImage;
  /** Repartition topics for which the application has chosen a partition count. */
  readonly #fixed = new Map<string, number>();
  readonly #repartitionTopics = new Set<string>();
  readonly #decided = new Map<string, number>();
  /** Subtopologies that cannot be derived until one of their inputs is, so that a pass can skip them. */
  readonly #blocked = new Set<Subtopology>();
  readonly #blockedByTopic = new Map<string, Set<Subtopology>>();

  constructor(topology: Topology, topics: TopicsImage) {
    this.#subtopologies = [...topology.subtopologies.values()];
    this.#topics = topics;
    for (const { name, partitions } of this.#subtopologies.flatMap((each) => each.repartitionSourceTopics)) {
      this.#repartitionTopics.add(name);
      if (partitions === 0) continue;
      this.#fixed.set(name, partitions);
      this.#decided.set(name, partitions);
    }
  }

  /** Returns a rejection if the topology can never work, and a status if the existing topics prevent it. */
  decide(): Rejection | Status | null {
    const problem = this.#deriveRepartitionTopics() ?? this.#enforceCopartitioning();
    if (problem !== null) return problem;
    for (const subtopology of this.#subtopologies) {
      const taskCount = this.taskCount(subtopology);
      if (taskCount <= 0)
        return invalidTopology(`No source topics found for subtopology ${subtopology.subtopologyId}`);
      for (const { name } of subtopology.stateChangelogTopics) this.#decided.set(name, taskCount);
    }
    return null;
  }

  /** The partition count that an internal topic must have. */
  expected(topic: string): number {
    return this.#decided.get(topic) ?? 0;
  }

  taskCount(subtopology: Subtopology): number {
    return maxOf(inputTopicsOf(subtopology).map((topic) => this.#effective(topic)));
  }

  inputPartitionCount(): number {
    return this.#subtopologies.flatMap(inputTopicsOf).reduce((sum, topic) => sum + this.#effective(topic), 0);
  }

  #effective(topic: string): number {
    return this.#topics.byName(topic)?.partitionCount ?? this.expected(topic);
  }

  /** A repartition topic gets as many partitions as the largest known input of the subtopology writing it. */
  #deriveRepartitionTopics(): Rejection | null {
    let pending = this.#subtopologies;
    while (pending.length > 0) {
      const remaining = pending.filter((each) => this.#blocked.has(each) || !this.#deriveSinks(each));
      if (remaining.length === pending.length) {
        // Other subtopologies may have decided the sinks of the blocked ones.
        if (remaining.every((each) => this.#deriveSinks(each))) break;
        return invalidTopology(
          'Failed to compute number of partitions for all repartition topics. There may be loops in the topology that cannot be resolved.',
        );
      }
      pending = remaining;
    }
    if ([...this.#repartitionTopics].every((topic) => this.#decided.has(topic))) return null;
    return invalidTopology(
      'Failed to compute number of partitions for all repartition topics, because a repartition source topic is never used as a sink topic.',
    );
  }

  /** Returns false if the subtopology has undecided sinks and none of its inputs is known yet. */
  #deriveSinks(subtopology: Subtopology): boolean {
    const { repartitionSinkTopics, repartitionSourceTopics, sourceTopics } = subtopology;
    const undecided = repartitionSinkTopics.filter((topic) => !this.#decided.has(topic));
    if (undecided.length === 0) return true;
    const count = maxOf([
      ...repartitionSourceTopics.map(({ name }) => this.expected(name)),
      ...sourceTopics.map((topic) => this.#effective(topic)),
    ]);
    if (count === 0) {
      this.#block(subtopology, inputTopicsOf(subtopology));
      return false;
    }
    for (const topic of undecided) {
      this.#decided.set(topic, count);
      for (const waiter of this.#blockedByTopic.get(topic) ?? []) this.#blocked.delete(waiter);
    }
    return true;
  }

  #block(subtopology: Subtopology, topics: readonly string[]): void {
    this.#blocked.add(subtopology);
    for (const topic of topics)
      this.#blockedByTopic.set(topic, (this.#blockedByTopic.get(topic) ?? new Set()).add(subtopology));
  }

  #enforceCopartitioning(): Status | null {
    const fixedCounts = this.#distinctCounts([...this.#fixed.keys()]);
    for (const { copartitionGroups, sourceTopics, repartitionSourceTopics } of this.#subtopologies) {
      for (const group of copartitionGroups) {
        const topics = [
          ...group.sourceTopics.map((index) => sourceTopics[index]),
          ...group.repartitionSourceTopics.map((index) => repartitionSourceTopics[index]?.name),
        ].filter((topic) => topic !== undefined);
        const status =
          topics.length === 0 ? null : this.#copartition([...new Set(topics)].sort(), fixedCounts);
        if (status !== null) return status;
      }
    }
    return null;
  }

  #distinctCounts(topics: readonly string[]): ReadonlySet<number> {
    return new Set(topics.map((topic) => this.#effective(topic)));
  }

  #copartition(topics: readonly string[], fixedCounts: ReadonlySet<number>): Status | null {
    const internal = topics.filter((topic) => this.#repartitionTopics.has(topic));
    const external = topics.filter((topic) => !this.#repartitionTopics.has(topic));
    // Without a source topic in the group, Kafka compares the fixed topics of the entire topology.
    const counts = external.length > 0 ? this.#distinctCounts(external) : fixedCounts;
    if (counts.size > 1) {
      const listed = (external.length > 0 ? external : internal).map(
        (topic) => `${topic}=${this.#effective(topic)}`,
      );
      return incorrectlyPartitioned(
        `Following topics do not have the same number of partitions: [{${listed.join(', ')}}]`,
      );
    }
    const [count = maxOf(internal.map((topic) => this.#effective(topic)))] = counts;
    for (const topic of internal) {
      if (this.#fixed.has(topic) && this.#effective(topic) !== count) {
        return incorrectlyPartitioned(
          `Number of partitions [${this.#effective(topic)}] of repartition topic [${topic}] doesn't match number of partitions [${count}] of the source topic.`,
        );
      }
      this.#decided.set(topic, count);
    }
    return null;
  }
}

function maxOf(counts: readonly number[]): number {
  return counts.reduce((max, count) => Math.max(max, count), 0);
}
