import { assert } from '../../src/base/assert.ts';
import { runSteps } from '../../src/base/steps.ts';
import type { Clock } from '../../src/io/clock.ts';
import { type CompactionCallback, type CompactionJob, DECLINED_JOB } from '../../src/io/compaction.ts';
import {
  type CompressionCodec,
  type ComputeCallback,
  ComputeError,
  type RecordWalk,
  type ValidationCallback,
} from '../../src/io/compute.ts';
import { AddonCompute } from '../../src/io/node/addon/compute.ts';
import { loadAddon } from '../../src/io/node/addon/loader.ts';
import { compressSync, decompressSync } from '../../src/io/node/compression.ts';
import { PortableCompute } from '../../src/io/node/portable/compute.ts';
import { runCompactionJob } from '../../src/log/cleaner/compaction-job.ts';
import {
  BATCH_HEADER_BYTES,
  BatchView,
  CURRENT_MAGIC,
  isCrcValid,
  isKnownCodec,
} from '../../src/records/batch.ts';

/** Inputs up to this size are processed inline, as in the real implementations. */
const INLINE_INPUT_BYTES = 64 * 1024;
/** Simulated worker thread time for larger inputs. */
const MS_PER_MEGABYTE = 4;
/** Far below the addon's thresholds, so that most runs send some batches to the I/O threads and some not. */
const INLINE_BATCH_BYTES = 128;
/** The longest that a job waits for an I/O thread. */
const MAX_QUEUE_MS = 5;
/** One in this many compaction jobs stops halfway, and another one declines its second half. */
const PARTIAL_JOB_INTERVAL = 8;

const { binding } = loadAddon();
const addon = binding === null ? null : new AddonCompute(binding);

/**
 * `PortableCompute` with the addon's CRC-32C if available, because checksums of large batches would otherwise
 * dominate a run.
 */
export class FastCompute extends PortableCompute {
  override crc32c(buffer: Buffer, start: number, end: number, seed?: number): number {
    return addon?.crc32c(buffer, start, end, seed) ?? super.crc32c(buffer, start, end, seed);
  }
}

/**
 * The compute port of a simulated host. Runs the production code on the main thread, but delays the
 * compression and decompression of large inputs by a simulated duration, as well as the jobs of the I/O
 * threads. The delay uses the host's clock, so a crashed host receives no callbacks.
 */
export class VirtualCompute extends FastCompute {
  readonly #clock: Clock;
  #hasThreads = false;

  constructor(clock: Clock) {
    super();
    this.#clock = clock;
  }

  setThreads(count: number): void {
    this.#hasThreads = count > 0;
  }

  validateBatch(
    buffer: Buffer,
    start: number,
    end: number,
    maxOutputBytes: number,
    done: ValidationCallback,
  ): void {
    if (!this.#hasThreads) return done(null);
    const finish = (): void => done(this.#walkBatch(new BatchView().moveTo(buffer, start), maxOutputBytes));
    return end - start <= INLINE_BATCH_BYTES ? finish() : this.#runOnIoThread(buffer, start, end, finish);
  }

  verifyChecksums(buffer: Buffer, start: number, end: number, done: (verifiedEnd: number) => void): void {
    if (!this.#hasThreads || end - start <= INLINE_BATCH_BYTES) return done(start);
    return this.#runOnIoThread(buffer, start, end, () => {
      const view = new BatchView().moveTo(buffer, start);
      while (this.#hasValidChecksum(view, end)) view.start += view.sizeBytes;
      done(view.start);
    });
  }

  compactBatches(job: CompactionJob, done: CompactionCallback): void {
    const { batches, decisions, target } = job;
    this.#runOnIoThread(batches, 0, batches.length, () => {
      const variant = this.crc32c(batches, 0, batches.length) % PARTIAL_JOB_INTERVAL;
      const maxCount = variant < 2 ? Math.ceil(decisions.length / 2) : decisions.length;
      const count = this.#countRegularBatches(job, maxCount);
      const isDeclined = count < maxCount || (variant === 0 && count < decisions.length);
      const steps = runCompactionJob({ ...job, decisions: decisions.subarray(0, count) }, this);
      runSteps(this.#clock, steps, (error, result) => {
        if (result === undefined) throw error;
        if (result.output.length > target.length) return done(DECLINED_JOB);
        // Using the target exposes callers that reuse it too early.
        const output = target.subarray(0, result.output.copy(target));
        return done({
          ...result,
          output,
          status: isDeclined && result.status === 'ok' ? 'declined' : result.status,
        });
      });
    });
  }

  /** Counts the leading batches on which `runCompactionJob` cannot fail. */
  #countRegularBatches({ batches, maxBlockBytes }: CompactionJob, maxCount: number): number {
    const view = new BatchView().moveTo(batches, 0);
    for (let count = 0; count < maxCount; count++, view.start += view.sizeBytes)
      if (view.recordCount > view.lastOffsetDelta + 1 || this.#walkBatch(view, maxBlockBytes) === null)
        return count;
    return maxCount;
  }

  /** Jobs complete out of order. The delay derives from the input, so it needs no random generator. */
  #runOnIoThread(buffer: Buffer, start: number, end: number, job: () => void): void {
    const crc = this.crc32c(buffer, start, end);
    this.#clock.schedule(this.#clock.monotonicMs() + (crc / 2 ** 32) * MAX_QUEUE_MS, () => {
      assert(this.crc32c(buffer, start, end) === crc, 'a buffer changed while an I/O thread was reading it');
      job();
    });
  }

  #hasValidChecksum(view: BatchView, end: number): boolean {
    if (end - view.start < BATCH_HEADER_BYTES || view.magic !== CURRENT_MAGIC) return false;
    const { buffer, start, sizeBytes } = view;
    return (
      sizeBytes >= BATCH_HEADER_BYTES &&
      sizeBytes <= end - start &&
      isCrcValid(this, buffer, start, sizeBytes)
    );
  }

  #walkBatch(view: BatchView, maxOutputBytes: number): RecordWalk | null {
    const { buffer, start, sizeBytes, codec } = view;
    if (!isKnownCodec(codec) || !this.#hasValidChecksum(view, buffer.length)) return null;
    let block = buffer.subarray(start + BATCH_HEADER_BYTES, start + sizeBytes);
    try {
      if (codec !== 0) block = decompressSync(codec, block, maxOutputBytes);
    } catch (error) {
      if (error instanceof ComputeError) return null;
      throw error;
    }
    const walk = this.walkRecords(block, 0, block.length, view.recordCount);
    return walk.status === 'corrupt' ? null : walk;
  }

  override decompress(
    codec: CompressionCodec,
    buffer: Buffer,
    start: number,
    end: number,
    maxOutputBytes: number,
    done: ComputeCallback,
  ): void {
    // Reading the input at completion time exposes callers that modify it too early.
    this.#submit(end - start, () => decompressSync(codec, buffer.subarray(start, end), maxOutputBytes), done);
  }

  override compress(
    codec: CompressionCodec,
    input: Buffer,
    level: number | null,
    done: ComputeCallback,
  ): void {
    this.#submit(input.length, () => compressSync(codec, input, level), done);
  }

  #submit(inputBytes: number, work: () => Buffer, done: ComputeCallback): void {
    if (inputBytes <= INLINE_INPUT_BYTES) {
      run(work, done);
      return;
    }
    const durationMs = (inputBytes / (1024 * 1024)) * MS_PER_MEGABYTE;
    this.#clock.schedule(this.#clock.monotonicMs() + durationMs, () => run(work, done));
  }
}

/** Decompresses batches of any size synchronously, for actors that verify responses. */
export class InlineCompute extends FastCompute {
  override decompress(
    codec: CompressionCodec,
    buffer: Buffer,
    start: number,
    end: number,
    maxOutputBytes: number,
    done: ComputeCallback,
  ): void {
    run(() => decompressSync(codec, buffer.subarray(start, end), maxOutputBytes), done);
  }
}

function run(work: () => Buffer, done: ComputeCallback): void {
  let output: Buffer;
  try {
    output = work();
  } catch (error) {
    if (!(error instanceof ComputeError)) throw error;
    done(error, null);
    return;
  }
  done(null, output);
}
