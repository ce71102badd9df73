import { BATCH_HEADER_BYTES, BatchView, CURRENT_MAGIC } from '../../records/batch.ts';

const view = new BatchView();

/**
 * Cuts fetched records before the first offset gap that their source has yet to confirm. A read checks only
 * the gap at its fetch offset, so the next fetch either confirms the gap or fails.
 * @param expectsGaps whether the log is known to be compacted. A gap then needs no further fetch if the batch
 * after it does not overlap its successor, as it would with a corrupt base offset.
 */
export function confirmedBatches(records: Buffer, expectsGaps: boolean): Buffer {
  let nextOffset = -1;
  let unconfirmedPosition = -1;
  for (let position = 0; position + BATCH_HEADER_BYTES <= records.length;) {
    const { baseOffset, endOffset, sizeBytes, magic } = view.moveTo(records, position);
    // The append validates malformed batches and legacy entries.
    if (magic !== CURRENT_MAGIC || sizeBytes < BATCH_HEADER_BYTES || baseOffset < nextOffset) break;
    unconfirmedPosition = position > 0 && baseOffset > nextOffset ? position : -1;
    if (unconfirmedPosition >= 0 && !expectsGaps) break;
    nextOffset = endOffset;
    position += sizeBytes;
  }
  view.release();
  return unconfirmedPosition < 0 ? records : records.subarray(0, unconfirmedPosition);
}
