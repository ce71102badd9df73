import type { SimulationEvent } from '../../core/events.ts';
import { type Checker, Violation } from '../checker.ts';

/**
 * A fenced broker is never in the ISR. Without eligible leader replicas (KIP-966) the last ISR member is
 * exempt, because nothing else records which replica has the committed data.
 */
export class FencedIsrChecker implements Checker {
  readonly invariant = 'a fenced broker is not in the ISR';
  readonly #isLastMemberExempt: boolean;

  /** @param hasElr whether eligible leader replicas are enabled */
  constructor(hasElr: boolean) {
    this.#isLastMemberExempt = !hasElr;
  }

  onEvent(event: SimulationEvent): void {
    if (event.kind !== 'replicas' || (this.#isLastMemberExempt && event.isr.length === 1)) return;
    const fenced = event.replicas.find(({ node, isFenced }) => isFenced && event.isr.includes(node));
    if (fenced === undefined) return;
    throw new Violation(
      this.invariant,
      `broker ${fenced.node} is fenced, but the ISR of ${event.partition} is ${event.isr.join(' and ')}`,
    );
  }
}
