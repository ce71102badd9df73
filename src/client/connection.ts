/**
 * A connection to one broker. It negotiates API versions, authenticates, and then pipelines requests.
 *
 * | state          | event                               | next state            |
 * | -------------- | ----------------------------------- | --------------------- |
 * | connecting     | the socket opens                    | negotiating           |
 * | negotiating    | the ApiVersions response arrives    | authenticating, ready |
 * | authenticating | SASL authentication succeeds        | ready                 |
 * | ready          | the SASL session is about to expire | authenticating        |
 * | any            | close, disconnect or timeout        | closed                |
 *
 * Requests are queued until the connection is ready. Brokers respond in request order, so each frame belongs
 * to the oldest in-flight request. A timeout closes the connection, because later frames could no longer be
 * matched to their requests.
 */
import { assert } from '../base/assert.ts';
import { ErrorCode } from '../base/errors.ts';
import type { Clock, TimerHandle } from '../io/clock.ts';
import type {
  CloseReason,
  ConnectionId,
  FrameTable,
  Network,
  NetworkHandler,
  ReceiveBudget,
  SendPart,
} from '../io/network.ts';
import type { ApiVersionsResponse } from '../protocol/messages/api-versions.ts';
import { ProtocolError } from '../protocol/protocol-error.ts';
import { API_VERSIONS } from './apis.ts';
import type { Call } from './call.ts';
import { brokerAnswer, ClientError, type Done } from './client-error.ts';
import { ApiVersionTable } from './negotiation.ts';
import type { PeerSecurity } from '../security/peer-security.ts';
import { logIn } from './sasl-exchange.ts';

export interface ConnectionOptions {
  readonly network: Network;
  readonly clock: Clock;
  readonly host: string;
  readonly port: number;
  readonly clientId: string;
  /** Reported in the ApiVersions request. */
  readonly software: { readonly name: string; readonly version: string };
  /** The default request timeout, which also applies to the requests of the handshake. */
  readonly requestTimeoutMs: number;
  /** Timeout for establishing the socket connection. Unlimited if omitted. */
  readonly setupTimeoutMs?: number | undefined;
  readonly maxResponseBytes: number;
  /** Limit on buffered response bytes, shared by all of a client's connections. */
  readonly budget: ReceiveBudget;
  readonly security?: PeerSecurity | undefined;
  /** Called with the ApiVersions response, before any other response is delivered. */
  readonly onVersions?: (answer: ApiVersionsResponse) => void;
}

export interface SendOptions {
  /** Timeout for the response, measured from the call to `send`. */
  readonly timeoutMs?: number;
  /** Fail with `CONNECT_FAILED` if the request cannot be sent within this time. Unlimited by default. */
  readonly readyWithinMs?: number;
  /** The highest API version that the caller can handle. */
  readonly maxVersion?: number;
  /**
   * False for Produce with acks=0, in which case `done` is called once the request is handed to the network.
   */
  readonly answered?: boolean;
}

/** A queued or in-flight request. */
interface Exchange {
  readonly call: Call<unknown, unknown>;
  readonly prepare: (version: number) => unknown;
  readonly maxVersion: number;
  readonly answered: boolean;
  readonly deadlineMs: number;
  /** The request fails if it is still queued at this time. */
  readonly readyByMs: number;
  readonly done: Done<unknown>;
  version: number;
  correlationId: number;
}

/** The result of a request that expects no response. */
export const NOT_ANSWERED = undefined;

export class Connection {
  readonly #options: ConnectionOptions;
  readonly #onClosed: (error: ClientError) => void;
  readonly #id: ConnectionId;
  readonly #setupDeadlineMs: number;
  #state: 'connecting' | 'negotiating' | 'authenticating' | 'ready' | 'closed' = 'connecting';
  #versions = new ApiVersionTable([]);
  #waiting: Exchange[] = [];
  /** Oldest first. */
  #pending: Exchange[] = [];
  #nextCorrelationId = 1;
  #timer: TimerHandle | null = null;
  #timerDeadlineMs = Number.POSITIVE_INFINITY;
  /** From this time on, the next request triggers re-authentication. */
  #loginAgainMs = Number.POSITIVE_INFINITY;

  /** Starts connecting. `onClosed` is called once, after all pending requests have been failed. */
  constructor(options: ConnectionOptions, onClosed: (error: ClientError) => void) {
    this.#options = options;
    this.#onClosed = onClosed;
    const handler: NetworkHandler = {
      onOpen: () => this.#negotiate(API_VERSIONS.maxVersion),
      onFrames: (frames) => this.#onFrames(frames),
      onClose: (_connection, reason, detail) => this.#onNetworkClose(reason, detail),
      onDrain: () => undefined,
    };
    this.#id = options.network.connect({
      host: options.host,
      port: options.port,
      limits: {
        maxFrameBytes: options.maxResponseBytes,
        budget: options.budget,
      },
      handler,
      tls: options.security?.tls ?? null,
    });
    this.#setupDeadlineMs =
      options.clock.monotonicMs() + (options.setupTimeoutMs ?? Number.POSITIVE_INFINITY);
    this.#arm(this.#setupDeadlineMs);
  }

  /** The broker's `host:port`. */
  get address(): string {
    return `${this.#options.host}:${this.#options.port}`;
  }

  get closed(): boolean {
    return this.#state === 'closed';
  }

  /** Whether requests are sent immediately rather than queued. */
  get ready(): boolean {
    return this.#state === 'ready';
  }

  /** The number of queued and in-flight requests. */
  get unansweredCount(): number {
    return this.#waiting.length + this.#pending.length;
  }

  /**
   * Sends a request using the highest version that both sides support.
   * @param buildRequest builds the request for that version. Called once, just before sending.
   * @param done receives the response with its error codes unchecked, or `NO_RESPONSE` if none is expected.
   */
  send<Request, Response>(
    call: Call<Request, Response>,
    prepare: (version: number) => Request,
    options: SendOptions,
    done: Done<Response>,
  ): void {
    if (this.#state === 'closed') {
      done(new ClientError('CONNECTION_CLOSED', `the connection to ${this.address} is closed`));
      return;
    }
    const nowMs = this.#options.clock.monotonicMs();
    const exchange: Exchange = {
      call: call as Call<unknown, unknown>,
      prepare,
      maxVersion: options.maxVersion ?? Number.POSITIVE_INFINITY,
      answered: options.answered ?? true,
      deadlineMs: nowMs + (options.timeoutMs ?? this.#options.requestTimeoutMs),
      readyByMs: nowMs + (options.readyWithinMs ?? Number.POSITIVE_INFINITY),
      done: done as Done<unknown>,
      version: -1,
      correlationId: 0,
    };
    this.#arm(exchange.deadlineMs);
    if (this.#state === 'ready' && nowMs >= this.#loginAgainMs) this.#logIn();
    if (this.#state === 'ready') {
      this.#transmit(exchange);
      return;
    }
    this.#arm(exchange.readyByMs);
    this.#waiting.push(exchange);
  }

  /** Closes the connection and fails all pending requests with `error`. */
  close(error: ClientError): void {
    if (this.#state === 'closed') return;
    this.#options.network.close(this.#id, 'now');
    this.#finish(error);
  }

  #transmit(exchange: Exchange): void {
    const { call } = exchange;
    const version = this.#versions.pick(call as Call<never, unknown>, exchange.maxVersion);
    if (version < 0) {
      const text =
        `${this.address} supports ${this.#versions.describe(call.key)} of ${call.name}, but this client ` +
        `supports versions ${call.minVersion}..${call.maxVersion}`;
      exchange.done(new ClientError('VERSION_UNSUPPORTED', text));
      return;
    }
    this.#transmitAs(exchange, version);
  }

  #transmitAs(exchange: Exchange, version: number): void {
    exchange.version = version;
    exchange.correlationId = this.#nextCorrelationId;
    this.#nextCorrelationId = (this.#nextCorrelationId % 0x7fffffff) + 1;
    const parts = this.#encoded(exchange);
    if (parts instanceof ClientError) return exchange.done(parts);
    if (exchange.answered) {
      this.#pending.push(exchange);
      this.#options.network.setCredits(this.#id, this.#pending.length);
    }
    this.#options.network.send(this.#id, parts);
    return exchange.answered ? undefined : exchange.done(NOT_ANSWERED);
  }

  /** Nodes forward values supplied by their clients, so an encoding error must fail only this request. */
  #encoded({ call, prepare, version, correlationId }: Exchange): readonly SendPart[] | ClientError {
    const request = prepare(version);
    try {
      return call.encode(version, correlationId, this.#options.clientId, request);
    } catch (error) {
      if (!(error instanceof ProtocolError)) throw error;
      return new ClientError('MALFORMED_REQUEST', error.message, { cause: error });
    }
  }

  /**
   * Sends ApiVersions. A broker that does not support `version` responds with a v0 error, and the request is
   * retried with a lower version.
   */
  #negotiate(version: number): void {
    this.#state = 'negotiating';
    const { name, version: softwareVersion } = this.#options.software;
    const request = { clientSoftwareName: name, clientSoftwareVersion: softwareVersion };
    this.#sendFirst(API_VERSIONS, request, version, (outcome) => this.#onVersions(outcome));
  }

  /** Sends a handshake request, bypassing the queue. */
  #sendFirst<Request, Response>(
    call: Call<Request, Response>,
    request: Request,
    version: number,
    done: Done<Response>,
  ): void {
    const exchange: Exchange = {
      call: call as Call<unknown, unknown>,
      prepare: () => request,
      maxVersion: version,
      answered: true,
      deadlineMs: this.#deadlineToBeReady(),
      readyByMs: Number.POSITIVE_INFINITY,
      done: done as Done<unknown>,
      version,
      correlationId: 0,
    };
    this.#transmitAs(exchange, version);
  }

  #deadlineToBeReady(): number {
    const deadlineMs = this.#options.clock.monotonicMs() + this.#options.requestTimeoutMs;
    this.#arm(deadlineMs);
    return deadlineMs;
  }

  #onVersions(outcome: ReturnType<typeof API_VERSIONS.decode> | ClientError): void {
    // An error means that the connection is closing, which fails all pending requests.
    if (outcome instanceof ClientError) return;
    this.#versions = new ApiVersionTable(outcome.apiKeys);
    if (outcome.errorCode === ErrorCode.UNSUPPORTED_VERSION) {
      const version = this.#versions.pick(API_VERSIONS as Call<never, unknown>);
      if (version >= 0 && version < API_VERSIONS.maxVersion) {
        this.#negotiate(version);
        return;
      }
    }
    if (outcome.errorCode !== ErrorCode.NONE) {
      this.close(brokerAnswer(`${this.address} ApiVersions`, outcome.errorCode));
      return;
    }
    this.#options.onVersions?.(outcome);
    this.#logIn();
  }

  #logIn(): void {
    const login = this.#options.security?.login ?? null;
    if (login === null) {
      this.#becomeReady();
      return;
    }
    this.#state = 'authenticating';
    const { clock } = this.#options;
    const ways = {
      address: this.address,
      versions: this.#versions,
      send: <Request, Response>(
        call: Call<Request, Response>,
        request: Request,
        version: number,
        done: Done<Response>,
      ) => this.#sendFirst(call, request, version, done),
    };
    logIn(login(), ways, (outcome) => {
      if (this.#isClosed()) return;
      if (outcome instanceof ClientError) {
        this.close(outcome);
        return;
      }
      this.#loginAgainMs = clock.monotonicMs() + outcome.renewAfterMs;
      this.#becomeReady();
    });
  }

  #becomeReady(): void {
    this.#state = 'ready';
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const exchange of waiting) {
      if (this.#isClosed()) this.#waiting.push(exchange);
      else this.#transmit(exchange);
    }
    if (this.#isClosed())
      this.#failAll(new ClientError('CONNECTION_CLOSED', `the connection to ${this.address} was closed`));
  }

  #onFrames(frames: FrameTable): void {
    for (let i = 0; i < frames.count && !this.#isClosed(); i++) {
      const exchange = this.#pending.shift();
      if (exchange === undefined) {
        this.close(this.#malformed('an unsolicited response'));
        return;
      }
      this.#answer(exchange, frames, i);
    }
    if (!this.#isClosed()) this.#options.network.setCredits(this.#id, this.#pending.length);
  }

  #answer(exchange: Exchange, frames: FrameTable, i: number): void {
    let outcome: unknown;
    try {
      if (exchange.call.keepsFrame) {
        const frame = frames.retain(i);
        outcome = this.#decode(exchange, frame, 0, frame.length);
      } else {
        outcome = this.#decode(exchange, frames.buffer(i), frames.start(i), frames.end(i));
      }
    } catch (error) {
      const malformed = this.#malformed(
        `a malformed ${exchange.call.name} v${exchange.version} response`,
        error,
      );
      exchange.done(malformed);
      this.close(malformed);
      return;
    }
    exchange.done(outcome);
  }

  /** @throws ClientError, ProtocolError */
  #decode(exchange: Exchange, buffer: Buffer, start: number, end: number): unknown {
    const correlationId = end - start >= 4 ? buffer.readInt32BE(start) : -1;
    if (correlationId !== exchange.correlationId) {
      throw this.#malformed(`correlation ID ${correlationId} instead of ${exchange.correlationId}`);
    }
    // A broker responds to an unsupported ApiVersions version in the v0 format. The error code is the first
    // field in every version.
    const tooNew =
      exchange.call.key === API_VERSIONS.key &&
      end - start >= 6 &&
      buffer.readInt16BE(start + 4) === ErrorCode.UNSUPPORTED_VERSION;
    return exchange.call.decode(tooNew ? 0 : exchange.version, buffer, start, end);
  }

  #malformed(what: string, cause?: unknown): ClientError {
    const why = cause instanceof Error ? ` (${cause.message})` : '';
    return new ClientError('MALFORMED_RESPONSE', `${this.address} sent ${what}${why}`, { cause });
  }

  /** Ensures that the timer fires no later than `deadlineMs`. */
  #arm(deadlineMs: number): void {
    if (deadlineMs >= this.#timerDeadlineMs) return;
    if (this.#timer !== null) this.#options.clock.cancel(this.#timer);
    this.#timerDeadlineMs = deadlineMs;
    this.#timer = this.#options.clock.schedule(deadlineMs, () => this.#onTimer());
  }

  #onTimer(): void {
    this.#timer = null;
    this.#timerDeadlineMs = Number.POSITIVE_INFINITY;
    const nowMs = this.#options.clock.monotonicMs();
    let nextMs = this.#state === 'connecting' ? this.#setupDeadlineMs : Number.POSITIVE_INFINITY;
    if (nextMs <= nowMs) {
      this.close(
        new ClientError('CONNECT_FAILED', `cannot connect to ${this.address}: connection setup timed out`),
      );
      return;
    }
    for (const exchange of [...this.#pending, ...this.#waiting]) {
      if (exchange.deadlineMs <= nowMs) {
        const text = `${exchange.call.name} request to ${this.address} timed out`;
        this.close(new ClientError('REQUEST_TIMEOUT', text));
        return;
      }
      nextMs = Math.min(nextMs, exchange.deadlineMs);
    }
    const late = this.#waiting.filter(({ readyByMs }) => readyByMs <= nowMs);
    this.#waiting = this.#waiting.filter(({ readyByMs }) => readyByMs > nowMs);
    for (const { readyByMs } of this.#waiting) nextMs = Math.min(nextMs, readyByMs);
    if (nextMs < Number.POSITIVE_INFINITY) this.#arm(nextMs);
    for (const { done } of late) done(new ClientError('CONNECT_FAILED', `${this.address} is not ready yet`));
  }

  #onNetworkClose(reason: CloseReason, detail: string): void {
    if (this.#state === 'closed') return;
    const why = detail === '' ? reason : `${reason}, ${detail}`;
    this.#finish(
      this.#state === 'connecting'
        ? new ClientError('CONNECT_FAILED', `cannot connect to ${this.address}: ${why}`)
        : new ClientError('CONNECTION_CLOSED', `the connection to ${this.address} was closed: ${why}`),
    );
  }

  #finish(error: ClientError): void {
    assert(this.#state !== 'closed', 'connection is already closed');
    this.#state = 'closed';
    if (this.#timer !== null) this.#options.clock.cancel(this.#timer);
    this.#timer = null;
    this.#failAll(error);
    this.#onClosed(error);
  }

  #failAll(error: ClientError): void {
    const exchanges = [...this.#pending, ...this.#waiting];
    this.#pending = [];
    this.#waiting = [];
    for (const exchange of exchanges) exchange.done(error);
  }

  /** A method defeats type narrowing, which would miss that a callback may have closed the connection. */
  #isClosed(): boolean {
    return this.#state === 'closed';
  }
}
