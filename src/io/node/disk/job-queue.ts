/** Receives a job's errno name, or null on success. */
export type JobCallback = (code: string | null) => void;

/** Starts a job in the given slot. The job must call `onFinished` once. */
export type StartJob = (slot: number, onFinished: JobCallback) => void;

/** Runs a limited number of disk jobs concurrently and queues the rest in FIFO order. */
export class JobQueue {
  readonly #busy: boolean[];
  readonly #waiting = new Set<{ readonly start: StartJob; readonly done: JobCallback }>();

  constructor(slots: number) {
    this.#busy = Array.from({ length: slots }, () => false);
  }

  /** Uses the lowest free slot, so that threads for the others are started only when needed. */
  run(start: StartJob, done: JobCallback): void {
    this.#waiting.add({ start, done });
    this.#startNext();
  }

  #startNext(): void {
    const slot = this.#busy.indexOf(false);
    const [next] = this.#waiting;
    if (slot < 0 || next === undefined) return;
    this.#waiting.delete(next);
    this.#busy[slot] = true;
    next.start(slot, (code) => {
      this.#busy[slot] = false;
      this.#startNext();
      next.done(code);
    });
  }
}
