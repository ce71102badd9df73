/** UnregisterBroker, version 0 (KIP-631): asks the active controller to remove a broker's registration. */
import { ApiKey } from '../../../protocol/api-keys.ts';
import {
  UnregisterBrokerRequest,
  UnregisterBrokerResponse,
} from '../../../protocol/messages/unregister-broker.ts';
import { AclOperation } from '../../../security/authorizer.ts';
import { type ApiHandler, api } from '../../dispatch-table.ts';
import type { AdminServices } from './admin-services.ts';
import { forwardClusterRequest } from './admin-forwarding.ts';

export function unregisterBrokerApi(services: AdminServices): ApiHandler {
  return api({
    apiKey: ApiKey.UNREGISTER_BROKER,
    minVersion: 0,
    maxVersion: 0,
    request: UnregisterBrokerRequest,
    response: UnregisterBrokerResponse,
    handle(context, request) {
      forwardClusterRequest(services, ApiKey.UNREGISTER_BROKER, context, request, {
        operation: AclOperation.ALTER,
        errorResponse: (errorCode) => ({ throttleTimeMs: 0, errorCode, errorMessage: null }),
      });
    },
  });
}
