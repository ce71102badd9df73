import { ColdRead, type Disk, type DiskFile } from '../../io/disk.ts';
import {
  BATCH_HEADER_BYTES,
  BATCH_OVERHEAD_BYTES,
  BatchField,
  BatchView,
  CURRENT_MAGIC,
  HEADER_BYTES_TO_MAGIC,
  MIN_LEGACY_LENGTH,
} from '../../records/batch.ts';
import type { Steps } from '../../base/steps.ts';
import { UncleanableLogError } from './cleaning-error.ts';

/**
 * How often to retry a read whose pages were evicted again after read-ahead, before falling back to a
 * blocking read.
 */
const MAX_COLD_READS = 16;

/**
 * Reads the batches of a file in chunks without blocking the event loop on the disk. The exposed bytes are
 * valid until the next `fill`.
 */
export class ChunkReader {
  /** The current batch. Valid only if `magic` is 2. */
  readonly view = new BatchView();
  buffer: Buffer;
  /** Position of the current batch in `buffer`. */
  start = 0;
  sizeBytes = 0;
  magic = CURRENT_MAGIC;
  readonly #disk: Disk;
  readonly #defaultBuffer: Buffer;
  readonly #checkUsable: () => void;
  #file: DiskFile | null = null;
  /** File position of the start of the chunk. */
  #position = 0;
  /** File position at which reading stops. */
  #end = 0;
  /** Position of the next batch in `buffer`. */
  #nextStart = 0;
  #filledBytes = 0;

  /**
   * @param bufferBytes the chunk size; a larger batch is read into a separate buffer
   * @param checkUsable called before each file access; throws if the file must no longer be used
   */
  constructor(disk: Disk, bufferBytes: number, checkUsable: () => void) {
    this.#disk = disk;
    this.#defaultBuffer = Buffer.allocUnsafeSlow(Math.max(bufferBytes, BATCH_HEADER_BYTES));
    this.buffer = this.#defaultBuffer;
    this.#checkUsable = checkUsable;
  }

  /** Starts reading `[position, end)` of `file`. `position` must be a batch boundary. */
  startReading(file: DiskFile, position: number, end: number): void {
    this.#file = file;
    this.#position = position;
    this.#end = end;
    this.#nextStart = 0;
    this.#filledBytes = 0;
  }

  /** Bytes read by the last `fill`. */
  get filledBytes(): number {
    return this.#filledBytes;
  }

  /**
   * Reads the next chunk, which holds at least one complete batch. Returns false at the end of the range.
   * @throws DiskError, UncleanableLogError, or any error from `checkUsable`
   */
  *fill(): Steps<boolean> {
    this.#position += this.#nextStart;
    this.#nextStart = 0;
    this.#filledBytes = 0;
    const available = this.#end - this.#position;
    if (available === 0) return false;
    this.buffer = this.#defaultBuffer;
    yield* this.#read(Math.min(available, this.#defaultBuffer.length));
    const sizeBytes = this.#filledBytes < HEADER_BYTES_TO_MAGIC ? 0 : this.#sizeAt(0);
    if (sizeBytes === 0 || sizeBytes > available) throw this.#corruptBatchError();
    if (sizeBytes > this.#filledBytes) {
      this.buffer = Buffer.allocUnsafeSlow(sizeBytes);
      yield* this.#read(sizeBytes);
      if (this.#filledBytes < sizeBytes) throw this.#corruptBatchError();
    }
    return true;
  }

  /**
   * Moves to the next complete batch in the chunk. Returns false if there is none.
   * @throws UncleanableLogError if the batch header is invalid
   */
  next(): boolean {
    const start = this.#nextStart;
    if (this.#filledBytes - start < HEADER_BYTES_TO_MAGIC) return false;
    const sizeBytes = this.#sizeAt(start);
    if (sizeBytes === 0) throw this.#corruptBatchError();
    if (start + sizeBytes > this.#filledBytes) return false;
    this.start = start;
    this.sizeBytes = sizeBytes;
    this.magic = this.buffer.readInt8(start + BatchField.magic);
    this.#nextStart = start + sizeBytes;
    this.view.moveTo(this.buffer, start);
    return true;
  }

  /**
   * Moves across the magic 2 batches that follow the current one in the chunk. Returns up to `maxCount`
   * batches, starting with the current one.
   * @throws UncleanableLogError if a batch header is invalid
   */
  takeBatches(maxCount: number): Buffer {
    const { buffer, start } = this;
    for (let count = 1; count < maxCount; count++)
      if (buffer[this.#nextStart + BatchField.magic] !== CURRENT_MAGIC || !this.next()) break;
    return buffer.subarray(start, this.#nextStart);
  }

  /** Returns the size of the batch at `start`, or 0 if its header is invalid. */
  #sizeAt(start: number): number {
    const length = this.buffer.readInt32BE(start + BatchField.batchLength);
    const magic = this.buffer.readInt8(start + BatchField.magic);
    const minLength = magic === CURRENT_MAGIC ? BATCH_HEADER_BYTES - BATCH_OVERHEAD_BYTES : MIN_LEGACY_LENGTH;
    return magic < 0 || magic > CURRENT_MAGIC || length < minLength ? 0 : length + BATCH_OVERHEAD_BYTES;
  }

  *#read(lengthBytes: number): Steps<void> {
    const file = this.#file as DiskFile;
    for (let attempt = 0; ; attempt++) {
      this.#checkUsable();
      const read = (): number => file.read(this.#position, this.buffer, 0, lengthBytes);
      try {
        this.#filledBytes = attempt < MAX_COLD_READS ? this.#disk.nonBlocking(read) : read();
        return;
      } catch (error) {
        if (!(error instanceof ColdRead)) throw error;
        yield (resume) => error.warm(resume);
      }
    }
  }

  #corruptBatchError(): UncleanableLogError {
    const position = this.#position + this.#nextStart;
    return new UncleanableLogError(
      `Incomplete or malformed batch at position ${position} of ${this.#file?.path}`,
    );
  }
}
