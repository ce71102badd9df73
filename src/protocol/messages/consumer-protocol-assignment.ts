import { array, bytes, message, string, structs, type MessageOf } from '../schema.ts';

/**
 * A classic group member's assignment for protocol type `consumer`. Embedded in SyncGroup with an int16
 * version prefix.
 */
export const ConsumerProtocolAssignment = message(
  { name: 'ConsumerProtocolAssignment', kind: 'data', versions: '0-3', flexible: 'none' },
  () => ({
    assignedPartitions: structs('0+', 'TopicPartition', {
      topic: string('0+', { mapKey: true, entityType: 'topicName' }),
      partitions: array('0+', 'int32'),
    }),
    userData: bytes('0+', { nullable: '0+', default: null, zeroCopy: true }),
  }),
);
export type ConsumerProtocolAssignment = MessageOf<typeof ConsumerProtocolAssignment>;
