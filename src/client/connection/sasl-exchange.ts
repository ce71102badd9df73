/**
 * The client side of SASL authentication: SaslHandshake, then SaslAuthenticate until the mechanism completes.
 */
import { ErrorCode } from '../../base/errors.ts';
import { KerberosError } from '../../io/kerberos.ts';
import {
  SaslAuthenticateRequest,
  SaslAuthenticateResponse,
} from '../../protocol/messages/sasl-authenticate.ts';
import { SaslHandshakeRequest, SaslHandshakeResponse } from '../../protocol/messages/sasl-handshake.ts';
import { defineCall } from '../apis.ts';
import type { Call } from '../call.ts';
import { responseError, ClientError, AuthenticationUnavailableError, type Done } from '../client-error.ts';
import type { ApiVersionTable } from './api-version-table.ts';
import type { SaslClient } from '../../security/peer-security.ts';

const SASL_HANDSHAKE = defineCall(SaslHandshakeRequest, SaslHandshakeResponse);
const SASL_AUTHENTICATE = defineCall(SaslAuthenticateRequest, SaslAuthenticateResponse);
/** From this version on, tokens are wrapped in SaslAuthenticate requests instead of being sent raw. */
const MIN_HANDSHAKE_VERSION = 1;
/** Guards against an endless exchange. No supported mechanism needs this many steps. */
const MAX_STEPS = 10;
/** The fraction of the session lifetime after which the client re-authenticates. */
const REAUTHENTICATION_FACTOR = 0.85;

/** The part of a connection that authentication needs. */
export interface SaslChannel {
  /** The broker's `host:port`, for error messages. */
  readonly address: string;
  readonly host: string;
  readonly versions: ApiVersionTable;
  send<Request, Response>(
    call: Call<Request, Response>,
    request: Request,
    version: number,
    done: Done<Response>,
  ): void;
}

export interface SaslSession {
  /** The delay until the client must re-authenticate, or infinity if the session does not expire. */
  readonly reauthenticateAfterMs: number;
}

/**
 * Authenticates a connection. `done` receives a `BROKER_ANSWER` error if the broker rejects the mechanism or
 * the credentials, or if Kerberos credentials are unusable.
 */
export function authenticateWithSasl(
  saslClient: SaslClient,
  channel: SaslChannel,
  done: Done<SaslSession>,
): void {
  const errorPrefix = `${saslClient.mechanism} authentication with ${channel.address} failed`;
  const version = channel.versions.latestUsableVersion(SASL_AUTHENTICATE as Call<never, unknown>);
  if (
    channel.versions.latestUsableVersion(SASL_HANDSHAKE as Call<never, unknown>) < MIN_HANDSHAKE_VERSION ||
    version < 0
  ) {
    done(new ClientError('VERSION_UNSUPPORTED', `${channel.address} does not support SaslAuthenticate`));
    return;
  }
  channel.send(SASL_HANDSHAKE, { mechanism: saslClient.mechanism }, MIN_HANDSHAKE_VERSION, (response) => {
    if (response instanceof ClientError) return done(response);
    if (response.errorCode === ErrorCode.NONE) {
      const begin = (error: Error | null = null) =>
        error === null
          ? sendAuthBytes(
              { saslClient, channel, errorPrefix, version, stepsLeft: MAX_STEPS },
              saslClient.initialResponse(),
              done,
            )
          : done(
              mechanismError(
                error,
                `cannot authenticate with ${channel.address}: ${saslClient.redact?.(error.message) ?? error.message}`,
              ),
            );
      return saslClient.prepare === undefined ? begin() : saslClient.prepare(begin, channel.host);
    }
    const detail =
      response.mechanisms.length > 0 ? `enabled mechanisms are ${response.mechanisms.join(', ')}` : null;
    return done(responseError(errorPrefix, response.errorCode as ErrorCode, detail));
  });
}

interface Exchange {
  readonly saslClient: SaslClient;
  readonly channel: SaslChannel;
  readonly errorPrefix: string;
  readonly version: number;
  readonly stepsLeft: number;
}

function sendAuthBytes(exchange: Exchange, authBytes: Buffer, done: Done<SaslSession>): void {
  const { saslClient, channel, errorPrefix, version, stepsLeft } = exchange;
  channel.send(SASL_AUTHENTICATE, { authBytes }, version, (response) => {
    if (response instanceof ClientError) return done(response);
    if (response.errorCode !== ErrorCode.NONE) {
      saslClient.onRejected?.();
      const detail = saslClient.redact?.(response.errorMessage ?? '') ?? response.errorMessage;
      return done(responseError(errorPrefix, response.errorCode as ErrorCode, detail));
    }
    const lifetimeMs = Number(response.sessionLifetimeMs);
    return saslClient.evaluateChallenge(Buffer.from(response.authBytes), (next) => {
      // Null means that the mechanism is complete. A lifetime of 0 means that the session does not expire.
      if (next === null)
        done({
          reauthenticateAfterMs:
            lifetimeMs > 0 ? lifetimeMs * REAUTHENTICATION_FACTOR : Number.POSITIVE_INFINITY,
        });
      else if (next instanceof Error || stepsLeft === 0)
        done(
          mechanismError(
            next,
            `${saslClient.mechanism} authentication with ${channel.address} failed: ` +
              (next instanceof Error ? next.message : 'too many steps'),
          ),
        );
      else sendAuthBytes({ ...exchange, stepsLeft: stepsLeft - 1 }, next, done);
    });
  });
}

function mechanismError(cause: unknown, message: string): ClientError {
  if (!(cause instanceof KerberosError)) return new ClientError('MALFORMED_RESPONSE', message);
  return cause.code === 'transient'
    ? new AuthenticationUnavailableError(message)
    : new ClientError('BROKER_ANSWER', message, { errorCode: ErrorCode.SASL_AUTHENTICATION_FAILED });
}
