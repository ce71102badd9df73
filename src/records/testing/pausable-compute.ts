import { FastCompute } from '../../../sim/virtual/compute.ts';
import type { CompressionCodec, ComputeCallback } from '../../io/compute.ts';

/**
 * A portable `Compute` for record and log tests. While `paused` is set, compression, decompression and
 * the verification of replicated batches are queued until `runPending`, as if they were running on a worker
 * thread.
 */
export class PausableCompute extends FastCompute {
  paused = false;
  readonly #pending: (() => void)[] = [];

  override decompress(
    codec: CompressionCodec,
    buffer: Buffer,
    start: number,
    end: number,
    maxOutputBytes: number,
    done: ComputeCallback,
  ): void {
    this.#run(() => super.decompress(codec, buffer, start, end, maxOutputBytes, done));
  }

  override compress(
    codec: CompressionCodec,
    input: Buffer,
    level: number | null,
    done: ComputeCallback,
  ): void {
    this.#run(() => super.compress(codec, input, level, done));
  }

  verifyChecksums(_buffer: Buffer, start: number, _end: number, done: (verifiedEnd: number) => void): void {
    this.#run(() => done(start));
  }

  /** Runs the queued work. */
  runPending(): void {
    for (const run of this.#pending.splice(0)) run();
  }

  #run(work: () => void): void {
    if (this.paused) this.#pending.push(work);
    else work();
  }
}
