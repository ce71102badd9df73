import { int32, int64, message, string, type MessageOf } from '../schema.ts';

/** Stores the epoch of a consumer group's target assignment. Record type 6 in `__consumer_offsets`. */
export const ConsumerGroupTargetAssignmentMetadataKey = message(
  {
    name: 'ConsumerGroupTargetAssignmentMetadataKey',
    kind: 'coordinator-key',
    apiKey: 6,
    versions: '0',
    flexible: 'none',
  },
  () => ({
    groupId: string('0'),
  }),
);
export type ConsumerGroupTargetAssignmentMetadataKey = MessageOf<
  typeof ConsumerGroupTargetAssignmentMetadataKey
>;

export const ConsumerGroupTargetAssignmentMetadataValue = message(
  {
    name: 'ConsumerGroupTargetAssignmentMetadataValue',
    kind: 'coordinator-value',
    apiKey: 6,
    versions: '0',
    flexible: '0+',
  },
  () => ({
    assignmentEpoch: int32('0+'),
    assignmentTimestamp: int64('0+', { tag: 0, default: 0, ignorable: true }),
  }),
);
export type ConsumerGroupTargetAssignmentMetadataValue = MessageOf<
  typeof ConsumerGroupTargetAssignmentMetadataValue
>;
