import type { Broker as Node } from '../node/broker.ts';

/**
 * A broker acknowledges a commit before it writes the markers, and an acks=1 record before it is replicated.
 * Returns a function that reports whether the writes now in flight have become visible. It ignores later
 * writes, so a producer that never pauses cannot keep it false.
 */
export function watchPendingWrites(
  nodes: readonly Node[],
  topic: string,
  partitions: readonly number[],
): () => boolean {
  const endingTransactions = (): object[] => nodes.flatMap((node) => node.endingTransactions());
  const transactions = new Set(endingTransactions());
  const replicas = nodes
    .flatMap((node) => partitions.flatMap((partition) => node.partition(topic, partition) ?? []))
    .map((replica) => ({ replica, endOffset: replica.log?.logEndOffset ?? 0 }));
  return () =>
    replicas.every(({ replica, endOffset }) => !replica.isLeader || replica.highWatermark >= endOffset) &&
    !endingTransactions().some((transaction) => transactions.has(transaction));
}
