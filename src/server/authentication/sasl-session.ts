/**
 * The SASL state machine of one connection, equivalent to Kafka's `SaslServerAuthenticator`. Until
 * authentication completes, it dispatches the connection's frames instead of the dispatch table.
 *
 * | state        | accepts                                     | next state                          |
 * | ------------ | ------------------------------------------- | ----------------------------------- |
 * | handshake    | ApiVersions, until one has succeeded        | handshake                           |
 * |              | SaslHandshake v0 with an enabled mechanism  | raw-token                           |
 * |              | SaslHandshake v1 with an enabled mechanism  | authenticate                        |
 * |              | a GSSAPI token, if that is enabled          | raw-token                           |
 * | raw-token    | SASL tokens without a request header        | unchanged, or complete              |
 * | authenticate | SaslAuthenticate                            | unchanged, or complete              |
 * | complete     | any request until the session expires       | unchanged                           |
 * |              | SaslHandshake, if the session has an expiry | raw-token (v0) or authenticate (v1) |
 *
 * Re-authentication must keep the principal and the mechanism. Before authentication completes, any other
 * request closes the connection. Failure responses are delayed by
 * `connection.failed.authentication.delay.ms`.
 */
import { assert } from '../../base/assert.ts';
import { ErrorCode } from '../../base/errors.ts';
import { CallbackTimer } from '../../base/timer-wheel.ts';
import { ApiKey, apiName } from '../../protocol/api-keys.ts';
import type { SaslAuthenticateResponse } from '../../protocol/messages/sasl-authenticate.ts';
import type { SaslHandshakeResponse } from '../../protocol/messages/sasl-handshake.ts';
import type { InputOf } from '../../protocol/schema.ts';
import type { EnabledMechanism } from '../../security/sasl/listener-sasl.ts';
import type { Identity, ServerMechanism, ServerStep } from '../../security/sasl/server-mechanism.ts';
import type { Connection } from '../connections/connection.ts';
import type { Dispatcher, ParsedRequest } from '../dispatcher.ts';
import { buildErrorResponse } from '../faults/error-response.ts';
import type { Frame } from '../frame.ts';
import { type ResponseSink, RequestContext, type SaslExchange } from '../request-context.ts';
import type { SaslServices } from './sasl-services.ts';

type HandshakeContext = RequestContext<InputOf<typeof SaslHandshakeResponse>>;
type AuthenticateContext = RequestContext<InputOf<typeof SaslAuthenticateResponse>>;

const SIZE_BYTES = 4;
const API_KEY_BYTES = 2;
/** The first byte of an initial GSSAPI token (RFC 2743, section 3.1). No API key starts with it. */
const GSSAPI_TOKEN_TAG = 0x60;
const EMPTY_BYTES = Buffer.alloc(0);
/** Minimum time between two re-authentications. The first may follow the authentication immediately. */
const MIN_REAUTHENTICATION_INTERVAL_MS = 1000;

/** An authentication in progress with a negotiated mechanism. */
interface AuthenticationAttempt {
  readonly mechanismName: string;
  readonly mechanism: EnabledMechanism;
  readonly server: ServerMechanism;
  /** An error found during the handshake, reported when the client sends its first token. */
  readonly handshakeError: string | null;
}

export class SaslSession implements Dispatcher, SaslExchange {
  readonly #services: SaslServices;
  readonly #connection: Connection;
  #state: 'handshake' | 'raw-token' | 'authenticate' | 'complete' = 'handshake';
  #apiVersionsServed = false;
  #attempt: AuthenticationAttempt | null = null;
  /** A failure that was sent to the client as a challenge and has not been acknowledged yet. */
  #failure: string | null = null;
  /** Mechanism of the current session, or null before the first authentication. */
  #sessionMechanism: string | null = null;
  #lastReauthenticationMs = Number.NEGATIVE_INFINITY;
  #expiresAtMs = Number.POSITIVE_INFINITY;

  constructor(services: SaslServices, connection: Connection) {
    this.#services = services;
    this.#connection = connection;
  }

  /** Only authenticated connections may have several requests in flight. */
  overlaps(apiKey: number): boolean {
    return this.#state === 'complete' && this.#services.table.overlaps(apiKey);
  }

  parse(connection: Connection, frame: Frame, sink: ResponseSink): ParsedRequest | string {
    const { table, maxTokenBytes } = this.#services;
    if (this.#state === 'complete') return table.parse(connection, frame, sink);
    const lengthBytes = frame.end - frame.start;
    if (lengthBytes > maxTokenBytes)
      return `frame of ${lengthBytes} bytes exceeds the limit of ${maxTokenBytes} bytes before SASL authentication`;
    if (this.#state === 'handshake' && lengthBytes > 0 && frame.buffer[frame.start] === GSSAPI_TOKEN_TAG)
      this.#skipHandshake();
    if (this.#state === 'raw-token') return this.#parseRawToken(frame, sink);
    const apiKey = lengthBytes < API_KEY_BYTES ? -1 : frame.buffer.readInt16BE(frame.start);
    if (this.#state === 'handshake' && apiKey !== ApiKey.SASL_HANDSHAKE && apiKey !== ApiKey.API_VERSIONS)
      return `unexpected ${apiName(apiKey)} request before SASL authentication; the client may not be configured for SASL`;
    return table.parse(connection, frame, sink);
  }

  handle(request: ParsedRequest): void {
    const { table, monotonicMs } = this.#services;
    const { context, body } = request;
    const { apiKey, apiVersion } = context;
    if (this.#state === 'raw-token')
      return this.#handleRawToken(context, (body as { readonly authBytes: Buffer }).authBytes);
    // An expired session may only re-authenticate.
    if (this.#state === 'complete' && apiKey !== ApiKey.SASL_HANDSHAKE && monotonicMs() > this.#expiresAtMs)
      return context.closeConnection();
    if (this.#state === 'authenticate' && apiKey !== ApiKey.SASL_AUTHENTICATE)
      return this.#reject(
        context,
        buildErrorResponse(table.handler(apiKey), apiVersion, body ?? {}, ErrorCode.ILLEGAL_SASL_STATE),
        this.#failure ?? `unexpected ${apiName(apiKey)} request during SASL authentication`,
      );
    return table.handle(request);
  }

  encode(context: RequestContext, body: object): ReturnType<Dispatcher['encode']> {
    return this.#services.table.encode(context, body);
  }

  onApiVersionsRequest(): boolean {
    if (this.#state === 'complete') return true;
    const isFirst = !this.#apiVersionsServed;
    this.#apiVersionsServed = true;
    return isFirst;
  }

  handshake(context: HandshakeContext, mechanismName: string): void {
    const { mechanisms } = this.#services.sasl;
    if (this.#state === 'complete' && !this.#canReauthenticate())
      return context.respond({ errorCode: ErrorCode.ILLEGAL_SASL_STATE, mechanisms: [] });
    const mechanism = mechanisms.get(mechanismName);
    const enabled = [...mechanisms.keys()];
    if (mechanism === undefined)
      return this.#reject(
        context,
        { errorCode: ErrorCode.UNSUPPORTED_SASL_MECHANISM, mechanisms: enabled },
        'the mechanism is not enabled',
      );
    const current = this.#sessionMechanism;
    if (current !== null) this.#lastReauthenticationMs = this.#services.monotonicMs();
    const handshakeError =
      current === null || current === mechanismName
        ? null
        : `SASL mechanism '${mechanismName}' requested by client is not supported for re-authentication of mechanism '${current}'`;
    this.#attempt = { mechanismName, mechanism, server: mechanism.createServer(), handshakeError };
    this.#state = context.apiVersion === 0 ? 'raw-token' : 'authenticate';
    // Intercept the connection's frames until the exchange completes.
    this.#connection.dispatcher = this;
    return context.respond({ errorCode: ErrorCode.NONE, mechanisms: enabled });
  }

  authenticate(context: AuthenticateContext, authBytes: Buffer): void {
    if (this.#state !== 'authenticate')
      return context.respond({
        errorCode: ErrorCode.ILLEGAL_SASL_STATE,
        errorMessage: 'SaslAuthenticate request received after successful authentication',
        authBytes: EMPTY_BYTES,
      });
    return this.#evaluateToken(context, authBytes, {
      proceed: (token, sessionLifetimeMs) =>
        context.respond({
          errorCode: ErrorCode.NONE,
          errorMessage: '',
          authBytes: token ?? EMPTY_BYTES,
          sessionLifetimeMs,
        }),
      reject: (errorMessage, detail = errorMessage) =>
        this.#reject(
          context,
          { errorCode: ErrorCode.SASL_AUTHENTICATION_FAILED, errorMessage, authBytes: EMPTY_BYTES },
          detail,
        ),
    });
  }

  /** GSSAPI predates SaslHandshake, and some clients still omit that request for it. */
  #skipHandshake(): void {
    const mechanismName = 'GSSAPI';
    const mechanism = this.#services.sasl.mechanisms.get(mechanismName);
    if (mechanism === undefined) return;
    this.#attempt = { mechanismName, mechanism, server: mechanism.createServer(), handshakeError: null };
    this.#state = 'raw-token';
  }

  #parseRawToken(frame: Frame, sink: ResponseSink): ParsedRequest {
    const receivedMs = this.#services.monotonicMs();
    const context = new RequestContext(sink, {
      connection: this.#connection,
      apiKey: ApiKey.SASL_AUTHENTICATE,
      apiVersion: 0,
      correlationId: 0,
      clientId: '',
      requestBytes: frame.end - frame.start,
      receivedMs,
      deadlineMs: Number.POSITIVE_INFINITY,
    });
    const authBytes = Buffer.from(frame.buffer.subarray(frame.start, frame.end));
    return { context, body: { authBytes }, keepsFrame: false };
  }

  #handleRawToken(context: RequestContext, token: Buffer): void {
    this.#evaluateToken(context, token, {
      proceed(responseToken) {
        if (responseToken === null) return context.completeWithoutResponse();
        const size = Buffer.alloc(SIZE_BYTES);
        size.writeInt32BE(responseToken.length);
        return context.respondEncoded([size, responseToken]);
      },
      reject: (message, detail = message) => this.#reject(context, null, detail),
    });
  }

  #evaluateToken(
    context: RequestContext,
    token: Buffer,
    responder: {
      readonly proceed: (token: Buffer | null, sessionLifetimeMs: number) => void;
      readonly reject: (message: string, detail?: string) => void;
    },
  ): void {
    const attempt = this.#attempt;
    assert(attempt !== null, 'a mechanism must have been negotiated');
    if (attempt.handshakeError !== null) return responder.reject(attempt.handshakeError);
    const onStep = (step: ServerStep) => {
      this.#failure = step.kind === 'challenge' ? (step.failure ?? null) : null;
      if (step.kind === 'challenge') return responder.proceed(step.token, 0);
      if (step.kind === 'aborted') return this.#reject(context, null, step.detail);
      if (step.kind === 'rejected')
        return responder.reject(step.message ?? this.#defaultFailureMessage(attempt), step.detail);
      const principalError = this.#checkPrincipalUnchanged(step.identity);
      return principalError === null
        ? responder.proceed(step.token, this.#startSession(attempt, step.identity))
        : responder.reject(principalError);
    };
    return attempt.server.step(Buffer.from(token), (step) => {
      if (!context.cancelled) context.guard(() => onStep(step));
    });
  }

  /** Starts an authenticated session. Returns its lifetime in milliseconds, or 0 if it does not expire. */
  #startSession({ mechanismName, mechanism }: AuthenticationAttempt, identity: Identity): number {
    const { monotonicMs, nowMs, table } = this.#services;
    const connection = this.#connection;
    connection.principal = identity.principal;
    connection.isTokenAuthenticated = identity.isTokenAuthenticated;
    this.#attempt = null;
    this.#sessionMechanism = mechanismName;
    this.#state = 'complete';
    const lifetimes: number[] = [];
    if (mechanism.maxSessionMs > 0) lifetimes.push(mechanism.maxSessionMs);
    if (identity.expiresAtMs !== null) lifetimes.push(Math.max(0, identity.expiresAtMs - nowMs()));
    const lifetimeMs = Math.floor(Math.min(...lifetimes, Number.MAX_SAFE_INTEGER));
    this.#expiresAtMs = lifetimes.length === 0 ? Number.POSITIVE_INFINITY : monotonicMs() + lifetimeMs;
    // A session that expires stays the dispatcher so that it can check the expiry on every request.
    connection.dispatcher = lifetimes.length === 0 ? table : this;
    return lifetimes.length === 0 ? 0 : lifetimeMs;
  }

  #canReauthenticate(): boolean {
    return (
      this.#expiresAtMs < Number.POSITIVE_INFINITY &&
      this.#services.monotonicMs() - this.#lastReauthenticationMs >= MIN_REAUTHENTICATION_INTERVAL_MS
    );
  }

  /** Returns an error if re-authentication would change the principal, otherwise null. */
  #checkPrincipalUnchanged({ principal }: Identity): string | null {
    const current = this.#connection.principal;
    return this.#sessionMechanism === null || current === principal
      ? null
      : `Cannot change principals during re-authentication from ${formatPrincipal(current)}: ${formatPrincipal(principal)}`;
  }

  #defaultFailureMessage({ mechanismName }: AuthenticationAttempt): string {
    const phase = this.#sessionMechanism === null ? 'authentication' : 're-authentication';
    return `Authentication failed during ${phase} due to invalid credentials with SASL mechanism ${mechanismName}`;
  }

  /**
   * Responds and closes the connection after a delay that slows down brute-force attacks.
   * @param body null to close without a response.
   */
  #reject(context: RequestContext, body: object | null, reason: string): void {
    const { counters, failureDelayMs, monotonicMs, peerLogger, timerWheel } = this.#services;
    const { listener, peerHost, peerPort } = this.#connection;
    counters.listener(listener).authenticationFailures++;
    peerLogger.warn('SASL authentication failed', {
      event: 'sasl.authentication_failed',
      reason,
      mechanism: this.#attempt?.mechanismName,
      peer: `${peerHost}:${peerPort}`,
      listener,
    });
    const end = () => {
      context.onCancelled = null;
      if (body === null) context.closeConnection();
      else context.respondAndClose(body);
    };
    if (failureDelayMs <= 0) return end();
    const timer = new CallbackTimer(end);
    context.onCancelled = () => timerWheel.cancel(timer);
    return timerWheel.schedule(timer, monotonicMs() + failureDelayMs);
  }
}

/** Formats a principal as in Kafka's error message: `User.name`. */
function formatPrincipal(principal: string): string {
  return principal.replace(':', '.');
}
