/** Heartbeat, versions 0–4. */
import { ErrorCode } from '../../../base/errors.ts';
import { appendErrorToResponseError } from '../../../coordinator/runtime/append-error.ts';
import { ApiKey } from '../../../protocol/api-keys.ts';
import { HeartbeatRequest, HeartbeatResponse } from '../../../protocol/messages/heartbeat.ts';
import type { GroupCoordinator } from '../../coordinators/group-coordinator.ts';
import { type ApiHandler, api } from '../../../server/dispatch-table.ts';
import { AclOperation, ResourceType } from '../../../security/authorizer.ts';
import type { Services } from '../services.ts';
import { replyOnce } from './handler-helpers.ts';

export function heartbeatApi(services: Services, groups: GroupCoordinator): ApiHandler {
  return api({
    apiKey: ApiKey.HEARTBEAT,
    minVersion: 0,
    maxVersion: 4,
    request: HeartbeatRequest,
    response: HeartbeatResponse,
    handle(context, request) {
      const reply = replyOnce(context);
      if (!services.authorizer.authorize(context, AclOperation.READ, ResourceType.GROUP, request.groupId)) {
        return reply({ errorCode: ErrorCode.GROUP_AUTHORIZATION_FAILED });
      }
      return groups.write(
        request.groupId,
        (shard) => shard.heartbeat(request),
        (errorCode, response) => {
          // Report success while the coordinator is loading so that the member does not rejoin.
          const isLoading = errorCode === ErrorCode.COORDINATOR_LOAD_IN_PROGRESS;
          reply(
            response ?? { errorCode: isLoading ? ErrorCode.NONE : appendErrorToResponseError(errorCode) },
          );
        },
      );
    },
  });
}
