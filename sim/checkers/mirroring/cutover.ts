import type { OffsetCommit } from '../../mirroring/observed-cluster.ts';
import { Violation } from '../checker.ts';
import type { MirroredClusters, MirroredPartition } from './mirrored-partition.ts';

const TRUTHFUL_REPORT = 'a cutover reports its end offset and aborted transactions';
const NO_OPEN_TRANSACTION = 'no mirrored transaction stays open';
const COMPLETE_PROMOTION = 'a promotion loses nothing';
const CAPPED_OFFSETS = 'group offsets are never ahead of the mirrored records';
const EXACT_OFFSETS = "group offsets equal the source's after a promotion";

/** What the source had committed when a promotion first sealed the partition. Later writes may be missed. */
export interface PromotionStart {
  readonly leaderEpoch: number;
  readonly highWatermark: number;
  readonly groupOffset: number | null;
  readonly commitCount: number;
}

export function promotionStart(
  { source }: MirroredClusters,
  { original }: MirroredPartition,
): PromotionStart {
  return {
    leaderEpoch: Math.max(...original.lineages.keys()),
    highWatermark: original.current.highWatermark,
    groupOffset: source.committedOffset(original),
    commitCount: source.commits.length,
  };
}

/** Checks a partition at the moment when it becomes writable. */
export function checkCutover({ world, destination }: MirroredClusters, partition: MirroredPartition): void {
  const { copy, original, mirroredEndOffset } = partition;
  const { seal } = partition.state;
  // A transaction whose first records are deleted may be unknown to the broker.
  const unfinished = copy.current.entries.find(
    (entry) =>
      entry.offset >= copy.maxStartOffset &&
      entry.batch.header.isTransactional &&
      !entry.batch.header.isControl &&
      copy.current.markerOf(entry) === undefined,
  );
  if (unfinished !== undefined)
    partition.fail(NO_OPEN_TRANSACTION, `has no marker for offset ${unfinished.offset}`);
  const report = `ends at ${mirroredEndOffset} and reports ${JSON.stringify(seal)}`;
  if (seal?.endOffset !== mirroredEndOffset || (seal.sourceEndOffset ?? 0) > original.maxEndOffset)
    partition.fail(TRUTHFUL_REPORT, report);
  const open = copy.current.openTransactions(mirroredEndOffset);
  const aborted = open.filter((first) => copy.current.markerOf(first) !== undefined);
  for (const first of aborted) {
    const reported = seal.openTransactions.find(
      ({ sourceProducerId }) => sourceProducerId === partition.sourceProducerId(first),
    );
    if (
      reported === undefined ||
      (reported.firstOffset !== first.offset && first.offset >= copy.maxStartOffset)
    )
      partition.fail(TRUTHFUL_REPORT, `${report}, but aborted a transaction from offset ${first.offset}`);
  }
  if (seal.openTransactionCount < aborted.length || seal.openTransactionCount > open.length)
    partition.fail(TRUTHFUL_REPORT, `${report}, but aborted ${aborted.length} transactions`);
  const groupOffset = destination.committedOffset(copy) ?? 0;
  if (groupOffset > mirroredEndOffset)
    partition.fail(CAPPED_OFFSETS, `ends at ${mirroredEndOffset}, and its group is at ${groupOffset}`);
  world.cover('transaction aborted by a failover', aborted.length);
  if (mirroredEndOffset < original.current.highWatermark) world.cover(`${partition.phase} behind the source`);
}

export function checkPromotion(
  { world, source, destination }: MirroredClusters,
  partition: MirroredPartition,
  start: PromotionStart,
): void {
  const { original, copy, mirroredEndOffset } = partition;
  const isComplete = [...original.lineages].some(
    ([epoch, lineage]) =>
      epoch >= start.leaderEpoch &&
      partition.isPartOf(lineage) &&
      mirroredEndOffset >= Math.min(start.highWatermark, lineage.highWatermark),
  );
  if (!isComplete)
    partition.fail(
      COMPLETE_PROMOTION,
      `ends at ${mirroredEndOffset}, and differs from the source below ${start.highWatermark}`,
    );
  const later = source.commits.slice(start.commitCount).filter((commit) => commit.partition === copy.name);
  const allowed = [start.groupOffset, ...later.map(({ offset }) => offset)];
  const found = destination.committedOffset(copy);
  if (!allowed.some((offset) => offset === null || found === Math.min(offset, mirroredEndOffset)))
    partition.fail(EXACT_OFFSETS, `has group offset ${found} instead of ${allowed.join(' or ')}`);
  if (found !== null) world.cover('exact group offset after a promotion');
}

/** Checks a group offset at the moment when the destination commits it. */
export function checkCopiedOffset(
  { world, source }: MirroredClusters,
  { original, copy }: MirroredPartition,
  { partition, offset, leaderEpoch }: OffsetCommit,
): void {
  if (offset === null) return;
  const originals = source.commits.filter(({ log }) => log === original).map((commit) => commit.offset ?? 0);
  const limit = Math.min(copy.current.highWatermark, Math.max(...originals));
  if (offset > limit || leaderEpoch !== -1)
    throw new Violation(
      CAPPED_OFFSETS,
      `${partition} has offset ${offset} in epoch ${leaderEpoch}, but the limit is ${limit}`,
    );
  world.cover(originals.includes(offset) ? 'copied group offset' : 'capped group offset');
}
