import { ErrorCode } from '../../base/errors.ts';
import type { Logger } from '../../base/logger.ts';
import type { Call } from '../../client/call.ts';
import type { Clock } from '../../io/clock.ts';
import type { ForwardContext } from '../../metadata/channel/controller-channel.ts';
import { ProtocolError } from '../../protocol/protocol-error.ts';

const SIZE_PREFIX_BYTES = 4;

/** The request handlers of the controller in this process. */
export interface LocalHandlers {
  /** Frames include their size prefix. `done` receives null on failure. */
  serve(frame: Buffer, client: ForwardContext, done: (response: Buffer | null) => void): void;
}

/** A client request forwarded to the controller. */
export interface ForwardedRequest<Request, Response> {
  readonly call: Call<Request, Response>;
  readonly apiVersion: number;
  readonly body: Request;
  readonly client: ForwardContext;
}

/**
 * Forwards a request within this process. It is encoded, authorized and handled exactly like an Envelope, so
 * the result does not depend on which node is the active controller. `done` is called asynchronously.
 */
export function forwardLocally<Request, Response>(
  { handlers, clock, logger }: { handlers: LocalHandlers; clock: Clock; logger: Logger },
  { call, apiVersion, body, client }: ForwardedRequest<Request, Response>,
  done: (errorCode: ErrorCode, response: Response | null) => void,
): void {
  let frame: Buffer;
  try {
    frame = Buffer.concat(call.encode(apiVersion, 0, 'forwarding', body) as Buffer[]);
  } catch (error) {
    if (!(error instanceof ProtocolError)) throw error;
    logger.warn('Request to the controller failed and will not be retried', {
      event: 'broker.controller_request_failed',
      api: call.name,
      reason: error.message,
    });
    return clock.defer(() => done(ErrorCode.INVALID_REQUEST, null));
  }
  return handlers.serve(frame, client, (response) =>
    clock.defer(() => {
      if (response === null) done(ErrorCode.UNKNOWN_SERVER_ERROR, null);
      else done(ErrorCode.NONE, call.decode(apiVersion, response, SIZE_PREFIX_BYTES, response.length));
    }),
  );
}
