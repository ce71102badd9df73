import type { Steps } from '../base/steps.ts';

/** A part of a log that allocates state while it is in use, and can allocate it again at any time. */
export interface Sweepable {
  /** Frees the state if it is idle. Returns false if the next sweep must try again. */
  sweep(): boolean;
}

/** Frees the working state of logs and segments that are no longer used. Idle ones are not visited. */
export class IdleSweeper {
  readonly #tracked = new Set<Sweepable>();

  add(item: Sweepable): void {
    this.#tracked.add(item);
  }

  delete(item: Sweepable): void {
    this.#tracked.delete(item);
  }

  *sweep(): Steps<void> {
    // Items that are added meanwhile must not prolong the sweep.
    let remaining = this.#tracked.size;
    for (const item of this.#tracked) {
      if (remaining-- === 0) return;
      if (item.sweep()) this.#tracked.delete(item);
      yield;
    }
  }
}
