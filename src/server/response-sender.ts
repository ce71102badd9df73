import { CallbackTimer } from '../base/timer-wheel.ts';
import type { ConnectionLimits, Network } from '../io/network.ts';
import { isBytes } from '../io/send-queue.ts';
import { type Connection, releaseParts } from './connections/connection.ts';
import type { Counters } from './counters.ts';
import { ResponseMemory, type ResponseMemoryOptions } from './response-memory.ts';
import type { TrafficAccounting } from './traffic/traffic-accounting.ts';

/** Above this many unsent bytes, a connection starts no new request until all of them have been sent. */
const MAX_UNSENT_BYTES = 1 << 20;

export interface ResponseSenderOptions extends ResponseMemoryOptions {
  readonly counters: Counters;
  readonly traffic?: TrafficAccounting | undefined;
  /** Returns the limits that apply to a listener's connections after SASL authentication. */
  readonly authenticatedLimits?: (listener: string) => ConnectionLimits;
  /** Called when the connection's throttle time has elapsed or its backlog has been sent. */
  readonly onUnblocked: (connection: Connection) => void;
}

/** Sends responses in request order, and pauses a connection while it is throttled or under backpressure. */
export class ResponseSender {
  readonly memory: ResponseMemory;
  readonly #options: ResponseSenderOptions;
  readonly #network: Network;
  readonly #counters: Counters;
  readonly #traffic: TrafficAccounting | undefined;

  constructor(options: ResponseSenderOptions) {
    this.#options = options;
    this.memory = new ResponseMemory(options);
    this.#network = options.network;
    this.#counters = options.counters;
    this.#traffic = options.traffic;
  }

  /**
   * Moves responses to the outbox, stopping at the first request that is still pending.
   * @returns false if a completed request requires the connection to be closed.
   */
  collect(connection: Connection): boolean {
    const nowMs = this.#options.monotonicMs();
    for (;;) {
      const context = connection.shiftCompleted();
      if (context === null) return true;
      const counters = this.#counters.api(context.apiKey);
      counters.recordResponse(nowMs - context.receivedMs);
      let responseBytes = 0;
      if (context.parts !== null) {
        for (const part of context.parts) responseBytes += isBytes(part) ? part.length : part.lengthBytes;
        if (connection.outbox === null) connection.outbox = context.parts;
        else for (const part of context.parts) connection.outbox.push(part);
        context.parts = null;
      }
      this.#counters.bytesSent += responseBytes;
      this.#traffic?.recordRequest(context, responseBytes, nowMs);
      if (context.throttleMs > 0) {
        counters.recordThrottle(context.throttleMs);
        this.#mute(connection, nowMs + context.throttleMs);
      }
      if (context.outcome === 'close') return false;
    }
  }

  /** Passes the outbox to the network. */
  flush(connection: Connection): void {
    const parts = connection.outbox;
    if (parts === null) return;
    connection.outbox = null;
    if (connection.closing) {
      releaseParts(parts);
      return;
    }
    if (connection.isReplica && !connection.isPrioritized) {
      connection.isPrioritized = true;
      this.#network.prioritize?.(connection.id);
    }
    // Raise the limits before the response is sent: the client's next request may be large.
    if (connection.awaitsAuthentication && connection.isAuthenticated)
      this.#liftAuthenticationLimits(connection);
    const unsentBytes = this.#network.send(connection.id, parts);
    if (unsentBytes > MAX_UNSENT_BYTES) connection.isBackpressured = true;
    if (unsentBytes > 0) this.memory.retain(connection, parts, unsentBytes);
  }

  /** Called when the network has sent all queued bytes of the connection. */
  onSent(connection: Connection): void {
    this.memory.onSent(connection);
    if (!connection.isBackpressured) return;
    connection.isBackpressured = false;
    this.#options.onUnblocked(connection);
  }

  /** Drops the outbox and the throttle timer of a closing connection. */
  discard(connection: Connection): void {
    if (connection.muteTimer !== null) this.#options.timerWheel.cancel(connection.muteTimer);
    connection.muteTimer = null;
    releaseParts(connection.outbox);
    connection.outbox = null;
  }

  #liftAuthenticationLimits(connection: Connection): void {
    const { authenticatedLimits } = this.#options;
    connection.awaitsAuthentication = false;
    if (authenticatedLimits !== undefined)
      this.#network.setLimits?.(connection.id, authenticatedLimits(connection.listener));
  }

  #mute(connection: Connection, untilMs: number): void {
    const timer = new CallbackTimer(() => {
      connection.muteTimer = null;
      this.#options.onUnblocked(connection);
    });
    if (connection.muteTimer !== null) this.#options.timerWheel.cancel(connection.muteTimer);
    connection.muteTimer = timer;
    this.#options.timerWheel.schedule(timer, untilMs);
  }
}
