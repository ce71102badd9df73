import { Fifo } from '../../../base/fifo.ts';

/** Receives a job's errno name, or null on success. */
export type JobCallback = (code: string | null) => void;

/** Starts a job in the given slot. The job must call `onFinished` once. */
export type StartJob = (slot: number, onFinished: JobCallback) => void;

/** Runs a limited number of disk jobs concurrently and queues the rest in FIFO order. */
export class JobQueue {
  readonly #busy: boolean[];
  readonly #waiting = new Fifo<{ readonly start: StartJob; readonly done: JobCallback }>();

  constructor(slots: number) {
    this.#busy = Array.from({ length: slots }, () => false);
  }

  /** Uses the lowest free slot, so that threads for the others are started only when needed. */
  run(start: StartJob, done: JobCallback): void {
    this.#waiting.push({ start, done });
    this.#startNext();
  }

  #startNext(): void {
    const slot = this.#busy.indexOf(false);
    const next = slot < 0 ? undefined : this.#waiting.shift();
    if (next === undefined) return;
    this.#busy[slot] = true;
    next.start(slot, (code) => {
      this.#busy[slot] = false;
      this.#startNext();
      next.done(code);
    });
  }
}
