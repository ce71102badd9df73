import type net from 'node:net';
import type { Clock } from '../../clock.ts';
import { FrameBatch } from '../../frame-batch.ts';
import { FrameMemory } from '../../frame-memory.ts';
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
import { addressOf } from '../host-address.ts';
import { HostResolver } from '../host-resolver.ts';
import { TlsConnector } from '../tls/connector.ts';
import { ChunkPool } from './chunk-pool.ts';
import { type ConnectionShared, PortableConnection } from './connection.ts';
import { listenNow } from './server-handle.ts';
import { TlsListener } from './tls-listener.ts';

/** In tests, this byte overwrites recycled frames. */
const RECYCLED = 0xdb;

/** Maximum plaintext size of a TLS record. */
const RECORD_BYTES = 16 * 1024;

export interface PortableNetworkOptions {
  readonly clock: Clock;
  /**
   * For tests: overwrites frames that were not retained after each `onFrames`, to expose code that keeps a
   * view of them.
   */
  readonly debugPoison?: boolean;
  /** See `PortsOptions.background`. */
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
  readonly #connections = new Map<ConnectionId, PortableConnection>();
  /** Functions that close the listeners. */
  readonly #servers = new Set<() => void>();
  readonly #gates = new Map<ReceiveBudget, BudgetGate>();
  readonly #shared: ConnectionShared;
  readonly #background: boolean;
  readonly #memory: FrameMemory;
  readonly #poisons: boolean;
  readonly #resolver: HostResolver;
  readonly #connector = new TlsConnector();
  #nextId: ConnectionId;
  #whenEmpty: (() => void) | null = null;

  constructor(options: PortableNetworkOptions) {
    this.#background = options.background === true;
    this.#resolver = options.resolver ?? new HostResolver();
    this.#nextId = options.firstId ?? 1;
    const batch = new FrameBatch();
    this.#memory = new FrameMemory(options.clock);
    this.#poisons = options.debugPoison === true;
    if (this.#poisons) batch.poisonAfterUse();
    this.#shared = {
      batch,
      clock: options.clock,
      memory: this.#memory,
      chunks: new ChunkPool(),
      records: Buffer.allocUnsafeSlow(RECORD_BYTES),
      gateOf: (limits) => this.#gateOf(limits.budget),
      forget: (id) => this.#forget(id),
    };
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
        : new TlsListener(tls, options.handler, (socket, peer) => this.#add(socket, options).opened(peer));
    const server = process
      .getBuiltinModule('node:net')
      // Disable Nagle's algorithm from the start, or the TLS handshake would stall on a delayed ACK.
      .createServer({ allowHalfOpen: true, noDelay: true, pauseOnConnect: acceptor === null }, (socket) => {
        if (acceptor === null) this.#add(socket, options).opened();
        else acceptor.accept(socket);
      });
    const port = listenNow(server, options.host, options.port, options.backlog);
    // Later errors only affect a single accept, and the client sees that failure.
    server.on('error', () => {});
    if (this.#background) server.unref();
    const close = (): void => {
      if (!this.#servers.delete(close)) return;
      server.close();
      acceptor?.close();
    };
    this.#servers.add(close);
    // Node cannot leave connections in the backlog; it closes those that exceed `maxConnections`.
    const setAccepting = (accepting: boolean): void => {
      server.maxConnections = accepting ? Number.POSITIVE_INFINITY : 0;
    };
    return { host: options.host, port, setAccepting, close };
  }

  connect(options: {
    host: string;
    port: number;
    limits: ConnectionLimits;
    handler: NetworkHandler;
    tls?: TlsClient | null;
  }): ConnectionId {
    const { host, port, tls = null } = options;
    const target = { host, port, ...this.#resolver.socketOptions };
    const socket =
      tls === null
        ? process.getBuiltinModule('node:net').connect({ ...target, allowHalfOpen: true })
        : this.#connector.connect(tls, target);
    this.#resolver.watch(host, socket);
    const connection = this.#add(socket, options);
    socket.once(tls === null ? 'connect' : 'secureConnect', () => {
      // The connector's own certificate check may have rejected the server.
      if (!socket.destroyed) connection.opened();
    });
    return connection.id;
  }

  send(connection: ConnectionId, parts: readonly SendPart[]): number {
    const found = this.#connections.get(connection);
    if (found !== undefined) return found.send(parts);
    releaseParts(parts);
    return 0;
  }

  setCredits(connection: ConnectionId, credits: number): void {
    this.#connections.get(connection)?.setCredits(credits);
  }

  setLimits(connection: ConnectionId, limits: ConnectionLimits): void {
    this.#connections.get(connection)?.setLimits(limits);
  }

  recycle(frame: Buffer): void {
    if (this.#poisons) frame.fill(RECYCLED);
    this.#memory.give(frame);
  }

  unsentBytes(connection: ConnectionId): number {
    return this.#connections.get(connection)?.unsentBytes ?? 0;
  }

  addressOf(host: string, done: (address: string | null) => void): void {
    addressOf(host, done);
  }

  idleMs(connection: ConnectionId): number {
    return this.#connections.get(connection)?.idleMs ?? 0;
  }

  close(connection: ConnectionId, how: 'drain' | 'now'): void {
    this.#connections.get(connection)?.close(how);
  }

  shutdown(done: () => void): void {
    for (const close of this.#servers) close();
    for (const connection of this.#connections.values()) connection.close('now');
    for (const gate of this.#gates.values()) gate.close();
    this.#memory.close();
    if (this.#connections.size === 0) setImmediate(done);
    else this.#whenEmpty = done;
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

  #forget(id: ConnectionId): void {
    this.#connections.delete(id);
    if (this.#connections.size > 0 || this.#whenEmpty === null) return;
    setImmediate(this.#whenEmpty);
    this.#whenEmpty = null;
  }

  #gateOf(budget: ReceiveBudget): BudgetGate {
    let gate = this.#gates.get(budget);
    if (gate === undefined) this.#gates.set(budget, (gate = new BudgetGate(budget, this.#shared.clock)));
    return gate;
  }
}
