/**
 * Authorizes and forwards CreateTopics, DeleteTopics and CreatePartitions requests. Each topic entry is
 * authorized individually, even if the controller would reject it anyway.
 */
import { ErrorCode } from '../../../base/errors.ts';
import type { ControllerApis } from '../../../metadata/channel/controller-apis.ts';
import { type Authorizer, CLUSTER_RESOURCE, ResourceType } from '../../../security/authorizer.ts';
import type { RequestContext } from '../../request-context.ts';
import type { ApiKey } from '../../../protocol/api-keys.ts';
import type { AdminServices } from './admin-services.ts';
import { forwardAdminRequest } from './admin-forwarding.ts';

/** An ACL operation on topics. */
export interface TopicAccess {
  readonly operation: number;
  /** Whether the same operation on the cluster covers every topic. */
  readonly isImpliedByCluster: boolean;
}

/** A request whose entries are authorized individually. */
export interface TopicRequest<Entry, Request> extends TopicAccess {
  readonly entries: readonly Entry[];
  /**
   * Returns the topic that an entry applies to. If it is undefined, only a cluster ACL can authorize the
   * entry.
   */
  readonly topicOf: (entry: Entry) => string | undefined;
  /** Builds the request to forward, which must contain only the allowed entries. */
  readonly buildRequest: (allowed: Entry[]) => Request;
}

export interface TopicOutcome<Entry, Response> {
  readonly allowed: readonly Entry[];
  readonly denied: readonly Entry[];
  /** Null if no entry was allowed, or if forwarding failed with `errorCode`. */
  readonly response: Response | null;
  readonly errorCode: ErrorCode;
}

/** Forwards the entries that the client is authorized for. */
export function forwardTopicRequest<
  K extends typeof ApiKey.CREATE_TOPICS | typeof ApiKey.DELETE_TOPICS | typeof ApiKey.CREATE_PARTITIONS,
  Entry,
>(
  services: AdminServices,
  apiKey: K,
  context: RequestContext<never>,
  request: TopicRequest<Entry, ControllerApis[K]['request']>,
  done: (outcome: TopicOutcome<Entry, ControllerApis[K]['response']>) => void,
): void {
  const allowed: Entry[] = [];
  const denied: Entry[] = [];
  for (const entry of request.entries) {
    const isAllowed = authorizeTopic(services.authorizer, context, request, request.topicOf(entry));
    (isAllowed ? allowed : denied).push(entry);
  }
  if (allowed.length === 0) return done({ allowed, denied, response: null, errorCode: ErrorCode.NONE });
  return forwardAdminRequest(
    services,
    apiKey,
    context,
    request.buildRequest(allowed),
    (errorCode, response) => done({ allowed, denied, response, errorCode }),
  );
}

/** Whether the client may perform the operation on the topic. */
export function authorizeTopic(
  authorizer: Authorizer,
  context: RequestContext<never>,
  { operation, isImpliedByCluster }: TopicAccess,
  topic: string | undefined,
): boolean {
  // Check with `permits` first so that a missing cluster ACL is not audited as a denial.
  if (isImpliedByCluster && authorizer.permits(context, operation, ResourceType.CLUSTER, CLUSTER_RESOURCE))
    return authorizer.authorize(context, operation, ResourceType.CLUSTER, CLUSTER_RESOURCE);
  return topic !== undefined && authorizer.authorize(context, operation, ResourceType.TOPIC, topic);
}
