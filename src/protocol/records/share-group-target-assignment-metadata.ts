import { int32, int64, message, string, type MessageOf } from '../schema.ts';

/** Stores the epoch of a share group's target assignment. Record type 12 in `__consumer_offsets`. */
export const ShareGroupTargetAssignmentMetadataKey = message(
  {
    name: 'ShareGroupTargetAssignmentMetadataKey',
    kind: 'coordinator-key',
    apiKey: 12,
    versions: '0',
    flexible: 'none',
  },
  () => ({
    groupId: string('0'),
  }),
);
export type ShareGroupTargetAssignmentMetadataKey = MessageOf<typeof ShareGroupTargetAssignmentMetadataKey>;

export const ShareGroupTargetAssignmentMetadataValue = message(
  {
    name: 'ShareGroupTargetAssignmentMetadataValue',
    kind: 'coordinator-value',
    apiKey: 12,
    versions: '0',
    flexible: '0+',
  },
  () => ({
    assignmentEpoch: int32('0+'),
    assignmentTimestamp: int64('0+', { tag: 0, default: 0, ignorable: true }),
  }),
);
export type ShareGroupTargetAssignmentMetadataValue = MessageOf<
  typeof ShareGroupTargetAssignmentMetadataValue
>;
