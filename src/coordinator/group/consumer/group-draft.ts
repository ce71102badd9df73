import type { CoordinatorRecord } from '../../runtime/coordinator-record.ts';
import { Draft } from '../modern/draft.ts';
import type { ConsumerGroup } from './consumer-group.ts';
import { applyConsumerRecord } from './records/apply-consumer-record.ts';

/** A draft of a consumer group. */
export class GroupDraft extends Draft<ConsumerGroup> {
  constructor(group: ConsumerGroup, initialRecords: readonly CoordinatorRecord[] = []) {
    super(group, applyConsumerRecord, initialRecords);
  }
}
