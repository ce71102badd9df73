import type { SimulationEvent } from '../../core/events.ts';
import { type Checker, Violation } from '../checker.ts';

/**
 * A consumer never receives a malformed batch, an invalid CRC, an offset gap or an offset it has already
 * passed.
 */
export class ValidReadsChecker implements Checker {
  readonly invariant = 'fetched batches are valid';

  onEvent(event: SimulationEvent): void {
    if (event.kind === 'invalid-read')
      throw new Violation(this.invariant, `${event.partition}: ${event.detail}`);
  }
}
