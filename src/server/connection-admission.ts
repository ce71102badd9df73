import type { Logger } from '../base/logger.ts';
import { CallbackTimer, type TimerWheel } from '../base/timer-wheel.ts';
import type { Handshake, Network, NetworkHandler } from '../io/network.ts';
import type { ConnectionQuotas } from './connection-quotas.ts';
import type { Connection } from './connection.ts';

/** Maximum throttled connections held open until their delay expires. Any more are closed immediately. */
const MAX_DELAYED = 1000;

export interface ConnectionAdmissionOptions {
  readonly quotas: ConnectionQuotas;
  readonly wheel: TimerWheel;
  readonly monotonicMs: () => number;
  /**
   * Pauses or resumes accepting on a listener. While paused, new connections wait in the kernel's backlog.
   */
  readonly setAccepting: (listener: string, accepting: boolean) => void;
  /** Called when a connection may be served. */
  readonly admit: (connection: Connection) => void;
  /** Closes a connection that exceeds the per-IP limit. */
  readonly refuse: (connection: Connection) => void;
  /** Used to close connections that exceed the per-IP rate quota. */
  readonly network: Pick<Network, 'close'>;
  /** Rate-limited logger for errors caused by peers. */
  readonly peerLogger: Logger;
}

/**
 * A TLS connection whose handshake has not completed. Quotas apply from accept, since handshakes are
 * expensive.
 */
interface PendingHandshake {
  readonly handshake: Handshake;
  readonly listener: string;
  readonly peerHost: string;
  counted: boolean;
}

type Applicant = Connection | PendingHandshake;

/**
 * A listener's accepted connections that are waiting for admission. The queue stays short because the
 * listener stops accepting while it is non-empty.
 */
interface Line {
  readonly waiting: Applicant[];
  readonly timer: CallbackTimer;
  /** When the connection rate quota lets the head of the queue proceed, or null if not yet computed. */
  readyMs: number | null;
  accepting: boolean;
}

/** Admits new connections in order, subject to the connection quotas. */
export class ConnectionAdmission {
  readonly #options: ConnectionAdmissionOptions;
  readonly #lines = new Map<string, Line>();
  /** Connections over their IP's rate quota. Closing them only after a delay makes the client back off. */
  readonly #delayed = new Map<Applicant, CallbackTimer>();
  readonly #handshakes = new Map<Handshake, PendingHandshake>();

  constructor(options: ConnectionAdmissionOptions) {
    this.#options = options;
  }

  /** Returns the listener callbacks that admit TLS handshakes. */
  handshakeHandler(listener: string): Pick<NetworkHandler, 'onHandshake' | 'onHandshakeClosed'> {
    return {
      onHandshake: (handshake) => {
        const pending = { handshake, listener, peerHost: handshake.host, counted: false };
        this.#handshakes.set(handshake, pending);
        this.#enqueue(pending);
      },
      onHandshakeClosed: (handshake) => {
        const pending = this.#handshakes.get(handshake);
        this.#handshakes.delete(handshake);
        if (pending !== undefined) this.left(pending);
      },
    };
  }

  /**
   * Called when a connection opens. It is admitted or rejected, immediately or after waiting in the queue.
   * @param handshake the already admitted TLS handshake whose slot the connection takes over.
   */
  arrived(connection: Connection, handshake?: Handshake): void {
    if (handshake === undefined || !this.#handshakes.delete(handshake)) return this.#enqueue(connection);
    connection.counted = true;
    return this.#options.admit(connection);
  }

  #enqueue(connection: Applicant): void {
    const line = this.#lineOf(connection.listener);
    line.waiting.push(connection);
    if (line.waiting.length === 1) this.#proceed(connection.listener, line);
  }

  /** Called when a connection closes, whether or not it was admitted. */
  left(connection: Applicant): void {
    const delayed = this.#delayed.get(connection);
    if (delayed !== undefined) this.#options.wheel.cancel(delayed);
    this.#delayed.delete(connection);
    const line = this.#lineOf(connection.listener);
    const place = line.waiting.indexOf(connection);
    if (place > 0) line.waiting.splice(place, 1);
    if (place === 0) {
      line.waiting.shift();
      line.readyMs = null;
    }
    if (connection.counted) this.#options.quotas.remove(connection.listener, connection.peerHost);
    this.retry();
  }

  /** Retries the waiting connections after the limits changed or a slot became free. */
  retry(): void {
    for (const [listener, line] of this.#lines) if (line.waiting.length > 0) this.#proceed(listener, line);
  }

  /** Drops the waiting connections and cancels their timers. */
  close(): void {
    for (const { timer, waiting } of this.#lines.values()) {
      this.#options.wheel.cancel(timer);
      waiting.length = 0;
    }
    for (const timer of this.#delayed.values()) this.#options.wheel.cancel(timer);
    this.#delayed.clear();
  }

  #lineOf(listener: string): Line {
    let line = this.#lines.get(listener);
    if (line === undefined) {
      const made: Line = {
        waiting: [],
        timer: new CallbackTimer(() => this.#proceed(listener, made)),
        readyMs: null,
        accepting: true,
      };
      this.#lines.set(listener, (line = made));
    }
    return line;
  }

  #proceed(listener: string, line: Line): void {
    const { quotas, monotonicMs, wheel } = this.#options;
    for (let first = line.waiting[0]; first !== undefined; first = line.waiting[0]) {
      const nowMs = monotonicMs();
      line.readyMs ??= nowMs + quotas.delayMs(listener, nowMs);
      if (line.readyMs > nowMs || !quotas.hasPlace(listener)) {
        this.#setAccepting(listener, line, false);
        if (line.readyMs > nowMs && !line.timer.scheduled) wheel.schedule(line.timer, line.readyMs);
        return;
      }
      line.readyMs = null;
      line.waiting.shift();
      const refusedMs = quotas.refusedMs(listener, first.peerHost, nowMs);
      if (refusedMs > 0) {
        this.#closeIn(refusedMs, first);
        continue;
      }
      first.counted = true;
      if (!quotas.add(listener, first.peerHost)) this.#refuse(first);
      else if ('handshake' in first) first.handshake.start();
      else this.#options.admit(first);
    }
    this.#setAccepting(listener, line, true);
  }

  #refuse(connection: Applicant): void {
    const { listener, peerHost } = connection;
    this.#options.peerLogger.info(
      'Rejected connection: too many connections from this address (max.connections.per.ip)',
      {
        event: 'connection.limit_exceeded',
        address: peerHost,
        allowed: this.#options.quotas.maxOf(peerHost),
        listener,
      },
    );
    if ('handshake' in connection) connection.handshake.abort();
    else this.#options.refuse(connection);
  }

  #closeIn(delayMs: number, connection: Applicant): void {
    const { network, peerLogger, wheel, monotonicMs } = this.#options;
    const { listener, peerHost } = connection;
    const close = (): void =>
      'handshake' in connection ? connection.handshake.abort() : network.close(connection.id, 'now');
    peerLogger.info('Rejected connection: this address exceeded its connection_creation_rate quota', {
      event: 'connection.rate_exceeded',
      address: peerHost,
      listener,
    });
    if (this.#delayed.size >= MAX_DELAYED) {
      close();
      return;
    }
    const timer = new CallbackTimer(close);
    this.#delayed.set(connection, timer);
    wheel.schedule(timer, monotonicMs() + delayMs);
  }

  #setAccepting(listener: string, line: Line, accepting: boolean): void {
    if (line.accepting === accepting) return;
    line.accepting = accepting;
    this.#options.setAccepting(listener, accepting);
  }
}

/**
 * Selects the least recently active connections to close so that the broker gets back within
 * `max.connections`.
 */
export function excessOf(quotas: ConnectionQuotas, connections: Iterable<Connection>): Connection[] {
  const counted = [...connections].filter((connection) => connection.counted);
  const open = counted.filter(({ closing, listener }) => !closing && !quotas.isProtected(listener));
  const closingCount = counted.filter(({ closing }) => closing).length;
  open.sort((a, b) => a.lastActiveMs - b.lastActiveMs);
  return open.slice(0, Math.max(0, quotas.excess - closingCount));
}
