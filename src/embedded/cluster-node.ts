import { BrokerError } from '../base/broker-error.ts';
import type { Logger } from '../base/logger.ts';
import type { BrokerConfig } from '../config/broker-config.ts';
import { formatAddress } from '../config/listeners.ts';
import { KillablePorts } from '../io/killable-ports.ts';
import type { LoopHold } from '../io/node/loop-hold.ts';
import { createPorts } from '../io/node/ports.ts';
import { Broker as Node } from '../node/broker.ts';
import { closePorts } from './node-ports.ts';

/** What a node of a cluster is made with. */
export interface ClusterNodeOptions {
  readonly config: BrokerConfig;
  readonly logger: Logger;
  readonly hold: LoopHold;
}

/** From a start to the stop or death that follows. */
interface Life {
  readonly ports: KillablePorts;
  readonly node: Promise<Node>;
  /** The same once it serves clients. */
  started: Node | null;
  /** Gives up a start that waits for other nodes. */
  readonly giveUp: AbortController;
  /** Rejected when the node is killed. */
  readonly killed: PromiseWithResolvers<never>;
  /** Set once it stops or is killed. */
  end: Promise<void> | null;
}

/** A node of a cluster in this process. */
export class ClusterNode {
  /** From 1 on. */
  readonly nodeId: number;
  /** Where clients reach it; the same after every start. */
  readonly bootstrapServers: string;
  readonly port: number;
  readonly dataDirectory: string;
  readonly #options: ClusterNodeOptions;
  #life: Life | null = null;

  /** Not to be called: see `Broker.startCluster`. */
  constructor(options: ClusterNodeOptions) {
    const { config } = options;
    const [first] = config.listeners.broker;
    this.nodeId = config.nodeId;
    this.bootstrapServers = config.listeners.advertised.map(formatAddress).join(',');
    this.port = first?.port ?? 0;
    this.dataDirectory = config.logDirs[0] ?? '';
    this.#options = options;
  }

  /** True from `start` to `stop` or `kill`. */
  get isRunning(): boolean {
    return this.#life !== null && this.#life.end === null;
  }

  /**
   * Starts the node again on its port and directory, if it does not run; resolves when it serves clients.
   * After a `kill` that can take a few seconds, as long as the cluster takes the dead one to be alive.
   * @throws BrokerError when it cannot start, `KILLED` when it is killed meanwhile
   */
  async start(): Promise<void> {
    await this.#options.hold.during(async () => {
      while (this.#life !== null && this.#life.end !== null) await this.#life.end.catch(() => undefined);
      const life = (this.#life ??= this.#begin());
      try {
        life.started = await life.node;
      } catch (error) {
        await (life.end ?? this.#finish(life, this.#close(life)));
        throw error;
      }
    });
  }

  /**
   * Stops the node as its process would on SIGTERM: it answers what is pending, flushes, and leaves the
   * others. @throws BrokerError `KILLED` when it is killed meanwhile
   */
  async stop(): Promise<void> {
    const life = this.#life;
    if (life === null) return;
    life.giveUp.abort();
    await this.#options.hold.during(() => life.end ?? this.#finish(life, this.#close(life)));
  }

  /** Ends the node as `kill -9` would: connections break, nothing is flushed, and the next start recovers. */
  async kill(): Promise<void> {
    const life = this.#life;
    if (life === null) return;
    await this.#options.hold.during(() => this.#finish(life, this.#die(life)));
  }

  /** See `Broker.leave` of a node: for a cluster that stops as a whole. */
  async leave(): Promise<void> {
    if (this.isRunning) await this.#life?.started?.leave();
  }

  #finish(life: Life, work: Promise<void>): Promise<void> {
    const end = work.finally(() => {
      if (life.end === end) this.#life = null;
    });
    life.end = end;
    return end;
  }

  #begin(): Life {
    const { config, logger } = this.#options;
    const prefer = config.get('odradek.io') === 'portable' ? 'portable' : 'addon';
    const own = createPorts({ prefer, background: true });
    const ports = new KillablePorts(own);
    const giveUp = new AbortController();
    const killed = Promise.withResolvers<never>();
    killed.promise.catch(() => undefined);
    const starting = Node.start({
      config,
      ports: {
        ...own,
        clock: ports.clock,
        disk: ports.disk,
        network: ports.network,
        compute: ports.compute,
        http: ports.http,
        secrets: ports.secrets,
        resources: ports.resources,
      },
      logger,
      signal: giveUp.signal,
      onStorageLost: (error) => {
        logger.error('Stopping because of a storage failure', { event: 'node.storage_failed', error });
        void this.stop().catch(() => undefined);
      },
    });
    const node = Promise.race([starting, killed.promise]);
    return { ports, node, started: null, giveUp, killed, end: null };
  }

  async #close(life: Life): Promise<void> {
    const node = await life.node.catch(() => null);
    if (node !== null) await Promise.race([node.close(), life.killed.promise]);
    await closePorts(life.ports);
  }

  #die({ ports, killed }: Life): Promise<void> {
    killed.reject(new BrokerError('KILLED', `node ${this.nodeId} was killed`));
    return new Promise((done) => ports.kill(done));
  }
}
