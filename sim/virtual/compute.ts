import type { Clock } from '../../src/io/clock.ts';
import { type CompressionCodec, type ComputeCallback, ComputeError } from '../../src/io/compute.ts';
import { AddonCompute } from '../../src/io/node/addon/compute.ts';
import { loadAddon } from '../../src/io/node/addon/loader.ts';
import { compressNow, decompressNow } from '../../src/io/node/compression.ts';
import { PortableCompute } from '../../src/io/node/portable/compute.ts';

/** Inputs up to this are worked on inline, as the real ports do. */
const INLINE_INPUT_BYTES = 64 * 1024;
/** What a large one takes in a thread. */
const MS_PER_MEGABYTE = 4;

const { binding } = loadAddon();
const addon = binding === null ? null : new AddonCompute(binding);

/** Portable, but for checksums where the addon is there: of large batches they would be most of a run. */
export class FastCompute extends PortableCompute {
  override crc32c(buffer: Buffer, start: number, end: number, seed?: number): number {
    return addon?.crc32c(buffer, start, end, seed) ?? super.crc32c(buffer, start, end, seed);
  }
}

/**
 * The compute port of a simulated host. The work itself is done at once and by the same code as outside;
 * large inputs call back after the time they would take, on the host's clock, so that nothing comes back to a
 * host that has crashed.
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
    // The input is looked at when the work is done: who changes it before has broken the contract, and is
    // found out.
    this.#after(end - start, () => decompressNow(codec, buffer.subarray(start, end), maxOutputBytes), done);
  }

  override compress(
    codec: CompressionCodec,
    input: Buffer,
    level: number | null,
    done: ComputeCallback,
  ): void {
    this.#after(input.length, () => compressNow(codec, input, level), done);
  }

  #after(inputBytes: number, work: () => Buffer, done: ComputeCallback): void {
    if (inputBytes <= INLINE_INPUT_BYTES) {
      run(work, done);
      return;
    }
    const tookMs = (inputBytes / (1024 * 1024)) * MS_PER_MEGABYTE;
    this.#clock.schedule(this.#clock.monotonicMs() + tookMs, () => run(work, done));
  }
}

/** For those who look at what they were sent: opens batches of any size before the call returns. */
export class InlineCompute extends FastCompute {
  override decompress(
    codec: CompressionCodec,
    buffer: Buffer,
    start: number,
    end: number,
    maxOutputBytes: number,
    done: ComputeCallback,
  ): void {
    run(() => decompressNow(codec, buffer.subarray(start, end), maxOutputBytes), done);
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
