import type { Compute } from '../../src/io/compute.ts';
import {
  BATCH_HEADER_BYTES,
  BATCH_OVERHEAD_BYTES,
  BatchView,
  CURRENT_MAGIC,
  isCrcValid,
} from '../../src/records/batch.ts';
import { openRecords, type RecordView } from '../../src/records/reader.ts';
import { InlineCompute } from '../virtual/compute.ts';
import { parseRecordKey, type RecordIdentity } from '../core/events.ts';

/** The length field follows the 8-byte base offset. */
const LENGTH_POSITION = 8;
const MIN_BATCH_LENGTH = BATCH_HEADER_BYTES - BATCH_OVERHEAD_BYTES;

export interface FetchedRecord {
  readonly offset: number;
  readonly record: RecordIdentity;
}

/** The result of parsing one partition's records in a Fetch response. */
export interface ParsedBatches {
  /** Records at or above the fetch offset, in offset order. */
  readonly records: readonly FetchedRecord[];
  /** The offset to fetch next. */
  readonly nextOffset: number;
  /** Leader epoch of the last valid batch, or -1 if there is none. */
  readonly leaderEpoch: number;
  /** Why the data is invalid, or null if it is valid. A partial batch at the end is allowed. */
  readonly problem: string | null;
}

/** Parses the complete batches, verifying their CRCs and that offsets are contiguous from `fromOffset`. */
export function parseBatches(bytes: Buffer, fromOffset: number, compute: Compute): ParsedBatches {
  const view = new BatchView();
  const records: FetchedRecord[] = [];
  let nextOffset = fromOffset;
  let position = 0;
  let leaderEpoch = -1;
  const invalid = (problem: string): ParsedBatches => ({ records, nextOffset, leaderEpoch, problem });
  while (bytes.length - position >= BATCH_OVERHEAD_BYTES) {
    const length = bytes.readInt32BE(position + LENGTH_POSITION);
    if (length < MIN_BATCH_LENGTH) return invalid(`invalid batch length ${length} at position ${position}`);
    const sizeBytes = BATCH_OVERHEAD_BYTES + length;
    if (bytes.length - position < sizeBytes) break;
    view.moveTo(bytes, position);
    if (view.magic !== CURRENT_MAGIC) return invalid(`invalid magic ${view.magic} at position ${position}`);
    if (!isCrcValid(compute, bytes, position, sizeBytes))
      return invalid(`invalid CRC in the batch at offset ${view.baseOffset}`);
    const decoded = decodeInline(bytes, position);
    if (decoded instanceof Error) return invalid(decoded.message);
    const lastOffset = view.baseOffset + view.lastOffsetDelta;
    if (view.baseOffset > nextOffset)
      return invalid(`expected offset ${nextOffset}, but the next batch starts at ${view.baseOffset}`);
    if (lastOffset < fromOffset)
      return invalid(`fetched from offset ${fromOffset}, but received a batch that ends at ${lastOffset}`);
    for (const { offset, key } of decoded) {
      if (offset < nextOffset) continue;
      const record = key === null ? null : parseRecordKey(key.toString());
      if (record === null) return invalid(`the record at offset ${offset} has a key that no producer wrote`);
      records.push({ offset, record });
    }
    nextOffset = lastOffset + 1;
    leaderEpoch = view.partitionLeaderEpoch;
    position += sizeBytes;
  }
  return { records, nextOffset, leaderEpoch, problem: null };
}

const INLINE_COMPUTE = new InlineCompute();

export function decodeInline(bytes: Buffer, position: number): RecordView[] | Error {
  let outcome: RecordView[] | Error | null = null;
  openRecords(bytes, position, INLINE_COMPUTE, (error, records) => {
    outcome = error ?? records;
  });
  if (outcome === null) throw new Error('InlineCompute must complete synchronously');
  return outcome;
}
