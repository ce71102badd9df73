import type net from 'node:net';
import type { Clock } from '../../clock.ts';
import { FrameBatch } from '../../frame-batch.ts';
import { FramePool } from '../../frame-pool.ts';
import type {
  ConnectionId,
  ConnectionLimits,
  Listener,
  Network,
  NetworkHandler,
  ReceiveBudget,
  SendPart,
} from '../../network.ts';
import { BudgetGate } from '../../receive-budget.ts';
import { releaseParts } from '../../send-queue.ts';
import type { TlsClient, TlsServer } from '../../tls.ts';
import { resolveHost } from '../host-address.ts';
import { HostResolver } from '../host-resolver.ts';
import { TlsConnector } from '../tls/connector.ts';
import { ChunkPool } from './chunk-pool.ts';
import { MAX_TLS_WRITE_BYTES, type SharedConnectionState, PortableConnection } from './connection.ts';
import { TlsListener } from './tls-listener.ts';
import { bind } from './bind.ts';
import { ConnectionTable } from '../connection-table.ts';

/** In tests, this byte overwrites recycled frames. */
const POISON = 0xdb;
/** Node.js reads 64 KiB at a time, and once more after a pause, even if the receive budget is exhausted. */
const SOCKET_BYTES = 128 * 1024;
/** A TLS socket of Node.js starts with about 60 KiB, and its read and write buffers never shrink. */
const TLS_SOCKET_BYTES = SOCKET_BYTES + 128 * 1024 + MAX_TLS_WRITE_BYTES;

export interface PortableNetworkOptions {
  readonly clock: Clock;
  /**
   * For tests: overwrites frames that were not retained after each `onFrames`, to expose code that keeps a
   * view of them.
   */
  readonly debugPoison?: boolean;
  /** If set, sockets do not keep the process alive. */
  readonly background?: boolean;
  readonly resolver?: HostResolver;
  /** First connection ID to assign, if lower IDs belong to another network. */
  readonly firstId?: ConnectionId;
}

/**
 * `Network` implementation on `node:net`. Node cannot set socket buffer sizes, so `sendBufferBytes` and
 * `receiveBufferBytes` are ignored.
 */
export class PortableNetwork implements Network {
  readonly #connections = new ConnectionTable<PortableConnection>();
  /** Functions that close the listeners. */
  readonly #listenerClosers = new Set<() => void>();
  readonly #gates = new Map<ReceiveBudget, BudgetGate>();
  readonly #shared: SharedConnectionState;
  readonly #background: boolean;
  readonly #framePool: FramePool;
  readonly #debugPoison: boolean;
  readonly #resolver: HostResolver;
  readonly #connector = new TlsConnector();
  #nextId: ConnectionId;
  #onAllClosed: (() => void) | null = null;

  constructor(options: PortableNetworkOptions) {
    this.#background = options.background === true;
    this.#resolver = options.resolver ?? new HostResolver();
    this.#nextId = options.firstId ?? 1;
    const batch = new FrameBatch();
    this.#framePool = new FramePool(options.clock);
    this.#debugPoison = options.debugPoison === true;
    if (this.#debugPoison) batch.poisonAfterUse();
    this.#shared = {
      batch,
      clock: options.clock,
      allocator: this.#framePool,
      chunks: new ChunkPool(),
      gateFor: (limits) => this.#gateFor(limits.budget),
      unregister: (id) => this.#unregister(id),
    };
  }

  socketBytes(usesTls: boolean): number {
    return usesTls ? TLS_SOCKET_BYTES : SOCKET_BYTES;
  }

  listen(options: {
    host: string;
    port: number;
    limits: ConnectionLimits;
    handler: NetworkHandler;
    backlog?: number;
    tls?: TlsServer | null;
  }): Listener {
    const { tls = null } = options;
    const acceptor =
      tls === null
        ? null
        : new TlsListener(tls, options.handler, (socket, peer) =>
            this.#add(socket, options).onEstablished(peer),
          );
    const server = process
      .getBuiltinModule('node:net')
      // Disable Nagle's algorithm from the start, or the TLS handshake would stall on a delayed ACK.
      .createServer({ allowHalfOpen: true, noDelay: true, pauseOnConnect: acceptor === null }, (socket) => {
        if (acceptor === null) this.#add(socket, options).onEstablished();
        else acceptor.accept(socket);
      });
    if (this.#background) server.unref();
    const close = (): void => {
      if (!this.#listenerClosers.delete(close)) return;
      server.close();
      acceptor?.close();
    };
    this.#listenerClosers.add(close);
    // Node cannot leave connections in the backlog; it closes those that exceed `maxConnections`.
    const setAccepting = (accepting: boolean): void => {
      server.maxConnections = accepting ? Number.POSITIVE_INFINITY : 0;
    };
    const listener = { host: options.host, port: options.port, setAccepting, close };
    const binding = bind(server, options).then((port) => {
      listener.port = port;
    });
    binding.catch(close);
    return Object.assign(listener, { binding });
  }

  connect(options: {
    host: string;
    port: number;
    limits: ConnectionLimits;
    handler: NetworkHandler;
    tls?: TlsClient | null;
  }): ConnectionId {
    const { host, port, tls = null } = options;
    const socket = this.#openSocket(host, port, tls);
    this.#resolver.watch(host, socket);
    const connection = this.#add(socket, options);
    socket.once(tls === null ? 'connect' : 'secureConnect', () => {
      // The connector's own certificate check may have rejected the server.
      if (!socket.destroyed) connection.onEstablished();
    });
    return connection.id;
  }

  /** Node throws on a malformed host or port, which may come from a peer. It becomes the socket's error. */
  #openSocket(host: string, port: number, tls: TlsClient | null): net.Socket {
    const { connect, Socket } = process.getBuiltinModule('node:net');
    const target = { host, port, ...this.#resolver.socketOptions };
    try {
      return tls === null
        ? connect({ ...target, allowHalfOpen: true })
        : this.#connector.connect(tls, target);
    } catch (error) {
      return new Socket().destroy(error as Error);
    }
  }

  send(connection: ConnectionId, parts: readonly SendPart[]): number {
    const target = this.#connections.get(connection);
    if (target !== undefined) return target.send(parts);
    releaseParts(parts);
    return 0;
  }

  setCredits(connection: ConnectionId, credits: number): void {
    this.#connections.get(connection)?.setCredits(credits);
  }

  setLimits(connection: ConnectionId, limits: ConnectionLimits): void {
    this.#connections.get(connection)?.setLimits(limits);
  }

  setCongested(budget: ReceiveBudget, isCongested: boolean): void {
    this.#gateFor(budget).setCongested(isCongested);
  }

  recycle(frame: Buffer): void {
    if (this.#debugPoison) frame.fill(POISON);
    this.#framePool.release(frame);
  }

  unsentBytes(connection: ConnectionId): number {
    return this.#connections.get(connection)?.unsentBytes ?? 0;
  }

  resolveHost(host: string, done: (address: string | null) => void): void {
    resolveHost(host, done);
  }

  idleMs(connection: ConnectionId): number {
    return this.#connections.get(connection)?.idleMs ?? 0;
  }

  close(connection: ConnectionId, mode: 'drain' | 'now'): void {
    this.#connections.get(connection)?.close(mode);
  }

  shutdown(done: () => void): void {
    for (const close of this.#listenerClosers) close();
    for (const connection of this.#connections.values()) connection.close('now');
    for (const gate of this.#gates.values()) gate.close();
    this.#framePool.close();
    if (this.#connections.size === 0) setImmediate(done);
    else this.#onAllClosed = done;
  }

  #add(
    socket: net.Socket,
    options: { limits: ConnectionLimits; handler: NetworkHandler },
  ): PortableConnection {
    if (this.#background) socket.unref();
    const connection = new PortableConnection(this.#nextId++, socket, options, this.#shared);
    this.#connections.set(connection.id, connection);
    return connection;
  }

  #unregister(id: ConnectionId): void {
    this.#connections.delete(id);
    if (this.#connections.size > 0 || this.#onAllClosed === null) return;
    setImmediate(this.#onAllClosed);
    this.#onAllClosed = null;
  }

  #gateFor(budget: ReceiveBudget): BudgetGate {
    let gate = this.#gates.get(budget);
    if (gate === undefined) this.#gates.set(budget, (gate = new BudgetGate(budget, this.#shared.clock)));
    return gate;
  }
}
