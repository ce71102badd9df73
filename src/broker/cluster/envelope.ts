import { ErrorCode } from '../../base/errors.ts';
import { defineCall } from '../../client/apis.ts';
import type { Call } from '../../client/call.ts';
import type { ForwardContext } from '../../metadata/channel/controller-channel.ts';
import { EnvelopeRequest, EnvelopeResponse } from '../../protocol/messages/envelope.ts';
import { encodeAddress, encodePrincipal } from '../../protocol/principal-bytes.ts';

const ENVELOPE = defineCall(EnvelopeRequest, EnvelopeResponse);
const SIZE_PREFIX_BYTES = 4;

/** The controller rejected the Envelope without processing the embedded request. */
export class EnvelopeRejection {
  readonly errorCode: ErrorCode;

  constructor(errorCode: ErrorCode) {
    this.errorCode = errorCode;
  }
}

/**
 * Wraps a call in an Envelope to forward it on behalf of a client, using the client's API version. The result
 * is the embedded response or an `EnvelopeRejection`.
 */
export function wrapInEnvelope<Request, Response>(
  call: Call<Request, Response>,
  apiVersion: number,
  { principal, clientHost, isTokenAuthenticated }: ForwardContext,
): Call<Request, Response | EnvelopeRejection> {
  return {
    ...ENVELOPE,
    encode(version, correlationId, clientId, request) {
      const frame = Buffer.concat(call.encode(apiVersion, correlationId, clientId, request) as Buffer[]);
      return ENVELOPE.encode(version, correlationId, clientId, {
        requestData: frame.subarray(SIZE_PREFIX_BYTES),
        requestPrincipal: encodePrincipal(principal, isTokenAuthenticated),
        clientHostAddress: encodeAddress(clientHost),
      });
    },
    decode(version, buffer, start, end) {
      const { errorCode, responseData } = ENVELOPE.decode(version, buffer, start, end);
      if (errorCode !== ErrorCode.NONE || responseData === null)
        return new EnvelopeRejection(errorCode as ErrorCode);
      return call.decode(apiVersion, responseData, 0, responseData.length);
    },
  };
}
