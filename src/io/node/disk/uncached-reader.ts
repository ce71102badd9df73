import fs from 'node:fs';
import { assert } from '../../../base/assert.ts';
import { DiskError, MAX_UNCACHED_READ_BYTES, type UncachedReadCallback } from '../../disk.ts';
import { systemCode } from '../system-code.ts';
import type { JobCallback, StartJob } from './job-queue.ts';

/** Direct I/O needs the position, the length and the buffer aligned to the device's block size. */
const BLOCK_BYTES = 4096;
const BUFFER_BYTES = MAX_UNCACHED_READ_BYTES + BLOCK_BYTES;

type RunInPool = (path: string, start: StartJob, done: JobCallback) => void;

/** Reads with `O_DIRECT` on libuv's pool, or through the page cache where the system does not support it. */
export class UncachedReader {
  readonly #runInPool: RunInPool;
  #spare: Buffer | null = null;

  constructor(runInPool: RunInPool) {
    this.#runInPool = runInPool;
  }

  /** See `Disk.readUncached`. */
  read(path: string, position: number, lengthBytes: number, done: UncachedReadCallback): void {
    assert(lengthBytes <= MAX_UNCACHED_READ_BYTES, 'an uncached read must fit the buffer');
    // Unlike a plain one, a resizable ArrayBuffer starts at a page boundary.
    const buffer = this.#spare ?? Buffer.from(new ArrayBuffer(BUFFER_BYTES, { maxByteLength: BUFFER_BYTES }));
    this.#spare = null;
    const skipBytes = position % BLOCK_BYTES;
    const target = buffer.subarray(0, Math.ceil((skipBytes + lengthBytes) / BLOCK_BYTES) * BLOCK_BYTES);
    let readBytes = 0;
    const readWith = (flags: number, onFinished: JobCallback): void =>
      fs.open(path, flags, (openError, descriptor) => {
        if (openError !== null) return onFinished(systemCode(openError));
        fs.read(descriptor, target, 0, target.length, position - skipBytes, (error, count) => {
          readBytes = count;
          fs.close(descriptor, () => onFinished(error === null ? null : systemCode(error)));
        });
      });
    // Where `O_DIRECT` is undefined, it adds no flag.
    const { O_RDONLY, O_DIRECT } = fs.constants;
    const start: StartJob = (onFinished) =>
      readWith(O_RDONLY | O_DIRECT, (code) =>
        code === 'EINVAL' ? readWith(O_RDONLY, onFinished) : onFinished(code),
      );
    const finish: JobCallback = (code) => {
      if (code !== null) done(new DiskError(code, path, 'read'));
      else done(target.subarray(skipBytes, Math.min(readBytes, skipBytes + lengthBytes)));
      this.#spare = buffer;
    };
    this.#runInPool(path, start, finish);
  }
}
