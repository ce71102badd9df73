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
  SendPart,
} from '../../network.ts';
import type { TlsClient, TlsServer } from '../../tls.ts';
import { addressOf } from '../host-address.ts';
import { ADDRESS_ATTEMPT_MS, HostResolver } from '../host-resolver.ts';
import type { NativeHandle, NetworkBinding } from './binding.ts';
import { Budgets } from './budgets.ts';
import { releaseParts } from '../../send-queue.ts';
import { Connection } from './connection.ts';
import { FrameCopies } from './frame-copies.ts';
import { FrameWindow } from './frame-window.ts';
import { Later } from './later.ts';
import {
  CLOSE_REASONS,
  CloseHow,
  createSharedMemory,
  Event,
  EVENT_FIELDS,
  FRAME_FIELDS,
  type SharedMemory,
} from './layout.ts';
import { Sender, unsentOf } from './sender.ts';
import { errorName } from './system-error.ts';

/** Length of the kernel's accept queue. */
const LISTEN_BACKLOG = 511;
/** Minimum size of a large-frame buffer. Anything smaller is either a copy or a view of shared memory. */
const LARGE_BYTES = 128 * 1024;
const STALLED = 'a partial frame stalled while other connections were waiting for its memory';
/** TLS connection IDs start here, far above any ID that the addon will assign. */
const FIRST_SECURED_ID = 2 ** 48;
/** In tests, this byte overwrites frames that are no longer valid. */
const SCRIBBLE = 0xdb;

export interface AddonNetworkOptions {
  readonly binding: NetworkBinding;
  /**
   * Whether to overwrite frame memory after each `onFrames` call, so that tests detect views that were not
   * retained.
   */
  readonly scribble?: boolean;
  readonly resolver?: HostResolver;
  /** See `PortsOptions.background`. */
  readonly background?: boolean;
  /**
   * Creates the network for TLS connections, which the addon does not support. Called on first use.
   * @param firstId the lowest connection ID that the network may assign
   */
  readonly secured?: (firstId: ConnectionId) => Network;
}

/**
 * `Network` implementation on the addon's reactor. Each wakeup delivers all frames and events in one
 * `#onWakeup` call. Operations issued by handlers are batched and passed to the native side when the wakeup
 * ends; operations issued outside a wakeup are flushed in a microtask.
 *
 * `send` and `unsentBytes` only count bytes that the kernel has not accepted, and exclude batched bytes. A
 * connection is flushed as soon as it has batched more than 64 KiB, which bounds the undercount.
 */
export class AddonNetwork implements Network {
  readonly #binding: NetworkBinding;
  readonly #scribble: boolean;
  readonly #resolver: HostResolver;
  readonly #memory: SharedMemory = createSharedMemory();
  readonly #handle: NativeHandle;
  readonly #sender: Sender;
  readonly #later = new Later();
  readonly #budgets: Budgets;
  readonly #connections = new Map<ConnectionId, Connection>();
  readonly #slots: (Connection | undefined)[] = [];
  readonly #copies = new FrameCopies();
  readonly #window: FrameWindow;
  readonly #listeners: (AddonListener | undefined)[] = [];
  readonly #makeSecured: AddonNetworkOptions['secured'];
  #secured: Network | null = null;
  #lastId = 0;
  /**
   * Address of the last peer, cached so that thousands of connections from one host share a single string.
   */
  #lastHost = '';
  #shut = false;

  constructor(options: AddonNetworkOptions) {
    this.#binding = options.binding;
    this.#scribble = options.scribble ?? false;
    this.#resolver = options.resolver ?? new HostResolver();
    this.#makeSecured = options.secured;
    this.#budgets = new Budgets(this.#memory, (cell) => this.#binding.networkAddBudget(this.#handle, cell));
    this.#window = new FrameWindow(this.#memory, this.#slots, this.#copies);
    const { receive, frames, events, operations, results, arena, budgets, parts, pool } = this.#memory;
    const shared = [receive, frames, events, operations, results, arena, budgets, parts, pool];
    this.#handle = this.#binding.networkOpen(this.#turn, shared, options.background === true ? 1 : 0);
    this.#sender = new Sender({
      binding: this.#binding,
      handle: this.#handle,
      memory: this.#memory,
      slots: this.#slots,
      later: this.#later,
      flushed: () => this.#budgets.update(),
    });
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
    assert(!this.#shut, 'network has been shut down');
    if (options.tls) return this.#openSecured().listen(options);
    const budget = this.#budgets.acquire(limits.budget);
    const hosts = host === '' ? ['::', '0.0.0.0'] : [host];
    let listened = 0;
    for (const each of hosts) {
      listened = this.#binding.networkListen(
        this.#handle,
        each,
        port,
        options.backlog ?? LISTEN_BACKLOG,
        limits.maxFrameBytes,
        limits.sendBufferBytes ?? 0,
        limits.receiveBufferBytes ?? 0,
        budget,
      );
      if (listened >= 0) return this.#listening(listened, each, limits, handler);
    }
    this.#budgets.release(limits.budget);
    throw new BrokerError('LISTEN_FAILED', `cannot listen on ${host}:${port}: ${listenProblem(listened)}`);
  }

  connect(options: {
    host: string;
    port: number;
    limits: ConnectionLimits;
    handler: NetworkHandler;
    tls?: TlsClient | null;
  }): ConnectionId {
    const { host, port, limits, handler } = options;
    assert(!this.#shut, 'network has been shut down');
    if (options.tls) return this.#openSecured().connect(options);
    const connection = new Connection(++this.#lastId, handler, limits);
    this.#connections.set(connection.id, connection);
    this.#budgets.acquire(limits.budget);
    if (process.getBuiltinModule('node:net').isIP(host) !== 0) {
      this.#attempt(connection, { host, port }, [host]);
      return connection.id;
    }
    this.#resolver.resolve(host, (error, found) => {
      if (connection.state === 'closed') return;
      const addresses = found.map((one) => one.address);
      this.#attempt(connection, { host, port }, addresses, error?.code ?? 'ENOTFOUND');
    });
    return connection.id;
  }

  send(id: ConnectionId, parts: readonly SendPart[]): number {
    const connection = this.#connections.get(id);
    if (connection?.state === 'open') return this.#sender.send(connection, parts);
    if (id >= FIRST_SECURED_ID && this.#secured !== null) return this.#secured.send(id, parts);
    if (connection?.state === 'opening') early(connection).parts.push(...parts);
    else releaseParts(parts);
    return 0;
  }

  setCredits(id: ConnectionId, credits: number): void {
    const connection = this.#connections.get(id);
    if (connection?.state === 'open') this.#sender.setCredits(connection, credits);
    else if (connection?.state === 'opening') early(connection).credits = credits;
    else if (id >= FIRST_SECURED_ID) this.#secured?.setCredits(id, credits);
  }

  setLimits(id: ConnectionId, limits: ConnectionLimits): void {
    if (id >= FIRST_SECURED_ID) this.#secured?.setLimits?.(id, limits);
    const connection = this.#connections.get(id);
    if (connection?.state !== 'open') return;
    const { slot, generation } = connection;
    const budget = this.#budgets.acquire(limits.budget);
    this.#binding.networkLimit(this.#handle, slot, generation, limits.maxFrameBytes, budget);
    this.#budgets.release(connection.limits.budget);
    connection.limits = limits;
    this.#budgets.update();
  }

  favour(id: ConnectionId): void {
    const connection = this.#connections.get(id);
    if (connection?.state === 'open') this.#sender.favour(connection);
  }

  recycle(frame: Buffer): void {
    if (this.#scribble) frame.fill(SCRIBBLE);
    if (this.#shut || this.#copies.give(frame) || this.#adopt(frame)) return;
    this.#secured?.recycle(frame);
  }

  /** Returns a large frame's buffer to the native pool. Returns false if the pool does not accept it. */
  #adopt(frame: Buffer): boolean {
    if (frame.buffer.byteLength < LARGE_BYTES) return false;
    const memory = Buffer.from(frame.buffer);
    const place = this.#binding.networkAdopt(this.#handle, memory);
    if (place >= 0) this.#memory.pool[place] = memory;
    return place >= 0;
  }

  unsentBytes(id: ConnectionId): number {
    const connection = this.#connections.get(id);
    return connection === undefined ? (this.#secured?.unsentBytes(id) ?? 0) : unsentOf(connection);
  }

  addressOf(host: string, done: (address: string | null) => void): void {
    addressOf(host, done);
  }

  idleMs(id: ConnectionId): number {
    const connection = this.#connections.get(id);
    if (id >= FIRST_SECURED_ID) return this.#secured?.idleMs(id) ?? 0;
    if (connection === undefined || connection.slot < 0 || this.#shut) return 0;
    return this.#binding.networkIdle(this.#handle, connection.slot, connection.generation);
  }

  close(id: ConnectionId, how: 'drain' | 'now'): void {
    const connection = this.#connections.get(id);
    if (connection === undefined) {
      this.#secured?.close(id, how);
      return;
    }
    if (connection.state === 'closed') {
      if (how === 'now' && connection.slot >= 0) this.#sender.close(connection, CloseHow.NOW);
      return;
    }
    connection.state = 'closed';
    if (how === 'drain' && connection.queue !== null) connection.closesAfterQueue = true;
    else if (connection.slot >= 0)
      this.#sender.close(connection, how === 'drain' ? CloseHow.DRAIN : CloseHow.NOW);
    else this.#later.call(() => this.#tellClosed(connection, 'local', ''));
  }

  shutdown(done: () => void): void {
    if (this.#shut) {
      setImmediate(done);
      return;
    }
    for (const listener of this.#listeners) listener?.close();
    const open = [...this.#connections.values()];
    this.#shut = true;
    this.#sender.shutdown();
    this.#binding.networkClose(this.#handle);
    for (const connection of open) this.#forget(connection);
    this.#budgets.update();
    setImmediate(() => {
      for (const { handler, id } of open) handler.onClose(id, 'local', '');
      if (this.#secured === null) done();
      else this.#secured.shutdown(done);
    });
  }

  #openSecured(): Network {
    assert(this.#makeSecured !== undefined, 'this network was created without TLS support');
    return (this.#secured ??= this.#makeSecured(FIRST_SECURED_ID));
  }

  // --- Wakeups ---

  /** Called by the native side once per wakeup. */
  readonly #turn = (frames: number, events: number, receivedBytes: number): void => {
    this.#sender.beginTurn();
    try {
      this.#readOpenings(events);
      this.#handOver(frames);
      if (this.#scribble) this.#overwrite(frames, receivedBytes);
      this.#readEndings(events);
    } finally {
      this.#sender.endTurn();
    }
  };

  #readOpenings(events: number): void {
    const rows = this.#memory.events;
    for (let at = 0; at < events * EVENT_FIELDS; at += EVENT_FIELDS) {
      const kind = rows[at] as number;
      const slot = rows[at + 1] as number;
      const value = rows[at + 2] as number;
      if (kind === Event.ACCEPTED) this.#accepted(slot, value, rows[at + 3] as number);
      else if (kind === Event.CONNECTED) this.#established(this.#slots[slot] as Connection);
      else if (kind === Event.PROGRESS)
        this.#sender.progress(this.#slots[slot], value, rows[at + 3] as number);
      else if (kind === Event.SHORTAGE)
        this.#listeners[slot]?.handler.onAcceptFailed?.(shortage(value, rows[at + 3] as number));
    }
  }

  /**
   * Delivers each run of consecutive rows that share a handler in one call. Skips connections closed by an
   * earlier run.
   */
  #handOver(frames: number): void {
    for (let first = 0; first < frames && !this.#shut; ) {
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

  #readEndings(events: number): void {
    const rows = this.#memory.events;
    for (let at = 0; at < events * EVENT_FIELDS && !this.#shut; at += EVENT_FIELDS) {
      const slot = rows[at + 1] as number;
      if (rows[at] === Event.CLOSED) this.#ended(slot, rows[at + 2] as number, rows[at + 3] as number);
    }
  }

  #overwrite(frames: number, receivedBytes: number): void {
    this.#memory.receive.fill(SCRIBBLE, 0, receivedBytes);
    for (let row = 0; row < frames; row++) {
      const place = this.#memory.frames[row * FRAME_FIELDS + 1] as number;
      if (place > 0) this.#memory.pool[place - 1]?.fill(SCRIBBLE);
    }
  }

  // --- Connection lifecycle ---

  #listening(listened: number, host: string, limits: ConnectionLimits, handler: NetworkHandler): Listener {
    const index = Math.floor(listened / 65536);
    const listener: AddonListener = {
      host,
      port: listened % 65536,
      limits,
      handler,
      setAccepting: (accepting) => {
        if (listener.closed || this.#shut) return;
        this.#binding.networkAccept(this.#handle, index, accepting ? 1 : 0);
      },
      close: () => {
        if (this.#listeners[index] !== listener || listener.closed) return;
        listener.closed = true;
        if (this.#shut) return;
        this.#binding.networkUnlisten(this.#handle, index);
        this.#budgets.release(limits.budget);
      },
      closed: false,
    };
    this.#listeners[index] = listener;
    return listener;
  }

  #accepted(slot: number, generation: number, index: number): void {
    const { handler, limits } = this.#listeners[index] as AddonListener;
    const connection = new Connection(++this.#lastId, handler, limits);
    this.#budgets.acquire(limits.budget);
    this.#connections.set(connection.id, connection);
    this.#place(connection, slot, generation);
    this.#opened(connection);
  }

  #established(connection: Connection): void {
    if (connection.state !== 'opening') return;
    connection.endAttempt?.(true);
    const before = connection.early;
    connection.early = null;
    connection.state = 'open';
    if (before !== null && before.parts.length > 0) this.#sender.send(connection, before.parts);
    if (before !== null && before.credits > 0) this.#sender.setCredits(connection, before.credits);
    this.#opened(connection);
  }

  #opened(connection: Connection): void {
    if (this.#shut) return;
    connection.state = 'open';
    const peer = this.#binding.networkPeer(this.#handle, connection.slot, connection.generation);
    const [host = '', port = ''] = peer.split(' ');
    if (host !== this.#lastHost) this.#lastHost = host;
    connection.handler.onOpen(connection.id, { host: this.#lastHost, port: Number(port) });
  }

  #place(connection: Connection, slot: number, generation: number): void {
    // Values read from a Float64Array are stored as heap numbers unless they are converted to integers.
    connection.slot = slot | 0;
    connection.generation = generation | 0;
    while (this.#slots.length <= slot) this.#slots.push(undefined);
    this.#slots[slot] = connection;
  }

  /** Tries the addresses of an outgoing connection in order. */
  #attempt(connection: Connection, peer: Peer, addresses: readonly string[], problem = ''): void {
    const [address, ...others] = addresses;
    if (address === undefined) {
      connection.state = 'closed';
      this.#later.call(() => this.#tellClosed(connection, 'connect', problem));
      return;
    }
    const { limits } = connection;
    const error = this.#binding.networkConnect(
      this.#handle,
      address,
      peer.port,
      limits.maxFrameBytes,
      limits.sendBufferBytes ?? 0,
      limits.receiveBufferBytes ?? 0,
      this.#budgets.indexOf(limits.budget),
    );
    if (error < 0) {
      this.#attempt(connection, peer, others, errorName(error));
      return;
    }
    this.#place(connection, this.#memory.results[0] as number, this.#memory.results[1] as number);
    connection.nextAttempt = (code) => this.#attempt(connection, peer, others, code);
    if (address !== peer.host) this.#watchAttempt(connection, peer.host, address, others.length > 0);
  }

  /**
   * Times out the attempt, so that an address that drops packets does not block the host's other addresses.
   */
  #watchAttempt(connection: Connection, host: string, address: string, hasOthers: boolean): void {
    const abandon = (): void => this.#sender.close(connection, CloseHow.NOW);
    const timer = hasOthers ? setTimeout(abandon, ADDRESS_ATTEMPT_MS).unref() : undefined;
    connection.endAttempt = (isConnected) => {
      connection.endAttempt = null;
      clearTimeout(timer);
      if (!isConnected) this.#resolver.demote(host, address);
    };
  }

  /** Called when the native side has closed the connection in this slot. */
  #ended(slot: number, reason: number, error: number): void {
    const connection = this.#slots[slot] as Connection;
    const why = CLOSE_REASONS[reason] as CloseReason;
    this.#slots[slot] = undefined;
    connection.slot = -1;
    connection.endAttempt?.(false);
    if (connection.state === 'opening' && connection.nextAttempt !== null) {
      connection.nextAttempt(errorName(error));
      return;
    }
    this.#tellClosed(connection, why, closeDetail(why, error, connection.limits));
  }

  #tellClosed(connection: Connection, reason: CloseReason, detail: string): void {
    if (!this.#connections.delete(connection.id)) return;
    connection.state = 'closed';
    connection.drop();
    this.#budgets.release(connection.limits.budget);
    connection.handler.onClose(connection.id, reason, detail);
  }

  /** Releases a connection's resources during shutdown. */
  #forget(connection: Connection): void {
    connection.endAttempt?.(false);
    connection.state = 'closed';
    connection.drop();
    this.#connections.delete(connection.id);
    this.#budgets.release(connection.limits.budget);
  }
}

interface AddonListener extends Listener {
  readonly limits: ConnectionLimits;
  readonly handler: NetworkHandler;
  closed: boolean;
}

function early(connection: Connection): NonNullable<Connection['early']> {
  return (connection.early ??= { parts: [], credits: 0 });
}

/** `value` is the frame size for `frame-size`; otherwise it is an errno or 0. */
function closeDetail(reason: CloseReason, number: number, limits: ConnectionLimits): string {
  if (reason === 'frame-size')
    return `frame size ${number} is outside the allowed range of 0 to ${limits.maxFrameBytes} bytes`;
  if (reason === 'frame-timeout') return STALLED;
  if (number !== 0) return errorName(number);
  return reason === 'range' ? 'a file range was truncated or its lease expired' : '';
}

/** @param limit the process's open file limit */
function shortage(number: number, limit: number): string {
  const code = errorName(number);
  return code === 'EMFILE' ? `${code}, the open file limit is ${limit}` : code;
}

function listenProblem(number: number): string {
  const code = errorName(number);
  if (code === 'EADDRINUSE') return `${code}, the address is already in use; choose another port`;
  if (code === 'EACCES') return `${code}, ports below 1024 require privileges; choose another port`;
  if (code === 'EADDRNOTAVAIL') return `${code}, the address is not assigned to this host`;
  if (code === 'ENXIO') return 'the host name cannot be resolved';
  return code;
}
