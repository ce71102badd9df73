/** Detects that a backup has records that its log has lost. */
import type { Steps } from '../../../base/steps.ts';
import { completeDisk } from '../../../io/disk-steps.ts';
import { CORRUPTION_MARKER_FILE } from '../../../log/directory/file-names.ts';
import type { PartitionLog } from '../../../log/partition-log.ts';
import type { COPY, DocumentOf, GROUPS } from '../../../mirroring/bucket/backup-documents.ts';
import type { Partition } from '../../../replication/partition.ts';
import type { BackupContext } from './backup-context.ts';

export type Corruption = DocumentOf<typeof GROUPS>['header'];

function isOnlyReplica({ metadataCache }: BackupContext, { topicId, partition }: Partition): boolean {
  return metadataCache.image.topics.byId(topicId)?.partition(partition)?.replicas.length === 1;
}

/**
 * Call before saving what was read, so that a power loss cannot leave the log behind its backup.
 * @throws DiskError
 */
export function* flushOnlyReplica(context: BackupContext, replica: Partition): Steps<void> {
  const { log } = replica;
  if (log !== null && log.logEndOffset > 0 && isOnlyReplica(context, replica))
    yield* completeDisk((done) => log.flush(done));
}

/** Whether the log has none of the records that it had in this leader epoch, if it had any. */
export function hasRestartedSince(log: PartitionLog, epoch: number): boolean {
  return log.logEndOffset === 0 || log.epochOfOffset(0) > epoch;
}

/** Whether the log lacks the start or the end of a copy, other than through retention. */
export function hasLostEdge(
  log: PartitionLog,
  { startOffset, endOffset, epochs }: DocumentOf<typeof COPY>['header'],
): boolean {
  const hasRetention = log.config.cleanupPolicy.includes('delete') || log.config.mirror !== null;
  if (log.logStartOffset > startOffset && !hasRetention) return true;
  if (endOffset <= log.logStartOffset) return false;
  return endOffset > log.logEndOffset || log.epochOfOffset(endOffset - 1) !== (epochs.at(-1)?.epoch ?? -1);
}

/**
 * Returns the header fields for the document that replaces `saved`.
 * @throws DiskError
 */
export function currentCorruption(
  context: BackupContext,
  replica: Partition,
  saved?: Corruption,
): Corruption {
  const markedMs = replica.log === null ? 0 : markerTime(context, replica.log);
  return {
    corruptedMs: Math.max(markedMs, saved?.corruptedMs ?? 0),
    hasOpenLoss: context.corruptReplicas.hasOpenLoss(replica),
  };
}

/** Whether a loss was found or resolved after a document was saved. */
export function hasChangedSince({ corruptedMs, hasOpenLoss }: Corruption, saved?: Corruption): boolean {
  return corruptedMs > (saved?.corruptedMs ?? 0) || hasOpenLoss !== (saved?.hasOpenLoss ?? false);
}

/** When the log's corruption marker was written, or 0. It remains unless another replica repairs the log. */
function markerTime({ ports: { disk } }: BackupContext, log: PartitionLog): number {
  if (log.corruption.markedOffset === null) return 0;
  return Math.ceil(disk.list(log.path).find(({ name }) => name === CORRUPTION_MARKER_FILE)?.modifiedMs ?? 0);
}
