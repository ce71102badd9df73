import type { CallbackTimer } from '../base/timer-wheel.ts';
import type { ConnectionId, SendPart } from '../io/network.ts';
import { isBytes } from '../io/send-queue.ts';
import type { Dispatcher } from './dispatcher.ts';
import type { ConnectionInfo, RequestContext, SaslExchange } from './request-context.ts';

/**
 * One accepted connection: the requests of it that were taken up, in order, and beside them what
 * `Connections` and `RequestPipeline` keep of it, whose state that is. Handlers see `ConnectionInfo`.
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
   * A login by SASL is to come, or its answer has not left: until then the network takes small frames only,
   * one at a time.
   */
  awaitsLogin = false;
  /** The client has said who it is. */
  isIdentified = false;
  /** Takes its frames: until a login by SASL is complete, another one than that of all connections. */
  dispatcher: Dispatcher;
  clientSoftwareName = '';
  clientSoftwareVersion = '';

  /**
   * Requests taken up whose answers have not been given to the network, in order of arrival, linked by
   * `next`.
   */
  #head: RequestContext | null = null;
  #tail: RequestContext | null = null;
  #pendingCount = 0;
  #serial = false;
  /**
   * Frames that had been handed over but may not be taken up yet. Their bytes are owned. Null if there are
   * none: most connections are idle, and there may be many.
   */
  waiting: Buffer[] | null = null;
  credits = 0;
  /** Answers of this turn; null if there are none. */
  outbox: SendPart[] | null = null;
  dirty = false;
  pumping = false;
  backedUp = false;
  muteTimer: CallbackTimer | null = null;
  onEnded: (() => void) | null = null;
  isReplica = false;
  /** The network has been told so. */
  isFavoured = false;
  closing = false;
  /** Its last request was a large one. */
  sendsLarge = false;
  /** Counted by the quotas: it has been admitted, or refused for its address. */
  counted = false;
  /** See `MeteredRequest`. */
  quotaLimits: unknown = null;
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

  /** Set by whoever has found out who the client is. */
  set principal(principal: string) {
    this.#principal = principal;
    this.isIdentified = true;
  }

  /** Requests whose answers have not been given to the network. */
  get pendingCount(): number {
    return this.#pendingCount;
  }

  /** True while a request that does not overlap is among them, or the last one is still being taken up. */
  get serial(): boolean {
    return this.#serial || this.#tail?.holdsLater === true;
  }

  /** Puts a request at the end of the queue. */
  pushRequest(context: RequestContext): void {
    if (this.#tail === null) this.#head = context;
    else this.#tail.next = context;
    this.#tail = context;
    this.#pendingCount++;
    if (!context.overlaps) this.#serial = true;
  }

  /**
   * Takes the first request off the queue if it has its outcome, else null: later ones wait for it, whatever
   * theirs is.
   */
  shiftSettled(): RequestContext | null {
    const context = this.#head;
    if (context === null || context.outcome === 'pending') return null;
    this.#head = context.next;
    if (this.#head === null) this.#tail = null;
    context.next = null;
    this.#pendingCount--;
    if (!context.overlaps) this.#serial = false;
    return context;
  }

  /**
   * Nobody waits for the answers any more: those that are there are given up, and handlers that are still at
   * it are told.
   */
  cancelRequests(): void {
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
    }
    this.#head = null;
    this.#tail = null;
    this.#pendingCount = 0;
  }

  /** True while something other than pending requests keeps frames from being taken up. */
  get held(): boolean {
    return this.backedUp || this.muteTimer !== null || this.closing;
  }
}

/** Gives up the leases in parts that nobody will send. */
export function releaseParts(parts: readonly SendPart[] | null): void {
  if (parts === null) return;
  for (const part of parts) if (!isBytes(part)) part.release();
}
