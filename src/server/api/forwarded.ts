/** Forwarding of a client's request to the active controller, in this process or in another. */
import { ErrorCode } from '../../base/errors.ts';
import type { ControllerApiKey, ControllerApis } from '../../metadata/channel/controller-apis.ts';
import { forward } from '../forward.ts';
import { CLUSTER_RESOURCE, ResourceType } from '../../security/authorizer.ts';
import { limitTopicChanges } from '../../security/quota/limit-topic-changes.ts';
import type { RequestContext } from '../request-context.ts';
import type { AdminServices } from './admin-services.ts';

/** Forwards, and gives the answer when this broker has caught up with it. */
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

/** How a request about the cluster is refused. */
export interface Refusals<Response> {
  /** What the client must be allowed to do with the cluster. */
  readonly operation: number;
  /** The answer when it is not allowed, or the controller cannot be asked. */
  readonly refuse: (errorCode: ErrorCode) => Response;
  /** The answer to a request that is not valid, null to all others. */
  readonly invalid?: Response | null;
}

/** As `passOn` for clients that are allowed to; the controller's answer is the client's. */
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
