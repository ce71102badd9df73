import type { SimulationEvent } from '../../core/events.ts';
import { type Checker, Violation } from '../checker.ts';

/**
 * A consumer receives every record from its position onward exactly once, whichever broker it fetches from.
 * Assumes logs without offset gaps.
 */
export class ReadContinuityChecker implements Checker {
  readonly invariant = 'consumers neither repeat nor skip records';

  onEvent(event: SimulationEvent): void {
    if (event.kind !== 'sequential-read') return;
    const { reader, partition, position, first, end, count } = event;
    if (first === position && end - first === count) return;
    throw new Violation(
      this.invariant,
      `${reader} fetched from ${partition}@${position}, but received ${count} records at offsets ` +
        `${first} to ${end - 1}`,
    );
  }
}
