import type { Connection } from './connection.ts';

/** The two steps for each changed connection at the end of a turn. */
export interface TurnEndSteps {
  /** Runs while the connection is still marked, so its own changes do not queue it again. */
  readonly advance: (connection: Connection) => void;
  /** Runs once it is unmarked. */
  readonly finish: (connection: Connection) => void;
}

/**
 * Batches the work on connections. A turn is everything that happens within one wake-up of the network:
 * changed connections are marked dirty and visited at its end, so their responses are sent together.
 */
export class ConnectionTurns {
  readonly #steps: TurnEndSteps;
  readonly #dirty: Connection[] = [];
  readonly #endListeners: (() => void)[] = [];
  #depth = 0;

  constructor(steps: TurnEndSteps) {
    this.#steps = steps;
  }

  get isActive(): boolean {
    return this.#depth > 0;
  }

  /** Calls `listener` at the end of every turn, before responses are sent. */
  onEnd(listener: () => void): void {
    this.#endListeners.push(listener);
  }

  /** Runs `work` as a turn, or as part of the active one. */
  run(work: () => void): void {
    this.#depth++;
    try {
      work();
    } finally {
      if (this.#depth === 1) this.#visitDirty();
      this.#depth--;
    }
  }

  /** With `end`, delimits a turn without allocating a closure. */
  begin(): void {
    this.#depth++;
  }

  end(): void {
    this.#visitDirty();
    this.#depth--;
  }

  markDirty(connection: Connection): void {
    if (connection.dirty) return;
    connection.dirty = true;
    this.#dirty.push(connection);
  }

  /** Visits the connection at the end of the active turn, or immediately if there is none. */
  resume(connection: Connection): void {
    this.markDirty(connection);
    if (this.#depth === 0) this.#visitDirty();
  }

  /** Visits connections that were marked outside a turn. */
  resumeDirty(): void {
    if (this.#depth === 0 && this.#dirty.length > 0) this.#visitDirty();
  }

  #visitDirty(): void {
    this.#depth++;
    try {
      for (const listener of this.#endListeners) listener();
      for (let connection = this.#dirty.pop(); connection !== undefined; connection = this.#dirty.pop()) {
        this.#steps.advance(connection);
        connection.dirty = false;
        this.#steps.finish(connection);
        if (this.#dirty.length === 0) for (const listener of this.#endListeners) listener();
      }
    } finally {
      this.#depth--;
    }
  }
}
