export type WorkerErrorCode =
  'TIME_LIMIT_EXCEEDED' | 'MEMORY_LIMIT_EXCEEDED' | 'WORKERS_BUSY' | 'WORKER_FAILED';

/**
 * A task did not complete. A limit is reported only if the task alone exceeded it. After `WORKERS_BUSY` the
 * task has not started, and after `WORKER_FAILED` it may succeed if it is repeated.
 */
export class WorkerError extends Error {
  override readonly name = 'WorkerError';
  readonly code: WorkerErrorCode;

  constructor(code: WorkerErrorCode, message: string) {
    super(message);
    this.code = code;
  }
}

/** The worker was killed for its use of memory, which other tasks may have caused. */
export class WorkerMemoryError extends WorkerError {
  /** Whether the worker had run other tasks, whose garbage may have counted against this one. */
  wasWorkerReused = false;
}

/** The worker was of an ordinary size, and was killed only because too many were busy. */
export class WorkerOverloadError extends WorkerMemoryError {}
