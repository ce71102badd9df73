import { BrokerError } from '../base/broker-error.ts';
import type { Logger } from '../base/logger.ts';
import { Random } from '../base/random.ts';
import { configureForHost } from '../config/advertised-host.ts';
import { BrokerConfig } from '../config/broker-config.ts';
import { developmentSettings } from '../config/sources/development-profile.ts';
import { formatAddress } from '../config/endpoints.ts';
import {
  developmentClusterSettings,
  freePortCount,
  localNodeSettings,
  MAX_LOCAL_NODES,
} from '../config/sources/local-cluster.ts';
import { resolveVariables } from '../config/sources/providers.ts';
import { overlay, type Settings, settingsFrom } from '../config/settings.ts';
import type { GatewayProcess } from '../gateway/host/gateway-process.ts';
import { startNodeGateway } from '../gateway/host/node-gateway.ts';
import type { DiskLock } from '../io/disk.ts';
import { canonicalHostName } from '../io/node/canonical-host.ts';
import { entropy } from '../io/node/entropy.ts';
import { freePorts } from '../io/node/free-ports.ts';
import { ProcessKeepAlive } from '../io/process/keep-alive.ts';
import { createPorts, type Ports } from '../io/node/ports.ts';
import { hostName, workingDirectory } from '../io/process/process.ts';
import { registerExitHooks } from '../io/process/exit-hooks.ts';
import { providerSources } from '../io/process/provider-sources.ts';
import { prepareLocalCluster } from '../node/local-cluster.ts';
import { adaptLogger } from './logger-adapter.ts';
import { clientListener } from './client-listener.ts';
import { ClusterNode } from './cluster-node.ts';
import { closePorts, removeTree, temporaryDirectory } from './node-ports.ts';
import { EmbeddedClient } from './embedded-client.ts';
import { type FaultOptions, Faults, type PendingFault } from './faults.ts';
import { gatewayUrl } from './gateway-url.ts';
import type { ProducedRecord, ProduceOptions, Producible, RecordsOptions, TopicRecord } from './records.ts';
import { checkClockRuns, checkNodesAuthorized } from './start-checks.ts';
import {
  featureSettings,
  requestTimeoutOf,
  toNewTopics,
  toSettingStrings,
  START_OPTIONS,
  type StartOptions,
  type TopicOptions,
} from './start-options.ts';
import { type OptionNames, rejectUnknownOptions } from './unknown-options.ts';
import { requireSingleWorker } from './single-worker.ts';

/** Options for `Broker.startCluster`. The inherited options apply to the whole cluster. */
export interface ClusterOptions extends StartOptions {
  /** Number of nodes, from 1 to 20. Defaults to 3. */
  readonly nodes?: number;
  /** Port of the first node on 127.0.0.1; the other nodes use the following ports. Defaults to free ports. */
  readonly port?: number;
  /**
   * `broker.rack` values, assigned to the nodes round-robin. Consumers that set `client.rack` then fetch from
   * a replica in their rack.
   */
  readonly racks?: readonly string[];
}

interface ClusterResources {
  readonly sharedConfig: BrokerConfig;
  readonly configs: readonly BrokerConfig[];
  readonly logger: Logger;
  readonly nodes: readonly ClusterNode[];
  readonly faults: Faults;
  /** The I/O interfaces of the built-in client. Each node creates its own. */
  readonly ports: Ports;
  readonly lock: DiskLock;
  /** Aborted to release the nodes' TCP ports. */
  readonly portReservation: AbortController;
  readonly keepAlive: ProcessKeepAlive;
  readonly dataDirectory: string;
  readonly isTemporary: boolean;
}

const DEFAULT_NODES = 3;
const CLUSTER_OPTIONS: OptionNames<ClusterOptions> = { ...START_OPTIONS, nodes: true, racks: true };

/** A multi-node cluster that runs inside the current process. */
export class Cluster {
  /** The addresses of all nodes, to use for a client's `bootstrap.servers`. */
  readonly bootstrapServers: string;
  /** Contains one subdirectory per node. */
  readonly dataDirectory: string;
  /** The nodes in order of ID, starting with node 1. */
  readonly nodes: readonly ClusterNode[];
  readonly #resources: ClusterResources;
  readonly #client: EmbeddedClient;
  readonly #removeExitHooks: () => void;
  #gateway: GatewayProcess | null = null;
  #closing: Promise<void> | null = null;

  private constructor(resources: ClusterResources, timeoutMs: number | undefined) {
    const { configs, nodes, ports, dataDirectory } = resources;
    this.#resources = resources;
    this.nodes = nodes;
    this.dataDirectory = dataDirectory;
    this.bootstrapServers = nodes.map((node) => node.bootstrapServers).join(',');
    const { name, security } = clientListener(ports, configs[0] as BrokerConfig);
    const endpoints = configs.flatMap(({ listeners }) => listeners.advertised);
    this.#client = new EmbeddedClient(ports, {
      addresses: endpoints.filter(({ listenerName }) => listenerName === name).map(formatAddress),
      security,
      timeoutMs,
      servingNodes: () => nodes.flatMap((node) => node.serving ?? []),
      autoCreateTopics: configs[0]?.get('auto.create.topics.enable') ?? false,
    });
    this.#removeExitHooks = registerExitHooks({
      idle: () => void this.close().catch(() => undefined),
      exit: () => this.#removeData(),
    });
  }

  /** Use `Broker.startCluster` instead. */
  static async start(options: ClusterOptions): Promise<Cluster> {
    rejectUnknownOptions('Broker.startCluster', options, CLUSTER_OPTIONS);
    const keepAlive = new ProcessKeepAlive();
    return await keepAlive.holdWhile(async () => {
      const topics = toNewTopics(options.topics ?? []);
      const timeoutMs = requestTimeoutOf(options);
      const portReservation = new AbortController();
      const resources = await prepareCluster(options, keepAlive, portReservation).catch((error: unknown) => {
        portReservation.abort();
        throw error;
      });
      const cluster = new Cluster(resources, timeoutMs);
      // By default, only a cluster on fixed ports keeps the process alive.
      if (options.keepAlive ?? (options.port ?? 0) !== 0) cluster.ref();
      try {
        await Promise.all(cluster.nodes.map((node) => node.start()));
        if (topics.length > 0) await cluster.#client.createTopics(topics, { ifNotExists: true });
        const { sharedConfig, configs, ports, logger } = cluster.#resources;
        const nodes = configs.map((config) => ({ config }));
        if (sharedConfig.hasGateway)
          cluster.#gateway = await startNodeGateway(sharedConfig, nodes, ports.clock, logger);
      } catch (error) {
        await cluster.close().catch(() => undefined);
        throw error;
      }
      return cluster;
    });
  }

  /**
   * The value to use for a client's `schema.registry.url`.
   * @throws BrokerError `NOT_ENABLED` without the `schemaRegistry` option
   */
  get schemaRegistryUrl(): string {
    return gatewayUrl(this.#gateway?.urls, 'schemaRegistry');
  }

  /**
   * The console's URL, which ends with a slash. The HTTP API is under `api/v1`.
   * @throws BrokerError `NOT_ENABLED` without the `console` option
   */
  get consoleUrl(): string {
    return gatewayUrl(this.#gateway?.urls, 'console');
  }

  /**
   * Like `Broker.createTopic`. Resolves when every running node has the topic's metadata.
   * @throws BrokerError
   */
  async createTopic(name: string, options: TopicOptions = {}): Promise<void> {
    const topics = toNewTopics({ [name]: options });
    await this.#resources.keepAlive.holdWhile(() =>
      this.#client.createTopics(topics, { ifNotExists: false }),
    );
  }

  /**
   * Like `Broker.produce`. The partition leaders must be running.
   * @throws BrokerError
   */
  produce(topic: string, record: Producible, options?: ProduceOptions): Promise<ProducedRecord>;
  produce(topic: string, records: readonly Producible[], options?: ProduceOptions): Promise<ProducedRecord[]>;
  async produce(
    topic: string,
    input: Producible | readonly Producible[],
    options: ProduceOptions = {},
  ): Promise<ProducedRecord | ProducedRecord[]> {
    return await this.#resources.keepAlive.holdWhile(() => this.#client.produceInput(topic, input, options));
  }

  /**
   * Like `Broker.records`. The partition leaders must be running.
   * @throws BrokerError
   */
  async records(topic: string, options: RecordsOptions = {}): Promise<TopicRecord[]> {
    return await this.#resources.keepAlive.holdWhile(() => this.#client.records(topic, options));
  }

  /**
   * Like `Broker.failNext`. `times` counts requests to all nodes together.
   * @throws BrokerError `FAULT_INVALID`
   */
  failNext(api: string, options: FaultOptions): PendingFault {
    return this.#resources.faults.add(api, options);
  }

  /** Cancels all pending faults. */
  clearFaults(): void {
    this.#resources.faults.clear();
  }

  /** Keeps the process alive until the cluster is closed. Returns the cluster. */
  ref(): this {
    if (this.#closing === null) this.#resources.keepAlive.setHeld(true);
    return this;
  }

  /**
   * Allows the process to exit while the cluster is running; the cluster is then closed automatically.
   * Returns the cluster.
   */
  unref(): this {
    this.#resources.keepAlive.setHeld(false);
    return this;
  }

  /** Shuts down all running nodes. Repeated calls wait for the same shutdown. */
  async close(): Promise<void> {
    this.#closing ??= this.#resources.keepAlive.holdWhile(() => this.#close());
    await this.#closing;
  }

  /** Calls `close()`, so that the cluster can be declared with `await using`. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  async #close(): Promise<void> {
    const { ports, lock, portReservation } = this.#resources;
    this.unref();
    this.#client.close();
    await this.#gateway?.close();
    // All brokers leave the cluster before any node stops, because leaving needs a working controller quorum.
    await Promise.all(this.nodes.map((node) => node.leave()));
    await Promise.all(this.nodes.map((node) => node.stop()));
    lock.release();
    portReservation.abort();
    await closePorts(ports);
    this.#removeData();
    this.#removeExitHooks();
  }

  #removeData(): void {
    if (this.#resources.isTemporary) removeTree(this.#resources.ports, this.dataDirectory);
  }
}

async function prepareCluster(
  options: ClusterOptions,
  keepAlive: ProcessKeepAlive,
  portReservation: AbortController,
): Promise<ClusterResources> {
  const { nodes: nodeCount = DEFAULT_NODES } = options;
  if (!Number.isInteger(nodeCount) || nodeCount < 1 || nodeCount > MAX_LOCAL_NODES)
    throw new BrokerError(
      'CONFIG_INVALID',
      `Invalid value ${String(nodeCount)} for nodes: expected an integer from 1 to ${MAX_LOCAL_NODES}`,
    );
  const random = new Random(...entropy(3));
  const isTemporary = options.dataDirectory === undefined;
  const directory = options.dataDirectory ?? temporaryDirectory(random);
  const settings = buildSettings(options, directory, nodeCount);
  const sharedConfig = await buildConfig(settings);
  const nodeSettings = localNodeSettings({
    settings,
    config: sharedConfig,
    nodeCount,
    freePorts: await freePorts(freePortCount(sharedConfig, nodeCount), portReservation.signal),
    racks: options.racks ?? [],
    origin: 'startCluster',
  });
  const configs = await Promise.all(nodeSettings.map(buildConfig));
  checkNodesAuthorized(configs);
  if (nodeCount > 1) checkClockRuns();
  const prefer = sharedConfig.get('odradek.io') === 'portable' ? 'portable' : 'addon';
  const ports = createPorts({ prefer, background: true });
  const dataDirectory = sharedConfig.logDirs[0] ?? directory;
  try {
    const layout = { ports, directory: dataDirectory, nodes: configs, clusterId: sharedConfig.clusterId };
    const lock = await prepareLocalCluster(layout);
    const logger = adaptLogger(options.logger);
    const faults = new Faults({ includeInternal: false });
    const nodes = configs.map(
      (config) =>
        new ClusterNode({ config, keepAlive, faults, logger: logger.child({ nodeId: config.nodeId }) }),
    );
    return {
      sharedConfig,
      configs,
      logger,
      nodes,
      faults,
      ports,
      lock,
      portReservation,
      keepAlive,
      dataDirectory,
      isTemporary,
    };
  } catch (error) {
    await closePorts(ports);
    if (isTemporary) removeTree(ports, dataDirectory);
    throw error;
  }
}

function buildSettings(options: ClusterOptions, directory: string, nodeCount: number): Settings {
  const explicit = settingsFrom(
    {
      listeners: `PLAINTEXT://127.0.0.1:${options.port ?? 0}`,
      ...featureSettings(options),
      ...toSettingStrings(options.settings ?? {}),
      'log.dir': directory,
    },
    'given',
  );
  const resolved = resolveVariables(explicit, providerSources());
  return developmentClusterSettings(overlay(developmentSettings(resolved), resolved), nodeCount);
}

async function buildConfig(settings: Settings): Promise<BrokerConfig> {
  const createConfig = (name: string) =>
    new BrokerConfig(settings, {
      hostName: name,
      workingDirectory: workingDirectory(),
      providers: providerSources(),
    });
  return requireSingleWorker(
    await configureForHost(createConfig, { local: hostName(), canonical: canonicalHostName }),
  );
}
