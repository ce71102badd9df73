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
   * Connections on which nothing moves for this long are closed (`connections.max.idle.ms`); negative keeps
   * them.
   */
  readonly maxIdleMs: number;
  readonly quotas: ConnectionQuotas;
  /** Says who a new connection is, or how that is found out; false ends it. */
  readonly identify?: (connection: Connection, peer: Peer) => boolean;
  /** See `ConnectionAdmissionOptions`. */
  readonly setAccepting: (listener: string, accepting: boolean) => void;
}

/**
 * The connections of a node's listeners, from accept to close. `RequestPipeline` processes their requests.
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

  /** Connections open now. */
  get size(): number {
    return this.#byId.size;
  }

  /** Bytes of frames that pending requests and waiting frames keep. */
  get retainedBytes(): number {
    return this.#pipeline.retainedBytes;
  }

  /** The handler to listen with. @param listener the listener's name. */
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

  /** Begins to take up frames. Until then connections are accepted and wait. */
  serve(): void {
    this.#serving = true;
    for (const connection of this.#byId.values())
      if (connection.counted && !connection.closing) this.#pipeline.grantCredits(connection);
  }

  /** Other bounds hold from now on: who waits may get in, and connections over the broker's are closed. */
  configureQuotas(settings: ConnectionQuotaSettings): void {
    this.#options.quotas.configure(settings);
    if (this.#pipeline.isDraining) return;
    this.#admission.retry();
    this.#closeExcess();
  }

  /** Runs `work` as one turn: what it answers leaves together at its end. */
  inTurn(work: () => void): void {
    this.#pipeline.turns.run(work);
  }

  /** Has `callback` called at the end of every turn, before answers leave. */
  onTurnEnd(callback: () => void): void {
    this.#pipeline.turns.onEnd(callback);
  }

  /** True within a turn. */
  get turning(): boolean {
    return this.#pipeline.turns.isActive;
  }

  /**
   * Takes up no further frames, closes idle connections, and the others when their pending requests are
   * answered; `done` when all are closed. Clients that do not read their answers are not
   * waited for.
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

  /** Ends all connections at once. */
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
   * The inter-broker listener gets its connections though the broker has no place: those of clients that
   * were idle for longest go.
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

  /** Drops everything that waits for or on behalf of a connection that is ending. */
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
