import { isDeepStrictEqual } from 'node:util';
import { ErrorCode } from '../../../../src/base/errors.ts';
import { CONSUMER_GROUP_DESCRIBE, DESCRIBE_GROUPS } from '../../../../src/client/group-apis.ts';
import type { TopicPartitions } from '../../../../src/coordinator/group/modern/partitions.ts';
import { codecOf } from '../../../../src/protocol/codec.ts';
import type { ConsumerGroupDescribeResponse } from '../../../../src/protocol/messages/consumer-group-describe.ts';
import { ConsumerProtocolAssignment } from '../../../../src/protocol/messages/consumer-protocol-assignment.ts';
import type { DescribeGroupsResponse } from '../../../../src/protocol/messages/describe-groups.ts';
import type { Fields } from '../../../harness/tables/table-member.ts';
import { type Request, topicIdOf } from './group-pair.ts';
import type { Identity } from './sequence.ts';

/** The client-side state of one consumer process. */
export interface Consumer extends Identity {
  /** Shared with the process's predecessors and successors. */
  readonly slot: string;
  readonly isClassic: boolean;
  topics: readonly string[];
  epoch: number;
  owned: readonly TopicPartitions[];
}

export interface GroupSummary {
  readonly type: 'consumer' | 'classic';
  readonly state: string;
  readonly memberIds: readonly string[];
  /** True for a consumer group in which a member, other than by leaving temporarily, is not up to date. */
  readonly isReconciling: boolean;
}

export const NO_GROUP: GroupSummary = { type: 'classic', state: 'Dead', memberIds: [], isReconciling: false };

/** Describes a group of either type, as the admin client does. */
export async function describeGroup(
  send: (label: string, request: Request) => Promise<unknown>,
  groupId: string,
): Promise<GroupSummary> {
  const modern = (await send('ConsumerGroupDescribe', {
    call: CONSUMER_GROUP_DESCRIBE,
    version: 1,
    body: { groupIds: [groupId] },
  })) as ConsumerGroupDescribeResponse;
  const type = modern.groups[0]?.errorCode === ErrorCode.NONE ? 'consumer' : 'classic';
  const request = {
    call: DESCRIBE_GROUPS,
    version: 6,
    body: { groups: [groupId] },
    normalize: withDecodedAssignments,
  };
  const [group] = (
    type === 'consumer' ? modern : ((await send('DescribeGroups', request)) as DescribeGroupsResponse)
  ).groups;
  const isReconciling = modern.groups.some(
    ({ groupEpoch, assignmentEpoch, members }) =>
      groupEpoch > assignmentEpoch ||
      members.some(
        ({ memberEpoch, assignment, targetAssignment }) =>
          (memberEpoch >= 0 && memberEpoch < groupEpoch) || !isDeepStrictEqual(assignment, targetAssignment),
      ),
  );
  return {
    type,
    isReconciling,
    state: group?.groupState ?? '',
    memberIds: group?.members.map(({ memberId }) => memberId) ?? [],
  };
}

/** Assignments are compared decoded, because their order is unspecified. */
export function decodeAssignment(bytes: Buffer): TopicPartitions[] {
  if (bytes.length === 0) return [];
  const { assignedPartitions } = codecOf(ConsumerProtocolAssignment, bytes.readInt16BE(0)).decode(
    bytes,
    2,
    bytes.length,
  );
  return assignedPartitions.map(({ topic, partitions }) => ({ topicId: topicIdOf(topic), partitions }));
}

function withDecodedAssignments(response: Fields): Fields {
  const groups = (response['groups'] as DescribeGroupsResponse['groups']).map((group) => ({
    ...group,
    members: group.members.map((member) => ({
      ...member,
      memberAssignment: decodeAssignment(member.memberAssignment),
    })),
  }));
  return { groups };
}
