import { ErrorCode } from '../../../../base/errors.ts';
import type { MetadataImage } from '../../../../metadata/metadata-image.ts';
import type { ConsumerGroupDescribeResponse } from '../../../../protocol/messages/consumer-group-describe.ts';
import type { InputOf } from '../../../../protocol/schema.ts';
import type { GroupState } from '../../group-state.ts';
import { ConsumerGroup } from '../consumer-group.ts';
import { ownedPartitions } from '../consumer-member.ts';
import { NO_PARTITIONS, type Partitions } from '../../modern/partitions.ts';

/** One group in a ConsumerGroupDescribe response. */
export type DescribedConsumerGroup = InputOf<typeof ConsumerGroupDescribeResponse>['groups'][number];
type Assignment = DescribedConsumerGroup['members'][number]['assignment'];

/** Wire values of the member type. */
const CLASSIC_MEMBER = 0;
const CONSUMER_MEMBER = 1;

/** Describes the committed state of a consumer group. */
export function describeConsumerGroup(state: GroupState, groupId: string): DescribedConsumerGroup {
  const group = state.context.committed(state.groups).get(groupId);
  if (!(group instanceof ConsumerGroup)) {
    const message =
      group === undefined ? `Group ${groupId} not found.` : `Group ${groupId} is not a consumer group.`;
    return describeGroupError(groupId, ErrorCode.GROUP_ID_NOT_FOUND, message);
  }
  const image = state.metadata();
  return {
    errorCode: ErrorCode.NONE,
    groupId,
    groupState: group.state,
    groupEpoch: group.groupEpoch,
    assignmentEpoch: group.assignmentEpoch,
    assignorName: group.preferredAssignor(state.config.consumer.assignors[0] ?? ''),
    members: [...group.members.values()].map((member) => ({
      memberId: member.memberId,
      instanceId: member.instanceId,
      rackId: member.rackId,
      memberEpoch: member.memberEpoch,
      clientId: member.clientId,
      clientHost: member.clientHost,
      subscribedTopicNames: [...member.subscribedTopicNames],
      subscribedTopicRegex: member.subscribedTopicRegex,
      assignment: describeAssignment(ownedPartitions(member), image),
      targetAssignment: describeAssignment(
        group.data.targetAssignment.get(member.memberId) ?? NO_PARTITIONS,
        image,
      ),
      memberType: member.classic === null ? CONSUMER_MEMBER : CLASSIC_MEMBER,
    })),
  };
}

export function describeGroupError(
  groupId: string,
  errorCode: ErrorCode,
  errorMessage: string | null = null,
): DescribedConsumerGroup {
  return {
    errorCode,
    errorMessage,
    groupId,
    groupState: '',
    groupEpoch: 0,
    assignmentEpoch: 0,
    assignorName: '',
    members: [],
  };
}

/** Adds topic names and omits deleted topics. */
function describeAssignment(partitions: Partitions, image: MetadataImage): Assignment {
  const topicPartitions: Assignment['topicPartitions'][number][] = [];
  for (const [topicId, partitionIds] of partitions) {
    const topic = image.topics.byId(topicId);
    if (topic !== undefined)
      topicPartitions.push({ topicId, topicName: topic.name, partitions: [...partitionIds] });
  }
  return { topicPartitions };
}
