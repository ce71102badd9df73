/** What a cutover has left behind on the source, or would. */
import { partitionKey } from '../../base/partition-key.ts';
import { pluralize } from '../../base/units.ts';
import {
  isWritablePhase,
  type MirrorPhase,
  type OpenTransaction,
  type StopCause,
} from '../../protocol/mirrors/mirror-state.ts';
import type { MirrorDescription, MirrorTopicDescription } from '../../protocol/mirrors/mirror-status.ts';
import { formatTable } from '../output/table.ts';
import { formatTimestamp } from '../transactions/time-format.ts';
import { formatAge } from './output.ts';
import { REMOTE_STORAGE } from './settings.ts';

/** Null means unknown. */
interface PartitionCutover {
  readonly topic: string;
  readonly partition: number;
  readonly phase: MirrorPhase;
  readonly endOffset: number | null;
  /** A lower bound, since the source may have accepted more after the last contact. */
  readonly knownLag: number | null;
  readonly syncedMs: number | null;
  readonly skippedCount: number;
  /** Null if the partition had not stopped. */
  readonly stopCause: StopCause | null;
  /** A failover aborts them. */
  readonly openTransactions: readonly OpenTransaction[];
  readonly openTransactionCount: number | null;
}

export interface CutoverReport {
  /** The time that the copied group offsets reflect at least, or null if it is unknown. */
  readonly groupOffsetsMs: number | null;
  readonly partitions: readonly PartitionCutover[];
}

/** @param before has the leaders' progress, which they no longer report once a topic is writable */
export function cutoverReport(
  before: MirrorDescription,
  topics: readonly MirrorTopicDescription[],
): CutoverReport {
  const progressBefore = new Map(
    before.topics.flatMap(({ name, partitions }) =>
      partitions.map(({ partition, progress }) => [partitionKey(name, partition), progress]),
    ),
  );
  const partitions = topics.flatMap(({ name: topic, phase, ...state }) =>
    state.partitions.map(({ partition, synced, skipped, stop, seal: lastSeal }) => {
      const progress = progressBefore.get(partitionKey(topic, partition));
      const seal = isWritablePhase(phase) || lastSeal?.generation === state.generation ? lastSeal : null;
      const endOffset = seal?.endOffset ?? progress?.highWatermark ?? null;
      const sourceEndOffset = seal?.sourceEndOffset ?? progress?.sourceEndOffset ?? null;
      const lag =
        endOffset === null || sourceEndOffset === null ? null : Math.max(0, sourceEndOffset - endOffset);
      return {
        topic,
        partition,
        phase,
        endOffset,
        // A stopped partition no longer follows the source's end offset.
        knownLag: stop !== null && lag === 0 ? null : lag,
        syncedMs: progress?.syncedMs ?? synced?.timeMs ?? null,
        skippedCount: skipped?.totalCount ?? 0,
        stopCause: stop?.cause ?? null,
        openTransactions: (seal ?? progress)?.openTransactions ?? [],
        openTransactionCount: seal?.openTransactionCount ?? progress?.openTransactions.length ?? null,
      };
    }),
  );
  // Later synchronizations do not cover a topic whose cutover has begun.
  const names = new Set(topics.map(({ name }) => name));
  const sync = before.topics.some(({ name, phase }) => names.has(name) && phase === 'mirroring')
    ? before.sync
    : null;
  const groupOffsetsMs = REMOTE_STORAGE in before.settings ? sync?.backupMs : sync?.groupsSyncedMs;
  return { groupOffsetsMs: groupOffsetsMs ?? null, partitions };
}

export function* failoverLines(
  { partitions, groupOffsetsMs }: CutoverReport,
  isBucket: boolean,
  nowMs: number,
): Iterable<string> {
  if (partitions.length === 0) return;
  const rows = partitions.map((entry) => [
    entry.topic,
    entry.partition,
    entry.endOffset ?? 'unknown',
    entry.knownLag ?? 'unknown',
    entry.skippedCount,
    entry.openTransactionCount ?? 'unknown',
    entry.syncedMs === null
      ? 'unknown'
      : `${formatTimestamp(entry.syncedMs)} (${formatAge(entry.syncedMs, nowMs)})`,
  ]);
  yield* formatTable(
    ['TOPIC', 'PARTITION', 'END OFFSET', 'KNOWN LAG', 'SKIPPED', 'ABORTS', 'LAST IN SYNC'],
    rows,
  );
  for (const { topic, partition, phase, stopCause, openTransactions, openTransactionCount } of partitions) {
    if (stopCause !== null) yield `${topic}-${partition}: copying had stopped (${stopCause})`;
    const prefix = `${topic}-${partition}: ${isWritablePhase(phase) ? 'aborted' : 'aborts'}`;
    for (const { sourceProducerId, firstOffset } of openTransactions)
      yield `${prefix} the transaction of source producer ${sourceProducerId} that starts at offset ${firstOffset}`;
    const unlisted = (openTransactionCount ?? 0) - openTransactions.length;
    if (unlisted > 0) yield `${prefix} ${pluralize(unlisted, 'more transaction')}`;
  }
  yield isBucket
    ? 'In addition to the known lag, the records that were never uploaded are missing.'
    : 'In addition to the known lag, records that the source accepted after the last sync may be missing.';
  yield `Group offsets last copied: ${formatAge(groupOffsetsMs, nowMs)}. Consumers repeat what they processed since.`;
}
