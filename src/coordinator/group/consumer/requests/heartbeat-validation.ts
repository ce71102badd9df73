import { ErrorCode } from '../../../../base/errors.ts';
import type { ConsumerGroupHeartbeatRequest } from '../../../../protocol/messages/consumer-group-heartbeat.ts';
import { LEAVE_GROUP_EPOCH, LEAVE_GROUP_STATIC_EPOCH } from '../../modern/member-epochs.ts';
import { Rejection } from '../../modern/rejection.ts';

/** From this version on, a consumer generates its own member id (KIP-1082). */
const FIRST_VERSION_WITH_OWN_MEMBER_ID = 1;

/**
 * Validates a ConsumerGroupHeartbeat request without consulting the group's state. Returns null if it is
 * valid.
 */
export function validateHeartbeat(
  request: ConsumerGroupHeartbeatRequest,
  apiVersion: number,
  assignors: readonly string[],
): Rejection | null {
  const { memberId, memberEpoch, groupId, instanceId, rackId, serverAssignor } = request;
  const needsId =
    apiVersion >= FIRST_VERSION_WITH_OWN_MEMBER_ID || memberEpoch > 0 || memberEpoch === LEAVE_GROUP_EPOCH;
  if (needsId && isBlank(memberId)) return invalidRequest("MemberId can't be empty.");
  if (isBlank(groupId)) return invalidRequest("GroupId can't be empty.");
  if (instanceId !== null && isBlank(instanceId)) return invalidRequest("InstanceId can't be empty.");
  if (rackId !== null && isBlank(rackId)) return invalidRequest("RackId can't be empty.");
  if (memberEpoch === 0) {
    const rejection = validateJoin(request);
    if (rejection !== null) return rejection;
  } else if (memberEpoch === LEAVE_GROUP_STATIC_EPOCH) {
    if (instanceId === null) return invalidRequest("InstanceId can't be null.");
  } else if (memberEpoch < LEAVE_GROUP_STATIC_EPOCH) {
    return invalidRequest('MemberEpoch is invalid.');
  }
  if (serverAssignor === null || assignors.includes(serverAssignor)) return null;
  return new Rejection(
    ErrorCode.UNSUPPORTED_ASSIGNOR,
    `ServerAssignor ${serverAssignor} is not supported. Supported assignors: ${assignors.join(', ')}.`,
  );
}

function validateJoin(request: ConsumerGroupHeartbeatRequest): Rejection | null {
  if (request.rebalanceTimeoutMs === -1)
    return invalidRequest('RebalanceTimeoutMs must be provided in first request.');
  if (request.topicPartitions === null || request.topicPartitions.length > 0) {
    return invalidRequest('TopicPartitions must be empty when (re-)joining.');
  }
  if (request.subscribedTopicNames === null && request.subscribedTopicRegex === null) {
    return invalidRequest(
      'Either SubscribedTopicNames or SubscribedTopicRegex must be non-null when (re-)joining.',
    );
  }
  return null;
}

function isBlank(text: string): boolean {
  return text.trim() === '';
}

function invalidRequest(message: string): Rejection {
  return new Rejection(ErrorCode.INVALID_REQUEST, message);
}
