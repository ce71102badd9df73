import { BrokerError } from '../base/broker-error.ts';
import type { Logger } from '../base/logger.ts';
import { Random } from '../base/random.ts';
import { configureForHost } from '../config/advertised-host.ts';
import type { BrokerConfig } from '../config/broker-config.ts';
import { developmentConfig } from '../config/sources/development-profile.ts';
import { formatAddress } from '../config/endpoints.ts';
import { checkMembership } from '../config/validation/quorum-rules.ts';
import type { GatewayProcess } from '../gateway/host/gateway-process.ts';
import { startNodeGateway } from '../gateway/host/node-gateway.ts';
import { canonicalHostName } from '../io/node/canonical-host.ts';
import { entropy } from '../io/node/entropy.ts';
import { hasSoleVoter, isFormatted, isLocalHost } from '../io/process/host-info.ts';
import { ProcessKeepAlive } from '../io/process/keep-alive.ts';
import { createPorts, type Ports } from '../io/node/ports.ts';
import { hostName, workingDirectory } from '../io/process/process.ts';
import { registerExitHooks } from '../io/process/exit-hooks.ts';
import { providerSources } from '../io/process/provider-sources.ts';
import { Broker as Node } from '../node/broker.ts';
import { adaptLogger } from './logger-adapter.ts';
import { clientListener } from './client-listener.ts';
import { Cluster, type ClusterOptions } from './cluster.ts';
import { type FaultOptions, Faults, type PendingFault } from './faults.ts';
import { closePorts, removeTree, temporaryDirectory } from './node-ports.ts';
import { EmbeddedClient } from './embedded-client.ts';
import { gatewayUrl } from './gateway-url.ts';
import type { ProducedRecord, ProduceOptions, Producible, RecordsOptions, TopicRecord } from './records.ts';
import {
  featureSettings,
  requestTimeoutOf,
  toNewTopics,
  toSettingStrings,
  START_OPTIONS,
  type StartOptions,
  type TopicOptions,
} from './start-options.ts';
import { rejectUnknownOptions } from './unknown-options.ts';
import { requireSingleWorker } from './single-worker.ts';
import { defaultCacheRoot } from '../config/remote-storage.ts';

interface BrokerResources {
  readonly node: Node;
  readonly ports: Ports;
  readonly config: BrokerConfig;
  readonly logger: Logger;
  readonly keepAlive: ProcessKeepAlive;
  readonly dataDirectory: string;
  readonly isTemporary: boolean;
  readonly storageFailure: Promise<BrokerError>;
}

/** A broker that runs inside the current process. Multiple brokers can run side by side. */
export class Broker {
  /** The value to use for a client's `bootstrap.servers`. */
  readonly bootstrapServers: string;
  /** The port of the first listener. */
  readonly port: number;
  /** The directory that holds the logs. */
  readonly dataDirectory: string;
  /**
   * Resolves with the error after a storage failure has forced the broker to close. Stays pending after a
   * normal `close()` and never rejects.
   */
  readonly failed: Promise<BrokerError>;
  readonly #resources: BrokerResources;
  readonly #client: EmbeddedClient;
  readonly #faults = new Faults({ includeInternal: true });
  readonly #removeExitHooks: () => void;
  #gateway: GatewayProcess | null = null;
  #closing: Promise<void> | null = null;

  /** Use `Broker.start` instead. */
  private constructor(resources: BrokerResources, timeoutMs: number | undefined) {
    const { node, ports, config, dataDirectory } = resources;
    this.#resources = resources;
    this.#faults.attach(config.nodeId, node);
    this.dataDirectory = dataDirectory;
    this.bootstrapServers = node.addresses.map(formatAddress).join(',');
    this.port = node.addresses[0]?.port ?? 0;
    const { name, security } = clientListener(ports, config);
    const { host = '', port = 0 } = node.addresses.find(({ listenerName }) => listenerName === name) ?? {};
    this.#client = new EmbeddedClient(ports, {
      addresses: [connectAddress(host, port)],
      security,
      timeoutMs,
      servingNodes: () => [node],
      autoCreateTopics: config.get('auto.create.topics.enable'),
    });
    this.failed = resources.storageFailure.then(async (error) => {
      // Further errors are expected when closing on failed storage; report only the original one.
      await this.close().catch(() => undefined);
      return error;
    });
    this.#removeExitHooks = registerExitHooks({
      idle: () => void this.close().catch(() => undefined),
      exit: () => this.#removeData(),
    });
  }

  /**
   * Starts a broker and resolves when it accepts client connections.
   * @throws BrokerError if a setting is invalid, the data directory is locked or the port is in use
   */
  static async start(options: StartOptions = {}): Promise<Broker> {
    rejectUnknownOptions('Broker.start', options, START_OPTIONS);
    const keepAlive = new ProcessKeepAlive();
    return await keepAlive.holdWhile(async () => {
      const topics = toNewTopics(options.topics ?? []);
      const timeoutMs = requestTimeoutOf(options);
      const broker = new Broker(await startNode(options, keepAlive), timeoutMs);
      // By default, only a broker on a fixed port keeps the process alive.
      if (options.keepAlive ?? broker.#resources.config.listeners.broker.some(({ port }) => port !== 0))
        broker.ref();
      try {
        if (topics.length > 0) await broker.#client.createTopics(topics, { ifNotExists: true });
        const { config, node, ports, logger } = broker.#resources;
        if (config.hasGateway)
          broker.#gateway = await startNodeGateway(
            config,
            [{ config, addresses: node.addresses }],
            ports.clock,
            logger,
          );
      } catch (error) {
        await broker.close();
        throw error;
      }
      return broker;
    });
  }

  /**
   * Starts a cluster (three nodes by default) and resolves when every node accepts client connections.
   * @throws BrokerError for the same reasons as `start`
   */
  static async startCluster(options: ClusterOptions = {}): Promise<Cluster> {
    return await Cluster.start(options);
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
   * Creates a topic.
   * @throws BrokerError `TOPIC_ALREADY_EXISTS` or `CONFIG_INVALID`
   */
  async createTopic(name: string, options: TopicOptions = {}): Promise<void> {
    const topics = toNewTopics({ [name]: options });
    await this.#resources.keepAlive.holdWhile(() =>
      this.#client.createTopics(topics, { ifNotExists: false }),
    );
  }

  /**
   * Produces one or more records through a regular client connection. Resolves with their partitions and
   * offsets once all are acknowledged.
   * @throws BrokerError whose `code` is the Kafka error name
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
   * Returns the topic's current records, sorted by partition and offset. Reads with `read_committed`
   * isolation, after waiting up to two seconds for replication and transaction markers in flight.
   * @throws BrokerError whose `code` is the Kafka error name
   */
  async records(topic: string, options: RecordsOptions = {}): Promise<TopicRecord[]> {
    return await this.#resources.keepAlive.holdWhile(() => this.#client.records(topic, options));
  }

  /**
   * Injects an error, delay or disconnect into the next requests of an API such as `Produce`. Multiple faults
   * for the same API are applied in order. This object's own `produce` and `records` calls are not affected.
   * @throws BrokerError `FAULT_INVALID` if the API name or the options are invalid
   */
  failNext(api: string, options: FaultOptions): PendingFault {
    return this.#faults.add(api, options);
  }

  /** Cancels all pending faults. */
  clearFaults(): void {
    this.#faults.clear();
  }

  /**
   * Runs log retention as if the clock were `aheadMs` milliseconds ahead, and resolves when it has finished.
   * The records of tiered topics expire only in real time.
   */
  async advanceRetention(aheadMs = 0): Promise<void> {
    if (!(Number.isFinite(aheadMs) && aheadMs >= 0))
      throw new BrokerError(
        'TIME_INVALID',
        `invalid aheadMs ${String(aheadMs)}: expected a non-negative number of milliseconds`,
      );
    await this.#resources.keepAlive.holdWhile(() => this.#resources.node.maintenance.applyRetention(aheadMs));
  }

  /**
   * Compacts a topic, including its most recent records, and resolves when done. Without an argument,
   * compacts every topic that has compaction enabled. Expired tombstones are removed without waiting for the
   * cleaners of other replicas.
   * @throws BrokerError `NOT_COMPACTED` if the topic's `cleanup.policy` does not include `compact`
   */
  async compact(topic?: string): Promise<void> {
    await this.#resources.keepAlive.holdWhile(
      async () => await this.#resources.node.maintenance.compact(topic),
    );
  }

  /** Keeps the process alive until the broker is closed, like `net.Server.ref()`. Returns the broker. */
  ref(): this {
    if (this.#closing === null) this.#resources.keepAlive.setHeld(true);
    return this;
  }

  /**
   * Allows the process to exit while the broker is running; the broker is then closed automatically. Returns
   * the broker.
   */
  unref(): this {
    this.#resources.keepAlive.setHeld(false);
    return this;
  }

  /**
   * Completes in-flight requests, flushes the logs and shuts down. Repeated calls wait for the same shutdown.
   */
  async close(): Promise<void> {
    this.#closing ??= this.#resources.keepAlive.holdWhile(() => this.#close());
    await this.#closing;
  }

  /** Calls `close()`, so that the broker can be declared with `await using`. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  async #close(): Promise<void> {
    this.unref();
    this.#client.close();
    await this.#gateway?.close();
    await this.#resources.node.close();
    await closePorts(this.#resources.ports, this.#resources.node.hasHungDiskCalls);
    this.#removeData();
    this.#removeExitHooks();
  }

  #removeData(): void {
    if (this.#resources.isTemporary) removeTemporaryData(this.#resources.ports, this.dataDirectory);
  }
}

async function startNode(options: StartOptions, keepAlive: ProcessKeepAlive): Promise<BrokerResources> {
  const random = new Random(...entropy(3));
  const isTemporary = options.dataDirectory === undefined;
  const dataDirectory = options.dataDirectory ?? temporaryDirectory(random);
  const config = await buildConfig(options, dataDirectory);
  const logger = adaptLogger(options.logger);
  for (const warning of await checkMembership(config, { isFormatted, hasSoleVoter, isLocalHost }))
    logger.warn(warning, { event: 'config.warning' });
  const prefer = config.get('odradek.io') === 'portable' ? 'portable' : 'addon';
  const ports = createPorts({ prefer, background: true });
  const storageFailure = Promise.withResolvers<BrokerError>();
  try {
    const node = await Node.start({
      config,
      ports: { ...ports, random },
      logger,
      onStorageLost: storageFailure.resolve,
    });
    return {
      node,
      ports,
      config,
      logger,
      keepAlive,
      dataDirectory,
      isTemporary,
      storageFailure: storageFailure.promise,
    };
  } catch (error) {
    await closePorts(ports);
    if (isTemporary) removeTemporaryData(ports, dataDirectory);
    throw error;
  }
}

function removeTemporaryData(ports: BrokerResources['ports'], dataDirectory: string): void {
  removeTree(ports, dataDirectory);
  removeTree(ports, defaultCacheRoot(dataDirectory));
}

async function buildConfig(options: StartOptions, dataDirectory: string): Promise<BrokerConfig> {
  const settings = {
    listeners: `PLAINTEXT://127.0.0.1:${options.port ?? 0}`,
    ...featureSettings(options),
    ...toSettingStrings(options.settings ?? {}),
    'log.dir': dataDirectory,
  };
  const config = await configureForHost(
    (name) =>
      developmentConfig(
        settings,
        { hostName: name, workingDirectory: workingDirectory() },
        providerSources(),
      ),
    { local: hostName(), canonical: canonicalHostName },
  );
  return requireSingleWorker(config);
}

/** Returns an address to connect to, replacing a wildcard host with the loopback address. */
function connectAddress(host: string, port: number): string {
  return formatAddress({ host: ['', '0.0.0.0', '::'].includes(host) ? '127.0.0.1' : host, port });
}
