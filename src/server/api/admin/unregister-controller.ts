/** UnregisterController, version 0: removes the registration of a controller that has been shut down. */
import { ErrorCode } from '../../../base/errors.ts';
import { hasControllerUnregistration } from '../../../metadata/features/metadata-version.ts';
import { ApiKey } from '../../../protocol/api-keys.ts';
import {
  UnregisterControllerRequest,
  UnregisterControllerResponse,
} from '../../../protocol/messages/unregister-controller.ts';
import { AclOperation } from '../../../security/authorizer.ts';
import { type ApiHandler, api } from '../../dispatch-table.ts';
import type { AdminServices } from './admin-services.ts';
import { forwardClusterRequest } from './admin-forwarding.ts';

export function unregisterControllerApi(services: AdminServices): ApiHandler {
  return api({
    apiKey: ApiKey.UNREGISTER_CONTROLLER,
    minVersion: 0,
    maxVersion: 0,
    request: UnregisterControllerRequest,
    response: UnregisterControllerResponse,
    handle(context, request) {
      // Below this level the controller may be too old to parse the request.
      const isSupported = hasControllerUnregistration(services.metadataCache.image.features.metadataVersion);
      const errorMessage = 'Unregistering a controller requires metadata.version 4.4-IV2 or later.';
      forwardClusterRequest(services, ApiKey.UNREGISTER_CONTROLLER, context, request, {
        operation: AclOperation.ALTER,
        errorResponse: (errorCode) => ({ throttleTimeMs: 0, errorCode, errorMessage: null }),
        invalidResponse: isSupported
          ? null
          : { throttleTimeMs: 0, errorCode: ErrorCode.UNSUPPORTED_VERSION, errorMessage },
      });
    },
  });
}
