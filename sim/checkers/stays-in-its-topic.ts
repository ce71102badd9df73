import { type PartitionName, type RecordIdentity, recordKey, type SimulationEvent } from '../events.ts';
import { type Checker, Violation } from './checker.ts';

/**
 * A record acknowledged or consumed in one partition never appears in another, including a partition of a
 * recreated topic with the same name.
 */
export class StaysInItsTopic implements Checker {
  readonly invariant = 'a record appears in only one partition';
  readonly #home = new Map<string, PartitionName>();

  on(event: SimulationEvent): void {
    if (event.kind === 'acknowledged' || event.kind === 'observed') this.#see(event.partition, event.record);
    if (event.kind === 'audit') for (const { record } of event.records) this.#see(event.partition, record);
  }

  #see(partition: PartitionName, record: RecordIdentity): void {
    const key = recordKey(record);
    const home = this.#home.get(key);
    if (home === undefined) this.#home.set(key, partition);
    else if (home !== partition)
      throw new Violation(this.invariant, `${key} appears in both ${home} and ${partition}`);
  }
}
