import type { SimulationEvent } from '../../core/events.ts';
import { type Checker, Violation } from '../checker.ts';

/** A fault on one node, even the active controller, never causes another broker's session to expire. */
export class SpuriousFencingChecker implements Checker {
  readonly invariant = 'a healthy broker is not fenced';
  readonly #brokers: readonly number[];
  /** Null until the cluster has started. */
  #unhealthy: readonly number[] | null = null;
  #newestOffset = -1;

  constructor(brokers: readonly number[]) {
    this.#brokers = brokers;
  }

  onEvent(event: SimulationEvent): void {
    if (event.kind === 'all-healthy') this.#unhealthy = [];
    if (event.kind === 'fault-injected') this.#unhealthy = event.unhealthy;
    // Skip old images: a node that is catching up replays the fencing caused by earlier faults.
    if (event.kind !== 'image' || event.image.provenance.offset <= this.#newestOffset) return;
    const { cluster, provenance } = event.image;
    this.#newestOffset = provenance.offset;
    const unhealthy = this.#unhealthy;
    if (unhealthy === null) return;
    const fenced = this.#brokers.find((id) => !unhealthy.includes(id) && !cluster.isUnfenced(id));
    if (fenced === undefined) return;
    throw new Violation(
      this.invariant,
      `broker ${fenced} is fenced at offset ${provenance.offset}; unhealthy: ${unhealthy.join(' and ') || 'none'}`,
    );
  }
}
