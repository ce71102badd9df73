/** Log messages for connections that close abnormally. */
import type { Logger } from '../../base/logger.ts';
import type { Connection } from './connection.ts';
import type { RequestContext } from '../request-context.ts';

const PRE_AUTHENTICATION_HINT =
  'sasl.server.max.receive.size limits requests before authentication; the client may not be configured for SASL';

/** Logs a frame that is not a valid request. */
export function logMalformed(logger: Logger, connection: Connection, reason: string): void {
  logger.warn('Closing connection after an invalid request', {
    event: 'connection.invalid_request',
    reason,
    ...peerFields(connection),
  });
}

/**
 * Logs a connection that the network closed because of a peer error or a file range that could not be sent in
 * full.
 */
export function logClosed(
  logger: Logger,
  connection: Connection,
  cause: { readonly reason: 'frame-size' | 'frame-timeout' | 'range'; readonly detail: string },
): void {
  const hint =
    connection.awaitsAuthentication && cause.reason === 'frame-size' ? { hint: PRE_AUTHENTICATION_HINT } : {};
  const fields = { ...cause, ...hint, ...peerFields(connection) };
  if (cause.reason === 'frame-size')
    logger.warn('Closed connection: invalid request size', {
      ...fields,
      event: 'connection.invalid_request_size',
    });
  else if (cause.reason === 'frame-timeout')
    logger.warn('Closed connection: timed out receiving a request while request memory was exhausted', {
      ...fields,
      event: 'connection.receive_timed_out',
    });
  else
    logger.warn('Closed connection: could not finish sending a response from a log segment', {
      ...fields,
      event: 'connection.segment_unavailable',
    });
}

export function logUnreadResponses(logger: Logger, connection: Connection): void {
  logger.warn(
    'Closed connection: the client did not read its responses while response memory was exhausted',
    {
      event: 'connection.responses_unread',
      ...peerFields(connection),
    },
  );
}

/**
 * Logs an exception from a request handler.
 * @param context null if no request had been parsed yet.
 */
export function logHandlerFailure(
  logger: Logger,
  connection: Connection,
  context: RequestContext | null,
  error: unknown,
): void {
  logger.error('Request handler failed with an unexpected error; closing the connection', {
    event: 'request.handler_failed',
    apiKey: context?.apiKey,
    apiVersion: context?.apiVersion,
    correlationId: context?.correlationId,
    clientId: context?.clientId,
    peer: peerFields(connection).peer,
    error,
  });
}

function peerFields({ listener, peerHost, peerPort }: Connection) {
  return { peer: `${peerHost}:${peerPort}`, listener };
}
