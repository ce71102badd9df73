/** A request topic with duplicate partitions removed. */
export interface DistinctPartitions<P> {
  readonly name: string;
  /** For a duplicated partition, the last entry wins. */
  readonly partitions: readonly P[];
  /** Indexes of the partitions that were listed more than once. */
  readonly duplicates: ReadonlySet<number>;
}

/** Merges duplicate topics and partitions in a request, preserving order. */
export function distinctPartitions<P extends { readonly partitionIndex: number }>(
  topics: readonly { readonly name: string; readonly partitions: readonly P[] }[],
): DistinctPartitions<P>[] {
  const byTopic = new Map<
    string,
    { readonly partitions: Map<number, P>; readonly duplicates: Set<number> }
  >();
  for (const { name, partitions } of topics) {
    const topic = byTopic.get(name) ?? { partitions: new Map<number, P>(), duplicates: new Set<number>() };
    byTopic.set(name, topic);
    for (const partition of partitions) {
      const { partitionIndex } = partition;
      if (topic.partitions.has(partitionIndex)) topic.duplicates.add(partitionIndex);
      topic.partitions.set(partitionIndex, partition);
    }
  }
  return [...byTopic].map(([name, { partitions, duplicates }]) => ({
    name,
    partitions: [...partitions.values()],
    duplicates,
  }));
}
