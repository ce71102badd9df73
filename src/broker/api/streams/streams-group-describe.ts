/**
 * StreamsGroupDescribe, versions 0–1 (KIP-1071). Version 1 adds the assignor and the topology description
 * (KIP-1331), which is never stored.
 */
import { ErrorCode } from '../../../base/errors.ts';
import {
  type DescribedStreamsGroup,
  describeStreamsGroupError as groupError,
} from '../../../coordinator/group/streams/requests/streams-describe.ts';
import { topicNamesOf } from '../../../coordinator/group/streams/topology/topology.ts';
import { appendErrorToResponseError } from '../../../coordinator/runtime/append-error.ts';
import { ApiKey } from '../../../protocol/api-keys.ts';
import {
  StreamsGroupDescribeRequest,
  StreamsGroupDescribeResponse,
} from '../../../protocol/messages/streams-group-describe.ts';
import { AclOperation, ResourceType } from '../../../security/authorizer.ts';
import { type ApiHandler, api } from '../../../server/dispatch-table.ts';
import type { GroupCoordinator } from '../../coordinators/group-coordinator.ts';
import type { Services } from '../services.ts';

const DescriptionStatus = { NOT_REQUESTED: 0, NOT_STORED: 1 } as const;

export function streamsGroupDescribeApi({ authorizer }: Services, groups: GroupCoordinator): ApiHandler {
  return api({
    apiKey: ApiKey.STREAMS_GROUP_DESCRIBE,
    minVersion: 0,
    maxVersion: 1,
    request: StreamsGroupDescribeRequest,
    response: StreamsGroupDescribeResponse,
    handle(context, request) {
      const canDescribe = (resourceType: number, name: string): boolean =>
        authorizer.authorize(context, AclOperation.DESCRIBE, resourceType, name);
      const describe = (groupId: string): DescribedStreamsGroup => {
        if (!groups.isStreamsProtocolEnabled) return groupError(groupId, ErrorCode.UNSUPPORTED_VERSION);
        if (!canDescribe(ResourceType.GROUP, groupId))
          return groupError(groupId, ErrorCode.GROUP_AUTHORIZATION_FAILED);
        const group = readGroup(groups, groupId);
        if (group.errorCode !== ErrorCode.NONE) return group;
        const topics = topicNamesOf(group.topology?.subtopologies ?? []);
        if (!topics.every((topic) => canDescribe(ResourceType.TOPIC, topic))) {
          const message = 'The described group uses topics that the client is not authorized to describe.';
          return groupError(groupId, ErrorCode.TOPIC_AUTHORIZATION_FAILED, message);
        }
        return {
          ...group,
          ...(request.includeAuthorizedOperations
            ? { authorizedOperations: authorizer.authorizedOperations(context, ResourceType.GROUP, groupId) }
            : null),
          topologyDescriptionStatus: request.includeTopologyDescription
            ? DescriptionStatus.NOT_STORED
            : DescriptionStatus.NOT_REQUESTED,
        };
      };
      // A repeated id is described once, so that a small request cannot cause a huge response.
      context.respond({ throttleTimeMs: 0, groups: [...new Set(request.groupIds)].map(describe) });
    },
  });
}

function readGroup(groups: GroupCoordinator, groupId: string): DescribedStreamsGroup {
  let described = groupError(groupId, ErrorCode.INVALID_GROUP_ID);
  if (groupId === '') return described;
  // Reads complete synchronously.
  groups.read(
    groupId,
    (shard) => shard.streams.describe(groupId),
    (errorCode, group) => {
      described = group ?? groupError(groupId, appendErrorToResponseError(errorCode));
    },
  );
  return described;
}
