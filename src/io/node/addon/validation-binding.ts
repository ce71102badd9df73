/** Type declarations for the addon's batch validation and I/O threads. */
import type { NativeHandle } from './binding.ts';

/** See `native/validator.c`. */
export interface ValidatorBinding {
  /** Returns 1 if the codec's library is available, loading it if necessary. */
  codecAvailable(codec: number): number;
  /** Creates a validator that writes the walk of each valid batch to `walk`. The GC frees it. */
  validatorOpen(walk: Float64Array): NativeHandle;
  /** Validates about `workBytes` of the batch's records and returns a `Verdict`. */
  validatorStart(
    handle: NativeHandle,
    buffer: Buffer,
    start: number,
    end: number,
    maxOutputBytes: number,
    workBytes: number,
  ): number;
  /** Continues an unfinished batch, whose buffer the caller must have kept alive. */
  validatorContinue(handle: NativeHandle, workBytes: number): number;
  /** Returns the number of bytes written to `target`, or -1 if the input is declined or does not fit. */
  validatorDecompress(
    handle: NativeHandle,
    buffer: Buffer,
    start: number,
    end: number,
    codec: number,
    target: Buffer,
  ): number;
}

/** See `native/io-pool.c`. Negative return values are system errors. */
export interface IoPoolBinding {
  /** Opens a pool that calls `completed` for each finished job, after writing its walk, if any, to `walk`. */
  ioPoolOpen(
    completed: (id: number, result: number) => void,
    walk: Float64Array,
    maxThreads: number,
  ): NativeHandle | number;
  /** Queues a job whose result is a `Verdict`. */
  ioPoolValidate(
    handle: NativeHandle,
    id: number,
    buffer: Buffer,
    start: number,
    end: number,
    maxOutputBytes: number,
  ): number;
  /** Queues a job whose result is the size of the leading batches that match their CRC. */
  ioPoolVerifyChecksums(handle: NativeHandle, id: number, buffer: Buffer, start: number, end: number): number;
  ioPoolClose(handle: NativeHandle): void;
}

declare module './binding.ts' {
  interface AddonBinding extends ValidatorBinding, IoPoolBinding {}
}
