import type { Steps } from '../../base/steps.ts';
import { DiskError, type DiskFile } from '../../io/disk.ts';
import { BATCH_HEADER_BYTES, BATCH_OVERHEAD_BYTES, BatchField } from '../../records/batch.ts';
import type { BatchScanner } from '../segment/batch-scanner.ts';

/** A smaller segment is verified in about the time of a round trip to a thread. */
const MIN_SEGMENT_BYTES = 128 << 10;
/** Maximum bytes per disk call, each of which has a deadline. */
const WINDOW_BYTES = 16 << 20;
/** Among verified batches, the scanner reads only the transaction markers. */
const MARKER_READ_BYTES = 4096;

/**
 * Has the disk read a segment and verify its checksums one window ahead of a scanner. From the first batch
 * that the disk does not confirm, the scanner does both itself, so only the scanner can find a batch invalid.
 */
export class BackgroundVerifier {
  readonly #file: DiskFile;
  readonly #scanner: BatchScanner;
  #isActive: boolean;
  #windowStart = 0;
  /** Null while the disk call is in flight. */
  #result: Buffer | DiskError | null = null;
  #resume: (() => void) | null = null;

  /** @param scanner must be at the start of `file` */
  constructor(file: DiskFile, scanner: BatchScanner) {
    this.#file = file;
    this.#scanner = scanner;
    this.#isActive = file.verifyBatches !== undefined && file.sizeBytes >= MIN_SEGMENT_BYTES;
    if (this.#isActive) this.#verifyWindow();
  }

  /** While this is true, the scanner must not move past its verified headers without a `refill`. */
  get isActive(): boolean {
    return this.#isActive;
  }

  /**
   * Passes the next window's headers to the scanner, which must have used up the previous ones.
   * @throws DiskError
   */
  *refill(): Steps<void> {
    while (this.#result === null) yield (resume) => (this.#resume = resume);
    const headers = this.#result;
    if (headers instanceof DiskError) throw headers;
    this.#scanner.setVerifiedHeaders(headers);
    this.#scanner.setReadSize(headers.length > 0 ? MARKER_READ_BYTES : this.#scanner.chunk.length);
    for (let start = 0; start < headers.length; start += BATCH_HEADER_BYTES)
      this.#windowStart += BATCH_OVERHEAD_BYTES + headers.readInt32BE(start + BatchField.batchLength);
    this.#isActive = headers.length > 0 && this.#windowStart < this.#file.sizeBytes;
    if (this.#isActive) this.#verifyWindow();
  }

  #verifyWindow(): void {
    this.#result = null;
    this.#resume = null;
    const lengthBytes = Math.min(WINDOW_BYTES, this.#file.sizeBytes - this.#windowStart);
    this.#file.verifyBatches?.(this.#windowStart, lengthBytes, (result) => {
      this.#result = result;
      this.#resume?.();
    });
  }
}
