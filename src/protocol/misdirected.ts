import { ErrorCode } from '../base/errors.ts';

/**
 * Whether a response came from a controller that is not the leader. Such a controller rejects every element
 * of a request, so only the first element of each array is checked.
 */
export function isMisdirected(answer: unknown): boolean {
  if (typeof answer !== 'object' || answer === null || Buffer.isBuffer(answer)) return false;
  if (Array.isArray(answer)) return isMisdirected(answer[0]);
  const { errorCode } = answer as { readonly errorCode?: unknown };
  if (errorCode === ErrorCode.NOT_CONTROLLER || errorCode === ErrorCode.NOT_LEADER_OR_FOLLOWER) return true;
  return Object.values(answer).some((part) => Array.isArray(part) && isMisdirected(part));
}
