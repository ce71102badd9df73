import type { SimulationEvent } from '../core/events.ts';

/** Checks one invariant against the externally observable events of a run. */
export interface Checker {
  /** The invariant as a sentence. Failing runs print it, and mutants name it in their `Invariant:` header. */
  readonly invariant: string;
  /** @throws Violation if the event violates the invariant */
  onEvent(event: SimulationEvent): void;
}

/** Thrown when an invariant is violated. */
export class Violation extends Error {
  override readonly name = 'Violation';
  readonly invariant: string;

  constructor(invariant: string, detail: string) {
    super(`${invariant}: ${detail}`);
    this.invariant = invariant;
  }
}
