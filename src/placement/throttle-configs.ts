/** Kafka's replication throttle configs (KIP-73). The leader's config precedes the follower's. */

export const THROTTLED_RATE_CONFIGS = [
  'leader.replication.throttled.rate',
  'follower.replication.throttled.rate',
] as const;
export const THROTTLED_REPLICAS_CONFIGS = [
  'leader.replication.throttled.replicas',
  'follower.replication.throttled.replicas',
] as const;

const MAX_VALUE_LENGTH = 32_767;

/** A partition that a reassignment replicates to new brokers. */
export interface ReplicaMove {
  readonly topic: string;
  readonly partition: number;
  /** The source brokers. */
  readonly from: readonly number[];
  /** The destination brokers. */
  readonly to: readonly number[];
}

/**
 * Formats a topic's `*.replication.throttled.replicas` value. Falls back to `*` if the list is too long,
 * which is safe because in-sync replicas are never throttled.
 * @param kept elements of the current value
 */
export function formatThrottledReplicas(
  moves: readonly ReplicaMove[],
  side: 'from' | 'to',
  kept: readonly string[] = [],
): string {
  const pairs = new Set([
    ...kept,
    ...moves.flatMap((move) => move[side].map((id) => `${move.partition}:${id}`)),
  ]);
  const text = [...pairs].join();
  return text.length <= MAX_VALUE_LENGTH && !pairs.has('*') ? text : '*';
}
