import type { Compute } from '../../io/compute.ts';
import {
  BATCH_HEADER_BYTES,
  BATCH_OVERHEAD_BYTES,
  BatchField,
  BatchView,
  CURRENT_MAGIC,
  isCrcValid,
} from '../../records/batch.ts';
import { openRecords, type RecordView } from '../../records/reader.ts';
import { AbortedTransactionFilter, type AbortedTransaction } from './aborted-transaction-filter.ts';
import { ClientError } from '../client-error.ts';

export interface DecodedRecords {
  /**
   * The records at or after the fetch offset, in order. Uncompressed records are views into the fetched
   * bytes.
   */
  readonly records: readonly RecordView[];
  /** The next offset to fetch. */
  readonly nextOffset: number;
  /** The leader epoch of the batch that ends at `nextOffset`, or -1 if no batch advanced the offset. */
  readonly lastEpoch: number;
}

export interface DecodeRequest {
  /** Raw batches from the log. The first may start before `fetchOffset`, and the last may be incomplete. */
  readonly bytes: Buffer;
  readonly fetchOffset: number;
  /** The aborted transactions to skip, or null for `read_uncommitted`. */
  readonly aborted: readonly AbortedTransaction[] | null;
  /** Used in error messages. */
  readonly partitionName: string;
  readonly compute: Compute;
}

/**
 * Validates, decompresses and decodes fetched batches. Skips control records, aborted records and records
 * before the fetch offset. `done` is called exactly once, possibly synchronously.
 */
export function decodeFetched(
  request: DecodeRequest,
  done: (result: DecodedRecords | ClientError) => void,
): void {
  new FetchDecoder(request, done).run();
}

class FetchDecoder {
  readonly #request: DecodeRequest;
  readonly #done: (result: DecodedRecords | ClientError) => void;
  readonly #batch = new BatchView();
  readonly #filter: AbortedTransactionFilter | null;
  #records: RecordView[] = [];
  #position = 0;
  #previousEndOffset = 0;
  #nextOffset: number;
  #lastEpoch = -1;

  constructor(request: DecodeRequest, done: (result: DecodedRecords | ClientError) => void) {
    this.#request = request;
    this.#done = done;
    this.#nextOffset = request.fetchOffset;
    this.#filter = request.aborted === null ? null : new AbortedTransactionFilter(request.aborted);
  }

  /**
   * Decodes batches until the data ends, an error occurs or a batch is decompressed asynchronously. In the
   * last case, that batch's callback resumes the loop.
   */
  run(): void {
    const { bytes } = this.#request;
    for (;;) {
      const problem = this.#validateBatch();
      if (problem !== null) {
        this.#done(new ClientError('MALFORMED_RECORDS', `${this.#request.partitionName}: ${problem}`));
        return;
      }
      if (!isCompleteBatch(bytes, this.#position)) {
        this.#done({ records: this.#records, nextOffset: this.#nextOffset, lastEpoch: this.#lastEpoch });
        return;
      }
      if (!this.#decodeBatch()) return;
    }
  }

  /**
   * Returns the reason why the batch at the current position is invalid, or null if it is valid, is a
   * trailing partial batch or the data has ended.
   */
  #validateBatch(): string | null {
    const { bytes, compute } = this.#request;
    if (!isCompleteBatch(bytes, this.#position)) {
      // Brokers always send the first batch in full, so only a later one may be partial.
      return this.#position === 0 && bytes.length > 0 ? 'the first batch is incomplete' : null;
    }
    const batch = this.#batch.moveTo(bytes, this.#position);
    if (batch.magic !== CURRENT_MAGIC) return `a batch has unsupported magic ${batch.magic}`;
    // The CRC does not cover the base offset.
    if (batch.baseOffset < this.#previousEndOffset)
      return `the batch at offset ${batch.baseOffset} overlaps the previous one`;
    if (isCrcValid(compute, bytes, this.#position, batch.sizeBytes)) return null;
    return `the batch at offset ${batch.baseOffset} has an invalid CRC`;
  }

  /**
   * Decodes the batch at the current position and advances past it.
   * @returns false if the loop must stop, because decoding failed or will complete asynchronously.
   */
  #decodeBatch(): boolean {
    const { bytes, fetchOffset, compute, partitionName } = this.#request;
    const batch = this.#batch.moveTo(bytes, this.#position);
    const batchPosition = this.#position;
    this.#position += batch.sizeBytes;
    this.#previousEndOffset = batch.endOffset;
    // The filter must see every batch, including those before the fetch offset.
    const isAborted = this.#filter?.shouldSkip(batch) ?? false;
    if (batch.endOffset <= fetchOffset) return true;
    this.#nextOffset = batch.endOffset;
    this.#lastEpoch = batch.partitionLeaderEpoch;
    if (isAborted || batch.isControl || batch.recordCount === 0) return true;

    // If the callback runs synchronously, the caller's loop continues, which keeps the stack from growing.
    // Otherwise the callback restarts the loop.
    let isSynchronous = true;
    let completed = false;
    openRecords(bytes, batchPosition, compute, (error, records) => {
      completed = true;
      if (records === null) {
        this.#done(
          new ClientError('MALFORMED_RECORDS', `${partitionName}: ${error?.message ?? 'unreadable'}`, {
            cause: error,
          }),
        );
        // Stop the decoding loop.
        isSynchronous = false;
        return;
      }
      this.#addRecords(
        batch.isLogAppendTime ? records.map((record) => ({ ...record, isLogAppendTime: true })) : records,
      );
      if (!isSynchronous) this.run();
    });
    const shouldContinue = completed && isSynchronous;
    isSynchronous = false;
    return shouldContinue;
  }

  #addRecords(records: readonly RecordView[]): void {
    const { fetchOffset } = this.#request;
    // Avoid copying when this is the first batch and none of its records are skipped.
    if (this.#records.length === 0 && (records[0]?.offset ?? 0) >= fetchOffset) {
      this.#records = records as RecordView[];
      return;
    }
    for (const record of records) if (record.offset >= fetchOffset) this.#records.push(record);
  }
}

export function isCompleteBatch(bytes: Buffer, start: number): boolean {
  if (start + BATCH_HEADER_BYTES > bytes.length) return false;
  const length = bytes.readInt32BE(start + BatchField.batchLength);
  return (
    length >= BATCH_HEADER_BYTES - BATCH_OVERHEAD_BYTES &&
    start + BATCH_OVERHEAD_BYTES + length <= bytes.length
  );
}
