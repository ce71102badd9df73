import { BATCH_HEADER_BYTES, type BatchView } from './batch.ts';
import { ControlType, decodeControlRecord } from './control-records.ts';
import { RecordFormatError } from './reader.ts';
import { RecordCursor } from './record-cursor.ts';

/**
 * A marker that ends a transaction in a partition. The producer ID and epoch are in the batch header. See
 * formats.md §4.
 */
export interface TransactionMarker {
  readonly type: 'ABORT' | 'COMMIT';
  readonly coordinatorEpoch: number;
}

/**
 * Returns the transaction marker in the batch that `view` points at, or null if there is none or it is
 * malformed. The buffer must contain the entire batch.
 */
export function readTransactionMarker(view: BatchView): TransactionMarker | null {
  if (!view.isControl || !view.hasProducerId) return null;
  const { buffer, start } = view;
  const cursor = new RecordCursor().reset(buffer, start + BATCH_HEADER_BYTES, start + view.sizeBytes);
  // Compaction can remove the marker and leave an empty batch.
  if (!cursor.next()) return null;
  const key = cursor.key();
  // The key is an int16 version and an int16 type. Types above COMMIT are KRaft control records.
  if (key === null || key.length < 4 || key.readInt16BE(2) > ControlType.COMMIT) return null;
  try {
    const record = decodeControlRecord(key, cursor.value());
    return record.type === 'ABORT' || record.type === 'COMMIT'
      ? { type: record.type, coordinatorEpoch: record.coordinatorEpoch }
      : null;
  } catch (error) {
    if (error instanceof RecordFormatError) return null;
    throw error;
  }
}
