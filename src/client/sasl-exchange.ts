/**
 * The client side of SASL authentication: SaslHandshake, then SaslAuthenticate until the mechanism completes.
 */
import { ErrorCode } from '../base/errors.ts';
import { SaslAuthenticateRequest, SaslAuthenticateResponse } from '../protocol/messages/sasl-authenticate.ts';
import { SaslHandshakeRequest, SaslHandshakeResponse } from '../protocol/messages/sasl-handshake.ts';
import { callOf } from './apis.ts';
import type { Call } from './call.ts';
import { brokerAnswer, ClientError, type Done } from './client-error.ts';
import type { ApiVersionTable } from './negotiation.ts';
import type { SaslLogin } from '../security/peer-security.ts';

const SASL_HANDSHAKE = callOf(SaslHandshakeRequest, SaslHandshakeResponse);
const SASL_AUTHENTICATE = callOf(SaslAuthenticateRequest, SaslAuthenticateResponse);
/** From this version on, tokens are wrapped in SaslAuthenticate requests instead of being sent raw. */
const HANDSHAKE_WITH_REQUESTS = 1;
/** Guards against an endless exchange. No supported mechanism needs this many steps. */
const MAX_STEPS = 10;
/** The fraction of the session lifetime after which the client re-authenticates. */
const RENEWAL_SHARE = 0.85;

/** The part of a connection that authentication needs. */
export interface LoginWays {
  /** The broker's `host:port`, for error messages. */
  readonly address: string;
  readonly versions: ApiVersionTable;
  send<Request, Response>(
    call: Call<Request, Response>,
    request: Request,
    version: number,
    done: Done<Response>,
  ): void;
}

export interface LoggedIn {
  /** The delay until the client must re-authenticate, or infinity if the session does not expire. */
  readonly renewAfterMs: number;
}

/**
 * Authenticates a connection. `done` receives a `BROKER_ANSWER` error if the broker rejects the mechanism or
 * the credentials.
 */
export function logIn(login: SaslLogin, ways: LoginWays, done: Done<LoggedIn>): void {
  const what = `${login.mechanism} authentication with ${ways.address} failed`;
  const version = ways.versions.pick(SASL_AUTHENTICATE as Call<never, unknown>);
  if (ways.versions.pick(SASL_HANDSHAKE as Call<never, unknown>) < HANDSHAKE_WITH_REQUESTS || version < 0) {
    done(new ClientError('VERSION_UNSUPPORTED', `${ways.address} does not support SaslAuthenticate`));
    return;
  }
  ways.send(SASL_HANDSHAKE, { mechanism: login.mechanism }, HANDSHAKE_WITH_REQUESTS, (answer) => {
    if (answer instanceof ClientError) return done(answer);
    if (answer.errorCode === ErrorCode.NONE) {
      const begin = (error: Error | null = null) =>
        error === null
          ? authenticate({ login, ways, what, version, stepsLeft: MAX_STEPS }, login.first(), done)
          : done(
              new ClientError(
                'MALFORMED_RESPONSE',
                `cannot authenticate with ${ways.address}: ${error.message}`,
              ),
            );
      return login.prepare === undefined ? begin() : login.prepare(begin);
    }
    const enabled =
      answer.mechanisms.length > 0 ? `enabled mechanisms are ${answer.mechanisms.join(', ')}` : null;
    return done(brokerAnswer(what, answer.errorCode as ErrorCode, enabled));
  });
}

interface Exchange {
  readonly login: SaslLogin;
  readonly ways: LoginWays;
  readonly what: string;
  readonly version: number;
  readonly stepsLeft: number;
}

function authenticate(exchange: Exchange, authBytes: Buffer, done: Done<LoggedIn>): void {
  const { login, ways, what, version, stepsLeft } = exchange;
  ways.send(SASL_AUTHENTICATE, { authBytes }, version, (answer) => {
    if (answer instanceof ClientError) return done(answer);
    if (answer.errorCode !== ErrorCode.NONE)
      return done(brokerAnswer(what, answer.errorCode as ErrorCode, answer.errorMessage));
    const lifetimeMs = Number(answer.sessionLifetimeMs);
    return login.next(Buffer.from(answer.authBytes), (next) => {
      if (next === null)
        done({ renewAfterMs: lifetimeMs > 0 ? lifetimeMs * RENEWAL_SHARE : Number.POSITIVE_INFINITY });
      else if (next instanceof Error || stepsLeft === 0)
        done(
          new ClientError(
            'MALFORMED_RESPONSE',
            `${login.mechanism} authentication with ${ways.address} failed: ` +
              (next instanceof Error ? next.message : 'too many steps'),
          ),
        );
      else authenticate({ ...exchange, stepsLeft: stepsLeft - 1 }, next, done);
    });
  });
}
