/** A backup must not be replaced if it has the only copy of lost records. */
import type { PartitionLog } from '../../../log/partition-log.ts';
import { TieringError } from '../../../tiering/tasks/tiering-error.ts';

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
