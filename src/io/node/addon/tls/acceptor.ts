import type { CloseReason, ConnectionId, Handshake, Peer } from '../../../network.ts';
import type { TlsServer, TlsServerSettings } from '../../../tls.ts';
import { subjectOf } from '../../tls/distinguished-name.ts';
import { describeHandshakeError } from '../../tls/handshake-errors.ts';
import type { ReloadingContext } from '../../tls/reloading-context.ts';
import {
  type HandshakeLimits,
  HandshakeQueue,
  loadServerContext,
  reportFailedHandshake,
} from '../../tls/server-policy.ts';
import type { Connection, ConnectionTls } from '../connection.ts';
import { describeTlsError, type HandshakeObserver, HandshakeRunner, NativeHandshake } from './handshake.ts';
import type { TlsHost } from './host.ts';

/** What the connections of a listener share. */
interface ListenerState {
  readonly host: TlsHost;
  readonly tls: TlsServer;
  readonly limits: HandshakeLimits;
  readonly context: ReloadingContext<TlsServerSettings>;
  readonly runner: HandshakeRunner;
  /** Connections that are waiting for admission. */
  readonly accepted: Set<AcceptedConnection>;
  /** Admitted connections that are not open yet. */
  readonly pending: HandshakeQueue<AcceptedConnection>;
}

/** Performs a listener's handshakes in the addon, using the current keys and settings. */
export class AddonTlsAcceptor {
  readonly #state: ListenerState;
  #isClosed = false;

  /** @throws BrokerError `TLS_INVALID` if the keys or certificates are unusable */
  constructor(host: TlsHost, tls: TlsServer, limits: HandshakeLimits) {
    const context = loadServerContext(tls);
    const runner = new HandshakeRunner(host.binding, host.handle);
    runner.contextFor(context.current);
    this.#state = {
      host,
      tls,
      limits,
      context,
      runner,
      accepted: new Set(),
      pending: new HandshakeQueue(limits),
    };
  }

  /** Takes over a new connection. Its handler decides whether and when the handshake starts. */
  accept(connection: Connection, peer: Peer): void {
    const accepted = new AcceptedConnection(this.#state, connection, peer);
    connection.tls = accepted;
    this.#state.accepted.add(accepted);
    if (connection.handler.onHandshake === undefined) accepted.start();
    else connection.handler.onHandshake(accepted);
    // The reactor may have accepted the connection just before the listener was closed.
    if (this.#isClosed) accepted.abort();
  }

  /** Closes all connections that are not open yet. */
  close(): void {
    this.#isClosed = true;
    for (const connection of [...this.#state.accepted, ...this.#state.pending.takeAll()]) connection.abort();
  }
}

/**
 *     accepted ──start──▶ pending ──success──▶ open
 *                            └─────failure───▶ rejected
 *     any state except open ──abort, or the socket closes──▶ closed
 *
 * A rejected connection stays until the peer has read the alert and closed. It still counts as pending, and
 * the handshake timeout still applies.
 */
class AcceptedConnection implements Handshake, HandshakeObserver, ConnectionTls {
  readonly host: string;
  readonly #port: number;
  readonly #listener: ListenerState;
  readonly #connection: Connection;
  #state: 'accepted' | 'pending' | 'open' | 'rejected' | 'closed' = 'accepted';
  #handshake: NativeHandshake | null = null;
  #timer: NodeJS.Timeout | undefined;
  #subject: string | undefined;

  constructor(listener: ListenerState, connection: Connection, { host, port }: Peer) {
    this.host = host;
    this.#port = port;
    this.#listener = listener;
    this.#connection = connection;
  }

  start(): void {
    if (this.#state !== 'accepted') return;
    this.#state = 'pending';
    this.#listener.accepted.delete(this);
    this.#listener.pending.add(this, {
      start: () => this.#runHandshake(),
      awaitsHello: () => this.#handshake?.awaitsHello === true,
      drop: (problem) => this.#drop(problem),
    });
  }

  #runHandshake(): void {
    const { limits, runner, context } = this.#listener;
    const onTimeout = (): void => this.#drop(describeCode('ERR_TLS_HANDSHAKE_TIMEOUT'));
    this.#timer = setTimeout(onTimeout, limits.timeoutMs).unref();
    this.#handshake = new NativeHandshake({
      runner,
      connection: this.#connection,
      loaded: context.current,
      peerRole: 'client',
      serverName: '',
      observer: this,
    });
    this.#handshake.wake();
  }

  abort(): void {
    if (this.#state !== 'open') this.#finish('closed');
    this.#listener.host.close(this.#connection);
  }

  onSocketReady(): void {
    this.#handshake?.wake();
  }

  inspect(certificate: Buffer): void {
    this.#subject = subjectOf(certificate);
  }

  onSuccess(): void {
    this.#finish('open');
    const connection = this.#connection;
    this.#listener.host.open(connection, {
      host: this.host,
      port: this.#port,
      ...(this.#subject !== undefined && { subject: this.#subject }),
      ...(connection.handler.onHandshake !== undefined && { handshake: this }),
    });
  }

  onFailure(problem: string): void {
    if (this.#state !== 'pending') return;
    this.#state = 'rejected';
    reportFailedHandshake(this.#listener.tls, this.host, problem);
  }

  onPeerClosed(isSilent: boolean): void {
    // Port probes close without sending anything and are not reported.
    if (!isSilent) this.onFailure(describeCode('ECONNRESET'));
    this.abort();
  }

  onClose(id: ConnectionId, reason: CloseReason, detail: string): void {
    const { handler } = this.#connection;
    const wasOpen = this.#state === 'open';
    this.#finish('closed');
    if (wasOpen) handler.onClose(id, reason, detail);
    if (handler.onHandshake !== undefined) handler.onHandshakeClosed?.(this);
  }

  describeError(error: number): string {
    return describeTlsError(this.#listener.host.binding, error, 'client');
  }

  #drop(problem: string): void {
    this.onFailure(problem);
    this.abort();
  }

  #finish(state: 'open' | 'closed'): void {
    this.#state = state;
    clearTimeout(this.#timer);
    this.#timer = undefined;
    this.#handshake?.cancel();
    this.#handshake = null;
    this.#listener.accepted.delete(this);
    this.#listener.pending.remove(this);
  }
}

function describeCode(code: string): string {
  return describeHandshakeError({ code }, 'client');
}
