/** StreamsGroupHeartbeat, versions 0–1 (KIP-1071). Version 1 adds the status for missing client tags. */
import { ErrorCode } from '../../../base/errors.ts';
import { Rejection } from '../../../coordinator/group/modern/rejection.ts';
import {
  validateStreamsHeartbeat,
  validateTopicNames,
} from '../../../coordinator/group/streams/requests/heartbeat-validation.ts';
import { EMPTY_RESPONSE } from '../../../coordinator/group/streams/requests/streams-heartbeat.ts';
import { StatusCode } from '../../../coordinator/group/streams/status.ts';
import { topicNamesOf } from '../../../coordinator/group/streams/topology/topology.ts';
import { appendErrorToResponseError } from '../../../coordinator/runtime/append-error.ts';
import { ApiKey } from '../../../protocol/api-keys.ts';
import {
  StreamsGroupHeartbeatRequest,
  StreamsGroupHeartbeatResponse,
} from '../../../protocol/messages/streams-group-heartbeat.ts';
import { AclOperation, ResourceType } from '../../../security/authorizer.ts';
import { type ApiHandler, api } from '../../../server/dispatch-table.ts';
import type { GroupCoordinator } from '../../coordinators/group-coordinator.ts';
import { replyToHeartbeat } from '../groups/handler-helpers.ts';
import type { Services } from '../services.ts';
import { InternalTopicCreator } from './internal-topic-creator.ts';

/** Creation is not retried for this many heartbeat intervals, so that every member sees the error. */
const BACKOFF_HEARTBEATS = 2;

export function streamsGroupHeartbeatApi(services: Services, groups: GroupCoordinator): ApiHandler {
  const { authorizer } = services;
  const creator = new InternalTopicCreator(services);
  return api({
    apiKey: ApiKey.STREAMS_GROUP_HEARTBEAT,
    minVersion: 0,
    maxVersion: 1,
    request: StreamsGroupHeartbeatRequest,
    response: StreamsGroupHeartbeatResponse,
    handle(context, request) {
      const reply = replyToHeartbeat(services, context, request.memberEpoch);
      const fail = (errorCode: ErrorCode, errorMessage: string | null = null): void =>
        reply({ ...EMPTY_RESPONSE, errorCode, errorMessage });
      if (!groups.isStreamsProtocolEnabled) return fail(ErrorCode.UNSUPPORTED_VERSION);
      const { groupId } = request;
      if (!authorizer.authorize(context, AclOperation.READ, ResourceType.GROUP, groupId))
        return fail(ErrorCode.GROUP_AUTHORIZATION_FAILED);
      const topics = topicNamesOf(request.topology?.subtopologies ?? []);
      const invalidNames = validateTopicNames(topics);
      if (invalidNames !== null) return fail(invalidNames.errorCode, invalidNames.message);
      if (
        !topics.every((name) =>
          authorizer.authorize(context, AclOperation.DESCRIBE, ResourceType.TOPIC, name),
        )
      )
        return fail(ErrorCode.TOPIC_AUTHORIZATION_FAILED);
      const rejection = validateStreamsHeartbeat(request);
      if (rejection !== null) return fail(rejection.errorCode, rejection.message);
      const { clientId, connection, apiVersion } = context;
      const client = { clientId, clientHost: connection.peerHost, apiVersion };
      return groups.streamsHeartbeat(client, request, (errorCode, outcome) => {
        if (outcome === null) return fail(appendErrorToResponseError(errorCode));
        if (outcome instanceof Rejection) return fail(outcome.errorCode, outcome.message);
        const { response, missingInternalTopics } = outcome;
        if (missingInternalTopics.length === 0) return reply(response);
        return context.guard(() => {
          const backoffMs = BACKOFF_HEARTBEATS * response.heartbeatIntervalMs;
          const problem = creator.create(context, missingInternalTopics, { groupId, backoffMs });
          const status = response.status.map((each) =>
            each.statusCode === StatusCode.MISSING_INTERNAL_TOPICS && problem !== null
              ? { ...each, statusDetail: `${each.statusDetail}; ${problem}.` }
              : each,
          );
          reply({ ...response, status });
        });
      });
    },
  });
}
