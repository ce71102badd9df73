import type { SimulationEvent } from '../../core/events.ts';
import { type Checker, Violation } from '../checker.ts';

/** No fetch that was sent after an acceptance was confirmed acquires the record, even from a stale leader. */
export class FinalAcceptanceChecker implements Checker {
  readonly invariant = 'a record whose acceptance was confirmed is not redelivered';
  readonly #confirmedMs = new Map<string, number>();

  onEvent(event: SimulationEvent): void {
    if (event.kind === 'share-acknowledgement' && event.outcome === 'confirmed')
      for (const [offset, verdict] of event.verdicts) {
        const record = `${event.partition}@${offset}`;
        if (verdict === 'accept' && !this.#confirmedMs.has(record)) this.#confirmedMs.set(record, event.atMs);
      }
    if (event.kind !== 'share-acquired') return;
    for (const offset of event.offsets.keys()) {
      const record = `${event.partition}@${offset}`;
      const confirmedMs = this.#confirmedMs.get(record) ?? Infinity;
      if (confirmedMs <= event.call.sentMs)
        throw new Violation(
          this.invariant,
          `${event.call.link} acquired ${record}, accepted at ${confirmedMs} ms`,
        );
    }
  }
}
