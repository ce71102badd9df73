/** Checks the leader epoch of the metadata log's last batch. It decides elections, but no CRC covers it. */
import { BrokerError } from '../base/broker-error.ts';
import type { PartitionLog } from '../log/partition-log.ts';
import { BatchView } from '../records/batch.ts';
import { decodeControlRecord } from '../records/control-records.ts';
import { readRecords } from '../records/reader.ts';
import { readChunk } from './metadata-replay.ts';

/**
 * Returns the offset of the last batch if its records contradict its epoch. Only a LEADER_CHANGE record
 * starts an epoch, and may name it.
 * @throws BrokerError, DiskError if the log cannot be read
 */
export function findCorruptLastEpoch(log: PartitionLog): number | null {
  const batch = lastBatch(log);
  if (batch === null) return null;
  const { baseOffset, partitionLeaderEpoch: epoch } = batch;
  const [first] = batch.isControl ? readRecords(batch.buffer, 0) : [];
  const record = first && decodeControlRecord(first.key, first.value);
  const isValid =
    record?.type === 'LEADER_CHANGE' ? (record.leaderEpoch ?? epoch) === epoch : !startsEpoch(log, batch);
  return isValid ? null : baseOffset;
}

/**
 * A voter persists an epoch in `quorum-state` before it appends or fetches any of its records. This is the
 * only check of an epoch that Kafka or an earlier release started.
 * @throws BrokerError, DiskError
 */
export function validateLastEpoch(log: PartitionLog, persistedEpoch: number): void {
  const batch = lastBatch(log);
  const epoch = batch !== null && startsEpoch(log, batch) ? batch.partitionLeaderEpoch : 0;
  if (epoch <= persistedEpoch) return;
  throw new BrokerError(
    'METADATA_CORRUPT',
    `${log.path} is corrupt: its last batch has leader epoch ${epoch}, but quorum-state has ${persistedEpoch}. ` +
      'If another controller has the metadata, move the directory away to fetch it again. Otherwise restore it',
  );
}

function lastBatch(log: PartitionLog): BatchView | null {
  const { logStartOffset, logEndOffset } = log;
  if (logStartOffset === logEndOffset) return null;
  return new BatchView().moveTo(readChunk(log, logEndOffset - 1, logEndOffset), 0);
}

function startsEpoch(log: PartitionLog, { baseOffset, partitionLeaderEpoch }: BatchView): boolean {
  return baseOffset > log.logStartOffset && partitionLeaderEpoch > log.epochOfOffset(baseOffset - 1);
}
