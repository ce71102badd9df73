import type { SendPart } from '../io/network.ts';
import type { SaslAuthenticateResponse } from '../protocol/messages/sasl-authenticate.ts';
import type { SaslHandshakeResponse } from '../protocol/messages/sasl-handshake.ts';
import type { InputOf } from '../protocol/schema.ts';
import type { ClientAccount } from './traffic/accounts.ts';

/** The view of a connection that handlers get. */
export interface ConnectionInfo {
  readonly id: number;
  /** Name of the listener, e.g. `PLAINTEXT`. */
  readonly listener: string;
  readonly peerHost: string;
  /** Absent for a forwarded request. */
  readonly peerPort?: number;
  /** True once the connection has closed or begun to close. */
  readonly closing?: boolean;
  /** For example `User:anna`, or `User:ANONYMOUS` for an unauthenticated client. */
  readonly principal: string;
  /** Whether the client authenticated with a delegation token. */
  readonly isTokenAuthenticated?: boolean;
  /** True inside an Envelope: `principal` and `peerHost` are the client's, `listener` is the broker's. */
  readonly isForwarded?: boolean;
  /**
   * True if the broker in this process forwarded the request, in which case the metrics already include it.
   */
  readonly isLocal?: boolean;
  /** The SASL session, if the listener uses SASL. */
  readonly sasl?: SaslExchange | null;
  /** Empty until the client sends ApiVersions v3 or later. */
  clientSoftwareName: string;
  clientSoftwareVersion: string;
  /** True for a follower. Its responses are prioritized because acks=all producers wait on replication. */
  isReplica: boolean;
  /** True on a SASL listener until the final SASL response has been sent. */
  readonly awaitsAuthentication?: boolean;
  readonly isAuthenticated?: boolean;
  /** Cached by `TrafficAccounting`. Must be reset when the principal or `isReplica` changes. */
  trafficAccount?: ClientAccount | undefined;
  /** Called when the connection closes. At most one handler may set it. */
  onClosed: (() => void) | null;
}

/** The SASL session as seen by the API handlers. `handshake` and `authenticate` respond to their request. */
export interface SaslExchange {
  /**
   * Called before a successful ApiVersions response. Returns false if the request is not allowed in the
   * current state.
   */
  onApiVersionsRequest(): boolean;
  handshake(context: RequestContext<InputOf<typeof SaslHandshakeResponse>>, mechanism: string): void;
  authenticate(context: RequestContext<InputOf<typeof SaslAuthenticateResponse>>, authBytes: Buffer): void;
}

/** Receives the outcomes of requests on behalf of their connections. */
export interface ResponseSink {
  /**
   * Called when a request completes. Its response is sent after those of all earlier requests on the
   * connection.
   */
  onCompleted(context: RequestContext): void;
  /** Encodes a complete response frame for the context's API and version. */
  encode(context: RequestContext, body: object): SendPart[];
  /** Called when a pending request no longer needs its frame. */
  onFrameReleased(context: RequestContext): void;
  /** Called when a request stops blocking later requests on its connection. */
  onUnblocked(context: RequestContext): void;
  /** Called when a handler throws. The error is logged and counted, and the connection is closed. */
  onFailed(context: RequestContext, error: unknown): void;
}

/** With `silent`, no response is sent. With `close`, the connection is closed after the response, if any. */
export type Outcome = 'pending' | 'responded' | 'silent' | 'close';

/**
 * An in-flight request. The handler must complete it exactly once, synchronously or later, with one of the
 * `respond` methods, `completeWithoutResponse` or `closeConnection`. If the connection has already closed,
 * completing only releases the response's resources.
 */
export class RequestContext<Response extends object = object> {
  readonly connection: ConnectionInfo;
  readonly apiKey: number;
  readonly apiVersion: number;
  readonly correlationId: number;
  /** Empty if the client sent null. */
  readonly clientId: string;
  /** Size of the frame, without its size prefix. */
  readonly requestBytes: number;
  /** Monotonic time at which processing of the frame started. */
  readonly receivedMs: number;
  /** Monotonic time after which the client is assumed to have given up. Handlers must not wait beyond it. */
  readonly deadlineMs: number;
  readonly #sink: ResponseSink;

  /** How long the connection is muted after the response. Set by quota enforcement before `respond`. */
  throttleMs = 0;
  /** Whether the response has an error code at any level, or the broker closes the connection instead. */
  hasError = false;
  /** Assigned by `TrafficAccounting`. */
  trafficSerial = 0;
  /** Called if the connection closes while the request is pending, so that the handler can stop waiting. */
  onCancelled: (() => void) | null = null;
  /** Called once when `isOldest` becomes true. */
  onOldest: (() => void) | null = null;
  /** `outcome`, `parts`, `overlaps`, `isOldest` and `next` are managed by the connection layer. */
  outcome: Outcome = 'pending';
  parts: SendPart[] | null = null;
  overlaps = false;
  /** Whether all earlier requests on the connection have their responses. */
  isOldest = true;
  /**
   * While true, later requests on the connection must wait, even if they overlap. Set when starting the
   * request takes several event loop iterations, and for a producer's retry.
   */
  blocksLaterRequests = false;
  /** Set if the connection closes before the response is sent. */
  cancelled = false;
  /** The request frame, if it is retained while the request is pending. */
  frame: Buffer | null = null;
  next: RequestContext | null = null;

  constructor(sink: ResponseSink, init: RequestInit) {
    this.#sink = sink;
    this.connection = init.connection;
    this.apiKey = init.apiKey;
    this.apiVersion = init.apiVersion;
    this.correlationId = init.correlationId;
    this.clientId = init.clientId;
    this.requestBytes = init.requestBytes;
    this.receivedMs = init.receivedMs;
    this.deadlineMs = init.deadlineMs;
  }

  /**
   * Sends `body` as the response. Takes ownership of any file ranges in it, even if the connection has
   * closed.
   */
  respond(body: Response): void {
    this.#respond(body, 'responded');
  }

  /** Like `respond`, but closes the connection once the response has been sent. */
  respondAndClose(body: Response): void {
    this.#respond(body, 'close');
  }

  #respond(body: Response, outcome: Outcome): void {
    if (this.outcome !== 'pending') throw new Error(`duplicate response to a request of API ${this.apiKey}`);
    try {
      this.parts = this.#sink.encode(this, body);
    } catch (error) {
      this.fail(error);
      return;
    }
    this.#complete(outcome);
  }

  /** Sends a complete frame that is already encoded for the request's API and version. */
  respondEncoded(parts: SendPart[]): void {
    if (this.outcome !== 'pending') throw new Error(`duplicate response to a request of API ${this.apiKey}`);
    this.parts = parts;
    this.#complete('responded');
  }

  /** Used for Produce with acks=0, and for the last raw GSSAPI token. */
  completeWithoutResponse(): void {
    this.#complete('silent');
  }

  /** Closes the connection instead of responding, once earlier responses have been sent. */
  closeConnection(): void {
    this.hasError = true;
    this.#complete('close');
  }

  /**
   * Releases the frame while the request is still pending, so that it no longer counts against the memory
   * limit. Nothing may refer to its bytes afterward.
   */
  releaseFrame(): void {
    this.#sink.onFrameReleased(this);
  }

  /** Clears `blocksLaterRequests` once later requests can no longer overtake this one. */
  unblockLaterRequests(): void {
    this.blocksLaterRequests = false;
    this.#sink.onUnblocked(this);
  }

  /** Runs an asynchronous continuation of the request. An exception closes only this connection. */
  guard(work: () => void): void {
    try {
      work();
    } catch (error) {
      this.fail(error);
    }
  }

  /** Reports an unexpected exception, which indicates a bug, and closes the connection. */
  fail(error: unknown): void {
    this.hasError = true;
    this.#sink.onFailed(this, error);
  }

  #complete(outcome: Outcome): void {
    if (this.outcome !== 'pending') throw new Error(`request of API ${this.apiKey} completed twice`);
    this.outcome = outcome;
    this.onCancelled = null;
    this.#sink.onCompleted(this);
  }
}

/** The request properties that are known once the header has been decoded. */
export interface RequestInit {
  readonly connection: ConnectionInfo;
  readonly apiKey: number;
  readonly apiVersion: number;
  readonly correlationId: number;
  readonly clientId: string;
  readonly requestBytes: number;
  readonly receivedMs: number;
  readonly deadlineMs: number;
}
