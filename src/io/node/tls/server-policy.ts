/** The rules that a TLS listener follows, whether the addon or Node's TLS stack performs its handshakes. */
import { BrokerError } from '../../../base/broker-error.ts';
import type { TlsServer, TlsServerSettings } from '../../tls.ts';
import { monotonicMs } from '../monotonic.ts';
import { ReloadingContext } from './reloading-context.ts';

/** Limits on the pending handshakes of a listener. */
export interface HandshakeLimits {
  /** Time that a peer has to complete the handshake. */
  readonly timeoutMs: number;
  /** Maximum concurrent handshakes; each uses about 60 KB. */
  readonly maxCount: number;
}

export const DEFAULT_HANDSHAKE_LIMITS: HandshakeLimits = { timeoutMs: 10_000, maxCount: 500 };

/** How long after connecting a peer without a complete ClientHello may keep others waiting. */
const MAX_HELLO_DELAY_MS = 2000;
const HELLO_CHECK_INTERVAL_MS = 100;

/** @throws BrokerError `TLS_INVALID` if the keys or certificates are unusable */
export function loadServerContext(tls: TlsServer): ReloadingContext<TlsServerSettings> {
  const context = new ReloadingContext(tls);
  if (context.current.identity !== null) return context;
  const text =
    "ssl.keystore.location is not set; set it to the file that contains this node's key and certificate";
  throw new BrokerError('TLS_INVALID', text);
}

export function reportFailedHandshake(tls: TlsServer, address: string, problem: string): void {
  tls.report('info', 'TLS handshake failed', { event: 'tls.handshake_failed', address, problem });
}

interface QueuedHandshake {
  start(): void;
  /** Whether the server has yet to respond to a ClientHello. */
  awaitsHello(): boolean;
  /** Reports the problem and closes the connection. */
  drop(problem: string): void;
}

interface QueueEntry {
  readonly handshake: QueuedHandshake;
  readonly arrivalMs: number;
  /** Whether an earlier check found it running, so that it has had time to read its input. */
  wasChecked: boolean;
}

/**
 * Starts handshakes in the order of arrival, a limited number at a time. Evicting old ones instead would let
 * a crowd of retrying clients displace each other before any of them finishes. Only peers that are late with
 * their ClientHello are evicted.
 */
export class HandshakeQueue<Connection> {
  readonly #maxCount: number;
  readonly #running = new Map<Connection, QueueEntry>();
  readonly #waiting = new Map<Connection, QueueEntry>();
  #helloCheck: NodeJS.Timeout | null = null;

  constructor({ maxCount }: HandshakeLimits) {
    this.#maxCount = maxCount;
  }

  add(connection: Connection, handshake: QueuedHandshake): void {
    this.#waiting.set(connection, { handshake, arrivalMs: monotonicMs(), wasChecked: false });
    this.#startNext();
    this.#scheduleHelloCheck();
  }

  /** Call when a handshake has succeeded or its connection has closed. */
  remove(connection: Connection): void {
    this.#waiting.delete(connection);
    if (this.#running.delete(connection)) this.#startNext();
  }

  /** Empties the queue and returns its connections. */
  takeAll(): Connection[] {
    const all = [...this.#running.keys(), ...this.#waiting.keys()];
    this.#running.clear();
    this.#waiting.clear();
    return all;
  }

  #startNext(): void {
    const [next] = this.#waiting;
    if (next === undefined || this.#running.size >= this.#maxCount) return;
    const [connection, entry] = next;
    this.#waiting.delete(connection);
    this.#running.set(connection, entry);
    entry.handshake.start();
  }

  #scheduleHelloCheck(): void {
    if (this.#waiting.size > 0 && this.#helloCheck === null)
      this.#helloCheck = setTimeout(() => this.#dropStalled(), HELLO_CHECK_INTERVAL_MS).unref();
  }

  #dropStalled(): void {
    this.#helloCheck = null;
    const cutoffMs = monotonicMs() - MAX_HELLO_DELAY_MS;
    for (const [connection, entry] of this.#running) {
      const { handshake, arrivalMs, wasChecked } = entry;
      if (this.#waiting.size === 0 || arrivalMs > cutoffMs) break;
      entry.wasChecked = true;
      if (!wasChecked || !handshake.awaitsHello()) continue;
      handshake.drop('the client sent no ClientHello while other handshakes were waiting');
      this.remove(connection);
    }
    this.#scheduleHelloCheck();
  }
}
