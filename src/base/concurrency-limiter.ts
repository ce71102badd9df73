/** Starts a job, which must call `done` once, synchronously or asynchronously. */
type Job = (done: () => void) => void;

/**
 * Limits the number of running jobs and queues the rest in FIFO order. The queue has no size limit; it relies
 * on each partition submitting one job at a time.
 */
export class ConcurrencyLimiter {
  readonly #maxRunning: number;
  readonly #waiting: Job[] = [];
  #running = 0;
  #starting = false;

  constructor(maxRunning: number) {
    this.#maxRunning = maxRunning;
  }

  run(job: Job): void {
    this.#waiting.push(job);
    this.#startNext();
  }

  #startNext(): void {
    // Avoids recursion when a job completes synchronously; the outer loop starts the next one.
    if (this.#starting) return;
    this.#starting = true;
    while (this.#running < this.#maxRunning) {
      const job = this.#waiting.shift();
      if (job === undefined) break;
      this.#running++;
      job(() => {
        this.#running--;
        this.#startNext();
      });
    }
    this.#starting = false;
  }
}
