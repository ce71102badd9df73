import { recordKey, type SimulationEvent } from '../../core/events.ts';
import { type Checker, Violation } from '../checker.ts';

/**
 * A producer's records appear in a partition in the order they were sent. Only the first copy of a duplicate
 * is checked. Abandoned records are ignored, because a request on a broken connection may arrive after
 * requests on the next connection.
 */
export class ProducerOrderChecker implements Checker {
  readonly invariant = "a producer's records stay in order";

  readonly #abandoned = new Set<string>();

  onEvent(event: SimulationEvent): void {
    if (event.kind === 'abandoned') this.#abandoned.add(`${event.partition} ${recordKey(event.record)}`);
    if (event.kind !== 'audit') return;
    const lastNumbers = new Map<number, number>();
    const seen = new Set<string>();
    for (const { offset, record } of event.records) {
      const key = recordKey(record);
      if (seen.has(key) || this.#abandoned.has(`${event.partition} ${key}`)) continue;
      seen.add(key);
      const previous = lastNumbers.get(record.producer) ?? -1;
      if (record.number < previous) {
        throw new Violation(
          this.invariant,
          `${event.partition}@${offset} contains ${key}, which follows record ${previous} from the same ` +
            'producer',
        );
      }
      lastNumbers.set(record.producer, record.number);
    }
  }
}
