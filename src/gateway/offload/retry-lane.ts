/** Decides where a read runs again after its worker has failed. */
import { type Lane, LANES } from '../workers/lanes.ts';
import { type WorkerError, WorkerMemoryError, WorkerOverloadError } from '../workers/worker-error.ts';

export type ResponseKind = 'json' | 'pausable-stream' | 'stream';

export interface FailedRead {
  readonly kind: ResponseKind;
  /** Whether the route reads records, and can therefore continue a stream in another worker. */
  readonly readsRecords: boolean;
  /** Whether the size of the records can explain a lack of memory, as opposed to the caller's expression. */
  readonly mayHaveLargeRecords: boolean;
}

export function isolatedLane(kind: ResponseKind): Lane {
  return kind === 'stream' ? LANES.isolatedStream : LANES.isolated;
}

/**
 * A read that may have failed because of another request is repeated in a worker of its own, and one whose
 * records do not fit there in a larger one. Returns `failed` if the read needs a new worker in the same lane,
 * and null if the failure is final.
 */
export function retryLane(read: FailedRead, failed: Lane, error: WorkerError): Lane | null {
  const isolated = isolatedLane(read.kind);
  const oversized = read.kind === 'stream' ? LANES.oversizedStream : LANES.oversized;
  const needsMemory = error instanceof WorkerMemoryError && read.readsRecords;
  if (failed === oversized || (read.kind !== 'json' && !needsMemory)) return null;
  if (error.code === 'WORKER_FAILED' && failed !== isolated) return isolated;
  // Large workers are outside the memory budget, so overload must not spill over into them.
  if (error instanceof WorkerOverloadError) return null;
  if (!needsMemory || !read.mayHaveLargeRecords) return null;
  return failed === isolated && error.wasWorkerReused ? isolated : oversized;
}
