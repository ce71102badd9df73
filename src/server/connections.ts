import type { CloseReason, ConnectionId, NetworkHandler, Peer } from '../io/network.ts';
import { ConnectionAdmission, excessOf } from './connection-admission.ts';
import { logClosed } from './connection-log.ts';
import type { ConnectionQuotas, ConnectionQuotaSettings } from './connection-quotas.ts';
import { Connection } from './connection.ts';
import type { Counters } from './counters.ts';
import { IdleConnections } from './idle-connections.ts';
import { RequestPipeline, type RequestPipelineOptions } from './request-pipeline.ts';

export interface ConnectionsOptions extends Omit<RequestPipelineOptions, 'connections' | 'close'> {
  /**
   * Idle connections are closed after this long (`connections.max.idle.ms`). A negative value disables the
   * timeout.
   */
  readonly maxIdleMs: number;
  readonly quotas: ConnectionQuotas;
  /** Starts authenticating a new connection. Returns false if it must be closed. */
  readonly identify?: (connection: Connection, peer: Peer) => boolean;
  /** Pauses or resumes accepting on a listener. */
  readonly setAccepting: (listener: string, accepting: boolean) => void;
}

/**
 * Manages the connections on a node's listeners from accept to close. `RequestPipeline` processes their
 * requests.
 */
export class Connections {
  readonly #options: ConnectionsOptions;
  readonly #counters: Counters;
  readonly #byId = new Map<ConnectionId, Connection>();
  readonly #pipeline: RequestPipeline;
  readonly #admission: ConnectionAdmission;
  readonly #idle: IdleConnections;
  #serving = false;
  #drained: (() => void) | null = null;

  constructor(options: ConnectionsOptions) {
    this.#options = options;
    this.#counters = options.counters;
    this.#pipeline = new RequestPipeline({
      ...options,
      connections: this.#byId,
      close: (connection) => this.#close(connection, 'drain'),
    });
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

  get size(): number {
    return this.#byId.size;
  }

  /** Bytes retained by in-flight requests and queued frames. */
  get retainedBytes(): number {
    return this.#pipeline.retainedBytes;
  }

  /** Returns the network callbacks for the named listener. */
  handlerFor(listener: string): NetworkHandler {
    return {
      ...this.#admission.handshakeHandler(listener),
      onOpen: (id, peer) => this.#opened(id, listener, peer),
      onFrames: (frames) => this.#pipeline.onFrames(frames),
      onClose: (id, reason, detail) => this.#closed(id, reason, detail),
      onDrain: (id) => this.#pipeline.onSent(id),
      onAcceptFailed: (detail) =>
        this.#options.peerLogger.warn(
          'Failed to accept connections: out of file descriptors or memory; raise the open file limit (ulimit -n, LimitNOFILE)',
          { event: 'connection.accept_failed', detail, listener },
        ),
    };
  }

  /** Starts processing frames. Until then, connections are accepted but not read. */
  serve(): void {
    this.#serving = true;
    for (const connection of this.#byId.values())
      if (connection.counted && !connection.closing) this.#pipeline.grantCredits(connection);
  }

  /**
   * Applies new limits: admits waiting connections where possible and closes those over the broker-wide
   * limit.
   */
  configureQuotas(settings: ConnectionQuotaSettings): void {
    this.#options.quotas.configure(settings);
    if (this.#pipeline.isDraining) return;
    this.#admission.retry();
    this.#closeExcess();
  }

  /** Runs `work` as one event loop iteration, so that its responses are sent together at the end. */
  inTurn(work: () => void): void {
    this.#pipeline.turns.run(work);
  }

  /** Calls `callback` at the end of every iteration, before responses are sent. */
  onTurnEnd(callback: () => void): void {
    this.#pipeline.turns.onEnd(callback);
  }

  get turning(): boolean {
    return this.#pipeline.turns.isActive;
  }

  /**
   * Stops processing new frames and closes each connection once its in-flight requests have completed. Calls
   * `done` when all are closed. Does not wait for clients that are not reading their responses.
   */
  drain(done: () => void): void {
    this.#pipeline.drain();
    this.#drained = done;
    this.#admission.close();
    for (const connection of this.#byId.values()) {
      if (connection.pendingCount === 0) this.#close(connection, 'drain');
      else this.#pipeline.revokeCredits(connection);
    }
    this.#idle.drain();
    this.#reportDrained();
  }

  /** Closes all connections immediately. */
  closeAll(): void {
    for (const connection of this.#byId.values()) this.#close(connection, 'now');
  }

  #opened(id: ConnectionId, listener: string, peer: Peer): void {
    const { dispatcher, identify, monotonicMs } = this.#options;
    const connection = new Connection(id, listener, peer, dispatcher, monotonicMs());
    this.#byId.set(id, connection);
    this.#counters.connectionsAccepted++;
    this.#counters.connectionsOpen++;
    if (this.#pipeline.isDraining || identify?.(connection, peer) === false) {
      this.#close(connection, 'now');
      return;
    }
    connection.awaitsLogin = connection.sasl !== null;
    this.#idle.opened(connection);
    this.#admission.arrived(connection, peer.handshake);
  }

  #admitted(connection: Connection): void {
    if (this.#serving) this.#pipeline.grantCredits(connection);
    this.#closeExcess();
  }

  /**
   * The inter-broker listener may exceed the broker-wide limit; the least recently active client connections
   * are closed to compensate.
   */
  #closeExcess(): void {
    const { quotas } = this.#options;
    if (quotas.excess > 0)
      for (const connection of excessOf(quotas, this.#byId.values())) this.#close(connection, 'now');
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
    this.#options.network.close(connection.id, how);
  }

  /** Discards all pending work for a closing connection. */
  #abandon(connection: Connection): void {
    if (connection.closing) return;
    connection.closing = true;
    connection.onEnded?.();
    this.#pipeline.discard(connection);
  }

  #reportDrained(): void {
    if (this.#drained === null || this.#byId.size > 0) return;
    const done = this.#drained;
    this.#drained = null;
    this.#idle.drained();
    done();
  }
}
