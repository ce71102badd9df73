/** ShareGroupDescribe, version 1 (KIP-932). */
import { ErrorCode } from '../../../base/errors.ts';
import { Rejection } from '../../../coordinator/group/modern/rejection.ts';
import type { DescribedShareGroup } from '../../../coordinator/group/share/share-groups.ts';
import { appendErrorToResponseError } from '../../../coordinator/runtime/append-error.ts';
import { ApiKey } from '../../../protocol/api-keys.ts';
import {
  ShareGroupDescribeRequest,
  ShareGroupDescribeResponse,
} from '../../../protocol/messages/share-group-describe.ts';
import { AclOperation, ResourceType } from '../../../security/authorizer.ts';
import { type ApiHandler, api } from '../../../server/dispatch-table.ts';
import type { RequestContext } from '../../../server/request-context.ts';
import type { GroupCoordinator } from '../../coordinators/group-coordinator.ts';
import { checkGroup, type ShareApiServices } from './share-access.ts';

export function shareGroupDescribeApi(services: ShareApiServices, groups: GroupCoordinator): ApiHandler {
  return api({
    apiKey: ApiKey.SHARE_GROUP_DESCRIBE,
    minVersion: 1,
    maxVersion: 1,
    request: ShareGroupDescribeRequest,
    response: ShareGroupDescribeResponse,
    handle(context, request) {
      const described = request.groupIds.map((groupId) => {
        const group = describe(services, groups, context, groupId);
        if (!request.includeAuthorizedOperations || group.errorCode !== ErrorCode.NONE) return group;
        return {
          ...group,
          authorizedOperations: services.authorizer.authorizedOperations(
            context,
            ResourceType.GROUP,
            groupId,
          ),
        };
      });
      context.respond({ throttleTimeMs: 0, groups: described });
    },
  });
}

function describe(
  services: ShareApiServices,
  groups: GroupCoordinator,
  context: RequestContext,
  groupId: string,
): DescribedShareGroup {
  const failed = (errorCode: ErrorCode, errorMessage: string | null = null): DescribedShareGroup => ({
    errorCode,
    errorMessage,
    groupId,
    groupState: '',
    groupEpoch: 0,
    assignmentEpoch: 0,
    assignorName: '',
    members: [],
  });
  const error = checkGroup(services, context, AclOperation.DESCRIBE, groupId);
  if (error !== null) return failed(error.errorCode);
  let group = failed(ErrorCode.INVALID_GROUP_ID);
  if (groupId === '') return group;
  // Reads complete synchronously.
  groups.read(
    groupId,
    (shard) => shard.share.describe(groupId),
    (errorCode, result) => {
      group =
        result instanceof Rejection
          ? failed(result.errorCode, result.message)
          : (result ?? failed(appendErrorToResponseError(errorCode)));
    },
  );
  const topics = new Set(
    group.members.flatMap(({ assignment }) => assignment.topicPartitions.map(({ topicName }) => topicName)),
  );
  if (
    [...topics].every((name) =>
      services.authorizer.authorize(context, AclOperation.DESCRIBE, ResourceType.TOPIC, name),
    )
  )
    return group;
  return failed(
    ErrorCode.TOPIC_AUTHORIZATION_FAILED,
    'The group has described topic(s) that the client is not authorized to describe.',
  );
}
