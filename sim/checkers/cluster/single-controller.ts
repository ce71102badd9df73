import type { SimulationEvent } from '../../core/events.ts';
import { type Checker, Violation } from '../checker.ts';

/** At most one controller becomes active in an epoch, and only once. */
export class SingleControllerChecker implements Checker {
  readonly invariant = 'an epoch has at most one active controller';
  readonly #byEpoch = new Map<number, string>();

  onEvent(event: SimulationEvent): void {
    if (event.kind !== 'controller-activated') return;
    const { node, epoch } = event;
    const other = this.#byEpoch.get(epoch);
    if (other !== undefined)
      throw new Violation(
        this.invariant,
        `${node} became active in epoch ${epoch}, but ${other} was already active in that epoch`,
      );
    this.#byEpoch.set(epoch, node);
  }
}
