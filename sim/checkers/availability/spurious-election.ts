import { hostOf } from '../../cluster/cluster-node.ts';
import type { SimulationEvent } from '../../core/events.ts';
import { type Checker, Violation } from '../checker.ts';

/**
 * A controller is elected once when the cluster forms and once for each fault on the active controller. In
 * particular, a controller that returns after a fault does not disrupt its successor.
 */
export class SpuriousElectionChecker implements Checker {
  readonly invariant = 'a healthy active controller is not replaced';
  /** Null until the first election, and from a fault on the active controller until the next one. */
  #active: { readonly node: string; readonly epoch: number } | null = null;

  onEvent(event: SimulationEvent): void {
    const active = this.#active;
    if (event.kind === 'fault-injected' && event.unhealthy.some((id) => hostOf(id) === active?.node))
      this.#active = null;
    if (event.kind !== 'controller-activated') return;
    this.#active = event;
    if (active === null) return;
    throw new Violation(
      this.invariant,
      `${event.node} became active in epoch ${event.epoch}, but ${active.node} had been healthy since its ` +
        `election in epoch ${active.epoch}`,
    );
  }
}
