import type { CompactionMemory, IoPoolBinding, NativeHandle } from './binding.ts';

/** The threads and their codec contexts are released after one to two such periods without a job. */
const IDLE_CHECK_MS = 1000;

/** Receives a job's result; see `IoPoolBinding`. */
type JobCallback = (result: number) => void;

/** Keeps the memory alive while a thread uses it. */
interface PendingJob {
  readonly memory: Buffer | CompactionMemory;
  readonly done: JobCallback;
}

/**
 * A fixed maximum number of threads. The pool holds native resources only while it is in use, so it never
 * needs to be closed, and a pool that has been replaced still completes its jobs.
 */
export class IoPool {
  readonly maxThreads: number;
  readonly #binding: IoPoolBinding;
  readonly #walkFields: Float64Array;
  readonly #forCleaner: 0 | 1;
  /** Indexed by job ID; IDs are reused. */
  readonly #pending: (PendingJob | null)[] = [];
  readonly #freeIds: number[] = [];
  #handle: NativeHandle | null = null;
  #hasRecentJob = false;

  /** @param walkFields holds the walk of a valid batch while its callback runs */
  constructor(
    binding: IoPoolBinding,
    maxThreads: number,
    walkFields: Float64Array,
    role: 'io' | 'cleaner' = 'io',
  ) {
    this.#binding = binding;
    this.maxThreads = maxThreads;
    this.#walkFields = walkFields;
    this.#forCleaner = role === 'cleaner' ? 1 : 0;
  }

  /** Returns false, and never calls `done`, if the process is out of threads, descriptors or memory. */
  validate(buffer: Buffer, start: number, end: number, maxOutputBytes: number, done: JobCallback): boolean {
    return this.#submit({ memory: buffer, done }, (handle, id) =>
      this.#binding.ioPoolValidate(handle, id, buffer, start, end, maxOutputBytes),
    );
  }

  /** Returns false like `validate`. */
  verifyChecksums(buffer: Buffer, start: number, end: number, done: JobCallback): boolean {
    return this.#submit({ memory: buffer, done }, (handle, id) =>
      this.#binding.ioPoolVerifyChecksums(handle, id, buffer, start, end),
    );
  }

  /** Returns false like `validate`. */
  compact(memory: CompactionMemory, done: JobCallback): boolean {
    return this.#submit({ memory, done }, (handle, id) => this.#binding.ioPoolCompact(handle, id, ...memory));
  }

  #submit(job: PendingJob, enqueue: (handle: NativeHandle, id: number) => number): boolean {
    const handle = this.#handle ?? this.#open();
    const id = this.#freeIds.at(-1) ?? this.#pending.length;
    if (handle === null || enqueue(handle, id) < 0) return false;
    this.#freeIds.pop();
    this.#pending[id] = job;
    this.#hasRecentJob = true;
    return true;
  }

  #open(): NativeHandle | null {
    const handle = this.#binding.ioPoolOpen(
      this.#onCompleted,
      this.#walkFields,
      this.maxThreads,
      this.#forCleaner,
    );
    if (typeof handle === 'number') return null;
    const timer = setInterval(() => {
      const isIdle = !this.#hasRecentJob && this.#freeIds.length === this.#pending.length;
      this.#hasRecentJob = false;
      if (!isIdle) return;
      clearInterval(timer);
      this.#handle = null;
      this.#binding.ioPoolClose(handle);
    }, IDLE_CHECK_MS).unref();
    return (this.#handle = handle);
  }

  readonly #onCompleted = (id: number, result: number): void => {
    const { done } = this.#pending[id] as PendingJob;
    this.#pending[id] = null;
    this.#freeIds.push(id);
    done(result);
  };
}
