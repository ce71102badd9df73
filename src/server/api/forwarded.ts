/** Helpers for admin handlers that forward a client's request to the active controller, local or remote. */
import { ErrorCode } from '../../base/errors.ts';
import type { ControllerApiKey, ControllerApis } from '../../metadata/channel/controller-apis.ts';
import { forward } from '../forward.ts';
import { CLUSTER_RESOURCE, ResourceType } from '../../security/authorizer.ts';
import { limitTopicChanges } from '../../security/quota/limit-topic-changes.ts';
import type { RequestContext } from '../request-context.ts';
import type { AdminServices } from './admin-services.ts';

/** Forwards a request and calls `done` once this broker has applied the resulting metadata. */
export function passOn<K extends ControllerApiKey>(
  services: AdminServices,
  apiKey: K,
  context: RequestContext<never>,
  request: ControllerApis[K]['request'],
  answer: (errorCode: ErrorCode, response: ControllerApis[K]['response'] | null) => void,
): void {
  const limited = limitTopicChanges<typeof request, ControllerApis[K]['response']>(
    services.quotas,
    context,
    request,
  );
  forward(services, apiKey, context, limited?.request ?? request, (errorCode, response) => {
    const whole = response === null || limited === null ? response : limited.complete(response);
    services.partitions.whenSettled(() => {
      if (!context.cancelled) context.guard(() => answer(errorCode, whole));
    });
  });
}

/** How to authorize and reject a cluster-level request. */
export interface Refusals<Response> {
  /** The operation that the client must be authorized for on the cluster. */
  readonly operation: number;
  /** Builds the response if authorization fails or the controller cannot be reached. */
  readonly refuse: (errorCode: ErrorCode) => Response;
  /** The response to send if the request is invalid, or null if it is valid. */
  readonly invalid?: Response | null;
}

/** Authorizes a cluster-level request, forwards it, and relays the controller's response to the client. */
export function passOnForCluster<K extends ControllerApiKey>(
  services: AdminServices,
  apiKey: K,
  context: RequestContext<ControllerApis[K]['response']>,
  request: ControllerApis[K]['request'],
  { operation, refuse, invalid = null }: Refusals<ControllerApis[K]['response']>,
): void {
  if (!services.authorizer.authorize(context, operation, ResourceType.CLUSTER, CLUSTER_RESOURCE))
    return context.respond(refuse(ErrorCode.CLUSTER_AUTHORIZATION_FAILED));
  if (invalid !== null) return context.respond(invalid);
  return passOn(services, apiKey, context, request, (errorCode, response) =>
    context.respond(response ?? refuse(errorCode)),
  );
}
