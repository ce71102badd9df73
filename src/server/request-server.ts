import type { Logger } from '../base/logger.ts';
import { limitRepeats, type RepeatLimiter } from '../base/repeat-limiter.ts';
import type { TimerWheel } from '../base/timer-wheel.ts';
import type { MemoryBudget } from '../base/memory-budget.ts';
import type { BrokerConfig } from '../config/broker-config.ts';
import type { ListenerEndpoint } from '../config/endpoints.ts';
import type { ConnectionLimits, Listener, Network, ReceiveBudget } from '../io/network.ts';
import type { SecurityPorts } from '../io/secrets.ts';
import { listenerTls } from '../security/tls/listener-tls.ts';
import { isEncrypted } from '../security/tls/node-tls.ts';
import { ConfigurationsImage } from '../metadata/configs/configurations-image.ts';
import { saslApis } from './api/sasl.ts';
import { ConnectionAuthenticator } from './authentication/connection-authenticator.ts';
import { ConnectionConfigs } from './connections/connection-configs.ts';
import { ConnectionQuotas } from './connections/connection-quotas.ts';
import { ConnectionManager } from './connections/connection-manager.ts';
import type { Counters } from './counters.ts';
import { DispatchTable } from './dispatch-table.ts';
import { FaultInjector } from './faults/fault-injector.ts';
import type { TrafficAccounting } from './traffic/traffic-accounting.ts';

/**
 * Separate receive budget for unauthenticated clients, so that they cannot exhaust the memory of
 * authenticated ones.
 */
const MAX_UNAUTHENTICATED_BYTES_IN_FLIGHT = 16 << 20;
/** Rate limit for identical log messages about misbehaving peers. */
const PEER_LOG_LIMIT = { maxPerInterval: 10, intervalMs: 10_000 };

export interface RequestServerOptions {
  readonly config: BrokerConfig;
  readonly network: Network;
  readonly securityPorts: SecurityPorts;
  readonly timerWheel: TimerWheel;
  readonly monotonicMs: () => number;
  readonly logger: Logger;
  readonly counters: Counters;
  /** Absent on controller listeners, and if accounting is disabled. */
  readonly traffic?: TrafficAccounting | undefined;
  readonly memory: MemoryBudget;
  /** Called before and after the frames of one network wakeup are processed, so that appends are batched. */
  readonly cork: () => void;
  readonly uncork: () => void;
  /**
   * Whether requests are read before those of other servers on the same network. Does not apply to a SASL
   * connection until it has authenticated.
   */
  readonly highPriority?: boolean;
}

export interface BoundListener {
  readonly listenerName: string;
  readonly host: string;
  readonly port: number;
}

/** Serves requests on a node's listeners. Owns the connections and the dispatch table. */
export class RequestServer {
  readonly table: DispatchTable;
  readonly connections: ConnectionManager;
  readonly faults: FaultInjector;
  readonly #options: RequestServerOptions;
  readonly #peerLog: RepeatLimiter;
  readonly #authenticator: ConnectionAuthenticator;
  readonly #budget: ReceiveBudget;
  readonly #unauthenticatedBudget: ReceiveBudget;
  readonly #listeners = new Map<string, Listener>();
  /** Unlike `#listeners`, this keeps the closed ones. */
  #bound: readonly [string, Listener][] = [];
  /** Tracks the connection limit configs. The owner must subscribe it to metadata updates. */
  readonly connectionConfigs: ConnectionConfigs;

  constructor(options: RequestServerOptions) {
    this.#options = options;
    const { config, counters, logger, memory, monotonicMs } = options;
    // Frames being received and frames being processed each get half. A single request may always exceed the
    // limit.
    const queuedBytes = config.get('queued.max.request.bytes');
    const maxBytes = (queuedBytes > 0 ? queuedBytes : memory.requests.limitBytes) / 2;
    const maxFrames = config.get('queued.max.requests');
    this.#budget = { maxBytes, maxFrames, highPriority: options.highPriority ?? false, usedBytes: 0 };
    this.#unauthenticatedBudget = {
      maxBytes: Math.min(maxBytes, MAX_UNAUTHENTICATED_BYTES_IN_FLIGHT),
      maxFrames,
      usedBytes: 0,
    };
    this.#peerLog = limitRepeats(logger, { ...PEER_LOG_LIMIT, monotonicMs });
    const requestTimeoutMs = config.get('request.timeout.ms');
    this.table = new DispatchTable({ counters, monotonicMs, requestTimeoutMs, config });
    for (const handler of saslApis()) this.table.add(handler);
    this.faults = new FaultInjector({ table: this.table, timerWheel: options.timerWheel, monotonicMs });
    this.connectionConfigs = new ConnectionConfigs({
      config,
      network: options.network,
      onChange: (settings) => this.connections.configureQuotas(settings),
    });
    this.#authenticator = new ConnectionAuthenticator({
      ...options,
      table: this.table,
      nowMs: () => options.securityPorts.clock.wallMs(),
      peerLogger: this.#peerLog.logger,
    });
    this.connections = new ConnectionManager({
      ...options,
      authenticate: (connection, peer) => this.#authenticator.authenticate(connection, peer),
      authenticatedLimits: (listener) => this.#limits(listener),
      quotas: new ConnectionQuotas({
        settings: this.connectionConfigs.settings,
        interBrokerListener: config.listeners.interBrokerName,
        // Clients must not be able to lock out the quorum.
        memory: options.highPriority === true ? undefined : memory.connections,
        socketBytes: socketBytesByListener(options),
        sampleCount: config.get('quota.window.num'),
        sampleMs: config.get('quota.window.size.seconds') * 1000,
      }),
      setAccepting: (listener, accepting) => this.#listeners.get(listener)?.setAccepting(accepting),
      dispatcher: this.table,
      peerLogger: this.#peerLog.logger,
      maxRetainedBytes: maxBytes,
      responseShare: options.highPriority === true ? undefined : memory.responses,
      plaintextListeners: plaintextListenerNames(options),
      budget: this.#budget,
      maxIdleMs: config.get('connections.max.idle.ms'),
    });
    // The receive budget includes the queued frames and the pending ones above their limit.
    memory.requests.track(
      () => this.#budget.usedBytes + this.#unauthenticatedBudget.usedBytes + this.connections.pendingBytes,
    );
    this.connectionConfigs.applyConfigs(ConfigurationsImage.EMPTY);
  }

  /**
   * Binds the listeners. Connections are accepted but not served until `connections.serve()` is called.
   * @returns null if they are bound, or else a promise that must be awaited before `addresses` is read
   * @throws BrokerError `LISTEN_FAILED`, `CONFIG_INVALID`
   */
  listen(endpoints: readonly ListenerEndpoint[]): Promise<unknown> | null {
    const { config } = this.#options;
    // `addListener` configures every listener and returns true for those that use SASL.
    const saslEndpoints = endpoints.filter((endpoint) => this.#authenticator.addListener(endpoint));
    for (const endpoint of endpoints) {
      const { listenerName, host, port } = endpoint;
      const listener = this.#options.network.listen({
        host,
        port,
        limits: saslEndpoints.includes(endpoint)
          ? this.#unauthenticatedLimits(listenerName)
          : this.#limits(listenerName),
        handler: this.connections.handlerFor(listenerName),
        tls: listenerTls(config, endpoint),
        backlog: config.get('socket.listen.backlog.size'),
      });
      this.#listeners.set(listenerName, listener);
    }
    this.#bound = [...this.#listeners];
    const bindings = this.#bound.flatMap(([, { binding }]) => binding ?? []);
    return bindings.length === 0 ? null : Promise.all(bindings);
  }

  get addresses(): BoundListener[] {
    return this.#bound.map(([listenerName, { host, port }]) => ({ listenerName, host, port }));
  }

  #limits(listenerName: string): ConnectionLimits {
    const { config } = this.#options;
    return {
      maxFrameBytes: config.getForListener(listenerName, 'socket.request.max.bytes'),
      budget: this.#budget,
      sendBufferBytes: this.#socketBuffer(listenerName, 'socket.send.buffer.bytes'),
      receiveBufferBytes: this.#socketBuffer(listenerName, 'socket.receive.buffer.bytes'),
    };
  }

  #unauthenticatedLimits(listenerName: string): ConnectionLimits {
    const limits = this.#limits(listenerName);
    const maxTokenBytes = this.#options.config.get('sasl.server.max.receive.size');
    const maxFrameBytes = Math.min(limits.maxFrameBytes, maxTokenBytes);
    return { ...limits, maxFrameBytes, budget: this.#unauthenticatedBudget };
  }

  /** Undefined leaves the size to the kernel's autotuning. */
  #socketBuffer(
    listenerName: string,
    name: 'socket.send.buffer.bytes' | 'socket.receive.buffer.bytes',
  ): number | undefined {
    const { config } = this.#options;
    const sizeBytes = config.getForListener(listenerName, name);
    return sizeBytes > 0 ? sizeBytes : undefined;
  }

  /**
   * Stops accepting, calls `stopWaiting` to complete delayed requests, and closes all connections gracefully.
   * Calls `done` when they have closed.
   */
  drain(stopWaiting: () => void, done: () => void): void {
    this.#closeListeners();
    this.connections.runInIteration(() => {
      this.faults.stop();
      stopWaiting();
    });
    this.connections.drain(done);
  }

  /** Closes all listeners and connections immediately. */
  abort(): void {
    this.#closeListeners();
    this.connections.closeAll();
    this.#peerLog.flush();
  }

  #closeListeners(): void {
    this.#authenticator.close();
    for (const listener of this.#listeners.values()) listener.close();
    this.#listeners.clear();
  }
}

function socketBytesByListener({ config, network }: RequestServerOptions): Map<string, number> {
  return new Map(
    config.listeners.broker.map(({ listenerName, securityProtocol }) => [
      listenerName,
      network.socketBytes?.(isEncrypted(securityProtocol)) ?? 0,
    ]),
  );
}

function plaintextListenerNames({ config }: RequestServerOptions): string[] {
  return config.listeners.broker
    .filter(({ securityProtocol }) => !isEncrypted(securityProtocol))
    .map(({ listenerName }) => listenerName);
}
