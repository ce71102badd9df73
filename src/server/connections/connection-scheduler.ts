import type { Connection } from './connection.ts';

/** The two steps that run for each dirty connection at the end of an iteration. */
export interface IterationEndSteps {
  /** Runs while the connection is still marked dirty, so that its own changes do not queue it again. */
  readonly advance: (connection: Connection) => void;
  /** Runs after the dirty flag is cleared. */
  readonly finish: (connection: Connection) => void;
}

/**
 * Batches connection work per event loop iteration, that is, per wakeup of the network. Changed connections
 * are marked dirty and processed at the end of the iteration, so that their responses are sent together.
 */
export class ConnectionScheduler {
  readonly #steps: IterationEndSteps;
  readonly #dirty: Connection[] = [];
  readonly #endListeners: (() => void)[] = [];
  /** Nesting depth of the active iteration; 0 outside an iteration. */
  #depth = 0;

  constructor(steps: IterationEndSteps) {
    this.#steps = steps;
  }

  get isActive(): boolean {
    return this.#depth > 0;
  }

  /** Calls `listener` at the end of every iteration, before responses are sent. */
  onEnd(listener: () => void): void {
    this.#endListeners.push(listener);
  }

  /** Runs `work` as an iteration, or as part of the active one. */
  run(work: () => void): void {
    this.#depth++;
    try {
      work();
    } finally {
      if (this.#depth === 1) this.#processDirty();
      this.#depth--;
    }
  }

  /** Starts an iteration that `end` finishes. Unlike `run`, this allocates no closure. */
  begin(): void {
    this.#depth++;
  }

  end(): void {
    this.#processDirty();
    this.#depth--;
  }

  markDirty(connection: Connection): void {
    if (connection.dirty) return;
    connection.dirty = true;
    this.#dirty.push(connection);
  }

  /** Processes the connection at the end of the active iteration, or immediately if there is none. */
  resume(connection: Connection): void {
    this.markDirty(connection);
    if (this.#depth === 0) this.#processDirty();
  }

  /** Processes connections that were marked dirty outside an iteration. */
  resumeDirty(): void {
    if (this.#depth === 0 && this.#dirty.length > 0) this.#processDirty();
  }

  #processDirty(): void {
    this.#depth++;
    try {
      for (const listener of this.#endListeners) listener();
      for (let connection = this.#dirty.pop(); connection !== undefined; connection = this.#dirty.pop()) {
        this.#steps.advance(connection);
        connection.dirty = false;
        this.#steps.finish(connection);
        // Advancing may have started requests that give the listeners more work, which may mark more
        // connections dirty.
        if (this.#dirty.length === 0) for (const listener of this.#endListeners) listener();
      }
    } finally {
      this.#depth--;
    }
  }
}
