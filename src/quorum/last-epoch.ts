/** Checks the leader epoch of the metadata log's last batch. It decides elections, but no CRC covers it. */
import { BrokerError } from '../base/broker-error.ts';
import type { PartitionLog } from '../log/partition-log.ts';
import { BatchView } from '../records/batch.ts';
import { readChunk } from './metadata-replay.ts';

/**
 * Returns the last batch if its epoch is higher than that of the preceding one.
 * @throws BrokerError, DiskError if the log cannot be read
 */
export function lastBatchIfNewEpoch(log: PartitionLog): BatchView | null {
  const { logStartOffset, logEndOffset } = log;
  if (logStartOffset === logEndOffset) return null;
  const view = new BatchView();
  view.moveTo(readChunk(log, logEndOffset - 1, logEndOffset), 0);
  const { baseOffset, partitionLeaderEpoch } = view;
  return baseOffset > logStartOffset && partitionLeaderEpoch > log.epochOfOffset(baseOffset - 1)
    ? view
    : null;
}

/**
 * A voter persists an epoch in `quorum-state` before it appends or fetches any of its records.
 * @throws BrokerError, DiskError
 */
export function validateLastEpoch(log: PartitionLog, persistedEpoch: number): void {
  const epoch = lastBatchIfNewEpoch(log)?.partitionLeaderEpoch ?? 0;
  if (epoch <= persistedEpoch) return;
  throw new BrokerError(
    'METADATA_CORRUPT',
    `${log.path} is corrupt: its last batch has leader epoch ${epoch}, but quorum-state has ${persistedEpoch}. ` +
      'Restore the directory, or remove it while the other controllers have a leader',
  );
}
