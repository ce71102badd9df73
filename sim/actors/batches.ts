import type { Compute } from '../../src/io/compute.ts';
import { BATCH_OVERHEAD_BYTES, BatchView, isCrcValid } from '../../src/records/batch.ts';
import { openRecords, type RecordView } from '../../src/records/reader.ts';
import { InlineCompute } from '../virtual/compute.ts';
import { parseRecordKey, type RecordIdentity } from '../events.ts';

export interface FoundRecord {
  readonly offset: number;
  readonly record: RecordIdentity;
}

/** The result of parsing one partition's records in a Fetch response. */
export interface ParsedBatches {
  /** Records at or above the fetch offset, in offset order. */
  readonly records: readonly FoundRecord[];
  /** The offset to fetch next. */
  readonly nextOffset: number;
  /** Leader epoch of the last batch, or -1 if there are no batches. */
  readonly leaderEpoch: number;
  /** Why the data is invalid, or null if it is valid. A partial batch at the end is allowed. */
  readonly problem: string | null;
}

/** Parses the complete batches, verifying their CRCs and that offsets are contiguous from `fromOffset`. */
export function parseBatches(bytes: Buffer, fromOffset: number, compute: Compute): ParsedBatches {
  const view = new BatchView();
  const records: FoundRecord[] = [];
  let nextOffset = fromOffset;
  let at = 0;
  let leaderEpoch = -1;
  const unsound = (problem: string): ParsedBatches => ({ records, nextOffset, leaderEpoch, problem });
  while (bytes.length - at >= BATCH_OVERHEAD_BYTES) {
    const length = bytes.readInt32BE(at + 8);
    if (length < 49) return unsound(`invalid batch length ${length} at position ${at}`);
    const sizeBytes = BATCH_OVERHEAD_BYTES + length;
    if (bytes.length - at < sizeBytes) break;
    view.at(bytes, at);
    if (view.magic !== 2) return unsound(`invalid magic ${view.magic} at position ${at}`);
    if (!isCrcValid(compute, bytes, at, sizeBytes))
      return unsound(`invalid CRC in the batch at offset ${view.baseOffset}`);
    const found = openInline(bytes, at);
    if (found instanceof Error) return unsound(found.message);
    const lastOffset = view.baseOffset + view.lastOffsetDelta;
    if (view.baseOffset > nextOffset)
      return unsound(`expected offset ${nextOffset}, but the next batch starts at ${view.baseOffset}`);
    if (lastOffset < fromOffset)
      return unsound(`fetched from offset ${fromOffset}, but received a batch that ends at ${lastOffset}`);
    for (const { offset, key } of found) {
      if (offset < nextOffset) continue;
      const record = key === null ? null : parseRecordKey(key.toString());
      if (record === null) return unsound(`the record at offset ${offset} has a key that no producer wrote`);
      records.push({ offset, record });
    }
    nextOffset = lastOffset + 1;
    leaderEpoch = view.partitionLeaderEpoch;
    at += sizeBytes;
  }
  return { records, nextOffset, leaderEpoch, problem: null };
}

const INLINE = new InlineCompute();

function openInline(bytes: Buffer, at: number): RecordView[] | Error {
  let outcome: RecordView[] | Error | null = null;
  openRecords(bytes, at, INLINE, (error, records) => {
    outcome = error ?? records;
  });
  if (outcome === null) throw new Error('InlineCompute must complete synchronously');
  return outcome;
}
