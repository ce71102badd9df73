import type { SimulationEvent } from '../events.ts';
import { type Checker, Violation } from './checker.ts';

/**
 * A consumer receives every record from its position onward exactly once, whichever broker it fetches from.
 * Assumes logs without offset gaps.
 */
export class ReadsGoOn implements Checker {
  readonly invariant = 'reads neither go back nor skip';

  on(event: SimulationEvent): void {
    if (event.kind !== 'read-on') return;
    const { reader, partition, position, first, end, count } = event;
    if (first === position && end - first === count) return;
    throw new Violation(
      this.invariant,
      `${reader} was at ${partition}@${position} and got ${count} records from ${first} to ${end - 1}`,
    );
  }
}
