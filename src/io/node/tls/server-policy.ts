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

export const DEFAULT_HANDSHAKE_LIMITS: HandshakeLimits = { timeoutMs: 10_000, maxCount: 1000 };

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

export function describeEviction({ maxCount }: HandshakeLimits): string {
  return `more than ${maxCount} handshakes were pending, so the oldest was dropped`;
}
