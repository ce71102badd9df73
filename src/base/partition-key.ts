/** The one spelling of a partition in map keys. */

/**
 * Kafka's notation, as in `orders-3`. It is unambiguous only for non-negative partitions, so a negative one
 * from a client's request is set apart: `a-` 1 and `a` -1 must not share a key.
 * @param topic a topic name or ID
 */
export function partitionKey(topic: string, partition: number): string {
  return partition < 0 ? `${topic}-(${partition})` : `${topic}-${partition}`;
}

export function partitionKeyOf({
  topic,
  partition,
}: {
  readonly topic: string;
  readonly partition: number;
}): string {
  return partitionKey(topic, partition);
}

/** Returns the distinct topics, in order of first appearance. */
export function topicsOf(entries: readonly { readonly topic: string }[]): string[] {
  return [...new Set(entries.map(({ topic }) => topic))];
}
