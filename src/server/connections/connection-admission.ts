import type { Logger } from '../../base/logger.ts';
import { CallbackTimer, type TimerWheel } from '../../base/timer-wheel.ts';
import type { Handshake, Network, NetworkHandler } from '../../io/network.ts';
import type { ConnectionQuotas } from './connection-quotas.ts';
import type { Connection } from './connection.ts';

/** Maximum throttled connections held open until their delay expires. Any more are closed immediately. */
const MAX_DELAYED_CLOSES = 1000;

export interface ConnectionAdmissionOptions {
  readonly quotas: ConnectionQuotas;
  readonly timerWheel: TimerWheel;
  readonly monotonicMs: () => number;
  /**
   * Pauses or resumes accepting on a listener. While paused, new connections wait in the kernel's backlog.
   */
  readonly setAccepting: (listener: string, accepting: boolean) => void;
  /** Called when a connection may be served. */
  readonly admit: (connection: Connection) => void;
  /** Closes a connection that exceeds the per-IP limit. */
  readonly reject: (candidate: Connection) => void;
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
  /** Whether the handshake is included in the connection counts of the quotas. */
  counted: boolean;
}

type Candidate = Connection | PendingHandshake;

/**
 * A listener's accepted connections that are waiting for admission. The queue stays short because the
 * listener stops accepting while it is non-empty.
 */
interface AdmissionQueue {
  readonly waiting: Candidate[];
  readonly timer: CallbackTimer;
  /** When the connection rate quota lets the head of the queue proceed, or null if not yet computed. */
  readyMs: number | null;
  accepting: boolean;
}

/** Admits new connections in order, subject to the connection quotas. */
export class ConnectionAdmission {
  readonly #options: ConnectionAdmissionOptions;
  readonly #queues = new Map<string, AdmissionQueue>();
  /** Connections over their IP's rate quota. Closing them only after a delay makes the client back off. */
  readonly #delayedCloses = new Map<Candidate, CallbackTimer>();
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
        if (pending !== undefined) this.onClosed(pending);
      },
    };
  }

  /**
   * Called when a connection opens. It is admitted or rejected, immediately or after waiting in the queue.
   * @param handshake the already admitted TLS handshake whose slot the connection takes over.
   */
  onOpened(connection: Connection, handshake?: Handshake): void {
    if (handshake === undefined || !this.#handshakes.delete(handshake)) return this.#enqueue(connection);
    connection.counted = true;
    return this.#options.admit(connection);
  }

  #enqueue(candidate: Candidate): void {
    const queue = this.#queueFor(candidate.listener);
    queue.waiting.push(candidate);
    // A longer queue is already waiting for its timer or for a free slot.
    if (queue.waiting.length === 1) this.#processQueue(candidate.listener, queue);
  }

  /** Called when a connection closes, whether or not it was admitted. */
  onClosed(candidate: Candidate): void {
    const delayed = this.#delayedCloses.get(candidate);
    if (delayed !== undefined) this.#options.timerWheel.cancel(delayed);
    this.#delayedCloses.delete(candidate);
    const queue = this.#queueFor(candidate.listener);
    const index = queue.waiting.indexOf(candidate);
    if (index > 0) queue.waiting.splice(index, 1);
    // The delay was computed for this connection, so the next one needs its own.
    if (index === 0) {
      queue.waiting.shift();
      queue.readyMs = null;
    }
    if (candidate.counted) this.#options.quotas.remove(candidate.listener, candidate.peerHost);
    this.retry();
  }

  /** Retries the waiting connections after the limits changed or a slot became free. */
  retry(): void {
    for (const [listener, queue] of this.#queues)
      if (queue.waiting.length > 0) this.#processQueue(listener, queue);
  }

  /** Drops the waiting connections and cancels their timers. */
  close(): void {
    for (const { timer, waiting } of this.#queues.values()) {
      this.#options.timerWheel.cancel(timer);
      waiting.length = 0;
    }
    for (const timer of this.#delayedCloses.values()) this.#options.timerWheel.cancel(timer);
    this.#delayedCloses.clear();
  }

  #queueFor(listener: string): AdmissionQueue {
    let queue = this.#queues.get(listener);
    if (queue === undefined) {
      const created: AdmissionQueue = {
        waiting: [],
        timer: new CallbackTimer(() => this.#processQueue(listener, created)),
        readyMs: null,
        accepting: true,
      };
      this.#queues.set(listener, (queue = created));
    }
    return queue;
  }

  #processQueue(listener: string, queue: AdmissionQueue): void {
    const { quotas, monotonicMs, timerWheel } = this.#options;
    for (let first = queue.waiting[0]; first !== undefined; first = queue.waiting[0]) {
      const nowMs = monotonicMs();
      queue.readyMs ??= nowMs + quotas.recordConnection(listener, nowMs);
      if (queue.readyMs > nowMs || !quotas.hasCapacity(listener)) {
        this.#setAccepting(listener, queue, false);
        if (queue.readyMs > nowMs && !queue.timer.scheduled) timerWheel.schedule(queue.timer, queue.readyMs);
        return;
      }
      queue.readyMs = null;
      queue.waiting.shift();
      const throttleMs = quotas.recordForAddress(listener, first.peerHost, nowMs);
      if (throttleMs > 0) {
        this.#closeAfter(throttleMs, first);
        continue;
      }
      // `add` counts the connection even if it is over the limit, so `onClosed` must remove it.
      first.counted = true;
      if (!quotas.add(listener, first.peerHost)) this.#reject(first);
      else if ('handshake' in first) first.handshake.start();
      else this.#options.admit(first);
    }
    this.#setAccepting(listener, queue, true);
  }

  #reject(candidate: Candidate): void {
    const { listener, peerHost } = candidate;
    this.#options.peerLogger.info(
      'Rejected connection: too many connections from this address (max.connections.per.ip)',
      {
        event: 'connection.limit_exceeded',
        address: peerHost,
        allowed: this.#options.quotas.maxConnectionsFor(peerHost),
        listener,
      },
    );
    if ('handshake' in candidate) candidate.handshake.abort();
    else this.#options.reject(candidate);
  }

  #closeAfter(delayMs: number, candidate: Candidate): void {
    const { network, peerLogger, timerWheel, monotonicMs } = this.#options;
    const { listener, peerHost } = candidate;
    const close = (): void =>
      'handshake' in candidate ? candidate.handshake.abort() : network.close(candidate.id, 'now');
    peerLogger.info('Rejected connection: this address exceeded its connection_creation_rate quota', {
      event: 'connection.rate_exceeded',
      address: peerHost,
      listener,
    });
    if (this.#delayedCloses.size >= MAX_DELAYED_CLOSES) {
      close();
      return;
    }
    const timer = new CallbackTimer(close);
    this.#delayedCloses.set(candidate, timer);
    timerWheel.schedule(timer, monotonicMs() + delayMs);
  }

  #setAccepting(listener: string, queue: AdmissionQueue, accepting: boolean): void {
    if (queue.accepting === accepting) return;
    queue.accepting = accepting;
    this.#options.setAccepting(listener, accepting);
  }
}

/**
 * Selects the least recently active connections to close so that the broker gets back within
 * `max.connections`. Connections that are already closing count as closed, and those on the protected
 * inter-broker listener are never selected.
 */
export function selectExcessConnections(
  quotas: ConnectionQuotas,
  connections: Iterable<Connection>,
): Connection[] {
  const counted = [...connections].filter((connection) => connection.counted);
  const open = counted.filter(({ closing, listener }) => !closing && !quotas.isProtected(listener));
  const closingCount = counted.filter(({ closing }) => closing).length;
  open.sort((a, b) => a.lastActiveMs - b.lastActiveMs);
  return open.slice(0, Math.max(0, quotas.excess - closingCount));
}
