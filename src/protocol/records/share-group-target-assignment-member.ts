import { array, message, string, structs, uuid, type MessageOf } from '../schema.ts';

/** Stores the target assignment of a member. Record type 13 in `__consumer_offsets`. */
export const ShareGroupTargetAssignmentMemberKey = message(
  {
    name: 'ShareGroupTargetAssignmentMemberKey',
    kind: 'coordinator-key',
    apiKey: 13,
    versions: '0',
    flexible: 'none',
  },
  () => ({
    groupId: string('0'),
    memberId: string('0'),
  }),
);
export type ShareGroupTargetAssignmentMemberKey = MessageOf<typeof ShareGroupTargetAssignmentMemberKey>;

export const ShareGroupTargetAssignmentMemberValue = message(
  {
    name: 'ShareGroupTargetAssignmentMemberValue',
    kind: 'coordinator-value',
    apiKey: 13,
    versions: '0',
    flexible: '0+',
  },
  () => ({
    topicPartitions: structs('0+', 'TopicPartition', {
      topicId: uuid('0+'),
      partitions: array('0+', 'int32'),
    }),
  }),
);
export type ShareGroupTargetAssignmentMemberValue = MessageOf<typeof ShareGroupTargetAssignmentMemberValue>;
