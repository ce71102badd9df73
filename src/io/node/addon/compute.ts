import type { CompactionCallback, CompactionJob } from '../../compaction.ts';
import type {
  CompressionCodec,
  Compute,
  ComputeCallback,
  RecordWalk,
  ValidationCallback,
} from '../../compute.ts';
import { compress, decompress } from '../compression.ts';
import { crc32c } from '../portable/crc32c.ts';
import { RecordWalker } from '../portable/record-walk.ts';
import { BatchValidator } from './batch-validator.ts';
import type { ChecksumBinding, IoPoolBinding, RecordsBinding, ValidatorBinding } from './binding.ts';
import { Compactor } from './compactor.ts';
import { readWalk, WALK_FIELDS } from './walk-result.ts';

type ComputeBinding = ChecksumBinding & RecordsBinding & ValidatorBinding & IoPoolBinding;

/**
 * Below this size, the JavaScript implementation is faster than a call into the addon, which costs about 90
 * ns.
 */
const NATIVE_CRC_BYTES = 96;
/** Below this size, `walkRecords` likewise uses the JavaScript implementation. */
const NATIVE_WALK_BYTES = 160;

/**
 * Uses the addon for hardware-accelerated checksums, batch validation, compaction and the decompression of
 * small inputs. Everything else is the same as in the portable implementation.
 */
export class AddonCompute implements Compute {
  readonly #binding: ComputeBinding;
  readonly #validator: BatchValidator;
  readonly #compactor: Compactor;
  readonly #walker = new RecordWalker();
  readonly #fields = new Float64Array(WALK_FIELDS);

  constructor(binding: ComputeBinding) {
    this.#binding = binding;
    this.#validator = new BatchValidator(binding);
    this.#compactor = new Compactor(binding);
  }

  crc32c(buffer: Buffer, start: number, end: number, seed = 0): number {
    return end - start < NATIVE_CRC_BYTES
      ? crc32c(buffer, start, end, seed)
      : this.#binding.crc32c(buffer, start, end, seed);
  }

  walkRecords(
    buffer: Buffer,
    start: number,
    end: number,
    expectedCount: number,
    firstOffsetDelta = 0,
  ): RecordWalk {
    if (end - start < NATIVE_WALK_BYTES)
      return this.#walker.walk(buffer, start, end, expectedCount, firstOffsetDelta);
    this.#binding.walkRecords(buffer, start, end, expectedCount, this.#fields, firstOffsetDelta);
    return readWalk(this.#fields, 0, this.#walker.result);
  }

  validateBatch(
    buffer: Buffer,
    start: number,
    end: number,
    maxOutputBytes: number,
    done: ValidationCallback,
  ): void {
    this.#validator.validate(buffer, start, end, maxOutputBytes, done);
  }

  verifyChecksums(buffer: Buffer, start: number, end: number, done: (verifiedEnd: number) => void): void {
    this.#validator.verifyChecksums(buffer, start, end, done);
  }

  compactBatches(job: CompactionJob, done: CompactionCallback): void {
    this.#compactor.run(job, done);
  }

  setThreads(count: number): void {
    this.#validator.setThreads(count);
  }

  decompress(
    codec: CompressionCodec,
    buffer: Buffer,
    start: number,
    end: number,
    maxOutputBytes: number,
    done: ComputeCallback,
  ): void {
    const output = this.#validator.decompress(codec, buffer, start, end, maxOutputBytes);
    if (output !== null) done(null, output);
    else decompress(codec, buffer.subarray(start, end), maxOutputBytes, done);
  }

  compress(codec: CompressionCodec, input: Buffer, level: number | null, done: ComputeCallback): void {
    compress(codec, input, level, done);
  }
}
