/**
 * UpdateFeatures, versions 0–2 (KIP-584, KIP-1022): asks the active controller to upgrade or downgrade
 * feature levels. The response is sent once this node has applied the new levels.
 */
import { ErrorCode } from '../../../base/errors.ts';
import { ApiKey } from '../../../protocol/api-keys.ts';
import { UpdateFeaturesRequest, UpdateFeaturesResponse } from '../../../protocol/messages/update-features.ts';
import { type ApiHandler, api } from '../../dispatch-table.ts';
import { forward } from '../../forward.ts';
import { AclOperation, CLUSTER_RESOURCE, ResourceType } from '../../../security/authorizer.ts';
import type { AdminServices } from './admin-services.ts';

export function updateFeaturesApi(
  services: Pick<AdminServices, 'authorizer' | 'channel' | 'timerWheel'>,
): ApiHandler {
  return api({
    apiKey: ApiKey.UPDATE_FEATURES,
    minVersion: 0,
    maxVersion: 2,
    request: UpdateFeaturesRequest,
    response: UpdateFeaturesResponse,
    handle(context, request) {
      const fail = (errorCode: ErrorCode) =>
        context.respond({ throttleTimeMs: 0, errorCode, errorMessage: null, results: [] });
      const { authorizer } = services;
      if (!authorizer.authorize(context, AclOperation.ALTER, ResourceType.CLUSTER, CLUSTER_RESOURCE)) {
        return fail(ErrorCode.CLUSTER_AUTHORIZATION_FAILED);
      }
      forward(services, ApiKey.UPDATE_FEATURES, context, request, (errorCode, response) => {
        if (context.cancelled) return;
        if (response === null) fail(errorCode);
        else context.respond(response);
      });
    },
  });
}
