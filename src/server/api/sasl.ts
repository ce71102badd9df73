/**
 * SaslHandshake, versions 0–1, and SaslAuthenticate, versions 0–2. As in Kafka, both are advertised on every
 * listener. A listener without SASL treats the connection as already authenticated and returns
 * ILLEGAL_SASL_STATE, so a client configured for SASL fails with a clear error.
 */
import { ErrorCode } from '../../base/errors.ts';
import { ApiKey } from '../../protocol/api-keys.ts';
import {
  SaslAuthenticateRequest,
  SaslAuthenticateResponse,
} from '../../protocol/messages/sasl-authenticate.ts';
import { SaslHandshakeRequest, SaslHandshakeResponse } from '../../protocol/messages/sasl-handshake.ts';
import { type ApiHandler, api } from '../dispatch-table.ts';

export function saslApis(): ApiHandler[] {
  return [
    api({
      apiKey: ApiKey.SASL_HANDSHAKE,
      minVersion: 0,
      maxVersion: 1,
      request: SaslHandshakeRequest,
      response: SaslHandshakeResponse,
      handle(context, { mechanism }) {
        const { sasl } = context.connection;
        if (sasl) sasl.handshake(context, mechanism);
        else context.respond({ errorCode: ErrorCode.ILLEGAL_SASL_STATE, mechanisms: [] });
      },
    }),
    api({
      apiKey: ApiKey.SASL_AUTHENTICATE,
      minVersion: 0,
      maxVersion: 2,
      request: SaslAuthenticateRequest,
      response: SaslAuthenticateResponse,
      handle(context, { authBytes }) {
        const { sasl } = context.connection;
        if (sasl) return sasl.authenticate(context, authBytes);
        return context.respond({
          errorCode: ErrorCode.ILLEGAL_SASL_STATE,
          errorMessage: 'SaslAuthenticate request received after successful authentication',
          authBytes: Buffer.alloc(0),
        });
      },
    }),
  ];
}
