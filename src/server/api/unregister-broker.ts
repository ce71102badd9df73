/** UnregisterBroker, version 0 (KIP-631): the active controller forgets a broker. */
import { ApiKey } from '../../protocol/api-keys.ts';
import {
  UnregisterBrokerRequest,
  UnregisterBrokerResponse,
} from '../../protocol/messages/unregister-broker.ts';
import { AclOperation } from '../../security/authorizer.ts';
import { type ApiHandler, api } from '../dispatch.ts';
import type { AdminServices } from './admin-services.ts';
import { passOnForCluster } from './forwarded.ts';

/** The handler of UnregisterBroker. */
export function unregisterBrokerApi(services: AdminServices): ApiHandler {
  return api({
    apiKey: ApiKey.UNREGISTER_BROKER,
    minVersion: 0,
    maxVersion: 0,
    request: UnregisterBrokerRequest,
    response: UnregisterBrokerResponse,
    handle(context, request) {
      passOnForCluster(services, ApiKey.UNREGISTER_BROKER, context, request, {
        operation: AclOperation.ALTER,
        refuse: (errorCode) => ({ throttleTimeMs: 0, errorCode, errorMessage: null }),
      });
    },
  });
}
