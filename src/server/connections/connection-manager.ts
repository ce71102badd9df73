import { CallbackTimer } from '../../base/timer-wheel.ts';
import type { CloseReason, ConnectionId, NetworkHandler, Peer } from '../../io/network.ts';
import { ConnectionAdmission, selectExcessConnections } from './connection-admission.ts';
import { logClosed } from './connection-log.ts';
import type { ConnectionQuotas, ConnectionQuotaSettings } from './connection-quotas.ts';
import { Connection } from './connection.ts';
import type { Counters } from '../counters.ts';
import { IdleConnectionReaper } from './idle-connection-reaper.ts';
import { RequestPipeline, type RequestPipelineOptions } from '../request-pipeline.ts';

/** How long a connection may use the followers' memory reserve without fetching as a follower. */
const RESERVE_TIMEOUT_MS = 3000;

export interface ConnectionManagerOptions extends Omit<RequestPipelineOptions, 'connections' | 'close'> {
  /**
   * Idle connections are closed after this long (`connections.max.idle.ms`). A negative value disables the
   * timeout.
   */
  readonly maxIdleMs: number;
  readonly quotas: ConnectionQuotas;
  /** Starts authenticating a new connection. Returns false if it must be closed. */
  readonly authenticate?: (connection: Connection, peer: Peer) => boolean;
  /** Pauses or resumes accepting on a listener. */
  readonly setAccepting: (listener: string, accepting: boolean) => void;
}

/**
 * Manages the connections on a node's listeners from accept to close. `RequestPipeline` processes their
 * requests.
 */
export class ConnectionManager {
  readonly #options: ConnectionManagerOptions;
  readonly #counters: Counters;
  readonly #byId = new Map<ConnectionId, Connection>();
  readonly #pipeline: RequestPipeline;
  readonly #admission: ConnectionAdmission;
  readonly #idle: IdleConnectionReaper;
  readonly #reserveTimers = new Map<Connection, CallbackTimer>();
  #serving = false;
  #onDrained: (() => void) | null = null;

  constructor(options: ConnectionManagerOptions) {
    this.#options = options;
    this.#counters = options.counters;
    this.#pipeline = new RequestPipeline({
      ...options,
      connections: this.#byId,
      close: (connection) => this.#close(connection, 'drain'),
    });
    this.#admission = new ConnectionAdmission({
      ...options,
      admit: (connection) => this.#onAdmitted(connection),
      reject: (connection) => this.#close(connection, 'now'),
    });
    this.#idle = new IdleConnectionReaper({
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

  /** Bytes retained by in-flight requests only. */
  get pendingBytes(): number {
    return this.#pipeline.pendingBytes;
  }

  /** Returns the network callbacks for the named listener. */
  handlerFor(listener: string): NetworkHandler {
    return {
      ...this.#admission.handshakeHandler(listener),
      onOpen: (id, peer) => this.#onOpened(id, listener, peer),
      onFrames: (frames) => this.#pipeline.onFrames(frames),
      onClose: (id, reason, detail) => this.#onClosed(id, reason, detail),
      onDrain: (id) => this.#pipeline.onSent(id),
      onAcceptFailed: (detail) =>
        this.#options.peerLogger.warn(
          'Failed to accept connections: out of file descriptors or memory; check the open file limit (ulimit -n, LimitNOFILE)',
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
  runInIteration(work: () => void): void {
    this.#pipeline.scheduler.run(work);
  }

  /** Calls `callback` at the end of every iteration, before responses are sent. */
  onIterationEnd(callback: () => void): void {
    this.#pipeline.scheduler.onEnd(callback);
  }

  get isInIteration(): boolean {
    return this.#pipeline.scheduler.isActive;
  }

  /**
   * Stops processing new frames and closes each connection once its in-flight requests have completed. Calls
   * `done` when all are closed. A client that stops reading its responses is disconnected after a short
   * timeout.
   */
  drain(done: () => void): void {
    this.#pipeline.drain();
    this.#onDrained = done;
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
    this.#pipeline.drain();
    for (const connection of this.#byId.values()) this.#close(connection, 'now');
  }

  #onOpened(id: ConnectionId, listener: string, peer: Peer): void {
    const { dispatcher, authenticate, monotonicMs } = this.#options;
    const connection = new Connection(id, listener, peer, dispatcher, monotonicMs());
    this.#byId.set(id, connection);
    this.#counters.connectionOpened(listener);
    if (this.#pipeline.isDraining || authenticate?.(connection, peer) === false) {
      this.#close(connection, 'now');
      return;
    }
    connection.awaitsAuthentication = connection.sasl !== null;
    this.#idle.onOpened(connection);
    this.#admission.onOpened(connection, peer.handshake);
  }

  #onAdmitted(connection: Connection): void {
    if (this.#serving) this.#pipeline.grantCredits(connection);
    if (this.#options.quotas.usesFollowerReserve(connection.listener)) this.#limitReserveUse(connection);
    this.#closeExcess();
  }

  #limitReserveUse(connection: Connection): void {
    const { quotas, timerWheel, monotonicMs } = this.#options;
    const timer = new CallbackTimer(() => {
      if (!connection.isReplica && quotas.usesFollowerReserve(connection.listener))
        this.#close(connection, 'now');
    });
    this.#reserveTimers.set(connection, timer);
    timerWheel.schedule(timer, monotonicMs() + RESERVE_TIMEOUT_MS);
  }

  /**
   * Closes the least recently active client connections until the broker-wide limit is met. The limit is
   * exceeded when it is lowered or when the inter-broker listener, which is exempt, admits a connection.
   */
  #closeExcess(): void {
    const { quotas } = this.#options;
    if (quotas.excess > 0)
      for (const connection of selectExcessConnections(quotas, this.#byId.values()))
        this.#close(connection, 'now');
  }

  #onClosed(id: ConnectionId, reason: CloseReason, detail: string): void {
    const connection = this.#byId.get(id);
    if (connection === undefined) return;
    this.#counters.connectionClosed(connection.listener, reason);
    // Ordinary disconnects are not logged. 'range' means that a file range could not be sent in full.
    if (reason === 'frame-size' || reason === 'frame-timeout' || reason === 'range')
      logClosed(this.#options.peerLogger, connection, { reason, detail });
    this.#abandon(connection);
    this.#byId.delete(id);
    const timer = this.#reserveTimers.get(connection);
    if (timer !== undefined) this.#options.timerWheel.cancel(timer);
    this.#reserveTimers.delete(connection);
    this.#pipeline.onClosed(connection);
    this.#admission.onClosed(connection);
    this.#reportDrained();
  }

  #close(connection: Connection, mode: 'drain' | 'now'): void {
    if (connection.closing) return;
    this.#abandon(connection);
    this.#options.network.close(connection.id, mode);
  }

  /** Discards all pending work for a closing connection. */
  #abandon(connection: Connection): void {
    if (connection.closing) return;
    connection.closing = true;
    connection.onClosed?.();
    this.#pipeline.discard(connection);
  }

  #reportDrained(): void {
    if (this.#onDrained === null || this.#byId.size > 0) return;
    const done = this.#onDrained;
    this.#onDrained = null;
    this.#idle.onDrained();
    done();
  }
}
