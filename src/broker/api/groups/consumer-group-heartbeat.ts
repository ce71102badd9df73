/** ConsumerGroupHeartbeat, versions 0–1 (KIP-848). Version 1 adds regex subscriptions. */
import { ErrorCode } from '../../../base/errors.ts';
import type { ConsumerHeartbeatResponseData } from '../../../coordinator/group/consumer/requests/consumer-heartbeat.ts';
import { validateHeartbeat } from '../../../coordinator/group/consumer/requests/heartbeat-validation.ts';
import { appendErrorToResponseError } from '../../../coordinator/runtime/append-error.ts';
import { ApiKey } from '../../../protocol/api-keys.ts';
import {
  ConsumerGroupHeartbeatRequest,
  ConsumerGroupHeartbeatResponse,
} from '../../../protocol/messages/consumer-group-heartbeat.ts';
import type { GroupCoordinator } from '../../coordinators/group-coordinator.ts';
import { type ApiHandler, api } from '../../../server/dispatch-table.ts';
import { AclOperation, ResourceType } from '../../../security/authorizer.ts';
import type { Services } from '../services.ts';
import { replyToHeartbeat } from './handler-helpers.ts';

export function consumerGroupHeartbeatApi(services: Services, groups: GroupCoordinator): ApiHandler {
  return api({
    apiKey: ApiKey.CONSUMER_GROUP_HEARTBEAT,
    minVersion: 0,
    maxVersion: 1,
    request: ConsumerGroupHeartbeatRequest,
    response: ConsumerGroupHeartbeatResponse,
    handle(context, request) {
      const { authorizer } = services;
      const reply = replyToHeartbeat(services, context, request.memberEpoch);
      const fail = (errorCode: ErrorCode, errorMessage: string | null = null): void =>
        reply({ errorCode, errorMessage, memberEpoch: 0, heartbeatIntervalMs: 0, throttleTimeMs: 0 });
      if (!groups.isConsumerProtocolEnabled) return fail(ErrorCode.UNSUPPORTED_VERSION);
      const { groupId } = request;
      if (!authorizer.authorize(context, AclOperation.READ, ResourceType.GROUP, groupId)) {
        return fail(ErrorCode.GROUP_AUTHORIZATION_FAILED);
      }
      const { DESCRIBE } = AclOperation;
      // A regex subscription matches only topics that the client may describe.
      const filterAuthorizedTopics = (topics: readonly string[]): readonly string[] =>
        topics.filter((topic) => authorizer.permits(context, DESCRIBE, ResourceType.TOPIC, topic));
      const names = request.subscribedTopicNames ?? [];
      if (!names.every((name) => authorizer.authorize(context, DESCRIBE, ResourceType.TOPIC, name)))
        return fail(ErrorCode.TOPIC_AUTHORIZATION_FAILED);
      const rejection = validateHeartbeat(request, context.apiVersion, groups.assignors);
      if (rejection !== null) return fail(rejection.errorCode, rejection.message);
      const { clientId, connection } = context;
      const caller = { clientId, clientHost: connection.peerHost, filterAuthorizedTopics };
      return groups.write(
        groupId,
        (shard) => shard.consumerHeartbeat(caller, request),
        (errorCode, response: ConsumerHeartbeatResponseData | null) => {
          if (response === null) fail(appendErrorToResponseError(errorCode));
          else reply(response);
        },
      );
    },
  });
}
