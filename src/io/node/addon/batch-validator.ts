import { type CompressionCodec, emptyRecordWalk, type ValidationCallback } from '../../compute.ts';
import { INLINE_INPUT_BYTES, INLINE_OUTPUT_BYTES } from '../compression.ts';
import type { IoPoolBinding, NativeHandle, ValidatorBinding } from './binding.ts';
import { IoPool } from './io-pool.ts';
import { readWalk, Verdict, WALK_FIELDS } from './walk-result.ts';

/** Bytes of records that the main thread validates per event loop iteration; 1 to 3 ms if compressed. */
const STEP_BYTES = 1024 * 1024;

/** The largest batches that are validated inline, and the work after which an attempt is abandoned. */
interface InlineLimits {
  readonly uncompressedBytes: number;
  readonly compressedBytes: number;
  readonly workBytes: number;
}
const WITHOUT_THREADS: InlineLimits = {
  uncompressedBytes: STEP_BYTES,
  compressedBytes: INLINE_INPUT_BYTES,
  workBytes: STEP_BYTES,
};
/**
 * A job costs two thread wakeups, so short work stays inline. In the `codec` benchmark, validation takes 16
 * µs per 256 KiB if uncompressed, and 15 to 20 µs per 16 KiB of zstd or gzip output.
 */
const WITH_THREADS: InlineLimits = {
  uncompressedBytes: 256 * 1024,
  compressedBytes: 32 * 1024,
  workBytes: 384 * 1024,
};

/** Position of the attributes byte that holds a batch's codec. */
const CODEC_POSITION = 22;
const CODEC_MASK = 0x07;

/** A batch that is too large to validate inline. */
interface LargeBatch {
  readonly buffer: Buffer;
  readonly start: number;
  readonly end: number;
  readonly maxOutputBytes: number;
  readonly done: ValidationCallback;
}

/**
 * Schedules the addon's batch validation. A small batch is validated inline. A large one, or a small one that
 * expands too much, is validated on an I/O thread or, without threads, in steps. The native contexts are
 * created on first use.
 */
export class BatchValidator {
  readonly #binding: ValidatorBinding & IoPoolBinding;
  readonly #fields = new Float64Array(WALK_FIELDS);
  readonly #walk = emptyRecordWalk();
  /** Whether the addon has each codec's library, once known. */
  readonly #hasCodec: (boolean | undefined)[] = Array.from({ length: CODEC_MASK + 1 });
  #inline: NativeHandle | null = null;
  /** Holds the state of `#largeBatches[0]` between steps. */
  #stepped: NativeHandle | null = null;
  /** Bounded, because each partition validates one batch at a time. */
  readonly #largeBatches: LargeBatch[] = [];
  #isHeadStarted = false;
  #output: Buffer | null = null;
  #pool: IoPool | null = null;

  constructor(binding: ValidatorBinding & IoPoolBinding) {
    this.#binding = binding;
  }

  setThreads(count: number): void {
    if (count === (this.#pool?.maxThreads ?? 0)) return;
    this.#pool = count === 0 ? null : new IoPool(this.#binding, count, this.#fields);
  }

  /** Implements `Compute.validateBatch`. */
  validate(
    buffer: Buffer,
    start: number,
    end: number,
    maxOutputBytes: number,
    done: ValidationCallback,
  ): void {
    const codec = (buffer[start + CODEC_POSITION] ?? 0) & CODEC_MASK;
    if (!this.#isAvailable(codec)) return done(null);
    const limits = this.#pool === null ? WITHOUT_THREADS : WITH_THREADS;
    if (end - start <= (codec === 0 ? limits.uncompressedBytes : limits.compressedBytes)) {
      const handle = (this.#inline ??= this.#binding.validatorOpen(this.#fields));
      const verdict = this.#binding.validatorStart(
        handle,
        buffer,
        start,
        end,
        maxOutputBytes,
        limits.workBytes,
      );
      if (verdict !== Verdict.UNFINISHED) return this.#report(verdict, done);
    }
    return this.#validateLarge({ buffer, start, end, maxOutputBytes, done });
  }

  #validateLarge(batch: LargeBatch): void {
    const { buffer, start, end, maxOutputBytes, done } = batch;
    if (this.#pool?.validate(buffer, start, end, maxOutputBytes, (verdict) => this.#report(verdict, done)))
      return;
    if (this.#largeBatches.push(batch) === 1) this.#step();
  }

  /** Implements `Compute.verifyChecksums`. */
  verifyChecksums(buffer: Buffer, start: number, end: number, done: (verifiedEnd: number) => void): void {
    const pool = end - start > WITH_THREADS.uncompressedBytes ? this.#pool : null;
    if (!pool?.verifyChecksums(buffer, start, end, (sizeBytes) => done(start + sizeBytes))) done(start);
  }

  /**
   * Decompresses a small input with the reused contexts. Returns null if it is declined or expands too much.
   */
  decompress(
    codec: CompressionCodec,
    buffer: Buffer,
    start: number,
    end: number,
    maxOutputBytes: number,
  ): Buffer | null {
    if (codec === 0 || end - start > INLINE_INPUT_BYTES || !this.#isAvailable(codec)) return null;
    const handle = (this.#inline ??= this.#binding.validatorOpen(this.#fields));
    const output = (this.#output ??= Buffer.allocUnsafeSlow(INLINE_OUTPUT_BYTES));
    const sizeBytes = this.#binding.validatorDecompress(handle, buffer, start, end, codec, output);
    return sizeBytes < 0 || sizeBytes > maxOutputBytes ? null : Buffer.from(output.subarray(0, sizeBytes));
  }

  #isAvailable(codec: number): boolean {
    return (this.#hasCodec[codec] ??= this.#binding.codecAvailable(codec) === 1);
  }

  readonly #step = (): void => {
    const { buffer, start, end, maxOutputBytes, done } = this.#largeBatches[0] as LargeBatch;
    const handle = (this.#stepped ??= this.#binding.validatorOpen(this.#fields));
    const verdict = this.#isHeadStarted
      ? this.#binding.validatorContinue(handle, STEP_BYTES)
      : this.#binding.validatorStart(handle, buffer, start, end, maxOutputBytes, STEP_BYTES);
    this.#isHeadStarted = verdict === Verdict.UNFINISHED;
    if (!this.#isHeadStarted) this.#largeBatches.shift();
    if (this.#largeBatches.length > 0) setImmediate(this.#step);
    if (verdict !== Verdict.UNFINISHED) this.#report(verdict, done);
  };

  #report(verdict: number, done: ValidationCallback): void {
    done(verdict === Verdict.VALID ? readWalk(this.#fields, 0, this.#walk) : null);
  }
}
