/** Receives the system's error code of a sync, or null. */
export type SyncCallback = (code: string | null) => void;

/** Starts a sync in a free slot and calls `ended` once. */
export type StartSync = (slot: number, ended: SyncCallback) => void;

/** Runs a limited number of syncs concurrently. The others wait, in order, for the first free slot. */
export class SyncQueue {
  readonly #busy: boolean[];
  readonly #waiting = new Set<{ readonly start: StartSync; readonly done: SyncCallback }>();

  constructor(slots: number) {
    this.#busy = Array.from({ length: slots }, () => false);
  }

  /** Uses the lowest free slot, so that threads for the others are started only when needed. */
  run(start: StartSync, done: SyncCallback): void {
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
