import { ErrorCode } from '../../../base/errors.ts';
import type { HeartbeatRequest, HeartbeatResponse } from '../../../protocol/messages/heartbeat.ts';
import type { InputOf } from '../../../protocol/schema.ts';
import { responseResult, type CoordinatorResult, errorResult } from '../../runtime/coordinator-result.ts';
import type { GroupState } from '../group-state.ts';
import { ClassicGroup } from './classic-group.ts';
import type { ClassicMember } from './classic-member.ts';

export type HeartbeatResponseData = InputOf<typeof HeartbeatResponse>;

/**
 * Handles Heartbeat: restarts the member's session timeout and, during a rebalance, tells the member to
 * rejoin.
 */
export function handleHeartbeat(
  state: GroupState,
  request: HeartbeatRequest,
): CoordinatorResult<HeartbeatResponseData> {
  if (request.groupId === '') return errorResult(ErrorCode.INVALID_GROUP_ID);
  const group = state.groups.get(request.groupId);
  if (!(group instanceof ClassicGroup)) return errorResult(ErrorCode.UNKNOWN_MEMBER_ID);
  if (group.state === 'Dead') return errorResult(ErrorCode.COORDINATOR_NOT_AVAILABLE);
  const errorCode = group.validateMember(request.memberId, request.groupInstanceId);
  if (errorCode !== ErrorCode.NONE) return errorResult(errorCode);
  if (request.generationId !== group.generationId) return errorResult(ErrorCode.ILLEGAL_GENERATION);
  group.resetSessionTimeout(group.members.get(request.memberId) as ClassicMember);
  // In CompletingRebalance the member has already joined the new generation and is waiting for its
  // assignment, so it does not need to rejoin.
  const rebalancing = group.state === 'PreparingRebalance';
  return responseResult({ errorCode: rebalancing ? ErrorCode.REBALANCE_IN_PROGRESS : ErrorCode.NONE });
}
