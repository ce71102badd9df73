import { ErrorCode } from '../base/errors.ts';
import type { Compute } from '../io/compute.ts';
import type { PartitionLog } from '../log/partition-log.ts';
import type { Steps } from '../base/steps.ts';
import type { FetchedBatch, QuorumRecord } from '../raft/raft-api.ts';
import { BATCH_HEADER_BYTES, BatchView, isCrcValid } from '../records/batch.ts';
import { decodeControlRecord } from '../records/control-records.ts';
import { readRecords, RecordFormatError } from '../records/reader.ts';

const READ_CHUNK_BYTES = 256 * 1024;

/**
 * Parses batches and extracts their quorum control records. Stops at the first incomplete or corrupt batch.
 */
export function parseBatches(bytes: Buffer, compute: Compute): FetchedBatch[] {
  const batches: FetchedBatch[] = [];
  const view = new BatchView();
  for (let position = 0; bytes.length - position >= BATCH_HEADER_BYTES; position += view.sizeBytes) {
    view.moveTo(bytes, position);
    if (view.sizeBytes < BATCH_HEADER_BYTES || position + view.sizeBytes > bytes.length) break;
    if (!isCrcValid(compute, bytes, position, view.sizeBytes)) break;
    const { baseOffset, endOffset, partitionLeaderEpoch: epoch } = view;
    try {
      batches.push({
        baseOffset,
        endOffset,
        epoch,
        controlRecords: view.isControl ? decodeQuorumRecords(bytes, position) : [],
      });
    } catch (error) {
      if (!(error instanceof RecordFormatError)) throw error;
      break;
    }
  }
  return batches;
}

/** Returns the bytes of the batches from `baseOffset` up to `endOffset`. */
export function sliceBatches(bytes: Buffer, baseOffset: number, endOffset: number): Buffer {
  const view = new BatchView();
  let start = -1;
  let position = 0;
  while (bytes.length - position >= BATCH_HEADER_BYTES) {
    view.moveTo(bytes, position);
    if (view.baseOffset === baseOffset) start = position;
    position += view.sizeBytes;
    if (view.endOffset === endOffset) break;
  }
  return bytes.subarray(start, position);
}

function decodeQuorumRecords(bytes: Buffer, position: number): { offset: number; record: QuorumRecord }[] {
  const records: { offset: number; record: QuorumRecord }[] = [];
  for (const { key, value, offset } of readRecords(bytes, position)) {
    const record = decodeControlRecord(key, value);
    if (record.type === 'KRAFT_VERSION' || record.type === 'KRAFT_VOTERS') records.push({ offset, record });
  }
  return records;
}

/** Scans the log from `fromOffset` for quorum control records. */
export function* scanQuorumRecords(
  log: PartitionLog,
  fromOffset: number,
  compute: Compute,
): Steps<{ offset: number; record: QuorumRecord }[]> {
  const records: { offset: number; record: QuorumRecord }[] = [];
  let offset = fromOffset;
  while (offset < log.logEndOffset) {
    const bytes = readRange(log, offset, log.logEndOffset, READ_CHUNK_BYTES);
    const batches = bytes === null ? [] : parseBatches(bytes, compute);
    const last = batches.at(-1);
    // Unreadable data is reported with a specific error when the log is replayed.
    if (last === undefined) break;
    for (const batch of batches) records.push(...batch.controlRecords);
    offset = last.endOffset;
    yield;
  }
  return records;
}

/**
 * Reads batches starting at `fromOffset`; the last one may be incomplete. Returns null if there are none or
 * the log rejects the read.
 */
export function readRange(
  log: PartitionLog,
  fromOffset: number,
  endOffset: number,
  maxBytes: number,
): Buffer | null {
  if (fromOffset < log.logStartOffset || fromOffset >= Math.min(endOffset, log.logEndOffset)) return null;
  const { errorCode, range, lengthBytes } = log.read(fromOffset, {
    maxBytes: Math.max(maxBytes, 1),
    upperBoundOffset: endOffset,
    minOneBatch: true,
  });
  if (errorCode !== ErrorCode.NONE || range === null) return null;
  try {
    const bytes = Buffer.allocUnsafe(lengthBytes);
    range.read(bytes, 0, 0, lengthBytes);
    return bytes;
  } finally {
    range.release();
  }
}
