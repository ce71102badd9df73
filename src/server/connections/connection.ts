import type { CallbackTimer } from '../../base/timer-wheel.ts';
import type { ConnectionId, SendPart } from '../../io/network.ts';
import { isBytes } from '../../io/send-queue.ts';
import type { Dispatcher } from '../dispatcher.ts';
import type { ConnectionInfo, RequestContext, SaslExchange } from '../request-context.ts';
import type { ClientAccount } from '../traffic/accounts.ts';

/**
 * An accepted connection and its ordered queue of in-flight requests. The mutable fields are owned by
 * `ConnectionManager` and `RequestPipeline`; handlers see only `ConnectionInfo`.
 */
export class Connection implements ConnectionInfo {
  readonly id: ConnectionId;
  readonly listener: string;
  readonly peerHost: string;
  readonly peerPort: number;
  #principal = 'User:ANONYMOUS';
  isTokenAuthenticated = false;
  sasl: SaslExchange | null = null;
  /**
   * True until the final SASL response has been sent. Meanwhile the network accepts only small frames, one at
   * a time.
   */
  awaitsAuthentication = false;
  /** Whether a principal has been established. */
  isAuthenticated = false;
  /**
   * Dispatches this connection's frames: the SASL session until authentication completes, then the shared
   * table.
   */
  dispatcher: Dispatcher;
  clientSoftwareName = '';
  clientSoftwareVersion = '';

  /**
   * In-flight requests whose responses have not been passed to the network, in arrival order, linked by
   * `next`.
   */
  #head: RequestContext | null = null;
  #tail: RequestContext | null = null;
  #pendingCount = 0;
  #hasSerialRequest = false;
  /**
   * Received frames that cannot be processed yet; the connection owns their bytes. Null when empty, to keep
   * idle connections small.
   */
  queuedFrames: Buffer[] | null = null;
  /** Number of frames that the network may still deliver. */
  credits = 0;
  /** Responses produced in the current event loop iteration, or null if there are none. */
  outbox: SendPart[] | null = null;
  /** Whether `ConnectionScheduler` has queued the connection for the end of the iteration. */
  dirty = false;
  /** Guards against reentry while queued frames are being started. */
  isAdvancing = false;
  /** Whether too many response bytes are waiting to be sent. */
  isBackpressured = false;
  /** Set while the connection is throttled by a quota. */
  muteTimer: CallbackTimer | null = null;
  onClosed: (() => void) | null = null;
  // Set once an authorized follower has fetched over this connection, which exempts it from the fetch and
  // request quotas.
  isReplica = false;
  /** Whether the network has been asked to prioritize this replica connection. */
  isPrioritized = false;
  closing = false;
  /**
   * Whether the last request exceeded `SMALL_FRAME_BYTES`. If so, new credits depend on the request memory
   * limit.
   */
  lastRequestWasLarge = false;
  /**
   * Whether the quotas count this connection, which happens on admission or on rejection by the per-IP limit.
   */
  counted = false;
  /** Per-connection cache owned by the quota layer; see `MeteredRequest`. */
  quotaCache: unknown = null;
  trafficAccount: ClientAccount | undefined = undefined;
  lastActiveMs = 0;

  constructor(
    id: ConnectionId,
    listener: string,
    peer: { readonly host: string; readonly port: number },
    dispatcher: Dispatcher,
    nowMs: number,
  ) {
    this.id = id;
    this.listener = listener;
    this.peerHost = peer.host;
    this.peerPort = peer.port;
    this.dispatcher = dispatcher;
    this.lastActiveMs = nowMs;
  }

  get principal(): string {
    return this.#principal;
  }

  /** Set once the client has authenticated. */
  set principal(principal: string) {
    this.#principal = principal;
    this.isAuthenticated = true;
    this.trafficAccount = undefined;
  }

  /** Number of requests whose responses have not been passed to the network. */
  get pendingCount(): number {
    return this.#pendingCount;
  }

  /**
   * Whether new requests must wait: either a request that cannot run concurrently with others is in flight,
   * or the newest request has set `blocksLaterRequests`.
   */
  get isSerialized(): boolean {
    return this.#hasSerialRequest || this.#tail?.blocksLaterRequests === true;
  }

  /** Resumes the oldest request if it has been waiting for the earlier ones. */
  resumeOldest(): void {
    const oldest = this.#head;
    if (oldest === null || oldest.onOldest === null) return;
    const { onOldest } = oldest;
    oldest.onOldest = null;
    oldest.guard(onOldest);
  }

  pushRequest(context: RequestContext): void {
    context.isOldest = this.#tail === null;
    if (this.#tail === null) this.#head = context;
    else this.#tail.next = context;
    this.#tail = context;
    this.#pendingCount++;
    if (!context.overlaps) this.#hasSerialRequest = true;
  }

  /**
   * Dequeues the oldest request if it has completed, otherwise returns null. Later requests wait even if they
   * have completed.
   */
  shiftCompleted(): RequestContext | null {
    const context = this.#head;
    if (context === null || context.outcome === 'pending') return null;
    this.#head = context.next;
    if (this.#head === null) this.#tail = null;
    else this.#head.isOldest = true;
    context.next = null;
    this.#pendingCount--;
    if (!context.overlaps) this.#hasSerialRequest = false;
    return context;
  }

  /**
   * Cancels all in-flight requests: releases completed responses and notifies handlers that are still
   * running.
   */
  cancelRequests(afterEach?: (context: RequestContext) => void): void {
    for (let context = this.#head; context !== null; context = context.next) {
      context.cancelled = true;
      if (context.outcome === 'pending') {
        const { onCancelled } = context;
        context.onCancelled = null;
        onCancelled?.();
      } else {
        releaseParts(context.parts);
        context.parts = null;
      }
      afterEach?.(context);
    }
    this.#head = null;
    this.#tail = null;
    this.#pendingCount = 0;
  }

  /** Whether something other than in-flight requests is preventing new frames from being processed. */
  get isPaused(): boolean {
    return this.isBackpressured || this.muteTimer !== null || this.closing;
  }
}

/** Releases the file ranges of a response that will not be sent. */
export function releaseParts(parts: readonly SendPart[] | null): void {
  if (parts === null) return;
  for (const part of parts) if (!isBytes(part)) part.release();
}
