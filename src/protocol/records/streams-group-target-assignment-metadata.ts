import { int32, int64, message, string, type MessageOf } from '../schema.ts';

/** Stores the epoch of a streams group's target assignment. Record type 20 in `__consumer_offsets`. */
export const StreamsGroupTargetAssignmentMetadataKey = message(
  {
    name: 'StreamsGroupTargetAssignmentMetadataKey',
    kind: 'coordinator-key',
    apiKey: 20,
    versions: '0',
    flexible: 'none',
  },
  () => ({
    groupId: string('0'),
  }),
);
export type StreamsGroupTargetAssignmentMetadataKey = MessageOf<
  typeof StreamsGroupTargetAssignmentMetadataKey
>;

export const StreamsGroupTargetAssignmentMetadataValue = message(
  {
    name: 'StreamsGroupTargetAssignmentMetadataValue',
    kind: 'coordinator-value',
    apiKey: 20,
    versions: '0',
    flexible: '0+',
  },
  () => ({
    assignmentEpoch: int32('0+'),
    assignmentTimestamp: int64('0+', { tag: 0, default: 0, ignorable: true }),
  }),
);
export type StreamsGroupTargetAssignmentMetadataValue = MessageOf<
  typeof StreamsGroupTargetAssignmentMetadataValue
>;
