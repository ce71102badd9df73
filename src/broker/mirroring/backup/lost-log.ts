/** A backup must not be replaced if it has the only copy of lost records. */
import type { Steps } from '../../../base/steps.ts';
import { completeDisk } from '../../../io/disk-steps.ts';
import type { PartitionLog } from '../../../log/partition-log.ts';
import type { Partition } from '../../../replication/partition.ts';
import { TieringError } from '../../../tiering/tasks/tiering-error.ts';
import type { BackupContext } from './backup-context.ts';

export function isOnlyReplica({ metadataCache }: BackupContext, { topicId, partition }: Partition): boolean {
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

export function lostLogError(directory: string): TieringError {
  return new TieringError(
    'missing',
    `the log has lost records of its backup, which is therefore kept. Restore it to another cluster, or delete ${directory} to discard it`,
  );
}
