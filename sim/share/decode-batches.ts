import { BATCH_HEADER_BYTES, BatchView, isCrcValid } from '../../src/records/batch.ts';
import { openRecords, type RecordView } from '../../src/records/reader.ts';
import { InlineCompute } from '../virtual/compute.ts';
import type { SeenBatch } from './share-events.ts';

const COMPUTE = new InlineCompute();

export interface DecodedBatch extends SeenBatch {
  /** -1 unless the batch is part of a transaction. */
  readonly transactionalProducerId: number;
  readonly isControl: boolean;
  readonly records: () => readonly RecordView[];
}

/** Returns the batches up to the first one that is incomplete or has an invalid CRC. */
export function decodeBatches(bytes: Buffer): DecodedBatch[] {
  const batches: DecodedBatch[] = [];
  const view = new BatchView();
  for (let next = 0; next + BATCH_HEADER_BYTES <= bytes.length; next += view.sizeBytes) {
    const position = next;
    const { sizeBytes, baseOffset: offset, endOffset, crc, isControl } = view.moveTo(bytes, position);
    const isComplete = sizeBytes >= BATCH_HEADER_BYTES && position + sizeBytes <= bytes.length;
    if (!isComplete || !isCrcValid(COMPUTE, bytes, position, sizeBytes)) break;
    const transactionalProducerId = view.isTransactional ? view.producerId : -1;
    const records = (): RecordView[] => decodeRecords(bytes, position);
    batches.push({ offset, endOffset, crc, isControl, transactionalProducerId, records });
  }
  return batches;
}

function decodeRecords(bytes: Buffer, position: number): RecordView[] {
  let decoded: RecordView[] = [];
  openRecords(bytes, position, COMPUTE, (error, records) => {
    if (records === null) throw error;
    decoded = records;
  });
  return decoded;
}
