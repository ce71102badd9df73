import { BrokerError } from '../../base/broker-error.ts';
import { ErrorCode } from '../../base/errors.ts';
import type { Compute } from '../../io/compute.ts';
import { DiskError } from '../../io/disk.ts';
import type { PartitionLog } from '../../log/partition-log.ts';
import type { Segment } from '../../log/segment/segment.ts';
import { BATCH_HEADER_BYTES, BatchView, isCrcValid } from '../../records/batch.ts';

/**
 * Iterates over the batches of a shard's log. Nothing else validates them after a clean shutdown, and a
 * flipped byte could change a committed offset, so the reader checks each CRC. The CRC does not cover a
 * batch's offset and length, so the reader also checks that offsets increase.
 */
export class ShardLogReader {
  /** End offset of the current batch, where the search for the next batch starts. */
  offset: number;
  /** Contains the current batch at `position`. */
  buffer: Buffer = Buffer.alloc(0);
  position = 0;
  /** Path of the segment that contains the current batch. */
  file = '';
  readonly #log: PartitionLog;
  readonly #compute: Compute;
  readonly #readBytes: number;
  readonly #batchView = new BatchView();
  #nextPosition = 0;
  /** Position in the segment at which `buffer` starts. */
  #bufferPosition = 0;

  /** @param readBytes bytes per read */
  constructor(log: PartitionLog, compute: Compute, readBytes: number) {
    this.#log = log;
    this.#compute = compute;
    this.#readBytes = readBytes;
    this.offset = log.logStartOffset;
  }

  /**
   * Advances to the next batch. Returns false at the end of the log.
   * @throws BrokerError if the log is unreadable or corrupt
   */
  next(): boolean {
    const log = this.#log;
    if (this.offset >= log.logEndOffset) return false;
    const batchView = this.#batchView;
    const isFirstInBuffer = !this.#hasCompleteBatch();
    if (isFirstInBuffer && !this.#read(Math.max(this.offset, log.logStartOffset))) {
      this.offset = log.logEndOffset;
      return false;
    }
    this.position = this.#nextPosition;
    if (!this.#hasCompleteBatch() || batchView.sizeBytes < BATCH_HEADER_BYTES)
      throw this.#invalidBatch('is incomplete');
    const { baseOffset, endOffset, sizeBytes } = batchView;
    // A read returns the batch that contains `offset`, so the first batch in the buffer may begin before
    // `offset`. Later batches may not.
    const isInRange = endOffset > this.offset && endOffset <= log.logEndOffset;
    if (!isInRange || (!isFirstInBuffer && baseOffset < this.offset))
      throw this.#invalidBatch('has an invalid offset');
    if (!isCrcValid(this.#compute, this.buffer, this.position, sizeBytes))
      throw this.#invalidBatch('has an invalid CRC');
    this.#nextPosition = this.position + sizeBytes;
    this.offset = endOffset;
    return true;
  }

  /** Whether the buffer contains the entire next batch. Also moves `#batchView` to its header. */
  #hasCompleteBatch(): boolean {
    const remainingBytes = this.buffer.length - this.#nextPosition;
    return (
      remainingBytes >= BATCH_HEADER_BYTES &&
      this.#batchView.moveTo(this.buffer, this.#nextPosition).sizeBytes <= remainingBytes
    );
  }

  /**
   * Fills the buffer, starting with the batch that contains `offset`. The last batch may be partial. Returns
   * false if compaction has removed everything up to the log end offset.
   */
  #read(offset: number): boolean {
    const log = this.#log;
    const { errorCode, range, lengthBytes } = log.read(offset, {
      maxBytes: this.#readBytes,
      upperBoundOffset: log.logEndOffset,
      minOneBatch: true,
    });
    if (errorCode === ErrorCode.CORRUPT_MESSAGE) {
      const segment = log.segments.findLast(({ baseOffset }) => baseOffset <= offset) as Segment;
      throw this.#reportCorruption(segment.file.path, `there is no valid batch at offset ${offset}`);
    }
    const reason = `Cannot read ${log.path} at offset ${offset}`;
    if (errorCode !== ErrorCode.NONE) throw new BrokerError('COORDINATOR_LOG_UNREADABLE', reason);
    if (range === null) return false;
    try {
      this.buffer = Buffer.allocUnsafe(lengthBytes);
      range.read(this.buffer, 0, 0, lengthBytes);
      this.file = range.path;
      this.#bufferPosition = range.position;
      this.#nextPosition = 0;
      return true;
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      log.corruption.onReadFailed(offset, error);
      throw new BrokerError('COORDINATOR_LOG_UNREADABLE', `${reason}: ${error.message}`, { cause: error });
    } finally {
      range.release();
    }
  }

  #invalidBatch(reason: string): BrokerError {
    const position = this.#bufferPosition + this.position;
    return this.#reportCorruption(this.file, `the batch at position ${position} ${reason}`);
  }

  /**
   * Reports on-disk corruption so that another replica takes over. A valid batch that cannot be replayed is
   * not reported, because every replica has the same batch.
   */
  #reportCorruption(file: string, reason: string): BrokerError {
    const error = corruptLogError(file, new Error(reason));
    this.#log.corruption.report(this.#log.logStartOffset, error.message);
    return error;
  }
}

export function corruptLogError(file: string, cause: Error | null): BrokerError {
  return new BrokerError(
    'COORDINATOR_LOG_DAMAGED',
    `${file} is corrupt: ${cause?.message ?? 'no records'}; restore the file, or stop the broker and ` +
      'delete it, its indexes and all *-evidence* files, which loses the state stored only in this file',
    { cause },
  );
}
