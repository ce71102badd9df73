/** ShareGroupHeartbeat, version 1 (KIP-932). */
import { ErrorCode } from '../../../base/errors.ts';
import { Rejection } from '../../../coordinator/group/modern/rejection.ts';
import { validateShareHeartbeat } from '../../../coordinator/group/share/share-heartbeat.ts';
import { appendErrorToResponseError } from '../../../coordinator/runtime/append-error.ts';
import { ApiKey } from '../../../protocol/api-keys.ts';
import {
  ShareGroupHeartbeatRequest,
  ShareGroupHeartbeatResponse,
} from '../../../protocol/messages/share-group-heartbeat.ts';
import { AclOperation, ResourceType } from '../../../security/authorizer.ts';
import { type ApiHandler, api } from '../../../server/dispatch-table.ts';
import type { GroupCoordinator } from '../../coordinators/group-coordinator.ts';
import { replyToHeartbeat } from '../groups/handler-helpers.ts';
import { checkMember, type ShareApiServices } from './share-access.ts';

export function shareGroupHeartbeatApi(services: ShareApiServices, groups: GroupCoordinator): ApiHandler {
  const { authorizer, share } = services;
  return api({
    apiKey: ApiKey.SHARE_GROUP_HEARTBEAT,
    minVersion: 1,
    maxVersion: 1,
    request: ShareGroupHeartbeatRequest,
    response: ShareGroupHeartbeatResponse,
    handle(context, request) {
      const reply = replyToHeartbeat(services, context, request.memberEpoch);
      const fail = (errorCode: ErrorCode, errorMessage: string | null = null): void =>
        reply({ errorCode, errorMessage, memberEpoch: 0, heartbeatIntervalMs: 0, throttleTimeMs: 0 });
      const error = checkMember(services, context, request);
      if (error !== null) return fail(error.errorCode, error.errorMessage);
      const canDescribe = (name: string): boolean =>
        authorizer.authorize(context, AclOperation.DESCRIBE, ResourceType.TOPIC, name);
      if (!(request.subscribedTopicNames ?? []).every(canDescribe))
        return fail(ErrorCode.TOPIC_AUTHORIZATION_FAILED);
      const rejection = validateShareHeartbeat(request);
      if (rejection !== null) return fail(rejection.errorCode, rejection.message);
      const client = { clientId: context.clientId, clientHost: context.connection.peerHost };
      return groups.write(
        request.groupId,
        (shard) => shard.share.heartbeat(client, request),
        (errorCode, outcome) => {
          if (outcome === null) return fail(appendErrorToResponseError(errorCode));
          if (outcome instanceof Rejection) return fail(outcome.errorCode, outcome.message);
          // A later heartbeat assigns the new partitions, or retries their initialization.
          if (outcome.change !== null) share.changes.apply(outcome.change, () => {});
          return reply(outcome.response);
        },
      );
    },
  });
}
