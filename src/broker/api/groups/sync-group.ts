/** SyncGroup, versions 0–5. */
import { ErrorCode } from '../../../base/errors.ts';
import {
  NO_ASSIGNMENT,
  type SyncGroupResponseData,
} from '../../../coordinator/group/classic/classic-member.ts';
import { appendErrorToResponseError } from '../../../coordinator/runtime/append-error.ts';
import { ApiKey } from '../../../protocol/api-keys.ts';
import { SyncGroupRequest, SyncGroupResponse } from '../../../protocol/messages/sync-group.ts';
import type { GroupCoordinator } from '../../coordinators/group-coordinator.ts';
import { type ApiHandler, api } from '../../../server/dispatch-table.ts';
import { AclOperation, ResourceType } from '../../../security/authorizer.ts';
import type { Services } from '../services.ts';
import { replyOnce } from './handler-helpers.ts';

const FIRST_VERSION_WITH_PROTOCOL = 5;

export function syncGroupApi(services: Services, groups: GroupCoordinator): ApiHandler {
  return api({
    apiKey: ApiKey.SYNC_GROUP,
    minVersion: 0,
    maxVersion: 5,
    request: SyncGroupRequest,
    response: SyncGroupResponse,
    handle(context, request) {
      const reply: (response: SyncGroupResponseData) => void = replyOnce(context);
      const fail = (errorCode: ErrorCode): void => reply({ errorCode, assignment: NO_ASSIGNMENT });
      const { groupId, protocolType, protocolName } = request;
      const hasProtocol = protocolType !== null && protocolName !== null;
      // The protocol type and name are mandatory from version 5 (KIP-559).
      if (context.apiVersion >= FIRST_VERSION_WITH_PROTOCOL && !hasProtocol) {
        return fail(ErrorCode.INCONSISTENT_GROUP_PROTOCOL);
      }
      if (!services.authorizer.authorize(context, AclOperation.READ, ResourceType.GROUP, groupId)) {
        return fail(ErrorCode.GROUP_AUTHORIZATION_FAILED);
      }
      return groups.write(
        groupId,
        // The shard calls `reply` itself, possibly only when the leader has sent the assignment.
        (shard) => shard.sync(request, reply),
        (errorCode) => {
          if (errorCode !== ErrorCode.NONE) fail(appendErrorToResponseError(errorCode));
        },
      );
    },
  });
}
