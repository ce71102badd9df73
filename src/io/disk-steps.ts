import { awaitResult, type Steps } from '../base/steps.ts';
import { ColdRead, type Disk, type DiskCallback, DiskError, type FileRange } from './disk.ts';

/** Maximum number of non-blocking attempts before falling back to blocking reads. */
export const MAX_COLD_READS = 64;

/** Waits for a disk operation and returns its error, or null on success. */
export function awaitDisk(start: (done: DiskCallback) => void): Steps<DiskError | null> {
  return awaitResult(start);
}

/** Like `awaitDisk`, but throws the error. */
export function* completeDisk(start: (done: DiskCallback) => void): Steps<void> {
  const error = yield* awaitDisk(start);
  if (error !== null) throw error;
}

/**
 * Runs `work` without blocking on the disk. On a page cache miss, a worker thread loads the data and `work`
 * is retried, so it must be idempotent. Falls back to blocking reads after `MAX_COLD_READS` attempts, which
 * guarantees progress under memory pressure. Exceptions from `work` propagate.
 */
export function* retryOnColdRead<T>(disk: Disk, work: () => T): Steps<T> {
  for (let tries = 0; tries < MAX_COLD_READS; tries++) {
    try {
      return disk.nonBlocking(work);
    } catch (error) {
      if (!(error instanceof ColdRead)) throw error;
      yield (resume) => error.warm(resume);
    }
  }
  return work();
}

/**
 * Fills `target` from `offset` within the range, if possible without blocking on the disk.
 * @throws DiskError
 */
export function* readLeased(range: FileRange, target: Buffer, offset: number): Steps<void> {
  if (range.readAsync !== undefined)
    return yield* completeDisk((done) => range.readAsync?.(target, offset, done));
  for (let tries = 0; range.readNonBlocking !== undefined && tries < MAX_COLD_READS; tries++) {
    try {
      return range.readNonBlocking(target, 0, offset, target.length);
    } catch (error) {
      if (!(error instanceof ColdRead)) throw error;
      yield (resume) => error.warm(resume);
    }
  }
  return range.read(target, 0, offset, target.length);
}

/**
 * Reads the whole range and releases it.
 * @throws DiskError
 */
export function* consumeLease(range: FileRange): Steps<Buffer> {
  try {
    const buffer = Buffer.allocUnsafe(range.lengthBytes);
    yield* readLeased(range, buffer, 0);
    return buffer;
  } finally {
    range.release();
  }
}

/** Returns null if the range cannot be read. */
export function readAndRelease(range: FileRange): Buffer | null {
  const buffer = Buffer.allocUnsafe(range.lengthBytes);
  try {
    range.read(buffer, 0, 0, range.lengthBytes);
    return buffer;
  } catch (error) {
    if (!(error instanceof DiskError)) throw error;
    return null;
  } finally {
    range.release();
  }
}
