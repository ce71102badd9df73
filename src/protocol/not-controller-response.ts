import { ErrorCode } from '../base/errors.ts';

/**
 * Whether a response came from a controller that is not the leader. Such a controller rejects every element
 * of a request, so only the first element of each array is checked.
 */
export function isNotControllerResponse(response: unknown): boolean {
  if (typeof response !== 'object' || response === null || Buffer.isBuffer(response)) return false;
  if (Array.isArray(response)) return isNotControllerResponse(response[0]);
  const { errorCode } = response as { readonly errorCode?: unknown };
  // Raft APIs such as DescribeQuorum report NOT_LEADER_OR_FOLLOWER instead of NOT_CONTROLLER.
  if (errorCode === ErrorCode.NOT_CONTROLLER || errorCode === ErrorCode.NOT_LEADER_OR_FOLLOWER) return true;
  return Object.values(response).some((field) => Array.isArray(field) && isNotControllerResponse(field));
}
