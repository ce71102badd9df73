import type { Clock } from '../../src/io/clock.ts';
import { type CompressionCodec, type ComputeCallback, ComputeError } from '../../src/io/compute.ts';
import { AddonCompute } from '../../src/io/node/addon/compute.ts';
import { loadAddon } from '../../src/io/node/addon/loader.ts';
import { compressSync, decompressSync } from '../../src/io/node/compression.ts';
import { PortableCompute } from '../../src/io/node/portable/compute.ts';

/** Inputs up to this size are processed inline, as in the real implementations. */
const INLINE_INPUT_BYTES = 64 * 1024;
/** Simulated worker thread time for larger inputs. */
const MS_PER_MEGABYTE = 4;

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
 * compression and decompression of large inputs by a simulated duration. The delay uses the host's clock, so
 * a crashed host receives no callbacks.
 */
export class VirtualCompute extends FastCompute {
  readonly #clock: Clock;

  constructor(clock: Clock) {
    super();
    this.#clock = clock;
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
