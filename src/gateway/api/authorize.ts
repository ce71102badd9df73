/** Values for a route's `authorize`. They pass if the cluster does not reveal the caller's permissions. */
import { ErrorCode } from '../../base/errors.ts';
import {
  isAllowedOnCluster,
  isAllowedOnGroup,
  isAllowedOnTopic,
  type Operation,
} from '../../client/admin/safety/authorization.ts';
import { kafkaError } from '../http/api-error.ts';
import type { RouteContext } from '../http/route.ts';
import { createGroupAdmin } from './groups/group-state.ts';

type Authorize<Input = unknown> = (context: Pick<RouteContext, 'caller'> & Input) => Promise<void>;

export function onTopic(operation: Operation): Authorize<{ readonly params: { readonly topic: string } }> {
  return async ({ caller, params: { topic } }) => {
    if ((await isAllowedOnTopic(caller.admin, operation, topic)) === false)
      throw kafkaError(
        ErrorCode.TOPIC_AUTHORIZATION_FAILED,
        `Not authorized for ${operation} on topic ${topic}`,
      );
  };
}

export function onGroup(operation: Operation): Authorize<{ readonly query: { readonly groupId: string } }> {
  return async ({ caller, query: { groupId } }) => {
    if ((await isAllowedOnGroup(caller.shared(createGroupAdmin), operation, groupId)) === false)
      throw kafkaError(
        ErrorCode.GROUP_AUTHORIZATION_FAILED,
        `Not authorized for ${operation} on group ${groupId}`,
      );
  };
}

export function onCluster(operation: Operation): Authorize {
  return async ({ caller }) => {
    if ((await isAllowedOnCluster(caller.admin, operation)) === false)
      throw kafkaError(
        ErrorCode.CLUSTER_AUTHORIZATION_FAILED,
        `Not authorized for ${operation} on the cluster`,
      );
  };
}
