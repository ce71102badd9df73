/** Decides whether a topic can continue from the cluster that it was cut over to. */
import type { Uuid } from '../../base/uuid.ts';
import { isWritablePhase, type MirrorStop, type StopCause } from '../../protocol/mirrors/mirror-state.ts';
import type { MirrorDescription } from '../../protocol/mirrors/mirror-status.ts';
import type { SourceTopic } from '../source-catalog.ts';

interface ExistingTopic {
  readonly clusterId: string | null;
  readonly topicId: Uuid;
  readonly endOffsets: readonly number[];
}

/** After these, an offset may denote different records on the two sides. */
const DIVERGENCES: ReadonlySet<StopCause> = new Set([
  'source-truncated',
  'source-recreated',
  'source-cluster-changed',
  'destination-differs',
]);

/**
 * @param mirrors those of the source, or why they are unknown
 * @returns the obstacle, or the latest known time at which the source's topic was still read-only
 */
export function checkFailback(
  mirrors: readonly MirrorDescription[] | Error,
  source: SourceTopic,
  local: ExistingTopic,
): string | { readonly syncedMs: number } {
  if (mirrors instanceof Error) return `the source did not describe its mirrors (${mirrors.message})`;
  const copy = mirrors
    .filter(({ sourceClusterId }) => sourceClusterId === local.clusterId)
    .flatMap(({ topics }) => topics.filter(({ topicId }) => topicId === source.topicId))
    .filter(({ sourceTopicId }) => sourceTopicId === local.topicId)
    .sort((a, b) => b.attachedMs - a.attachedMs)[0];
  if (copy === undefined) return 'the source has no mirror that copied it from this cluster';
  if (!isWritablePhase(copy.phase)) return 'the source is still mirroring it';
  const partitions = new Map(copy.partitions.map((state) => [state.partition, state]));
  for (const [partition, endOffset] of local.endOffsets.entries()) {
    const { seal = null, stop = null } = partitions.get(partition) ?? {};
    if (seal === null) return `partition ${partition} was not mirrored`;
    if (seal.endOffset !== endOffset)
      return `partition ${partition} ends at offset ${endOffset}, but was cut over at ${seal.endOffset}`;
    if (isDivergence(stop)) return `partition ${partition} had diverged before the failover`;
    if (seal.openTransactionCount > 0) return `the failover aborted transactions in partition ${partition}`;
  }
  return {
    syncedMs: copy.partitions.reduce((ms, { synced }) => Math.max(ms, synced?.timeMs ?? 0), copy.attachedMs),
  };
}

export function isDivergence(stop: MirrorStop | null): boolean {
  return stop !== null && DIVERGENCES.has(stop.cause);
}
