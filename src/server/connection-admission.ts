import type { Logger } from '../base/logger.ts';
import { CallbackTimer, type TimerWheel } from '../base/timer-wheel.ts';
import type { Handshake, Network, NetworkHandler } from '../io/network.ts';
import type { ConnectionQuotas } from './connection-quotas.ts';
import type { Connection } from './connection.ts';

/** Refused connections that are kept open for their delay; more are closed at once. */
const MAX_DELAYED = 1000;

/** What `ConnectionAdmission` is made of. */
export interface ConnectionAdmissionOptions {
  readonly quotas: ConnectionQuotas;
  readonly wheel: TimerWheel;
  readonly monotonicMs: () => number;
  /** Has a listener leave further connections to the system, or accept again. */
  readonly setAccepting: (listener: string, accepting: boolean) => void;
  /** The connection may be served. */
  readonly admit: (connection: Connection) => void;
  /** Closes a connection whose address has too many. */
  readonly refuse: (connection: Connection) => void;
  /** Ends connections that come too often from an address. */
  readonly network: Pick<Network, 'close'>;
  /** For what peers do wrong. */
  readonly peerLogger: Logger;
}

/**
 * A TLS connection before the end of its handshake. Quotas apply from accept, since handshakes are expensive.
 */
interface PendingHandshake {
  readonly handshake: Handshake;
  readonly listener: string;
  readonly peerHost: string;
  counted: boolean;
}

type Applicant = Connection | PendingHandshake;

/**
 * The connections of one listener that have been accepted and may not be served yet; few, since it stops
 * accepting.
 */
interface Line {
  readonly waiting: Applicant[];
  readonly timer: CallbackTimer;
  /**
   * When the first may go on as far as the rate of new connections is concerned; null before that was
   * asked.
   */
  readyMs: number | null;
  accepting: boolean;
}

/** Lets new connections in one after the other, as far as the quotas allow. */
export class ConnectionAdmission {
  readonly #options: ConnectionAdmissionOptions;
  readonly #lines = new Map<string, Line>();
  /** Connections that came too often, to be closed by their timer: so their clients wait. */
  readonly #delayed = new Map<Applicant, CallbackTimer>();
  readonly #handshakes = new Map<Handshake, PendingHandshake>();

  constructor(options: ConnectionAdmissionOptions) {
    this.#options = options;
  }

  /** The part of a listener's handler that admits TLS handshakes. */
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
   * A connection is open: it is admitted or refused, at once or later.
   * @param handshake the admitted handshake whose slot it takes over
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

  /** A connection has ended, whether it had been admitted or not. */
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

  /** The bounds have changed, or there is a place again. */
  retry(): void {
    for (const [listener, line] of this.#lines) if (line.waiting.length > 0) this.#proceed(listener, line);
  }

  /** Forgets those that wait. */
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

/** The connections that must close because the broker has too many: those that were idle for longest. */
export function excessOf(quotas: ConnectionQuotas, connections: Iterable<Connection>): Connection[] {
  const counted = [...connections].filter((connection) => connection.counted);
  const open = counted.filter(({ closing, listener }) => !closing && !quotas.isProtected(listener));
  const closingCount = counted.filter(({ closing }) => closing).length;
  open.sort((a, b) => a.lastActiveMs - b.lastActiveMs);
  return open.slice(0, Math.max(0, quotas.excess - closingCount));
}
