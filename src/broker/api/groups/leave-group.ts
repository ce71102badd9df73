/** LeaveGroup, versions 0–5. Version 3 adds batched members. */
import { ErrorCode } from '../../../base/errors.ts';
import type { LeaveGroupResponseData } from '../../../coordinator/group/classic/classic-leave.ts';
import { appendErrorToResponseError } from '../../../coordinator/runtime/append-error.ts';
import { ApiKey } from '../../../protocol/api-keys.ts';
import { LeaveGroupRequest, LeaveGroupResponse } from '../../../protocol/messages/leave-group.ts';
import type { GroupCoordinator } from '../../coordinators/group-coordinator.ts';
import { type ApiHandler, api } from '../../../server/dispatch-table.ts';
import { AclOperation, ResourceType } from '../../../security/authorizer.ts';
import type { Services } from '../services.ts';
import { replyOnce } from './handler-helpers.ts';

const FIRST_VERSION_WITH_MEMBERS = 3;

export function leaveGroupApi(services: Services, groups: GroupCoordinator): ApiHandler {
  return api({
    apiKey: ApiKey.LEAVE_GROUP,
    minVersion: 0,
    maxVersion: 5,
    request: LeaveGroupRequest,
    response: LeaveGroupResponse,
    handle(context, request) {
      const reply = replyOnce(context);
      const respond = (response: LeaveGroupResponseData): void =>
        reply(responseForVersion(context.apiVersion, response));
      const { groupId, memberId } = request;
      if (!services.authorizer.authorize(context, AclOperation.READ, ResourceType.GROUP, groupId)) {
        return respond({ errorCode: ErrorCode.GROUP_AUTHORIZATION_FAILED, members: [] });
      }
      const members =
        context.apiVersion >= FIRST_VERSION_WITH_MEMBERS
          ? request.members
          : [{ memberId, groupInstanceId: null, reason: null }];
      return groups.write(
        groupId,
        (shard) => shard.leave({ groupId, members }),
        (errorCode, response) =>
          respond(response ?? { errorCode: appendErrorToResponseError(errorCode), members: [] }),
      );
    },
  });
}

/** Before version 3 a request has a single member, whose error is returned as the top-level error. */
function responseForVersion(apiVersion: number, response: LeaveGroupResponseData): LeaveGroupResponseData {
  if (apiVersion >= FIRST_VERSION_WITH_MEMBERS) return response;
  const { errorCode, members } = response;
  return {
    errorCode: errorCode === ErrorCode.NONE ? (members?.[0]?.errorCode ?? errorCode) : errorCode,
    members: [],
  };
}
