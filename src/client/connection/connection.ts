/**
 * A connection to one broker. It negotiates API versions, authenticates, and then pipelines requests.
 *
 * | state          | event                               | next state                       |
 * | -------------- | ----------------------------------- | -------------------------------- |
 * | connecting     | the socket opens                    | negotiating                      |
 * | negotiating    | the ApiVersions response arrives    | authenticating, verifying, ready |
 * | authenticating | SASL authentication succeeds        | verifying, ready                 |
 * | verifying      | `verifyPeer` accepts the broker     | ready                            |
 * | ready          | the SASL session is about to expire | authenticating                   |
 * | any            | close, disconnect or timeout        | closed                           |
 *
 * Requests are queued until the connection is ready. Brokers respond in request order, so each frame belongs
 * to the oldest in-flight request. A timeout closes the connection, because later frames could no longer be
 * matched to their requests.
 */
import { assert } from '../../base/assert.ts';
import { ErrorCode } from '../../base/errors.ts';
import type { Clock, TimerHandle } from '../../io/clock.ts';
import type {
  CloseReason,
  ConnectionId,
  FrameTable,
  Network,
  NetworkHandler,
  ReceiveBudget,
  SendPart,
} from '../../io/network.ts';
import { isBytes } from '../../io/send-queue.ts';
import type { ApiVersionsResponse } from '../../protocol/messages/api-versions.ts';
import { ProtocolError } from '../../protocol/protocol-error.ts';
import { API_VERSIONS } from '../apis.ts';
import type { Call } from '../call.ts';
import {
  AuthenticationInterruptedError,
  responseError,
  ClientError,
  type Done,
  NotReadyError,
} from '../client-error.ts';
import { ApiVersionTable } from './api-version-table.ts';
import type { PeerSecurity } from '../../security/peer-security.ts';
import { authenticateWithSasl } from './sasl-exchange.ts';

/** ApiVersions v5 adds only ids that this client does not send, and costs a round trip before Kafka 4.4. */
const HANDSHAKE_VERSION = 4;

/** Counters that several connections can share. Byte counts include the size prefix of each frame. */
export class ConnectionTraffic {
  requests = 0;
  responses = 0;
  sentBytes = 0;
  receivedBytes = 0;
}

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
  readonly traffic?: ConnectionTraffic | undefined;
  /** Called with the ApiVersions response, before any other response is delivered. */
  readonly onVersions?: (response: ApiVersionsResponse) => void;
  /** Runs once, after authentication and before any queued request. An error closes the connection. */
  readonly verifyPeer?: PeerVerifier | undefined;
}

/** Sends a request in the highest version that both sides support. */
export type Send = <Request, Response>(
  call: Call<Request, Response>,
  buildRequest: (version: number) => Request,
  done: Done<Response>,
) => void;

export type PeerVerifier = (send: Send, done: (error: ClientError | null) => void) => void;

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
  readonly expectsResponse?: boolean;
}

/** A queued or in-flight request. */
interface PendingRequest {
  readonly call: Call<unknown, unknown>;
  readonly buildRequest: (version: number) => unknown;
  readonly maxVersion: number;
  readonly expectsResponse: boolean;
  readonly deadlineMs: number;
  /** The request fails if it is still queued at this time. */
  readonly readyDeadlineMs: number;
  readonly done: Done<unknown>;
  version: number;
  correlationId: number;
}

/** The result of a request that expects no response. */
export const NO_RESPONSE = undefined;

export class Connection {
  readonly #options: ConnectionOptions;
  readonly #onClosed: (error: ClientError) => void;
  readonly #id: ConnectionId;
  readonly #setupDeadlineMs: number;
  #state: 'connecting' | 'negotiating' | 'authenticating' | 'verifying' | 'ready' | 'closed' = 'connecting';
  #isVerified = false;
  #versions = new ApiVersionTable([]);
  #queued: PendingRequest[] = [];
  /** Oldest first. */
  #inFlight: PendingRequest[] = [];
  #nextCorrelationId = 1;
  #timer: TimerHandle | null = null;
  #timerDeadlineMs = Number.POSITIVE_INFINITY;
  /** From this time on, the next request triggers re-authentication. */
  #reauthenticateAtMs = Number.POSITIVE_INFINITY;

  /** Starts connecting. `onClosed` is called once, after all pending requests have been failed. */
  constructor(options: ConnectionOptions, onClosed: (error: ClientError) => void) {
    this.#options = options;
    this.#onClosed = onClosed;
    const handler: NetworkHandler = {
      onOpen: () => this.#negotiate(HANDSHAKE_VERSION),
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
    this.#armTimer(this.#setupDeadlineMs);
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
  get pendingRequestCount(): number {
    return this.#queued.length + this.#inFlight.length;
  }

  /**
   * Sends a request using the highest version that both sides support.
   * @param buildRequest builds the request for that version. Called once, just before sending.
   * @param done receives the response with its error codes unchecked, or `NO_RESPONSE` if none is expected.
   */
  send<Request, Response>(
    call: Call<Request, Response>,
    buildRequest: (version: number) => Request,
    options: SendOptions,
    done: Done<Response>,
  ): void {
    if (this.#state === 'closed') {
      done(new ClientError('CONNECTION_CLOSED', `the connection to ${this.address} is closed`));
      return;
    }
    const nowMs = this.#options.clock.monotonicMs();
    const pending: PendingRequest = {
      call: call as Call<unknown, unknown>,
      buildRequest,
      maxVersion: options.maxVersion ?? Number.POSITIVE_INFINITY,
      expectsResponse: options.expectsResponse ?? true,
      deadlineMs: nowMs + (options.timeoutMs ?? this.#options.requestTimeoutMs),
      readyDeadlineMs: nowMs + (options.readyWithinMs ?? Number.POSITIVE_INFINITY),
      done: done as Done<unknown>,
      version: -1,
      correlationId: 0,
    };
    this.#armTimer(pending.deadlineMs);
    if (this.#state === 'ready' && nowMs >= this.#reauthenticateAtMs) this.#authenticate();
    if (this.#state === 'ready') {
      this.#transmit(pending);
      return;
    }
    this.#armTimer(pending.readyDeadlineMs);
    this.#queued.push(pending);
  }

  /** Closes the connection and fails all pending requests with `error`. */
  close(error: ClientError): void {
    if (this.#state === 'closed') return;
    this.#options.network.close(this.#id, 'now');
    this.#finish(error);
  }

  #transmit(pending: PendingRequest): void {
    const { call } = pending;
    const version = this.#versions.latestUsableVersion(call as Call<never, unknown>, pending.maxVersion);
    if (version < 0) {
      const message =
        `${this.address} supports ${this.#versions.describe(call.key)} of ${call.name}, but this client ` +
        `supports versions ${call.minVersion}..${call.maxVersion}`;
      pending.done(new ClientError('VERSION_UNSUPPORTED', message));
      return;
    }
    this.#transmitWithVersion(pending, version);
  }

  #transmitWithVersion(pending: PendingRequest, version: number): void {
    pending.version = version;
    pending.correlationId = this.#nextCorrelationId;
    // Wraps around to stay a positive int32.
    this.#nextCorrelationId = (this.#nextCorrelationId % 0x7fffffff) + 1;
    const parts = this.#encode(pending);
    if (parts instanceof ClientError) return pending.done(parts);
    if (pending.expectsResponse) {
      this.#inFlight.push(pending);
      // Allow the network layer to deliver one frame per request in flight.
      this.#options.network.setCredits(this.#id, this.#inFlight.length);
    }
    const { traffic } = this.#options;
    if (traffic !== undefined) {
      traffic.requests++;
      for (const part of parts) traffic.sentBytes += isBytes(part) ? part.length : part.lengthBytes;
    }
    this.#options.network.send(this.#id, parts);
    return pending.expectsResponse ? undefined : pending.done(NO_RESPONSE);
  }

  /**
   * Brokers also use this class to forward values supplied by their clients, so an encoding error must fail
   * only this request.
   */
  #encode({ call, buildRequest, version, correlationId }: PendingRequest): readonly SendPart[] | ClientError {
    const request = buildRequest(version);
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
    this.#sendHandshakeRequest(API_VERSIONS, request, version, (result) => this.#onVersions(version, result));
  }

  /** Sends a handshake request, bypassing the queue. */
  #sendHandshakeRequest<Request, Response>(
    call: Call<Request, Response>,
    request: Request,
    version: number,
    done: Done<Response>,
  ): void {
    this.#transmitWithVersion(
      this.#handshakeRequest(call, () => request, done),
      version,
    );
  }

  #handshakeRequest<Request, Response>(
    call: Call<Request, Response>,
    buildRequest: (version: number) => Request,
    done: Done<Response>,
  ): PendingRequest {
    return {
      call: call as Call<unknown, unknown>,
      buildRequest,
      maxVersion: call.maxVersion,
      expectsResponse: true,
      deadlineMs: this.#armHandshakeDeadline(),
      readyDeadlineMs: Number.POSITIVE_INFINITY,
      done: done as Done<unknown>,
      version: -1,
      correlationId: 0,
    };
  }

  #armHandshakeDeadline(): number {
    const deadlineMs = this.#options.clock.monotonicMs() + this.#options.requestTimeoutMs;
    this.#armTimer(deadlineMs);
    return deadlineMs;
  }

  #onVersions(requestVersion: number, result: ReturnType<typeof API_VERSIONS.decode> | ClientError): void {
    // An error means that the connection is closing, which fails all pending requests.
    if (result instanceof ClientError) return;
    this.#versions = new ApiVersionTable(result.apiKeys);
    if (result.errorCode === ErrorCode.UNSUPPORTED_VERSION) {
      // Brokers before Kafka 2.4 do not list their versions in this response (KIP-511).
      const version = Math.max(0, this.#versions.latestUsableVersion(API_VERSIONS as Call<never, unknown>));
      if (version < requestVersion) {
        this.#negotiate(version);
        return;
      }
    }
    if (result.errorCode !== ErrorCode.NONE) {
      this.close(responseError(`${this.address} ApiVersions`, result.errorCode));
      return;
    }
    this.#options.onVersions?.(result);
    this.#authenticate();
  }

  #authenticate(): void {
    const createSaslClient = this.#options.security?.createSaslClient ?? null;
    if (createSaslClient === null) {
      this.#verify();
      return;
    }
    this.#state = 'authenticating';
    const { clock } = this.#options;
    const channel = {
      address: this.address,
      host: this.#options.host,
      versions: this.#versions,
      send: <Request, Response>(
        call: Call<Request, Response>,
        request: Request,
        version: number,
        done: Done<Response>,
      ) => {
        // The connection may have closed while the mechanism was obtaining credentials.
        if (!this.#isClosed()) this.#sendHandshakeRequest(call, request, version, done);
      },
    };
    authenticateWithSasl(createSaslClient(), channel, (result) => {
      if (this.#isClosed()) return;
      if (result instanceof ClientError) {
        this.close(result);
        return;
      }
      this.#reauthenticateAtMs = clock.monotonicMs() + result.reauthenticateAfterMs;
      this.#verify();
    });
  }

  #verify(): void {
    const { verifyPeer } = this.#options;
    if (verifyPeer === undefined || this.#isVerified) return this.#becomeReady();
    this.#state = 'verifying';
    const send: Send = (call, buildRequest, done) =>
      this.#transmit(this.#handshakeRequest(call, buildRequest, done));
    return verifyPeer(send, (error) => {
      if (this.#isClosed()) return;
      this.#isVerified = error === null;
      if (error === null) this.#becomeReady();
      else this.close(error);
    });
  }

  #becomeReady(): void {
    this.#state = 'ready';
    const queued = this.#queued;
    this.#queued = [];
    // A callback may close the connection. The remaining requests are then requeued and failed below.
    for (const pending of queued) {
      if (this.#isClosed()) this.#queued.push(pending);
      else this.#transmit(pending);
    }
    if (this.#isClosed())
      this.#failAll(new ClientError('CONNECTION_CLOSED', `the connection to ${this.address} was closed`));
  }

  #onFrames(frames: FrameTable): void {
    for (let i = 0; i < frames.count && !this.#isClosed(); i++) {
      const pending = this.#inFlight.shift();
      if (pending === undefined) {
        this.close(this.#malformedResponseError('an unsolicited response'));
        return;
      }
      const { traffic } = this.#options;
      if (traffic !== undefined) {
        traffic.responses++;
        traffic.receivedBytes += 4 + frames.end(i) - frames.start(i);
      }
      this.#completeRequest(pending, frames, i);
    }
    // A connection without credits is not read, so an idle one would not notice a disconnect.
    if (!this.#isClosed()) this.#options.network.setCredits(this.#id, Math.max(this.#inFlight.length, 1));
  }

  #completeRequest(pending: PendingRequest, frames: FrameTable, i: number): void {
    let result: unknown;
    try {
      if (pending.call.retainsFrame) {
        const frame = frames.retain(i);
        result = this.#decode(pending, frame, 0, frame.length);
      } else {
        result = this.#decode(pending, frames.buffer(i), frames.start(i), frames.end(i));
      }
    } catch (error) {
      const malformed = this.#malformedResponseError(
        `a malformed ${pending.call.name} v${pending.version} response`,
        error,
      );
      pending.done(malformed);
      this.close(malformed);
      return;
    }
    pending.done(result);
  }

  /** @throws ClientError, ProtocolError */
  #decode(pending: PendingRequest, buffer: Buffer, start: number, end: number): unknown {
    // The response header starts with the int32 correlation ID.
    const correlationId = end - start >= 4 ? buffer.readInt32BE(start) : -1;
    if (correlationId !== pending.correlationId) {
      throw this.#malformedResponseError(
        `correlation ID ${correlationId} instead of ${pending.correlationId}`,
      );
    }
    // A broker responds to an unsupported ApiVersions version in the v0 format. The error code is the first
    // field in every version.
    const isUnsupportedApiVersions =
      pending.call.key === API_VERSIONS.key &&
      end - start >= 6 &&
      buffer.readInt16BE(start + 4) === ErrorCode.UNSUPPORTED_VERSION;
    return pending.call.decode(isUnsupportedApiVersions ? 0 : pending.version, buffer, start, end);
  }

  #malformedResponseError(description: string, cause?: unknown): ClientError {
    const explanation = cause instanceof Error ? ` (${cause.message})` : '';
    return new ClientError('MALFORMED_RESPONSE', `${this.address} sent ${description}${explanation}`, {
      cause,
    });
  }

  /** Ensures that the timer fires no later than `deadlineMs`. */
  #armTimer(deadlineMs: number): void {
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
    for (const pending of [...this.#inFlight, ...this.#queued]) {
      if (pending.deadlineMs <= nowMs) {
        const awaitsCredentials = this.#state === 'authenticating' && this.#inFlight.length === 0;
        const stage = awaitsCredentials
          ? ' while obtaining SASL credentials; check the KDC or token endpoint'
          : '';
        const message = `${pending.call.name} request to ${this.address} timed out${stage}`;
        this.close(new ClientError('REQUEST_TIMEOUT', message));
        return;
      }
      nextMs = Math.min(nextMs, pending.deadlineMs);
    }
    // A missed ready deadline fails only that request. It was never sent, so the connection stays usable.
    const expired = this.#queued.filter(({ readyDeadlineMs }) => readyDeadlineMs <= nowMs);
    this.#queued = this.#queued.filter(({ readyDeadlineMs }) => readyDeadlineMs > nowMs);
    for (const { readyDeadlineMs } of this.#queued) nextMs = Math.min(nextMs, readyDeadlineMs);
    if (nextMs < Number.POSITIVE_INFINITY) this.#armTimer(nextMs);
    for (const { done } of expired) done(new NotReadyError(this.address));
  }

  #onNetworkClose(reason: CloseReason, detail: string): void {
    if (this.#state === 'closed') return;
    const cause = reason === 'peer' ? 'disconnected by the peer' : reason;
    const explanation = detail === '' ? cause : reason === 'connect' ? detail : `${cause}, ${detail}`;
    if (this.#state === 'connecting')
      this.#finish(new ClientError('CONNECT_FAILED', `cannot connect to ${this.address}: ${explanation}`));
    else if (this.#state === 'authenticating')
      this.#finish(new AuthenticationInterruptedError(this.address, explanation));
    else
      this.#finish(
        new ClientError('CONNECTION_CLOSED', `the connection to ${this.address} was closed: ${explanation}`),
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
    const requests = [...this.#inFlight, ...this.#queued];
    this.#inFlight = [];
    this.#queued = [];
    for (const pending of requests) pending.done(error);
  }

  /**
   * Whether the connection is closed. Comparing `#state` inline would be narrowed by TypeScript, which cannot
   * see that a callback may have closed the connection.
   */
  #isClosed(): boolean {
    return this.#state === 'closed';
  }
}
