import { assert } from '../../../base/assert.ts';
import type { CoordinatorRecord } from '../../runtime/coordinator-record.ts';

/** Returns the group with the record applied, or null if the record deletes the group. */
export type ApplyRecord<G> = (group: G, record: CoordinatorRecord) => G | null;

/**
 * Accumulates the records of one operation together with the group state they produce. The changes take
 * effect only when the shard replays the records.
 */
export class Draft<G> {
  readonly records: CoordinatorRecord[];
  readonly #apply: ApplyRecord<G>;
  #group: G;

  /** @param initialRecords records to write first, which are not applied to the group */
  constructor(group: G, apply: ApplyRecord<G>, initialRecords: readonly CoordinatorRecord[] = []) {
    this.#group = group;
    this.#apply = apply;
    this.records = [...initialRecords];
  }

  get group(): G {
    return this.#group;
  }

  /** Adds records and applies them to the group. */
  push(...records: readonly CoordinatorRecord[]): void {
    for (const record of records) {
      const next = this.#apply(this.#group, record);
      assert(next !== null, 'a draft must not delete its group');
      this.#group = next;
      this.records.push(record);
    }
  }
}
