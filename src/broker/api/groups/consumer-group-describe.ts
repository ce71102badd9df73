/** ConsumerGroupDescribe, versions 0–1 (KIP-848). Version 1 adds the member type. */
import { ErrorCode } from '../../../base/errors.ts';
import {
  type DescribedConsumerGroup,
  describeGroupError,
} from '../../../coordinator/group/consumer/requests/consumer-describe.ts';
import { appendErrorToResponseError } from '../../../coordinator/runtime/append-error.ts';
import { ApiKey } from '../../../protocol/api-keys.ts';
import {
  ConsumerGroupDescribeRequest,
  ConsumerGroupDescribeResponse,
} from '../../../protocol/messages/consumer-group-describe.ts';
import type { GroupCoordinator } from '../../coordinators/group-coordinator.ts';
import { type ApiHandler, api } from '../../../server/dispatch-table.ts';
import { AclOperation, ResourceType } from '../../../security/authorizer.ts';
import type { Services } from '../services.ts';

export function consumerGroupDescribeApi(services: Services, groups: GroupCoordinator): ApiHandler {
  return api({
    apiKey: ApiKey.CONSUMER_GROUP_DESCRIBE,
    minVersion: 0,
    maxVersion: 1,
    request: ConsumerGroupDescribeRequest,
    response: ConsumerGroupDescribeResponse,
    handle(context, request) {
      const { authorizer } = services;
      if (!groups.isConsumerProtocolEnabled) {
        const rejected = request.groupIds.map((id) => describeGroupError(id, ErrorCode.UNSUPPORTED_VERSION));
        context.respond({ throttleTimeMs: 0, groups: rejected });
        return;
      }
      const described: DescribedConsumerGroup[] = [];
      for (const groupId of request.groupIds) {
        if (!authorizer.authorize(context, AclOperation.DESCRIBE, ResourceType.GROUP, groupId)) {
          described.push(describeGroupError(groupId, ErrorCode.GROUP_AUTHORIZATION_FAILED));
        } else if (groupId === '') described.push(describeGroupError('', ErrorCode.INVALID_GROUP_ID));
        else {
          // Reads complete synchronously.
          groups.read(
            groupId,
            (shard) => shard.describeConsumer(groupId),
            (errorCode, group) =>
              described.push(group ?? describeGroupError(groupId, appendErrorToResponseError(errorCode))),
          );
        }
      }
      const withOperations = (group: DescribedConsumerGroup): DescribedConsumerGroup => {
        if (!request.includeAuthorizedOperations || group.errorCode !== ErrorCode.NONE) return group;
        const operations = authorizer.authorizedOperations(context, ResourceType.GROUP, group.groupId);
        return { ...group, authorizedOperations: operations };
      };
      const canDescribe = (topic: string): boolean =>
        authorizer.authorize(context, AclOperation.DESCRIBE, ResourceType.TOPIC, topic);
      context.respond({
        throttleTimeMs: 0,
        groups: described.map((group) => withOperations(redactIfUnauthorized(group, canDescribe))),
      });
    },
  });
}

/**
 * Replaces the description with an error if a member's assignment includes a topic that the client may not
 * describe.
 */
function redactIfUnauthorized(
  group: DescribedConsumerGroup,
  canDescribe: (topic: string) => boolean,
): DescribedConsumerGroup {
  const topics = new Set<string>();
  for (const { assignment, targetAssignment } of group.members) {
    for (const { topicName } of [...assignment.topicPartitions, ...targetAssignment.topicPartitions])
      topics.add(topicName);
  }
  if ([...topics].every(canDescribe)) return group;
  return describeGroupError(
    group.groupId,
    ErrorCode.TOPIC_AUTHORIZATION_FAILED,
    'The group has described topic(s) that the client is not authorized to describe.',
  );
}
