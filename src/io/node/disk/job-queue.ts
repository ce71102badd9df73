import { Fifo } from '../../../base/fifo.ts';

/** Receives a job's errno name, or null on success. */
export type JobCallback = (code: string | null) => void;

/** Starts a job, which must call `onFinished` once. */
export type StartJob = (onFinished: JobCallback) => void;

/** Runs a limited number of disk jobs concurrently and queues the rest in FIFO order. */
export class JobQueue {
  #freeSlots: number;
  readonly #waiting = new Fifo<{ readonly start: StartJob; readonly done: JobCallback }>();

  constructor(slots: number) {
    this.#freeSlots = slots;
  }

  run(start: StartJob, done: JobCallback): void {
    this.#waiting.push({ start, done });
    this.#startNext();
  }

  #startNext(): void {
    const next = this.#freeSlots === 0 ? undefined : this.#waiting.shift();
    if (next === undefined) return;
    this.#freeSlots--;
    next.start((code) => {
      this.#freeSlots++;
      this.#startNext();
      next.done(code);
    });
  }
}
