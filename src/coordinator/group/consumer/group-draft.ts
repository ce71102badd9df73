import { assert } from '../../../base/assert.ts';
import type { CoordinatorRecord } from '../../runtime/coordinator-record.ts';
import type { ConsumerGroup } from './consumer-group.ts';
import { applyConsumerRecord } from './records/apply-consumer-record.ts';

/**
 * Accumulates the records of one operation together with the group state they produce. The changes take
 * effect only when the shard replays the records.
 */
export class GroupDraft {
  readonly records: CoordinatorRecord[];
  #group: ConsumerGroup;

  /** @param initialRecords records to write first, which are not applied to the consumer group */
  constructor(group: ConsumerGroup, initialRecords: readonly CoordinatorRecord[] = []) {
    this.#group = group;
    this.records = [...initialRecords];
  }

  get group(): ConsumerGroup {
    return this.#group;
  }

  /** Adds records and applies them to the group. */
  push(...records: readonly CoordinatorRecord[]): void {
    for (const record of records) {
      const next = applyConsumerRecord(this.#group, record);
      assert(next !== null, 'a draft must not delete its group');
      this.#group = next;
      this.records.push(record);
    }
  }
}
