/** The record batches of one partition in a Fetch response. Their records are not decoded here. */
import { ClientError } from '../../client/client-error.ts';
import {
  type AbortedTransaction,
  AbortedTransactionFilter,
} from '../../client/consumer/aborted-transaction-filter.ts';
import type { Compute } from '../../io/compute.ts';
import {
  BATCH_HEADER_BYTES,
  BatchView,
  CURRENT_MAGIC,
  HEADER_BYTES_TO_MAGIC,
  isCrcValid,
} from '../../records/batch.ts';

export interface Chunk {
  readonly partition: number;
  readonly bytes: Buffer;
  /** The positions in `bytes` of the batches that have visible records: neither control nor aborted. */
  readonly batches: readonly number[];
  /** The chunk covers the offsets up to this one. It equals the fetch offset if no batch is complete. */
  readonly nextOffset: number;
  /** The leader epoch of the last batch, or -1. */
  readonly lastEpoch: number;
}

export interface ChunkSource {
  readonly partition: number;
  readonly fetchOffset: number;
  /** The last batch may be incomplete. */
  readonly bytes: Buffer;
  /** Empty for `read_uncommitted`. */
  readonly aborted: readonly AbortedTransaction[];
}

/** An unreadable batch ends the chunk, and is an error only if it is the first. An overlap always is. */
export function toChunk(
  { partition, fetchOffset, bytes, aborted }: ChunkSource,
  compute: Compute,
): Chunk | ClientError {
  const filter = new AbortedTransactionFilter(aborted);
  const batch = new BatchView();
  const batches: number[] = [];
  let nextOffset = fetchOffset;
  let lastEpoch = -1;
  for (let position = 0; position + HEADER_BYTES_TO_MAGIC <= bytes.length; position += batch.sizeBytes) {
    batch.moveTo(bytes, position);
    if (batch.magic !== CURRENT_MAGIC || batch.sizeBytes < BATCH_HEADER_BYTES) {
      if (nextOffset > fetchOffset) break;
      const problem = batch.magic === CURRENT_MAGIC ? 'an invalid size' : `unsupported magic ${batch.magic}`;
      return malformedBatch(batch.baseOffset, `has ${problem}`);
    }
    if (position + batch.sizeBytes > bytes.length) break;
    if (nextOffset > fetchOffset && batch.baseOffset < nextOffset)
      return malformedBatch(batch.baseOffset, 'overlaps the previous one');
    const hasRecords = !filter.shouldSkip(batch) && !batch.isControl && batch.recordCount > 0;
    // `BatchScanner` checks the CRCs of only the visible batches.
    if (hasRecords && batch.endOffset > fetchOffset) batches.push(position);
    else if (!isCrcValid(compute, bytes, position, batch.sizeBytes)) {
      if (nextOffset > fetchOffset) break;
      return malformedBatch(batch.baseOffset, 'has an invalid CRC');
    }
    if (batch.endOffset > fetchOffset) nextOffset = batch.endOffset;
    lastEpoch = batch.partitionLeaderEpoch;
  }
  return { partition, bytes, batches, nextOffset, lastEpoch };
}

export function malformedBatch(baseOffset: number, problem: string): ClientError {
  return new ClientError('MALFORMED_RECORDS', `The batch at offset ${baseOffset} ${problem}`);
}
