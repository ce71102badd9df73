import type { TopicPartition } from '../consumer-protocol.ts';

/** A member of a classic group, as seen by the group leader. */
export interface Subscriber {
  readonly memberId: string;
  /** Null for a dynamic member. */
  readonly instanceId: string | null;
  readonly topics: readonly string[];
}

/**
 * Implements Kafka's `range` assignor. For each topic, the subscribed members get contiguous partition
 * ranges, and the first members get one extra partition if the count does not divide evenly. Static members
 * are ordered first, by instance ID.
 * @param partitionCounts the partition count of each topic. A missing topic has no partitions.
 */
export function assignRange(
  members: readonly Subscriber[],
  partitionCounts: ReadonlyMap<string, number>,
): Map<string, TopicPartition[]> {
  const ordered = [...members].sort(compareMembers);
  const assignments = new Map(ordered.map(({ memberId }) => [memberId, [] as TopicPartition[]]));
  for (const topic of new Set(ordered.flatMap(({ topics }) => topics))) {
    const subscribers = ordered.filter(({ topics }) => topics.includes(topic));
    const count = partitionCounts.get(topic) ?? 0;
    const perMember = Math.floor(count / subscribers.length);
    const remainder = count % subscribers.length;
    let nextPartition = 0;
    for (const [rank, { memberId }] of subscribers.entries()) {
      const end = nextPartition + perMember + (rank < remainder ? 1 : 0);
      for (; nextPartition < end; nextPartition++)
        assignments.get(memberId)?.push({ topic, partition: nextPartition });
    }
  }
  return assignments;
}

function compareMembers(a: Subscriber, b: Subscriber): number {
  if ((a.instanceId === null) !== (b.instanceId === null)) return a.instanceId === null ? 1 : -1;
  const [left, right] = [a.instanceId ?? a.memberId, b.instanceId ?? b.memberId];
  return left < right ? -1 : left > right ? 1 : 0;
}
