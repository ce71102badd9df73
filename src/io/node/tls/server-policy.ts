/** The rules that a TLS listener follows, whether the addon or Node's TLS stack performs its handshakes. */
import { BrokerError } from '../../../base/broker-error.ts';
import type { TlsServer, TlsServerSettings } from '../../tls.ts';
import { ReloadingContext } from './reloading-context.ts';

/** Limits on the pending handshakes of a listener. */
export interface HandshakeLimits {
  /** Time that a peer has to complete the handshake. */
  readonly timeoutMs: number;
  /** Maximum concurrent handshakes; each uses about 60 KB. */
  readonly maxCount: number;
}

export const DEFAULT_HANDSHAKE_LIMITS: HandshakeLimits = { timeoutMs: 10_000, maxCount: 500 };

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

/**
 * Starts handshakes in the order of arrival, a limited number at a time. Evicting old ones instead would let
 * a crowd of retrying clients displace each other before any of them finishes.
 */
export class HandshakeQueue<Connection> {
  readonly #maxCount: number;
  readonly #running = new Set<Connection>();
  readonly #waiting = new Map<Connection, () => void>();

  constructor({ maxCount }: HandshakeLimits) {
    this.#maxCount = maxCount;
  }

  add(connection: Connection, start: () => void): void {
    this.#waiting.set(connection, start);
    this.#startNext();
  }

  /** Call when a handshake has succeeded or its connection has closed. */
  remove(connection: Connection): void {
    this.#waiting.delete(connection);
    if (this.#running.delete(connection)) this.#startNext();
  }

  /** Empties the queue and returns its connections. */
  takeAll(): Connection[] {
    const all = [...this.#running, ...this.#waiting.keys()];
    this.#running.clear();
    this.#waiting.clear();
    return all;
  }

  #startNext(): void {
    const [next] = this.#waiting;
    if (next === undefined || this.#running.size >= this.#maxCount) return;
    const [connection, start] = next;
    this.#waiting.delete(connection);
    this.#running.add(connection);
    start();
  }
}
