/** A replica that can serve a consumer's fetch offset. */
export interface ReadReplica {
  readonly brokerId: number;
  /** The replica has all records below this offset. */
  readonly endOffset: number;
  /** Time since the replica was last caught up with the leader. */
  readonly lagMs: number;
}

/**
 * Selects the most caught-up follower in the consumer's `rack`. Returns -1, which means the leader, if the
 * consumer has no rack, the leader is in that rack, or no follower is. Same policy as Kafka's
 * RackAwareReplicaSelector (KIP-392).
 */
export function selectReplicaInRack(
  rack: string,
  leaderId: number,
  followers: readonly ReadReplica[],
  rackOf: (brokerId: number) => string | null,
): number {
  if (rack === '' || rackOf(leaderId) === rack) return -1;
  let best: ReadReplica | null = null;
  for (const follower of followers)
    if (rackOf(follower.brokerId) === rack && (best === null || isBetter(follower, best))) best = follower;
  return best?.brokerId ?? -1;
}

function isBetter(a: ReadReplica, b: ReadReplica): boolean {
  if (a.endOffset !== b.endOffset) return a.endOffset > b.endOffset;
  return a.lagMs === b.lagMs ? a.brokerId > b.brokerId : a.lagMs < b.lagMs;
}
