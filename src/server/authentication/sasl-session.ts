/**
 * The SASL state machine of one connection, equivalent to Kafka's `SaslServerAuthenticator`. Until
 * authentication completes, it dispatches the connection's frames instead of the dispatch table.
 *
 * | state        | accepts                                     | next state                          |
 * | ------------ | ------------------------------------------- | ----------------------------------- |
 * | handshake    | ApiVersions, until one has succeeded        | handshake                           |
 * |              | SaslHandshake v0                            | raw-token                           |
 * |              | SaslHandshake v1 with an enabled mechanism  | authenticate                        |
 * | raw-token    | SASL tokens without a request header        | unchanged, or complete              |
 * | authenticate | SaslAuthenticate                            | unchanged, or complete              |
 * | complete     | any request until the session expires       | unchanged                           |
 * |              | SaslHandshake, if the session has an expiry | authenticate, as the same principal |
 *
 * Anything else closes the connection. Failure responses are delayed by
 * `connection.failed.authentication.delay.ms`.
 */
import { assert } from '../../base/assert.ts';
import { ErrorCode } from '../../base/errors.ts';
import { CallbackTimer } from '../../base/timer-wheel.ts';
import { ApiKey } from '../../protocol/api-keys.ts';
import type { SaslAuthenticateResponse } from '../../protocol/messages/sasl-authenticate.ts';
import type { SaslHandshakeResponse } from '../../protocol/messages/sasl-handshake.ts';
import type { InputOf } from '../../protocol/schema.ts';
import type { EnabledMechanism } from '../../security/sasl/listener-sasl.ts';
import type { Identity, ServerMechanism, ServerStep } from '../../security/sasl/server-mechanism.ts';
import type { Connection } from '../connection.ts';
import type { Dispatcher, ParsedRequest } from '../dispatcher.ts';
import { errorAnswer } from '../faults/error-answer.ts';
import type { Frame } from '../frame.ts';
import { type AnswerSink, RequestContext, type SaslExchange } from '../request-context.ts';
import type { SaslServices } from './sasl-services.ts';

type Handshake = RequestContext<InputOf<typeof SaslHandshakeResponse>>;
type Authenticate = RequestContext<InputOf<typeof SaslAuthenticateResponse>>;

const SIZE_BYTES = 4;
const NOTHING = Buffer.alloc(0);
/** Minimum session age before re-authentication is allowed. */
const MIN_SESSION_MS = 1000;

/** An authentication in progress with a negotiated mechanism. */
interface Login {
  readonly name: string;
  readonly mechanism: EnabledMechanism;
  readonly server: ServerMechanism;
  /** An error found during the handshake, reported when the client sends its first token. */
  readonly problem: string | null;
}

export class SaslSession implements Dispatcher, SaslExchange {
  readonly #services: SaslServices;
  readonly #connection: Connection;
  #state: 'handshake' | 'raw-token' | 'authenticate' | 'complete' = 'handshake';
  #versionsTold = false;
  #login: Login | null = null;
  /** A failure that was sent to the client as a challenge and has not been acknowledged yet. */
  #failure: string | null = null;
  /** Mechanism of the current session, or null before the first authentication. */
  #sessionMechanism: string | null = null;
  #beganMs = 0;
  #expiresMs = Number.POSITIVE_INFINITY;

  constructor(services: SaslServices, connection: Connection) {
    this.#services = services;
    this.#connection = connection;
  }

  /** Only authenticated connections may have several requests in flight. */
  overlaps(apiKey: number): boolean {
    return this.#state === 'complete' && this.#services.table.overlaps(apiKey);
  }

  parse(connection: Connection, frame: Frame, sink: AnswerSink): ParsedRequest | string {
    const { table, maxTokenBytes } = this.#services;
    if (this.#state === 'complete') return table.parse(connection, frame, sink);
    const lengthBytes = frame.end - frame.start;
    if (lengthBytes > maxTokenBytes)
      return `frame of ${lengthBytes} bytes exceeds the limit of ${maxTokenBytes} bytes before SASL authentication`;
    if (this.#state === 'raw-token') return this.#parseToken(frame, sink);
    const apiKey = lengthBytes < 2 ? -1 : frame.buffer.readInt16BE(frame.start);
    if (this.#state === 'handshake' && apiKey !== ApiKey.SASL_HANDSHAKE && apiKey !== ApiKey.API_VERSIONS)
      return `unexpected API ${apiKey} before SASL authentication; the client may not be configured for SASL`;
    return table.parse(connection, frame, sink);
  }

  handle(request: ParsedRequest): void {
    const { table, monotonicMs } = this.#services;
    const { context, body } = request;
    const { apiKey, apiVersion } = context;
    if (this.#state === 'raw-token')
      return this.#takeToken(context, (body as { readonly authBytes: Buffer }).authBytes);
    if (this.#state === 'complete' && apiKey !== ApiKey.SASL_HANDSHAKE && monotonicMs() > this.#expiresMs)
      return context.closeConnection();
    if (this.#state === 'authenticate' && apiKey !== ApiKey.SASL_AUTHENTICATE)
      return this.#refuse(
        context,
        errorAnswer(table.handler(apiKey), apiVersion, body ?? {}, ErrorCode.ILLEGAL_SASL_STATE),
        this.#failure ?? `unexpected API ${apiKey} during SASL authentication`,
      );
    return table.handle(request);
  }

  encode(context: RequestContext, body: object): ReturnType<Dispatcher['encode']> {
    return this.#services.table.encode(context, body);
  }

  versionsAsked(): boolean {
    if (this.#state === 'complete') return true;
    const isFirst = !this.#versionsTold;
    this.#versionsTold = true;
    return isFirst;
  }

  handshake(context: Handshake, name: string): void {
    const { mechanisms } = this.#services.sasl;
    if (this.#state === 'complete' && !this.#mayRenew())
      return context.respond({ errorCode: ErrorCode.ILLEGAL_SASL_STATE, mechanisms: [] });
    const mechanism = mechanisms.get(name);
    const enabled = [...mechanisms.keys()];
    if (mechanism === undefined)
      return this.#refuse(
        context,
        { errorCode: ErrorCode.UNSUPPORTED_SASL_MECHANISM, mechanisms: enabled },
        'the mechanism is not enabled',
      );
    const current = this.#sessionMechanism;
    const problem =
      current === null || current === name
        ? null
        : `SASL mechanism '${name}' requested by client is not supported for re-authentication of mechanism '${current}'`;
    this.#login = { name, mechanism, server: mechanism.start(), problem };
    this.#state = context.apiVersion === 0 ? 'raw-token' : 'authenticate';
    this.#connection.dispatcher = this;
    return context.respond({ errorCode: ErrorCode.NONE, mechanisms: enabled });
  }

  authenticate(context: Authenticate, authBytes: Buffer): void {
    if (this.#state !== 'authenticate')
      return context.respond({
        errorCode: ErrorCode.ILLEGAL_SASL_STATE,
        errorMessage: 'SaslAuthenticate request received after successful authentication',
        authBytes: NOTHING,
      });
    return this.#step(context, authBytes, {
      goOn: (token, sessionLifetimeMs) =>
        context.respond({
          errorCode: ErrorCode.NONE,
          errorMessage: '',
          authBytes: token,
          sessionLifetimeMs,
        }),
      refuse: (errorMessage, detail = errorMessage) =>
        this.#refuse(
          context,
          { errorCode: ErrorCode.SASL_AUTHENTICATION_FAILED, errorMessage, authBytes: NOTHING },
          detail,
        ),
    });
  }

  #parseToken(frame: Frame, sink: AnswerSink): ParsedRequest {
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

  #takeToken(context: RequestContext, token: Buffer): void {
    this.#step(context, token, {
      goOn(answer) {
        const size = Buffer.alloc(SIZE_BYTES);
        size.writeInt32BE(answer.length);
        context.respondEncoded([size, answer]);
      },
      refuse: (message, detail = message) => this.#refuse(context, null, detail),
    });
  }

  #step(
    context: RequestContext,
    token: Buffer,
    answer: {
      readonly goOn: (token: Buffer, sessionLifetimeMs: number) => void;
      readonly refuse: (message: string, detail?: string) => void;
    },
  ): void {
    const login = this.#login;
    assert(login !== null, 'a mechanism must have been negotiated');
    if (login.problem !== null) return answer.refuse(login.problem);
    const take = (step: ServerStep) => {
      this.#failure = step.kind === 'challenge' ? (step.failure ?? null) : null;
      if (step.kind === 'challenge') return answer.goOn(step.token, 0);
      if (step.kind === 'refused')
        return answer.refuse(step.message ?? this.#usualRefusal(login), step.detail);
      const change = this.#changeOf(step.identity);
      return change === null
        ? answer.goOn(step.token, this.#begin(login, step.identity))
        : answer.refuse(change);
    };
    return login.server.step(Buffer.from(token), (step) => {
      if (!context.cancelled) context.guard(() => take(step));
    });
  }

  /** Starts an authenticated session. Returns its lifetime in milliseconds, or 0 if it does not expire. */
  #begin({ name, mechanism }: Login, identity: Identity): number {
    const { monotonicMs, nowMs, table } = this.#services;
    const connection = this.#connection;
    connection.principal = identity.principal;
    connection.isTokenAuthenticated = identity.isTokenAuthenticated;
    this.#login = null;
    this.#sessionMechanism = name;
    this.#state = 'complete';
    this.#beganMs = monotonicMs();
    const lives: number[] = [];
    if (mechanism.maxSessionMs > 0) lives.push(mechanism.maxSessionMs);
    if (identity.expiresAtMs !== null) lives.push(Math.max(0, identity.expiresAtMs - nowMs()));
    const lifeMs = Math.min(...lives, Number.MAX_SAFE_INTEGER);
    this.#expiresMs = this.#beganMs + lifeMs;
    connection.dispatcher = lives.length === 0 ? table : this;
    return lives.length === 0 ? 0 : lifeMs;
  }

  #mayRenew(): boolean {
    return (
      this.#expiresMs < Number.POSITIVE_INFINITY &&
      this.#services.monotonicMs() - this.#beganMs >= MIN_SESSION_MS
    );
  }

  /** Returns an error if re-authentication would change the principal, otherwise null. */
  #changeOf({ principal }: Identity): string | null {
    const current = this.#connection.principal;
    return this.#sessionMechanism === null || current === principal
      ? null
      : `Cannot change principals during re-authentication from ${dotted(current)}: ${dotted(principal)}`;
  }

  #usualRefusal({ name }: Login): string {
    const what = this.#sessionMechanism === null ? 'authentication' : 're-authentication';
    return `Authentication failed during ${what} due to invalid credentials with SASL mechanism ${name}`;
  }

  /**
   * Responds and closes the connection after a delay that slows down brute-force attacks.
   * @param body null to close without a response.
   */
  #refuse(context: RequestContext, body: object | null, reason: string): void {
    const { failureDelayMs, monotonicMs, peerLogger, wheel } = this.#services;
    const { listener, peerHost, peerPort } = this.#connection;
    peerLogger.warn('SASL authentication failed', {
      event: 'sasl.authentication_failed',
      reason,
      mechanism: this.#login?.name,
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
    context.onCancelled = () => wheel.cancel(timer);
    return wheel.schedule(timer, monotonicMs() + failureDelayMs);
  }
}

function dotted(principal: string): string {
  return principal.replace(':', '.');
}
