import { BrokerError } from '../base/broker-error.ts';
import type { Logger } from '../base/logger.ts';
import type { BrokerConfig } from '../config/broker-config.ts';
import { formatAddress } from '../config/endpoints.ts';
import { KillablePorts } from '../io/killable-ports.ts';
import type { ProcessKeepAlive } from '../io/process/keep-alive.ts';
import { createPorts } from '../io/node/ports.ts';
import { Broker as Node } from '../node/broker.ts';
import type { Faults } from './faults.ts';
import { closePorts } from './node-ports.ts';

export interface ClusterNodeOptions {
  readonly config: BrokerConfig;
  readonly logger: Logger;
  readonly keepAlive: ProcessKeepAlive;
  readonly faults: Faults;
}

/** State of one run of the node, from `start` until it is stopped or killed. */
interface Incarnation {
  readonly ports: KillablePorts;
  readonly node: Promise<Node>;
  /** The resolved `node`, once it is serving clients. */
  started: Node | null;
  /** Aborts a startup that is waiting for other nodes. */
  readonly startupAbort: AbortController;
  /** Rejected when the node is killed. */
  readonly killed: PromiseWithResolvers<never>;
  /** Set when a stop or kill begins; settles when it has finished. */
  termination: Promise<void> | null;
}

/** One node of an embedded cluster. It can be stopped, killed and restarted independently of the others. */
export class ClusterNode {
  /** Node IDs start at 1. */
  readonly nodeId: number;
  /** This node's client address, which stays the same across restarts. */
  readonly bootstrapServers: string;
  /** The port of the first listener. */
  readonly port: number;
  /** The directory that holds the logs. */
  readonly dataDirectory: string;
  readonly #options: ClusterNodeOptions;
  #incarnation: Incarnation | null = null;

  /** Use `Broker.startCluster` instead. */
  constructor(options: ClusterNodeOptions) {
    const { config } = options;
    const [first] = config.listeners.broker;
    this.nodeId = config.nodeId;
    this.bootstrapServers = config.listeners.advertised.map(formatAddress).join(',');
    this.port = first?.port ?? 0;
    this.dataDirectory = config.logDirs[0] ?? '';
    this.#options = options;
  }

  /** True after `start()` until `stop()` or `kill()` is called. */
  get isRunning(): boolean {
    return this.#incarnation !== null && this.#incarnation.termination === null;
  }

  /**
   * Restarts the node with the same port and data directory, unless it is already running, and resolves when
   * it serves clients. After `kill()` this can take a few seconds, until the node's previous session expires.
   * @throws BrokerError if startup fails, with code `KILLED` if the node is killed during startup
   */
  async start(): Promise<void> {
    await this.#options.keepAlive.holdWhile(async () => {
      // Wait for a stop or kill in progress, which still holds the listening sockets and the directory lock.
      while (this.#incarnation !== null && this.#incarnation.termination !== null)
        await this.#incarnation.termination.catch(() => undefined);
      const incarnation = (this.#incarnation ??= this.#launch());
      try {
        const node = await incarnation.node;
        if (incarnation.started === null) this.#options.faults.attach(this.nodeId, node);
        incarnation.started = node;
      } catch (error) {
        await (incarnation.termination ?? this.#trackTermination(incarnation, this.#close(incarnation)));
        throw error;
      }
    });
  }

  /**
   * Shuts the node down gracefully, as SIGTERM would: it completes in-flight requests, flushes its logs and
   * leaves the cluster.
   * @throws BrokerError `KILLED` if the node is killed during shutdown
   */
  async stop(): Promise<void> {
    const incarnation = this.#incarnation;
    if (incarnation === null) return;
    incarnation.startupAbort.abort();
    await this.#options.keepAlive.holdWhile(
      () => incarnation.termination ?? this.#trackTermination(incarnation, this.#close(incarnation)),
    );
  }

  /** Simulates `kill -9`: connections are dropped, nothing is flushed, and the next startup runs recovery. */
  async kill(): Promise<void> {
    const incarnation = this.#incarnation;
    if (incarnation === null) return;
    await this.#options.keepAlive.holdWhile(() =>
      this.#trackTermination(incarnation, this.#crash(incarnation)),
    );
  }

  /**
   * Makes the node's broker leave the cluster, without stopping the node. Called by `Cluster.close`.
   * @internal
   */
  async leave(): Promise<void> {
    await this.serving?.prepareShutdown();
  }

  /**
   * Null unless the node serves clients.
   * @internal
   */
  get serving(): Node | null {
    return this.isRunning ? (this.#incarnation?.started ?? null) : null;
  }

  #trackTermination(incarnation: Incarnation, work: Promise<void>): Promise<void> {
    const termination = work.finally(() => {
      // A kill may have superseded this stop, in which case the kill clears the incarnation.
      if (incarnation.termination === termination) this.#incarnation = null;
    });
    incarnation.termination = termination;
    return termination;
  }

  #launch(): Incarnation {
    const { config, logger } = this.#options;
    const prefer = config.get('odradek.io') === 'portable' ? 'portable' : 'addon';
    const realPorts = createPorts({ prefer, background: true });
    const ports = new KillablePorts(realPorts);
    const startupAbort = new AbortController();
    const killed = Promise.withResolvers<never>();
    // Avoid an unhandled rejection if nothing awaits the promise when the node is killed.
    killed.promise.catch(() => undefined);
    const starting = Node.start({
      config,
      ports: {
        ...realPorts,
        clock: ports.clock,
        disk: ports.disk,
        network: ports.network,
        compute: ports.compute,
        http: ports.http,
        secrets: ports.secrets,
        resources: ports.resources,
        kerberos: ports.kerberos,
        openObjectStore: (store) => ports.openObjectStore(store),
      },
      logger,
      signal: startupAbort.signal,
      onStorageLost: (error) => {
        logger.error('Shutting down because of a storage failure', { event: 'node.storage_failed', error });
        void this.stop().catch(() => undefined);
      },
    });
    const node = Promise.race([starting, killed.promise]);
    return { ports, node, started: null, startupAbort, killed, termination: null };
  }

  async #close(incarnation: Incarnation): Promise<void> {
    const node = await incarnation.node.catch(() => null);
    if (node !== null) await Promise.race([node.close(), incarnation.killed.promise]);
    await closePorts(incarnation.ports, node?.hasHungDiskCalls);
  }

  #crash({ ports, killed }: Incarnation): Promise<void> {
    killed.reject(new BrokerError('KILLED', `node ${this.nodeId} was killed`));
    return new Promise((done) => ports.kill(done));
  }
}
