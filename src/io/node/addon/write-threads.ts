import { PRIORITY_QUEUE_ID } from '../disk/file-operations.ts';

/** Larger writes always go to a thread, because copying them would block the event loop for a millisecond. */
const MAX_INLINE_BYTES = 1 << 20;
/**
 * With `num.io.threads`, larger writes do too. In the `threads` benchmark with batches of 300 KB, the threads
 * together halve the main thread's CPU time and add a third to the total.
 */
const MAX_INLINE_BYTES_WITH_THREADS = 256 * 1024;
const MAX_THREADS_PER_QUEUE = 8;

/**
 * Assigns writes to the threads of their I/O queue. They are separate from the threads that validate batches,
 * so an unresponsive device delays only its own writes. The native side identifies a thread by one number.
 */
export class WriteThreads {
  /** The value of `num.io.threads`. A queue always has at least one thread. */
  count = 0;
  /** The number of writes in flight, indexed by thread. */
  readonly #inFlight: number[] = [];

  maxInlineBytes(queueId: number): number {
    return this.count === 0 || queueId === PRIORITY_QUEUE_ID
      ? MAX_INLINE_BYTES
      : MAX_INLINE_BYTES_WITH_THREADS;
  }

  /** Returns the first of the queue's least busy threads, so that a thread starts only when it is needed. */
  acquire(queueId: number): number {
    const first = queueId * MAX_THREADS_PER_QUEUE;
    let best = first;
    for (let thread = first + 1; thread < first + Math.min(this.count, MAX_THREADS_PER_QUEUE); thread++)
      if (this.#load(thread) < this.#load(best)) best = thread;
    this.#inFlight[best] = this.#load(best) + 1;
    return best;
  }

  release(thread: number): void {
    this.#inFlight[thread] = this.#load(thread) - 1;
  }

  #load(thread: number): number {
    return this.#inFlight[thread] ?? 0;
  }
}
