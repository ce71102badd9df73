/** JoinGroup, versions 0–9. */
import { ErrorCode } from '../../../base/errors.ts';
import type { JoinGroupResponseData } from '../../../coordinator/group/classic/classic-member.ts';
import { appendErrorToResponseError } from '../../../coordinator/runtime/append-error.ts';
import { ApiKey } from '../../../protocol/api-keys.ts';
import { JoinGroupRequest, JoinGroupResponse } from '../../../protocol/messages/join-group.ts';
import type { GroupCoordinator } from '../../coordinators/group-coordinator.ts';
import { type ApiHandler, api } from '../../../server/dispatch-table.ts';
import { AclOperation, ResourceType } from '../../../security/authorizer.ts';
import type { Services } from '../services.ts';
import { replyOnce } from './handler-helpers.ts';

const FIRST_VERSION_WITH_NULL_PROTOCOL = 7;

export function joinGroupApi(services: Services, groups: GroupCoordinator): ApiHandler {
  return api({
    apiKey: ApiKey.JOIN_GROUP,
    minVersion: 0,
    maxVersion: 9,
    request: JoinGroupRequest,
    response: JoinGroupResponse,
    handle(context, request) {
      const { groupId, memberId } = request;
      const reply = replyOnce(context);
      const respond = (response: JoinGroupResponseData): void => {
        const protocolName =
          context.apiVersion < FIRST_VERSION_WITH_NULL_PROTOCOL
            ? (response.protocolName ?? '')
            : response.protocolName;
        reply({ ...response, protocolName });
      };
      const fail = (errorCode: ErrorCode): void =>
        respond({ errorCode, generationId: -1, protocolName: null, leader: '', memberId, members: [] });
      if (!services.authorizer.authorize(context, AclOperation.READ, ResourceType.GROUP, groupId)) {
        return fail(ErrorCode.GROUP_AUTHORIZATION_FAILED);
      }
      const { clientId, connection, apiVersion } = context;
      const caller = { clientId, clientHost: connection.peerHost, apiVersion };
      return groups.write(
        groupId,
        // The shard calls `respond` itself, possibly only when the rebalance completes.
        (shard) => shard.join(caller, request, respond),
        (errorCode) => {
          if (errorCode !== ErrorCode.NONE) fail(appendErrorToResponseError(errorCode));
        },
      );
    },
  });
}
