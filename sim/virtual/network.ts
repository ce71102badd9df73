import { assert } from '../../src/base/assert.ts';
import { BrokerError } from '../../src/base/broker-error.ts';
import type { Random } from '../../src/base/random.ts';
import type { Clock } from '../../src/io/clock.ts';
import { FrameBatch } from '../../src/io/frame-batch.ts';
import type {
  ConnectionId,
  ConnectionLimits,
  Listener,
  Network,
  NetworkHandler,
  ReceiveBudget,
  SendPart,
} from '../../src/io/network.ts';
import { BudgetGate } from '../../src/io/receive-budget.ts';
import { releaseParts } from '../../src/io/send-queue.ts';
import type { VirtualClock } from './clock.ts';
import { Endpoint, type EndpointOwner } from './endpoint.ts';
import { Pipe, type PipeEnvironment } from './pipe.ts';

export interface VirtualInternetOptions {
  readonly clock: VirtualClock;
  readonly random: Random;
  /** Minimum and maximum packet latency; 0.05 and 1.5 ms by default. */
  readonly latencyMs?: readonly [number, number];
  /** TCP window size; 128 KiB by default. */
  readonly windowBytes?: number;
  /** 10 s by default. */
  readonly connectTimeoutMs?: number;
  /** How long a sender can be blocked before its connection is reset; 30 s by default. */
  readonly stallTimeoutMs?: number;
}

/** The hosts of a simulation and the links between them, which can be slowed down or blocked. */
export class VirtualInternet implements PipeEnvironment {
  readonly clock: VirtualClock;
  readonly stallTimeoutMs: number;
  readonly connectTimeoutMs: number;
  readonly windowBytes: number;
  /** Minimum and maximum packet latency. May be changed at any time. */
  latencyMs: readonly [number, number];
  readonly #random: Random;
  readonly #hosts = new Map<string, VirtualNetwork>();
  readonly #blocked = new Set<string>();
  readonly #poweredOff = new Set<string>();
  readonly #frozen = new Set<string>();
  /** Predicates that select the connections whose incoming packets are stalled; see `stallResponses`. */
  readonly #stalls = new Set<(clientId: string, server: string) => boolean>();
  /** Duration of the DNS lookups that each host makes; 0 by default. */
  readonly lookupDelaysMs = new Map<string, number>();
  /** Observes everything that a host sends. */
  onSend: ((from: string, to: string, parts: readonly SendPart[]) => void) | null = null;

  constructor(options: VirtualInternetOptions) {
    this.clock = options.clock;
    this.#random = options.random;
    this.latencyMs = options.latencyMs ?? [0.05, 1.5];
    this.windowBytes = options.windowBytes ?? 128 * 1024;
    this.connectTimeoutMs = options.connectTimeoutMs ?? 10_000;
    this.stallTimeoutMs = options.stallTimeoutMs ?? 30_000;
  }

  /**
   * Brings up a host and returns its `Network`. An existing host with that name must be crashed or shut down
   * first.
   * @param options `clock` is the machine's clock if the host can be frozen; see `freeze`
   */
  host(name: string, options: { debugPoison?: boolean; clock?: Clock } = {}): VirtualNetwork {
    assert(!this.#hosts.has(name), `${name} is already up`);
    const network = new VirtualNetwork(this, name, this.#random.fork(), options);
    this.#hosts.set(name, network);
    this.#poweredOff.delete(name);
    this.#unblockAll();
    return network;
  }

  /**
   * Blocks the link from one host to another, in both directions by default. Packets are queued until the
   * sender times out.
   */
  block(from: string, to: string, direction: 'one-way' | 'both' = 'both'): void {
    this.#blocked.add(linkKey(from, to));
    if (direction === 'both') this.#blocked.add(linkKey(to, from));
  }

  /** Unblocks both directions between two hosts, or all links if no hosts are given. */
  heal(hostA?: string, hostB?: string): void {
    if (hostA === undefined || hostB === undefined) this.#blocked.clear();
    else for (const link of [linkKey(hostA, hostB), linkKey(hostB, hostA)]) this.#blocked.delete(link);
    this.#unblockAll();
  }

  /** Blocks all traffic to and from a host until `thaw`. The caller must also freeze the host's clock. */
  freeze(name: string): void {
    this.#frozen.add(name);
  }

  thaw(name: string): void {
    this.#frozen.delete(name);
    this.#unblockAll();
  }

  /**
   * Stalls incoming packets on the connections with this client ID, or on those that a predicate selects by
   * client ID and server host.
   * @returns a function that removes the fault
   */
  stallResponses(selector: string | ((clientId: string, server: string) => boolean)): () => void {
    const matches = (clientId: string, server: string): boolean =>
      typeof selector === 'string' ? clientId === selector : selector(clientId, server);
    this.#stalls.add(matches);
    return () => {
      this.#stalls.delete(matches);
      this.#unblockAll();
    };
  }

  /** Whether a per-connection fault is blocking packets to the endpoint. */
  isStalled({ isBlackholed, clientId, remote }: Endpoint): boolean {
    if (isBlackholed) return true;
    if (clientId === null) return false;
    for (const matches of this.#stalls) if (matches(clientId, remote.host)) return true;
    return false;
  }

  /** Resets all connections between two hosts. */
  dropConnections(hostA: string, hostB: string): void {
    this.find(hostA)?.dropConnectionsTo(hostB);
    this.find(hostB)?.dropConnectionsTo(hostA);
  }

  drawLatencyMs(): number {
    const [minMs, maxMs] = this.latencyMs;
    return minMs + this.#random.below(Math.round((maxMs - minMs) * 1000) + 1) / 1000;
  }

  /** The names of all hosts that are up. */
  get hostNames(): string[] {
    return [...this.#hosts.keys()];
  }

  /** Returns a host's network, or null if the host is down. */
  find(name: string): VirtualNetwork | null {
    return this.#hosts.get(name) ?? null;
  }

  isBlocked(from: string, to: string): boolean {
    if (this.#frozen.size > 0 && (this.#frozen.has(from) || this.#frozen.has(to))) return true;
    return this.#blocked.has(linkKey(from, to)) || this.#poweredOff.has(to);
  }

  /** Removes a host whose process has exited or whose machine has lost power. */
  removeHost(network: VirtualNetwork, isPoweredOff: boolean): void {
    if (this.#hosts.get(network.name) !== network) return;
    this.#hosts.delete(network.name);
    if (isPoweredOff) this.#poweredOff.add(network.name);
  }

  #unblockAll(): void {
    for (const network of this.#hosts.values()) network.unblock();
  }
}

interface VirtualListener {
  readonly port: number;
  readonly limits: ConnectionLimits;
  readonly handler: NetworkHandler;
  accepting: boolean;
  /** Connections waiting to be accepted. */
  readonly backlog: Endpoint[];
}

const FIRST_EPHEMERAL_PORT = 32_768;
/** Fill byte for recycled frames. */
const POISON_BYTE = 0xdf;

/**
 * The `Network` of one simulated host. Peers are addressed by host name; `localhost`, `127.0.0.1` and `::1`
 * refer to the host itself.
 */
export class VirtualNetwork implements Network, EndpointOwner {
  readonly name: string;
  readonly clock: Clock;
  readonly random: Random;
  readonly windowBytes: number;
  readonly keepAliveMs: number;
  readonly shared: { readonly batch: FrameBatch; readonly clock: Clock };
  readonly #internet: VirtualInternet;
  readonly #endpoints = new Map<ConnectionId, Endpoint>();
  readonly #listeners = new Map<number, VirtualListener>();
  readonly #gates = new Map<ReceiveBudget, BudgetGate>();
  #nextId = 1;
  #nextPort = FIRST_EPHEMERAL_PORT;
  #alive = true;
  #hasCrashed = false;
  #onAllClosed: (() => void) | null = null;

  constructor(
    internet: VirtualInternet,
    name: string,
    random: Random,
    options: { readonly debugPoison?: boolean; readonly clock?: Clock },
  ) {
    this.#internet = internet;
    this.name = name;
    this.clock = options.clock ?? internet.clock;
    this.random = random;
    this.windowBytes = internet.windowBytes;
    this.keepAliveMs = internet.stallTimeoutMs;
    const batch = new FrameBatch();
    if (options.debugPoison ?? true) batch.poisonAfterUse();
    this.shared = { batch, clock: this.clock };
  }

  get alive(): boolean {
    return this.#alive;
  }

  listen(options: {
    host: string;
    port: number;
    limits: ConnectionLimits;
    handler: NetworkHandler;
    backlog?: number;
  }): Listener {
    const port = options.port === 0 ? this.#allocatePort() : options.port;
    if (this.#listeners.has(port)) {
      const address = `${options.host || 'all addresses'}, port ${port}`;
      throw new BrokerError(
        'LISTEN_FAILED',
        `cannot listen on ${address}: EADDRINUSE, the port is already in use`,
      );
    }
    const { limits, handler } = options;
    const listener: VirtualListener = { port, limits, handler, accepting: true, backlog: [] };
    this.#listeners.set(port, listener);
    const close = (): void => {
      if (this.#listeners.get(port) === listener) this.#listeners.delete(port);
      for (const endpoint of listener.backlog.splice(0)) endpoint.close('now');
    };
    const setAccepting = (accepting: boolean): void => {
      listener.accepting = accepting;
      if (accepting) this.clock.defer(() => this.#acceptBacklog(listener));
    };
    return { host: options.host, port, setAccepting, close };
  }

  connect(options: {
    host: string;
    port: number;
    limits: ConnectionLimits;
    handler: NetworkHandler;
  }): ConnectionId {
    // A crash cannot cancel the promise callbacks that the process has queued, so they must have no effect.
    if (this.#hasCrashed) return this.#nextId++;
    const { host, port } = options;
    const endpoint = this.#addEndpoint({ host, port }, options);
    endpoint.isInitiator = true;
    const target = isLocal(host) ? this.name : host;
    const localPort = this.#allocatePort();
    const failConnect = (detail: string): void => endpoint.abort('connect', detail);
    const handshake = new Pipe(this.#internet, {
      isBlocked: () => this.#internet.isBlocked(this.name, target),
      onTimeout: () => failConnect(`connection to ${host}:${port} timed out`),
      deliver: () => {
        handshake.close();
        if (endpoint.closed || !this.#alive) return;
        const remote = this.#internet.find(target);
        if (remote?.accept(port, endpoint, { host: this.name, port: localPort }, this) !== true) {
          failConnect(`ECONNREFUSED ${host}:${port}`);
        }
      },
    });
    const lookupMs = this.#internet.lookupDelaysMs.get(this.name) ?? 0;
    const open = (): void => handshake.transmit({ kind: 'open' });
    if (lookupMs === 0) open();
    else this.clock.schedule(this.clock.monotonicMs() + lookupMs, open);
    this.clock.schedule(this.clock.monotonicMs() + lookupMs + this.#internet.connectTimeoutMs, () => {
      if (!endpoint.wasOpened) failConnect(`connection to ${host}:${port} timed out`);
    });
    return endpoint.id;
  }

  send(connection: ConnectionId, parts: readonly SendPart[]): number {
    const endpoint = this.#endpoints.get(connection);
    if (endpoint !== undefined) this.#internet.onSend?.(this.name, endpoint.remote.host, parts);
    if (endpoint !== undefined && !endpoint.closed) return endpoint.send(parts);
    releaseParts(parts);
    return 0;
  }

  setCredits(connection: ConnectionId, credits: number): void {
    this.#endpoints.get(connection)?.setCredits(credits);
  }

  setLimits(connection: ConnectionId, limits: ConnectionLimits): void {
    this.#endpoints.get(connection)?.setLimits(limits);
  }

  setCongested(budget: ReceiveBudget, isCongested: boolean): void {
    this.budgetGateFor({ budget }).setCongested(isCongested);
  }

  /** Poisons the frame to expose any use after recycling. */
  recycle(frame: Buffer): void {
    frame.fill(POISON_BYTE);
  }

  unsentBytes(connection: ConnectionId): number {
    return this.#endpoints.get(connection)?.unsentBytes ?? 0;
  }

  /** A host's name is also its address. */
  resolveHost(host: string, done: (address: string | null) => void): void {
    const lookupMs = this.#internet.lookupDelaysMs.get(this.name) ?? 0;
    this.clock.schedule(this.clock.monotonicMs() + lookupMs, () => done(isLocal(host) ? this.name : host));
  }

  idleMs(connection: ConnectionId): number {
    return this.#endpoints.get(connection)?.idleMs ?? 0;
  }

  close(connection: ConnectionId, how: 'drain' | 'now'): void {
    this.#endpoints.get(connection)?.close(how);
  }

  shutdown(done: () => void): void {
    this.#listeners.clear();
    for (const endpoint of this.#endpoints.values()) endpoint.close('now');
    for (const gate of this.#gates.values()) gate.close();
    this.#onAllClosed = () => {
      this.#internet.removeHost(this, false);
      if (this.#alive) done();
    };
    this.clock.defer(() => this.#finishShutdownIfIdle());
  }

  /**
   * Crashes the host without notifying its handlers. With `process`, the kernel closes the sockets and peers
   * see a reset. With `power`, peers notice nothing until they time out or the rebooted host resets the
   * connection.
   */
  crash(kind: 'power' | 'process' = 'power'): void {
    if (this.#alive) this.#hasCrashed = true;
    this.#terminate(kind);
  }

  /** Ends the process after a clean shutdown, which must leave no task that still connects. */
  exit(): void {
    this.#terminate('process');
  }

  #terminate(kind: 'power' | 'process'): void {
    this.#alive = false;
    this.#listeners.clear();
    for (const gate of this.#gates.values()) gate.close();
    for (const endpoint of this.#endpoints.values()) endpoint.onHostCrash(kind === 'power');
    this.#endpoints.clear();
    this.#internet.removeHost(this, kind === 'power');
  }

  // Methods called by `VirtualInternet` and `Endpoint`.

  /** Handles an incoming connection. Returns false if nothing is listening on the port. */
  accept(
    port: number,
    client: Endpoint,
    from: { host: string; port: number },
    network: VirtualNetwork,
  ): boolean {
    const listener = this.#listeners.get(port);
    if (listener === undefined) return false;
    const server = this.#addEndpoint(from, listener);
    const toClient = this.#createPipe(server, client, network);
    server.attach(client, toClient);
    client.attach(server, network.#createPipe(client, server, this));
    toClient.transmit({ kind: 'open' });
    // As in TCP, the client sees an open connection even while it waits in the backlog.
    if (!listener.accepting || listener.backlog.length > 0) {
      server.isInBacklog = true;
      listener.backlog.push(server);
      return true;
    }
    server.onEstablished();
    return true;
  }

  #acceptBacklog(listener: VirtualListener): void {
    while (listener.accepting && this.#alive) {
      const endpoint = listener.backlog.shift();
      if (endpoint === undefined) return;
      endpoint.onEstablished();
    }
  }

  /** Resets this host's side of all connections to `host`. */
  dropConnectionsTo(host: string): void {
    for (const endpoint of this.#endpoints.values()) {
      if (endpoint.remote.host === host) endpoint.abort('reset', 'the connection was dropped');
    }
  }

  /**
   * Silently drops connections to these hosts that have been idle for `idleMs`, as a NAT does.
   * @returns a function that resets the dropped connections that are still open
   */
  dropIdleConnections(hosts: readonly string[], idleMs: number): () => void {
    const dropped = [...this.#endpoints.values()].filter(
      (endpoint) => hosts.includes(endpoint.remote.host) && endpoint.idleMs >= idleMs,
    );
    const ends = dropped.flatMap((endpoint) => endpoint.blackhole());
    return () => {
      for (const endpoint of ends) endpoint.abort('reset', 'the connection was dropped');
    };
  }

  /** Retries delivery on all connections after a link may have been unblocked. */
  unblock(): void {
    for (const endpoint of this.#endpoints.values()) endpoint.unblock();
  }

  budgetGateFor(limits: Pick<ConnectionLimits, 'budget'>): BudgetGate {
    let gate = this.#gates.get(limits.budget);
    if (gate === undefined)
      this.#gates.set(limits.budget, (gate = new BudgetGate(limits.budget, this.clock)));
    return gate;
  }

  removeEndpoint(endpoint: Endpoint): void {
    this.#endpoints.delete(endpoint.id);
    this.#finishShutdownIfIdle();
  }

  #addEndpoint(
    remote: { host: string; port: number },
    options: { limits: ConnectionLimits; handler: NetworkHandler },
  ): Endpoint {
    assert(this.#alive, `${this.name} is down`);
    const endpoint = new Endpoint(this.#nextId++, remote, options, this);
    this.#endpoints.set(endpoint.id, endpoint);
    return endpoint;
  }

  /** Creates the pipe from a local endpoint to its peer. */
  #createPipe(from: Endpoint, to: Endpoint, remote: VirtualNetwork): Pipe {
    return new Pipe(this.#internet, {
      isBlocked: () => this.#internet.isBlocked(this.name, remote.name) || this.#internet.isStalled(to),
      deliver: (packet) => to.onPacket(packet),
      onTimeout: () => from.abort('reset', 'the peer did not respond in time'),
    });
  }

  #allocatePort(): number {
    while (this.#listeners.has(this.#nextPort)) this.#nextPort++;
    return this.#nextPort++;
  }

  #finishShutdownIfIdle(): void {
    const onAllClosed = this.#onAllClosed;
    if (this.#endpoints.size > 0 || onAllClosed === null) return;
    this.#onAllClosed = null;
    onAllClosed();
  }
}

function isLocal(host: string): boolean {
  return host === 'localhost' || host === '127.0.0.1' || host === '::1' || host === '';
}

function linkKey(from: string, to: string): string {
  return `${from} > ${to}`;
}
