import {
  type PartitionName,
  type RecordIdentity,
  recordKey,
  type SimulationEvent,
} from '../../core/events.ts';
import { type Checker, Violation } from '../checker.ts';

/**
 * A record acknowledged or consumed in one partition never appears in another, including a partition of a
 * recreated topic with the same name.
 */
export class PartitionIsolationChecker implements Checker {
  readonly invariant = 'a record appears in only one partition';
  readonly #partitionByKey = new Map<string, PartitionName>();

  onEvent(event: SimulationEvent): void {
    if (event.kind === 'acknowledged' || event.kind === 'observed')
      this.#checkRecord(event.partition, event.record);
    if (event.kind === 'audit')
      for (const { record } of event.records) this.#checkRecord(event.partition, record);
  }

  #checkRecord(partition: PartitionName, record: RecordIdentity): void {
    const key = recordKey(record);
    const original = this.#partitionByKey.get(key);
    if (original === undefined) this.#partitionByKey.set(key, partition);
    else if (original !== partition)
      throw new Violation(this.invariant, `${key} appears in both ${original} and ${partition}`);
  }
}
