import { assert } from '../../../base/assert.ts';
import { BrokerError } from '../../../base/broker-error.ts';
import type {
  CloseReason,
  ConnectionId,
  ConnectionLimits,
  Listener,
  Network,
  NetworkHandler,
  Peer,
  ReceiveBudget,
  SendPart,
} from '../../network.ts';
import type { TlsClient, TlsServer } from '../../tls.ts';
import { registerExitHooks } from '../../process/exit-hooks.ts';
import { MAX_CACHED_BYTES } from '../disk/append-cache.ts';
import { resolveHost } from '../host-address.ts';
import { HostResolver } from '../host-resolver.ts';
import type { NativeHandle, NetworkBinding } from './binding.ts';
import { BudgetTable } from './budget-table.ts';
import { releaseParts } from '../../send-queue.ts';
import { Connection } from './connection.ts';
import { FrameCopyPool } from './frame-copy-pool.ts';
import { FrameWindow } from './frame-window.ts';
import { DeferredQueue } from './deferred-queue.ts';
import { Dialer } from './dialer.ts';
import {
  CLOSE_REASONS,
  CloseMode,
  createSharedMemory,
  Event,
  EVENT_FIELDS,
  FRAME_FIELDS,
  type SharedMemory,
} from './layout.ts';
import { closeDetail, describeAcceptError, describeListenError } from './network-errors.ts';
import { Sender, totalUnsentBytes } from './sender.ts';
import { errorName } from './system-error.ts';
import type { AddonTlsAcceptor } from './tls/acceptor.ts';
import { AddonTls, type AddonTlsOptions } from './tls/addon-tls.ts';
import { ConnectionTable } from '../connection-table.ts';

/** Default length of the kernel's accept queue. */
const LISTEN_BACKLOG = 511;
/** Includes an allowance for the buffers of handshakes. */
const TLS_SESSION_BYTES = 29 * 1024;
/** The IDs of connections on Node's TLS stack start here, far above any ID that the addon will assign. */
const FIRST_TLS_ID = 2 ** 48;
/** In tests, this byte overwrites frames that are no longer valid. */
const POISON = 0xdb;

export interface AddonNetworkOptions {
  readonly binding: NetworkBinding;
  /**
   * Whether to overwrite frame memory after each `onFrames` call, so that tests detect views that were not
   * retained.
   */
  readonly poison?: boolean;
  readonly resolver?: HostResolver;
  /** If set, sockets do not keep the process alive. */
  readonly background?: boolean;
  readonly tls?: AddonTlsOptions;
  /**
   * Creates the network for TLS connections if the addon cannot perform TLS. Called on first use.
   * @param firstId the lowest connection ID that the network may assign
   */
  readonly createTlsNetwork?: (firstId: ConnectionId) => Network;
}

/**
 * `Network` implementation on the addon's reactor, its native event loop. In each wakeup, the reactor
 * delivers all pending frames and events in one `#onWakeup` call. Operations issued by handlers are batched
 * and passed to the native side when the wakeup ends; operations issued outside a wakeup are flushed in a
 * microtask.
 *
 * `send` and `unsentBytes` exclude bytes that are still batched, and those sent before the connection was
 * established. A connection is flushed as soon as it has batched more than 64 KiB, which bounds the
 * undercount on an open connection.
 */
export class AddonNetwork implements Network {
  readonly zeroCopyAboveBytes = MAX_CACHED_BYTES;
  readonly #binding: NetworkBinding;
  readonly #poison: boolean;
  readonly #memory: SharedMemory = createSharedMemory();
  readonly #handle: NativeHandle;
  readonly #sender: Sender;
  readonly #deferred = new DeferredQueue();
  readonly #budgets: BudgetTable;
  readonly #connections = new ConnectionTable<Connection>();
  readonly #slots: (Connection | undefined)[] = [];
  readonly #copies = new FrameCopyPool();
  readonly #window: FrameWindow;
  readonly #listeners: (AddonListener | undefined)[] = [];
  readonly #dialer: Dialer;
  readonly #tls: AddonTls;
  readonly #createTlsNetwork: AddonNetworkOptions['createTlsNetwork'];
  #tlsNetwork: Network | null = null;
  #lastId = 0;
  /**
   * Address of the last peer, cached so that thousands of connections from one host share a single string.
   */
  #lastHost = '';
  #isShutDown = false;
  #removeExitHooks: (() => void) | null = null;

  constructor(options: AddonNetworkOptions) {
    this.#binding = options.binding;
    this.#poison = options.poison ?? false;
    this.#createTlsNetwork = options.createTlsNetwork;
    this.#budgets = new BudgetTable(this.#memory, (cell) =>
      this.#binding.networkAddBudget(this.#handle, cell),
    );
    this.#window = new FrameWindow(this.#memory, this.#slots, this.#copies);
    const { receive, frames, events, operations, results, arena, budgets, parts, pool } = this.#memory;
    const shared = [receive, frames, events, operations, results, arena, budgets, parts, pool];
    this.#handle = this.#binding.networkOpen(this.#onWakeup, shared, options.background === true ? 1 : 0);
    this.#sender = new Sender({
      binding: this.#binding,
      handle: this.#handle,
      memory: this.#memory,
      slots: this.#slots,
      deferred: this.#deferred,
      onFlushed: () => this.#budgets.update(),
    });
    this.#dialer = new Dialer(options.resolver ?? new HostResolver(), {
      connect: (connection, address, port) => this.#connectSocket(connection, address, port),
      abort: (connection) => this.#sender.close(connection, CloseMode.NOW),
      onFailed: (connection, code) => {
        connection.state = 'closed';
        this.#deferred.defer(() => this.#notifyClosed(connection, 'connect', code));
      },
    });
    this.#tls = new AddonTls(
      {
        binding: this.#binding,
        handle: this.#handle,
        open: (connection, peer) => this.#open(connection, peer),
        close: (connection) => this.close(connection.id, 'now'),
      },
      options.tls,
    );
  }

  socketBytes(usesTls: boolean): number {
    if (!usesTls) return 0;
    return this.#tls.isAvailable ? TLS_SESSION_BYTES : (this.#ensureTlsNetwork().socketBytes?.(true) ?? 0);
  }

  listen(options: {
    host: string;
    port: number;
    limits: ConnectionLimits;
    handler: NetworkHandler;
    backlog?: number;
    tls?: TlsServer | null;
  }): Listener {
    const { host, port, limits, handler } = options;
    assert(!this.#isShutDown, 'network has been shut down');
    const acceptor = options.tls ? this.#tls.createAcceptor(options.tls) : null;
    if (options.tls && acceptor === null) return this.#ensureTlsNetwork().listen(options);
    if (options.tls) this.#stopThreadsOnExit();
    const budget = this.#budgets.acquire(limits.budget);
    // `::` also accepts IPv4 connections, but is unavailable on hosts without IPv6.
    const hosts = host === '' ? ['::', '0.0.0.0'] : [host];
    let listenResult = 0;
    for (const bindHost of hosts) {
      listenResult = this.#binding.networkListen(
        this.#handle,
        bindHost,
        port,
        options.backlog ?? LISTEN_BACKLOG,
        limits.maxFrameBytes,
        limits.sendBufferBytes ?? 0,
        limits.receiveBufferBytes ?? 0,
        budget,
      );
      if (listenResult >= 0)
        return this.#registerListener(listenResult, bindHost, { limits, handler, acceptor });
    }
    this.#budgets.release(limits.budget);
    throw new BrokerError(
      'LISTEN_FAILED',
      `cannot listen on ${host}:${port}: ${describeListenError(listenResult)}`,
    );
  }

  connect(options: {
    host: string;
    port: number;
    limits: ConnectionLimits;
    handler: NetworkHandler;
    tls?: TlsClient | null;
  }): ConnectionId {
    const { host, port, limits, handler } = options;
    assert(!this.#isShutDown, 'network has been shut down');
    if (options.tls && !this.#tls.isAvailable) return this.#ensureTlsNetwork().connect(options);
    if (options.tls) this.#stopThreadsOnExit();
    const connection = new Connection(++this.#lastId, handler, limits);
    this.#connections.set(connection.id, connection);
    this.#budgets.acquire(limits.budget);
    if (options.tls && !this.#tls.secure(connection, options.tls, host)) return connection.id;
    this.#dialer.dial(connection, { host, port });
    return connection.id;
  }

  send(id: ConnectionId, parts: readonly SendPart[]): number {
    const connection = this.#connections.get(id);
    if (connection?.state === 'open') return this.#sender.send(connection, parts);
    if (id >= FIRST_TLS_ID && this.#tlsNetwork !== null) return this.#tlsNetwork.send(id, parts);
    if (connection?.state === 'opening') preConnectState(connection).parts.push(...parts);
    else releaseParts(parts);
    return 0;
  }

  setCredits(id: ConnectionId, credits: number): void {
    const connection = this.#connections.get(id);
    if (connection?.state === 'open') this.#sender.setCredits(connection, credits);
    else if (connection?.state === 'opening') preConnectState(connection).credits = credits;
    else if (id >= FIRST_TLS_ID) this.#tlsNetwork?.setCredits(id, credits);
  }

  setLimits(id: ConnectionId, limits: ConnectionLimits): void {
    if (id >= FIRST_TLS_ID) this.#tlsNetwork?.setLimits?.(id, limits);
    const connection = this.#connections.get(id);
    if (connection?.state !== 'open') return;
    const { slot, generation } = connection;
    const budget = this.#budgets.acquire(limits.budget);
    this.#binding.networkLimit(this.#handle, slot, generation, limits.maxFrameBytes, budget);
    this.#budgets.release(connection.limits.budget);
    connection.limits = limits;
    this.#budgets.update();
  }

  setCongested(budget: ReceiveBudget, isCongested: boolean): void {
    if (this.#isShutDown) return;
    this.#tlsNetwork?.setCongested?.(budget, isCongested);
    this.#budgets.setCongested(budget, isCongested);
    if (!isCongested) this.#binding.networkResume(this.#handle);
  }

  prioritize(id: ConnectionId): void {
    const connection = this.#connections.get(id);
    if (connection?.state === 'open') this.#sender.prioritize(connection);
  }

  setThreads(count: number): void {
    if (this.#isShutDown) return;
    this.#binding.networkSetThreads(this.#handle, count);
    if (count > 0) this.#stopThreadsOnExit();
  }

  /** `process.exit` frees OpenSSL's global state, which the threads may be using. */
  #stopThreadsOnExit(): void {
    this.#removeExitHooks ??= registerExitHooks({
      idle: () => undefined,
      exit: () => {
        this.setThreads(0);
        if (!this.#isShutDown) this.#binding.tlsStop(this.#handle);
      },
    });
  }

  threadBytes(direction: 'received' | 'sent'): number {
    return this.#isShutDown
      ? 0
      : this.#binding.networkThreadBytes(this.#handle, direction === 'sent' ? 1 : 0);
  }

  recycle(frame: Buffer): void {
    if (this.#poison) frame.fill(POISON);
    if (this.#isShutDown || this.#copies.release(frame) || this.#adopt(frame)) return;
    this.#tlsNetwork?.recycle(frame);
  }

  /** Returns a large frame's buffer to the native pool. Returns false if the pool does not accept it. */
  #adopt(frame: Buffer): boolean {
    if (!this.#memory.detached.delete(frame.buffer)) return false;
    const memory = Buffer.from(frame.buffer);
    const poolIndex = this.#binding.networkAdopt(this.#handle, memory);
    if (poolIndex >= 0) this.#memory.pool[poolIndex] = memory;
    return poolIndex >= 0;
  }

  unsentBytes(id: ConnectionId): number {
    const connection = this.#connections.get(id);
    return connection === undefined ? (this.#tlsNetwork?.unsentBytes(id) ?? 0) : totalUnsentBytes(connection);
  }

  resolveHost(host: string, done: (address: string | null) => void): void {
    resolveHost(host, done);
  }

  idleMs(id: ConnectionId): number {
    const connection = this.#connections.get(id);
    if (id >= FIRST_TLS_ID) return this.#tlsNetwork?.idleMs(id) ?? 0;
    if (connection === undefined || connection.slot < 0 || this.#isShutDown) return 0;
    return this.#binding.networkIdle(this.#handle, connection.slot, connection.generation);
  }

  close(id: ConnectionId, mode: 'drain' | 'now'): void {
    const connection = this.#connections.get(id);
    if (connection === undefined) {
      this.#tlsNetwork?.close(id, mode);
      return;
    }
    if (connection.state === 'closed') {
      // An immediate close aborts a drain that is still in progress.
      if (mode === 'now' && connection.slot >= 0) this.#sender.close(connection, CloseMode.NOW);
      return;
    }
    connection.state = 'closed';
    if (mode === 'drain' && connection.queue !== null) connection.closesAfterQueue = true;
    else if (connection.slot >= 0)
      this.#sender.close(connection, mode === 'drain' ? CloseMode.DRAIN : CloseMode.NOW);
    else this.#deferred.defer(() => this.#notifyClosed(connection, 'local', ''));
  }

  shutdown(done: () => void): void {
    if (this.#isShutDown) {
      setImmediate(done);
      return;
    }
    for (const listener of this.#listeners) listener?.close();
    const open = [...this.#connections.values()];
    this.#isShutDown = true;
    this.#removeExitHooks?.();
    this.#sender.shutdown();
    this.#binding.networkClose(this.#handle);
    for (const connection of open) this.#discard(connection);
    this.#budgets.update();
    setImmediate(() => {
      for (const { tls, handler, id } of open) (tls ?? handler).onClose(id, 'local', '');
      if (this.#tlsNetwork === null) done();
      else this.#tlsNetwork.shutdown(done);
    });
  }

  #ensureTlsNetwork(): Network {
    assert(this.#createTlsNetwork !== undefined, 'this network was created without TLS support');
    return (this.#tlsNetwork ??= this.#createTlsNetwork(FIRST_TLS_ID));
  }

  // --- Wakeups ---

  /** Called by the native side once per wakeup. */
  readonly #onWakeup = (frames: number, events: number, receivedBytes: number): void => {
    this.#sender.beginWakeup();
    try {
      this.#recordProgress(events);
      this.#processEvents(events);
      this.#deliverFrames(frames);
      if (this.#poison) this.#poisonFrames(frames, receivedBytes);
      // Closes come last, so that a connection's final frames are delivered before its `onClose`.
      this.#processCloseEvents(events);
    } finally {
      this.#sender.endWakeup();
    }
  };

  /** Must run before any handler, because a handler may flush and thereby get newer progress reports. */
  #recordProgress(events: number): void {
    const rows = this.#memory.events;
    for (let offset = 0; offset < events * EVENT_FIELDS; offset += EVENT_FIELDS) {
      if (rows[offset] !== Event.PROGRESS) continue;
      const connection = this.#slots[rows[offset + 1] as number];
      this.#sender.recordProgress(connection, rows[offset + 2] as number, rows[offset + 3] as number);
    }
  }

  #processEvents(events: number): void {
    const rows = this.#memory.events;
    for (let offset = 0; offset < events * EVENT_FIELDS; offset += EVENT_FIELDS) {
      const kind = rows[offset] as number;
      const slot = rows[offset + 1] as number;
      const value = rows[offset + 2] as number;
      if (kind === Event.ACCEPTED) this.#onAccepted(slot, value, rows[offset + 3] as number);
      else if (kind === Event.CONNECTED) this.#onEstablished(this.#slots[slot] as Connection);
      else if (kind === Event.HANDSHAKE) this.#slots[slot]?.tls?.onSocketReady();
      else if (kind === Event.PROGRESS) this.#sender.onProgress(this.#slots[slot]);
      else if (kind === Event.ACCEPT_FAILED)
        this.#listeners[slot]?.handler.onAcceptFailed?.(
          describeAcceptError(value, rows[offset + 3] as number),
        );
    }
  }

  /**
   * Delivers each run of consecutive frames that share a handler in one call. Skips connections that an
   * earlier callback closed.
   */
  #deliverFrames(frames: number): void {
    for (let first = 0; first < frames && !this.#isShutDown;) {
      const connection = this.#rowConnection(first);
      if (connection === undefined) {
        first++;
        continue;
      }
      let end = first + 1;
      while (end < frames && this.#rowConnection(end)?.handler === connection.handler) end++;
      this.#window.move(first, end - first);
      connection.handler.onFrames(this.#window);
      first = end;
    }
    this.#window.move(0, 0);
  }

  /** Returns the row's connection if it is still open. */
  #rowConnection(row: number): Connection | undefined {
    const connection = this.#slots[this.#memory.frames[row * FRAME_FIELDS] as number];
    return connection?.state === 'open' ? connection : undefined;
  }

  #processCloseEvents(events: number): void {
    const rows = this.#memory.events;
    for (let offset = 0; offset < events * EVENT_FIELDS && !this.#isShutDown; offset += EVENT_FIELDS) {
      const slot = rows[offset + 1] as number;
      if (rows[offset] === Event.CLOSED)
        this.#onNativeClosed(slot, rows[offset + 2] as number, rows[offset + 3] as number);
    }
  }

  #poisonFrames(frames: number, receivedBytes: number): void {
    this.#memory.receive.fill(POISON, 0, receivedBytes);
    for (let row = 0; row < frames; row++) {
      const bufferId = this.#memory.frames[row * FRAME_FIELDS + 1] as number;
      if (bufferId > 0) this.#memory.pool[bufferId - 1]?.fill(POISON);
    }
  }

  // --- Connection lifecycle ---

  #registerListener(
    listenResult: number,
    host: string,
    { limits, handler, acceptor }: Pick<AddonListener, 'limits' | 'handler' | 'acceptor'>,
  ): Listener {
    // `networkListen` returns `index * 65536 + port`.
    const index = Math.floor(listenResult / 65536);
    const listener: AddonListener = {
      host,
      port: listenResult % 65536,
      limits,
      handler,
      acceptor,
      setAccepting: (accepting) => {
        if (listener.closed || this.#isShutDown) return;
        this.#binding.networkAccept(this.#handle, index, accepting ? 1 : 0);
      },
      close: () => {
        if (this.#listeners[index] !== listener || listener.closed) return;
        listener.closed = true;
        if (this.#isShutDown) return;
        this.#binding.networkUnlisten(this.#handle, index);
        acceptor?.close();
        this.#budgets.release(limits.budget);
      },
      closed: false,
    };
    this.#listeners[index] = listener;
    return listener;
  }

  #onAccepted(slot: number, generation: number, index: number): void {
    const { handler, limits, acceptor } = this.#listeners[index] as AddonListener;
    const connection = new Connection(++this.#lastId, handler, limits);
    this.#budgets.acquire(limits.budget);
    this.#connections.set(connection.id, connection);
    this.#assignSlot(connection, slot, generation);
    if (this.#isShutDown) return;
    if (acceptor === null) this.#open(connection);
    else acceptor.accept(connection, this.#peerOf(connection));
  }

  #onEstablished(connection: Connection): void {
    // The connection was closed locally while the attempt was in flight.
    if (connection.state !== 'opening') return;
    connection.endAttempt?.(true);
    connection.nextAttempt = null;
    if (connection.tls === null) this.#open(connection);
    else connection.tls.onSocketReady();
  }

  #open(connection: Connection, peer?: Peer): void {
    const preConnect = connection.preConnect;
    connection.preConnect = null;
    connection.state = 'open';
    if (preConnect !== null && preConnect.parts.length > 0) this.#sender.send(connection, preConnect.parts);
    if (preConnect !== null && preConnect.credits > 0)
      this.#sender.setCredits(connection, preConnect.credits);
    connection.handler.onOpen(connection.id, peer ?? this.#peerOf(connection));
  }

  #peerOf(connection: Connection): Peer {
    const peer = this.#binding.networkPeer(this.#handle, connection.slot, connection.generation);
    const [host = '', port = ''] = peer.split(' ');
    if (host !== this.#lastHost) this.#lastHost = host;
    return { host: this.#lastHost, port: Number(port) };
  }

  #assignSlot(connection: Connection, slot: number, generation: number): void {
    // Values read from a Float64Array are stored as heap numbers unless they are converted to integers.
    connection.slot = slot | 0;
    connection.generation = generation | 0;
    while (this.#slots.length <= slot) this.#slots.push(undefined);
    this.#slots[slot] = connection;
  }

  /** Starts connecting a native socket. Returns an error code if that fails immediately. */
  #connectSocket(connection: Connection, address: string, port: number): string | null {
    const { limits } = connection;
    const error = this.#binding.networkConnect(
      this.#handle,
      address,
      port,
      limits.maxFrameBytes,
      limits.sendBufferBytes ?? 0,
      limits.receiveBufferBytes ?? 0,
      this.#budgets.indexOf(limits.budget),
    );
    if (error < 0) return errorName(error);
    this.#assignSlot(connection, this.#memory.results[0] as number, this.#memory.results[1] as number);
    return null;
  }

  /** Called when the native side has closed the connection in this slot. */
  #onNativeClosed(slot: number, reason: number, error: number): void {
    const connection = this.#slots[slot] as Connection;
    const closeReason = CLOSE_REASONS[reason] as CloseReason;
    this.#slots[slot] = undefined;
    connection.slot = -1;
    connection.endAttempt?.(false);
    if (connection.state === 'opening' && connection.nextAttempt !== null) {
      connection.nextAttempt(errorName(error));
      return;
    }
    this.#notifyClosed(connection, closeReason, closeDetail(closeReason, error, connection));
  }

  #notifyClosed(connection: Connection, reason: CloseReason, detail: string): void {
    if (!this.#connections.delete(connection.id)) return;
    connection.state = 'closed';
    connection.releaseAll();
    this.#budgets.release(connection.limits.budget);
    (connection.tls ?? connection.handler).onClose(connection.id, reason, detail);
  }

  /** Releases a connection's resources during shutdown. */
  #discard(connection: Connection): void {
    connection.endAttempt?.(false);
    connection.state = 'closed';
    connection.releaseAll();
    this.#connections.delete(connection.id);
    this.#budgets.release(connection.limits.budget);
  }
}

interface AddonListener extends Listener {
  readonly limits: ConnectionLimits;
  readonly handler: NetworkHandler;
  /** Null for plaintext. */
  readonly acceptor: AddonTlsAcceptor | null;
  closed: boolean;
}

function preConnectState(connection: Connection): NonNullable<Connection['preConnect']> {
  return (connection.preConnect ??= { parts: [], credits: 0 });
}
