/**
 * The broker's side of its connections: which frame may be taken up when, in which order answers leave, and
 * how many frames the network may hand over (credits).
 *
 * A connection takes up one request at a time, as in Kafka, except that an API whose handler says so
 * (Produce) may overlap its waiting phase with later requests of the same kind. Invariants, per connection:
 *  - requests are taken up in order of arrival, and answers leave in that order (`Connection` has the queue
 *    of those not yet gone);
 *  - while a request that does not overlap is pending, or anything is pending and the next frame does not
 *    overlap, frames wait in `waiting`;
 *  - a connection that cannot take up a frame has no credits after the turn, so `waiting` holds at most
 *    `CREDITS` frames.
 *
 * Everything that happens within one wake-up of the network is one turn: answers are collected and every
 * connection is sent to once at its end.
 */
import type { Logger } from '../base/logger.ts';
import { CallbackTimer, type TimerWheel } from '../base/timer-wheel.ts';
import {
  type CloseReason,
  type ConnectionId,
  type ConnectionLimits,
  type FrameTable,
  type Network,
  type NetworkHandler,
  type Peer,
  type ReceiveBudget,
  type SendPart,
  SMALL_FRAME_BYTES,
} from '../io/network.ts';
import { isBytes } from '../io/send-queue.ts';
import { ConnectionAdmission, excessOf } from './connection-admission.ts';
import type { ConnectionQuotas, ConnectionQuotaSettings } from './connection-quotas.ts';
import { logClosed, logHandlerFailure, logMalformed } from './connection-log.ts';
import { Connection, releaseParts } from './connection.ts';
import type { Counters } from './counters.ts';
import type { Dispatcher } from './dispatcher.ts';
import { IdleConnections } from './idle-connections.ts';
import { type Frame, OwnedFrame, TableFrame } from './frame.ts';
import type { AnswerSink, RequestContext } from './request-context.ts';

/** Frames the network may hand over before it hears of the connection again. */
const CREDITS = 8;
/** Requests of one connection that may be pending at once when their API overlaps. */
const MAX_OVERLAPPING = 32;
/** Unsent bytes of a connection past which no further request of it is taken up until all have left. */
const MAX_UNSENT_BYTES = 1 << 20;
const ACCEPT_FAILED =
  'New connections wait for want of descriptors or memory; raise the limit of open files (ulimit -n, LimitNOFILE)';

/** What the connections are made of. */
export interface ConnectionsOptions {
  readonly network: Network;
  readonly wheel: TimerWheel;
  readonly monotonicMs: () => number;
  readonly dispatcher: Dispatcher;
  readonly counters: Counters;
  readonly logger: Logger;
  /** For what peers do wrong; limits repeated lines. */
  readonly peerLogger: Logger;
  /** Bytes of frames kept by pending requests, over all connections, past which none is taken up. */
  readonly maxRetainedBytes: number;
  /** The budget that the connections are received with. */
  readonly budget: ReceiveBudget;
  /**
   * Connections on which nothing moves for this long are closed (`connections.max.idle.ms`); negative keeps
   * them.
   */
  readonly maxIdleMs: number;
  readonly quotas: ConnectionQuotas;
  /** Says who a new connection is, or how that is found out; false ends it. */
  readonly identify?: (connection: Connection, peer: Peer) => boolean;
  /** What the connections of a listener are held to after their login by SASL. */
  readonly limitsAfterLogin?: (listener: string) => ConnectionLimits;
  /** See `ConnectionAdmissionOptions`. */
  readonly setAccepting: (listener: string, accepting: boolean) => void;
  /**
   * Called before and after the frames of one wake-up are taken up, so that appends can be written together.
   */
  readonly cork: () => void;
  readonly uncork: () => void;
}

/** All connections of a broker's data listeners. */
export class Connections implements AnswerSink {
  readonly #options: ConnectionsOptions;
  readonly #network: Network;
  readonly #counters: Counters;
  readonly #admission: ConnectionAdmission;
  readonly #byId = new Map<ConnectionId, Connection>();
  readonly #dirty: Connection[] = [];
  readonly #frame = new TableFrame();
  readonly #ownedFrame = new OwnedFrame();
  readonly #idle: IdleConnections;
  /** Connections that found the bound on retained bytes reached. */
  readonly #starved = new Set<Connection>();
  readonly #turnEnds: (() => void)[] = [];
  /**
   * Bytes of frames kept by pending requests, and of those in `waiting`. Only the first hold others up, or
   * nobody could go on.
   */
  #pendingBytes = 0;
  #waitingBytes = 0;
  #turnDepth = 0;
  #serving = false;
  #draining = false;
  #drained: (() => void) | null = null;

  constructor(options: ConnectionsOptions) {
    this.#options = options;
    this.#network = options.network;
    this.#counters = options.counters;
    this.#admission = new ConnectionAdmission({
      ...options,
      admit: (connection) => this.#admitted(connection),
      refuse: (connection) => this.#close(connection, 'now'),
    });
    this.#idle = new IdleConnections({
      ...options,
      connections: this.#byId,
      close: (connection) => this.#close(connection, 'now'),
    });
  }

  /** Connections open now. */
  get size(): number {
    return this.#byId.size;
  }

  /** Bytes of frames that pending requests and waiting frames keep. */
  get retainedBytes(): number {
    return this.#pendingBytes + this.#waitingBytes;
  }

  /** The handler to listen with. @param listener the listener's name. */
  handlerFor(listener: string): NetworkHandler {
    return {
      ...this.#admission.handshakeHandler(listener),
      onOpen: (id, peer) => this.#opened(id, listener, peer),
      onFrames: (frames) => this.#onFrames(frames),
      onClose: (id, reason, detail) => this.#closed(id, reason, detail),
      onDrain: (id) => this.#sent(id),
      onAcceptFailed: (detail) => this.#options.peerLogger.warn(ACCEPT_FAILED, { detail, listener }),
    };
  }

  /** Begins to take up frames. Until then connections are accepted and wait. */
  serve(): void {
    this.#serving = true;
    for (const connection of this.#byId.values())
      if (connection.counted && !connection.closing) this.#setCredits(connection, creditsOf(connection));
  }

  /** Other bounds hold from now on: who waits may get in, and connections over the broker's are closed. */
  configureQuotas(settings: ConnectionQuotaSettings): void {
    this.#options.quotas.configure(settings);
    if (this.#draining) return;
    this.#admission.retry();
    this.#closeExcess();
  }

  /** Runs `work` as one turn: what it answers leaves together at its end. */
  inTurn(work: () => void): void {
    this.#turnDepth++;
    try {
      work();
    } finally {
      if (this.#turnDepth === 1) this.#endTurn();
      this.#turnDepth--;
    }
  }

  /** Has `callback` called at the end of every turn, before answers leave. */
  onTurnEnd(callback: () => void): void {
    this.#turnEnds.push(callback);
  }

  /** True within a turn. */
  get turning(): boolean {
    return this.#turnDepth > 0;
  }

  /**
   * Takes up no further frames, closes idle connections, and the others when their pending requests are
   * answered; `done` when all are closed. Clients that do not read their answers are not
   * waited for.
   */
  drain(done: () => void): void {
    this.#draining = true;
    this.#drained = done;
    this.#admission.close();
    for (const connection of this.#byId.values()) {
      if (connection.pendingCount === 0) this.#close(connection, 'drain');
      else this.#setCredits(connection, 0);
    }
    this.#idle.drain();
    this.#reportDrained();
  }

  /** Ends all connections at once. */
  closeAll(): void {
    for (const connection of this.#byId.values()) this.#close(connection, 'now');
  }

  #opened(id: ConnectionId, listener: string, peer: Peer): void {
    const { dispatcher, identify, monotonicMs } = this.#options;
    const connection = new Connection(id, listener, peer, dispatcher, monotonicMs());
    this.#byId.set(id, connection);
    this.#counters.connectionsAccepted++;
    this.#counters.connectionsOpen++;
    if (this.#draining || identify?.(connection, peer) === false) {
      this.#close(connection, 'now');
      return;
    }
    connection.awaitsLogin = connection.sasl !== null;
    this.#idle.opened(connection);
    this.#admission.arrived(connection, peer.handshake);
  }

  #admitted(connection: Connection): void {
    if (this.#serving) this.#setCredits(connection, creditsOf(connection));
    this.#closeExcess();
  }

  /**
   * The inter-broker listener gets its connections though the broker has no place: those of clients that
   * were idle for longest go.
   */
  #closeExcess(): void {
    const { quotas } = this.#options;
    if (quotas.excess > 0)
      for (const connection of excessOf(quotas, this.#byId.values())) this.#close(connection, 'now');
  }

  #onFrames(frames: FrameTable): void {
    const startedMs = this.#options.monotonicMs();
    this.#turnDepth++;
    this.#options.cork();
    try {
      for (let i = 0; i < frames.count; i++) {
        const connection = this.#byId.get(frames.connection(i));
        if (connection === undefined || connection.closing) continue;
        connection.credits--;
        connection.lastActiveMs = startedMs;
        connection.sendsLarge = frames.end(i) - frames.start(i) > SMALL_FRAME_BYTES;
        this.#counters.framesReceived++;
        this.#counters.bytesReceived += frames.end(i) - frames.start(i) + 4;
        this.#markDirty(connection);
        const frame = this.#frame.set(frames, i);
        if (connection.waiting === null && this.#mayActivate(connection, frame))
          this.#activate(connection, frame);
        else this.#enqueue(connection, frame);
      }
    } finally {
      this.#frame.clear();
      this.#options.uncork();
      this.#endTurn();
      this.#turnDepth--;
      this.#counters.turn(this.#options.monotonicMs() - startedMs);
    }
  }

  #mayActivate(connection: Connection, frame: Frame): boolean {
    if (connection.held || connection.serial || this.#draining) return false;
    const isSmall = frame.end - frame.start <= SMALL_FRAME_BYTES;
    if (!isSmall && this.#pendingBytes > this.#options.maxRetainedBytes) {
      this.#starved.add(connection);
      return false;
    }
    if (connection.pendingCount === 0) return true;
    if (connection.pendingCount >= MAX_OVERLAPPING || frame.end - frame.start < 2) return false;
    return connection.dispatcher.overlaps(frame.buffer.readInt16BE(frame.start));
  }

  #enqueue(connection: Connection, frame: TableFrame): void {
    frame.own();
    connection.waiting ??= [];
    connection.waiting.push(frame.buffer);
    this.#countWaiting(frame.buffer.length);
  }

  #activate(connection: Connection, frame: Frame): void {
    const { dispatcher } = connection;
    try {
      const request = dispatcher.parse(connection, frame, this);
      if (typeof request === 'string') return this.#malformed(connection, request);
      connection.pushRequest(request.context);
      if (request.keepsFrame) {
        request.context.frame = frame.buffer;
        this.#pendingBytes += frame.buffer.length;
      }
      return dispatcher.handle(request);
    } catch (error) {
      return this.#handlerFailed(connection, null, error);
    }
  }

  /** Takes up frames that waited, as far as they may be. */
  #pump(connection: Connection): void {
    if (connection.pumping) return;
    connection.pumping = true;
    while (connection.waiting !== null) {
      const buffer = connection.waiting[0] as Buffer;
      const frame = this.#ownedFrame.set(buffer);
      if (!this.#mayActivate(connection, frame)) break;
      if (connection.waiting.length === 1) connection.waiting = null;
      else connection.waiting.shift();
      this.#countWaiting(-buffer.length);
      this.#feedStarved();
      this.#activate(connection, frame);
    }
    this.#ownedFrame.clear();
    connection.pumping = false;
  }

  /** Frames that wait take memory from those that are being received: large ones stop, small ones do not. */
  #countWaiting(bytes: number): void {
    this.#waitingBytes += bytes;
    this.#options.budget.usedBytes += bytes;
  }

  /** See `AnswerSink`. */
  encode(context: RequestContext, body: object): SendPart[] {
    return this.#options.dispatcher.encode(context, body);
  }

  /** See `AnswerSink`. */
  settled(context: RequestContext): void {
    this.#recycle(context);
    const connection = context.connection as Connection;
    if (context.cancelled || connection.closing) {
      releaseParts(context.parts);
      context.parts = null;
      return;
    }
    this.#emitSettled(connection);
    this.#resume(connection);
  }

  /** See `AnswerSink`. */
  failed(context: RequestContext, error: unknown): void {
    this.#handlerFailed(context.connection as Connection, context, error);
  }

  /**
   * Moves the answers at the head of the queue to the outbox, up to the first request that is still pending.
   */
  #emitSettled(connection: Connection): void {
    const nowMs = this.#options.monotonicMs();
    for (;;) {
      const context = connection.shiftSettled();
      if (context === null) return;
      this.#counters.api(context.apiKey).answered(nowMs - context.receivedMs);
      if (context.parts !== null) {
        if (connection.outbox === null) connection.outbox = context.parts;
        else for (const part of context.parts) connection.outbox.push(part);
        context.parts = null;
      }
      if (context.throttleMs > 0) this.#mute(connection, nowMs + context.throttleMs);
      if (context.outcome === 'close') {
        this.#flush(connection);
        this.#close(connection, 'drain');
        return;
      }
    }
  }

  /** See `AnswerSink`. */
  frameReleased(context: RequestContext): void {
    this.#recycle(context);
    if (this.#turnDepth === 0 && this.#dirty.length > 0) this.#endTurn();
  }

  /** See `AnswerSink`. */
  laterMayPass(context: RequestContext): void {
    if (!context.cancelled) this.#resume(context.connection as Connection);
  }

  /** The frame of a settled request counts no more, and its memory takes others. */
  #recycle(context: RequestContext): void {
    const frame = this.#giveBack(context);
    if (frame !== null) this.#network.recycle(frame);
  }

  #giveBack(context: RequestContext): Buffer | null {
    const { frame } = context;
    if (frame === null) return null;
    this.#pendingBytes -= frame.length;
    context.frame = null;
    this.#feedStarved();
    return frame;
  }

  /**
   * Bytes were given back: those who had to wait for that go on, the ones without a frame of their own only
   * once waiting frames are few.
   */
  #feedStarved(): void {
    const bound = this.#options.maxRetainedBytes / 2;
    if (this.#starved.size === 0 || this.#pendingBytes > bound) return;
    for (const connection of this.#starved) {
      if (connection.waiting === null && this.#waitingBytes > bound) continue;
      this.#starved.delete(connection);
      this.#markDirty(connection);
    }
  }

  /** Something of the connection may go on: at the end of this turn, or now. */
  #resume(connection: Connection): void {
    this.#markDirty(connection);
    if (this.#turnDepth === 0) this.#endTurn();
  }

  #markDirty(connection: Connection): void {
    if (connection.dirty) return;
    connection.dirty = true;
    this.#dirty.push(connection);
  }

  /**
   * Sends what was answered, takes up what may be taken up now, and sets credits, until nothing is left to
   * do.
   */
  #endTurn(): void {
    this.#turnDepth++;
    try {
      for (const callback of this.#turnEnds) callback();
      for (let connection = this.#dirty.pop(); connection !== undefined; connection = this.#dirty.pop()) {
        this.#flush(connection);
        this.#pump(connection);
        connection.dirty = false;
        if (connection.outbox !== null) this.#flush(connection);
        this.#renewCredits(connection);
        if (this.#draining && connection.pendingCount === 0) this.#close(connection, 'drain');
        if (this.#dirty.length === 0) for (const callback of this.#turnEnds) callback();
      }
    } finally {
      this.#turnDepth--;
    }
  }

  #flush(connection: Connection): void {
    const parts = connection.outbox;
    if (parts === null) return;
    connection.outbox = null;
    if (connection.closing) {
      releaseParts(parts);
      return;
    }
    if (connection.isReplica && !connection.isFavoured) {
      connection.isFavoured = true;
      this.#network.favour?.(connection.id);
    }
    // Before the answer leaves: the next request may be a large one.
    if (connection.awaitsLogin && connection.isIdentified) this.#loggedIn(connection);
    for (const part of parts) this.#counters.bytesSent += isBytes(part) ? part.length : part.lengthBytes;
    const unsentBytes = this.#network.send(connection.id, parts);
    if (unsentBytes > MAX_UNSENT_BYTES) connection.backedUp = true;
  }

  #loggedIn(connection: Connection): void {
    const { limitsAfterLogin } = this.#options;
    connection.awaitsLogin = false;
    if (limitsAfterLogin !== undefined)
      this.#network.setLimits?.(connection.id, limitsAfterLogin(connection.listener));
  }

  #renewCredits(connection: Connection): void {
    if (connection.closing) return;
    const { maxRetainedBytes } = this.#options;
    const mostBytes = Math.max(this.#pendingBytes, this.#waitingBytes);
    const starved = connection.sendsLarge && mostBytes > maxRetainedBytes;
    if (starved) this.#starved.add(connection);
    const blocked =
      starved ||
      connection.held ||
      connection.serial ||
      connection.waiting !== null ||
      connection.pendingCount >= MAX_OVERLAPPING ||
      this.#draining;
    if (blocked) {
      if (connection.credits > 0) this.#setCredits(connection, 0);
    } else if (connection.credits < CREDITS / 2) {
      this.#setCredits(connection, creditsOf(connection));
    }
  }

  #setCredits(connection: Connection, credits: number): void {
    if (connection.credits === credits) return;
    connection.credits = credits;
    this.#network.setCredits(connection.id, credits);
  }

  #mute(connection: Connection, untilMs: number): void {
    const timer = new CallbackTimer(() => {
      connection.muteTimer = null;
      this.#resume(connection);
    });
    if (connection.muteTimer !== null) this.#options.wheel.cancel(connection.muteTimer);
    connection.muteTimer = timer;
    this.#options.wheel.schedule(timer, untilMs);
  }

  #sent(id: ConnectionId): void {
    const connection = this.#byId.get(id);
    if (connection === undefined || !connection.backedUp) return;
    connection.backedUp = false;
    this.#resume(connection);
  }

  #malformed(connection: Connection, reason: string): void {
    this.#counters.malformedFrames++;
    logMalformed(this.#options.peerLogger, connection, reason);
    this.#flush(connection);
    this.#close(connection, 'drain');
  }

  #handlerFailed(connection: Connection, context: RequestContext | null, error: unknown): void {
    this.#counters.handlerFailures++;
    // What a failed handler had begun may still be using the bytes.
    if (context !== null) this.#giveBack(context);
    logHandlerFailure(this.#options.logger, connection, context, error);
    this.#flush(connection);
    this.#close(connection, 'drain');
  }

  #closed(id: ConnectionId, reason: CloseReason, detail: string): void {
    const connection = this.#byId.get(id);
    if (connection === undefined) return;
    this.#counters.connectionClosed(reason);
    if (reason === 'frame-size' || reason === 'frame-timeout' || reason === 'range')
      logClosed(this.#options.peerLogger, connection, { reason, detail });
    this.#abandon(connection);
    this.#byId.delete(id);
    this.#admission.left(connection);
    this.#reportDrained();
  }

  #close(connection: Connection, how: 'drain' | 'now'): void {
    if (connection.closing) return;
    this.#abandon(connection);
    this.#network.close(connection.id, how);
  }

  /** Drops everything that waits for or on behalf of a connection that is ending. */
  #abandon(connection: Connection): void {
    if (connection.closing) return;
    connection.closing = true;
    connection.onEnded?.();
    this.#starved.delete(connection);
    if (connection.muteTimer !== null) this.#options.wheel.cancel(connection.muteTimer);
    connection.muteTimer = null;
    for (const buffer of connection.waiting ?? []) this.#countWaiting(-buffer.length);
    connection.waiting = null;
    releaseParts(connection.outbox);
    connection.outbox = null;
    connection.cancelRequests();
  }

  #reportDrained(): void {
    if (this.#drained === null || this.#byId.size > 0) return;
    const done = this.#drained;
    this.#drained = null;
    this.#idle.drained();
    done();
  }
}

/** A client that has not logged in is answered before more of it is received. */
function creditsOf({ awaitsLogin }: Connection): number {
  return awaitsLogin ? 1 : CREDITS;
}
