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

/** How long after connecting a peer that has sent nothing may keep others waiting. */
const MAX_SILENCE_MS = 2000;
const SILENCE_CHECK_INTERVAL_MS = 100;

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
  /** Whether the peer has sent nothing so far. */
  isSilent(): boolean;
  /** Reports the problem and closes the connection. */
  drop(problem: string): void;
}

interface QueueEntry {
  readonly handshake: QueuedHandshake;
  readonly arrivalMs: number;
}

/**
 * Starts handshakes in the order of arrival, a limited number at a time. Evicting old ones instead would let
 * a crowd of retrying clients displace each other before any of them finishes. Only silent peers are evicted.
 */
export class HandshakeQueue<Connection> {
  readonly #maxCount: number;
  readonly #running = new Map<Connection, QueueEntry>();
  readonly #waiting = new Map<Connection, QueueEntry>();
  #silenceCheck: NodeJS.Timeout | null = null;

  constructor({ maxCount }: HandshakeLimits) {
    this.#maxCount = maxCount;
  }

  add(connection: Connection, handshake: QueuedHandshake): void {
    this.#waiting.set(connection, { handshake, arrivalMs: monotonicMs() });
    this.#startNext();
    this.#scheduleSilenceCheck();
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

  #scheduleSilenceCheck(): void {
    if (this.#waiting.size > 0 && this.#silenceCheck === null)
      this.#silenceCheck = setTimeout(() => this.#dropSilent(), SILENCE_CHECK_INTERVAL_MS).unref();
  }

  #dropSilent(): void {
    this.#silenceCheck = null;
    const cutoffMs = monotonicMs() - MAX_SILENCE_MS;
    for (const [connection, { handshake, arrivalMs }] of this.#running) {
      if (this.#waiting.size === 0 || arrivalMs > cutoffMs) break;
      if (!handshake.isSilent()) continue;
      handshake.drop('the client sent nothing while other handshakes were waiting');
      this.remove(connection);
    }
    this.#scheduleSilenceCheck();
  }
}
