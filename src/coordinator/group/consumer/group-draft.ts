import { assert } from '../../../base/assert.ts';
import type { CoordinatorRecord } from '../../runtime/coordinator-record.ts';
import type { ConsumerGroup } from './consumer-group.ts';
import { applyConsumerRecord } from './replay-consumer-record.ts';

/**
 * The changes of one operation: the records, and the group after they are applied. They take effect when the
 * shard replays the records.
 */
export class GroupDraft {
  readonly records: CoordinatorRecord[];
  #group: ConsumerGroup;

  /** @param before records to write first that do not belong to the consumer group */
  constructor(group: ConsumerGroup, before: readonly CoordinatorRecord[] = []) {
    this.#group = group;
    this.records = [...before];
  }

  get group(): ConsumerGroup {
    return this.#group;
  }

  /** Adds records and applies them to the group. */
  push(...records: readonly CoordinatorRecord[]): void {
    for (const record of records) {
      const next = applyConsumerRecord(this.#group, record);
      assert(next !== null, 'a draft does not delete its group');
      this.#group = next;
      this.records.push(record);
    }
  }
}
