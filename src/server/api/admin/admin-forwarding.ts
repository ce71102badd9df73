/** Helpers for admin handlers that forward a client's request to the active controller, local or remote. */
import { ErrorCode } from '../../../base/errors.ts';
import type { ControllerApiKey, ControllerApis } from '../../../metadata/channel/controller-apis.ts';
import { forward } from '../../forward.ts';
import { CLUSTER_RESOURCE, ResourceType } from '../../../security/authorizer.ts';
import { applyMutationQuota } from '../../../security/quota/apply-mutation-quota.ts';
import type { RequestContext } from '../../request-context.ts';
import type { AdminServices } from './admin-services.ts';

/**
 * Forwards a request and calls `done` once this node has applied the resulting metadata, unless the
 * connection has closed by then. Topics over the mutation quota are removed from the request, and their
 * errors are merged into the response.
 */
export function forwardAdminRequest<K extends ControllerApiKey>(
  services: AdminServices,
  apiKey: K,
  context: RequestContext<never>,
  request: ControllerApis[K]['request'],
  done: (errorCode: ErrorCode, response: ControllerApis[K]['response'] | null) => void,
): void {
  const limited = applyMutationQuota<typeof request, ControllerApis[K]['response']>(
    services.quotas,
    context,
    request,
  );
  forward(services, apiKey, context, limited?.request ?? request, (errorCode, response) => {
    const merged = response === null || limited === null ? response : limited.complete(response);
    services.partitions.onceSettled(() => {
      if (!context.cancelled) context.guard(() => done(errorCode, merged));
    });
  });
}

/** How to authorize and reject a cluster-level request. */
export interface ClusterRequestOptions<Response> {
  /** The operation that the client must be authorized for on the cluster. */
  readonly operation: number;
  /** Builds the response if authorization fails or the controller cannot be reached. */
  readonly errorResponse: (errorCode: ErrorCode) => Response;
  /** If set, an authorized client gets this response and the request is not forwarded. */
  readonly invalidResponse?: Response | null;
}

/** Authorizes a cluster-level request, forwards it, and relays the controller's response to the client. */
export function forwardClusterRequest<K extends ControllerApiKey>(
  services: AdminServices,
  apiKey: K,
  context: RequestContext<ControllerApis[K]['response']>,
  request: ControllerApis[K]['request'],
  { operation, errorResponse, invalidResponse = null }: ClusterRequestOptions<ControllerApis[K]['response']>,
): void {
  if (!services.authorizer.authorize(context, operation, ResourceType.CLUSTER, CLUSTER_RESOURCE))
    return context.respond(errorResponse(ErrorCode.CLUSTER_AUTHORIZATION_FAILED));
  if (invalidResponse !== null) return context.respond(invalidResponse);
  return forwardAdminRequest(services, apiKey, context, request, (errorCode, response) =>
    context.respond(response ?? errorResponse(errorCode)),
  );
}
