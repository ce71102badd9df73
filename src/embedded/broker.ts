import { BrokerError } from '../base/broker-error.ts';
import { Random } from '../base/random.ts';
import { configureForHost } from '../config/advertised-host.ts';
import type { BrokerConfig } from '../config/broker-config.ts';
import { developmentConfig } from '../config/development.ts';
import { formatAddress } from '../config/listeners.ts';
import { checkMembership } from '../config/quorum-rules.ts';
import { canonicalHostName } from '../io/node/canonical-host.ts';
import { entropy } from '../io/node/entropy.ts';
import { hasSoleVoter, isFormatted, isOwnHost } from '../io/node/host-info.ts';
import { LoopHold } from '../io/node/loop-hold.ts';
import { createPorts, type Ports } from '../io/node/ports.ts';
import { hostName, workingDirectory } from '../io/node/process.ts';
import { whenProcessEnds } from '../io/node/process-end.ts';
import { providerSources } from '../io/node/provider-sources.ts';
import { Broker as Node } from '../node/broker.ts';
import { loggerOver } from './any-logger.ts';
import { Cluster, type ClusterOptions } from './cluster.ts';
import { addFault, type FaultOptions, type PendingFault } from './faults.ts';
import { closePorts, removeTree, temporaryDirectory } from './node-ports.ts';
import { OwnClient } from './own-client.ts';
import type { ProducedRecord, Producible, RecordsOptions, TopicRecord } from './records.ts';
import { newTopics, settingTexts, START_OPTIONS, type StartOptions } from './start-options.ts';
import { warnOfUnknownOptions } from './unknown-options.ts';

/** What a started broker consists of. */
interface Parts {
  readonly node: Node;
  readonly ports: Ports;
  readonly config: BrokerConfig;
  readonly hold: LoopHold;
  readonly dataDirectory: string;
  readonly isTemporary: boolean;
  readonly lost: Promise<BrokerError>;
}

/** A broker in this process. Several may run at once. */
export class Broker {
  /** What clients take as `bootstrap.servers`. */
  readonly bootstrapServers: string;
  readonly port: number;
  readonly dataDirectory: string;
  /**
   * Resolves with the reason when the broker has lost its disks and has closed itself. It never does after an
   * ordinary `close`, and never rejects.
   */
  readonly failed: Promise<BrokerError>;
  readonly #parts: Parts;
  readonly #client: OwnClient;
  readonly #forgetEnd: () => void;
  #closing: Promise<void> | null = null;

  /** Not to be called: see `Broker.start`. */
  private constructor(parts: Parts) {
    const { node, ports, config, dataDirectory } = parts;
    this.#parts = parts;
    this.dataDirectory = dataDirectory;
    this.bootstrapServers = node.addresses.map(formatAddress).join(',');
    this.port = node.addresses[0]?.port ?? 0;
    this.#client = new OwnClient(ports, {
      addresses: [reachable(node.addresses[0]?.host ?? '', this.port)],
      createsTopics: config.get('auto.create.topics.enable'),
    });
    this.failed = parts.lost.then(async (error) => {
      // What else goes wrong on a disk that is lost is no news.
      await this.close().catch(() => undefined);
      return error;
    });
    this.#forgetEnd = whenProcessEnds({
      idle: () => void this.close().catch(() => undefined),
      exit: () => this.#removeData(),
    });
  }

  /**
   * Starts a broker; resolves when clients may connect. @throws BrokerError for a bad setting, a locked
   * directory, a port that is taken.
   */
  static async start(options: StartOptions = {}): Promise<Broker> {
    warnOfUnknownOptions('Broker.start', options, START_OPTIONS);
    const hold = new LoopHold();
    return await hold.during(async () => {
      const topics = newTopics(options.topics ?? []);
      const broker = new Broker(await startNode(options, hold));
      if (options.keepAlive ?? broker.#parts.config.listeners.broker.some(({ port }) => port !== 0))
        broker.ref();
      try {
        if (topics.length > 0) await broker.#client.createTopics(topics);
      } catch (error) {
        await broker.close();
        throw error;
      }
      return broker;
    });
  }

  /**
   * Starts a cluster of three nodes, or as many as `nodes` says; resolves when clients may connect to all.
   * @throws BrokerError as `start`
   */
  static async startCluster(options: ClusterOptions = {}): Promise<Cluster> {
    return await Cluster.start(options);
  }

  /**
   * Writes a record, or several, as a client would; resolves with their offsets when all are acknowledged.
   * @throws BrokerError with Kafka's name of the error as its `code`
   */
  produce(topic: string, record: Producible): Promise<ProducedRecord>;
  produce(topic: string, records: readonly Producible[]): Promise<ProducedRecord[]>;
  async produce(
    topic: string,
    given: Producible | readonly Producible[],
  ): Promise<ProducedRecord | ProducedRecord[]> {
    return await this.#parts.hold.during(() => this.#client.produceGiven(topic, given));
  }

  /**
   * The records that are in a topic now, as a consumer with `read_committed` sees them, ordered by partition
   * and offset. @throws BrokerError with Kafka's name of the error as its `code`
   */
  async records(topic: string, options: RecordsOptions = {}): Promise<TopicRecord[]> {
    return await this.#parts.hold.during(() => this.#client.records(topic, options));
  }

  /**
   * Has the next requests of an API, such as `Produce`, fail, come late or lose their connection. Faults for
   * the same API strike one after the other. `produce` and `records` of this object are spared.
   * @throws BrokerError `FAULT_INVALID`
   */
  failNext(api: string, options: FaultOptions): PendingFault {
    return addFault(this.#parts.node, api, options);
  }

  /** Takes back all faults that have not struck yet. */
  clearFaults(): void {
    this.#parts.node.faults.clear();
  }

  /**
   * Deletes what retention no longer keeps now, or will not keep after `aheadMs`; resolves when that is done.
   */
  async advanceRetention(aheadMs = 0): Promise<void> {
    if (!(Number.isFinite(aheadMs) && aheadMs >= 0))
      throw new BrokerError('TIME_INVALID', `${String(aheadMs)} is not a number of milliseconds from 0`);
    await this.#parts.hold.during(() => this.#parts.node.upkeep.retain(aheadMs));
  }

  /**
   * Compacts a topic, or all that have the policy, also records that were written last; resolves when that is
   * done. @throws BrokerError `NOT_COMPACTED` when the topic is not to be compacted
   */
  async compact(topic?: string): Promise<void> {
    await this.#parts.hold.during(async () => await this.#parts.node.upkeep.compact(topic));
  }

  /** Keeps the process alive until the broker is closed, as an HTTP server does. @returns the broker */
  ref(): this {
    if (this.#closing === null) this.#parts.hold.keep(true);
    return this;
  }

  /** Lets the process end though the broker runs; it is closed then. @returns the broker */
  unref(): this {
    this.#parts.hold.keep(false);
    return this;
  }

  /** Answers what is pending, flushes, and stops. Calls after the first wait for the same. */
  async close(): Promise<void> {
    this.#closing ??= this.#parts.hold.during(() => this.#close());
    await this.#closing;
  }

  /** `close`, for `await using`. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  async #close(): Promise<void> {
    this.unref();
    this.#client.close();
    await this.#parts.node.close();
    await closePorts(this.#parts.ports);
    this.#removeData();
    this.#forgetEnd();
  }

  #removeData(): void {
    if (this.#parts.isTemporary) removeTree(this.#parts.ports, this.dataDirectory);
  }
}

async function startNode(options: StartOptions, hold: LoopHold): Promise<Parts> {
  const random = new Random(...entropy(3));
  const isTemporary = options.dataDirectory === undefined;
  const dataDirectory = options.dataDirectory ?? temporaryDirectory(random);
  const config = await configOf(options, dataDirectory);
  const logger = loggerOver(options.logger);
  for (const warning of await checkMembership(config, { isFormatted, hasSoleVoter, isOwnHost }))
    logger.warn(warning, { event: 'config.warning' });
  const prefer = config.get('odradek.io') === 'portable' ? 'portable' : 'addon';
  const ports = createPorts({ prefer, background: true });
  const lost = Promise.withResolvers<BrokerError>();
  try {
    const node = await Node.start({
      config,
      ports: { ...ports, random },
      logger,
      onStorageLost: lost.resolve,
    });
    return { node, ports, config, hold, dataDirectory, isTemporary, lost: lost.promise };
  } catch (error) {
    await closePorts(ports);
    if (isTemporary) removeTree(ports, dataDirectory);
    throw error;
  }
}

async function configOf(options: StartOptions, dataDirectory: string): Promise<BrokerConfig> {
  const settings = {
    listeners: `PLAINTEXT://127.0.0.1:${options.port ?? 0}`,
    ...settingTexts(options.settings ?? {}),
    'log.dir': dataDirectory,
  };
  return await configureForHost(
    (name) =>
      developmentConfig(
        settings,
        { hostName: name, workingDirectory: workingDirectory() },
        providerSources(),
      ),
    { own: hostName(), canonical: canonicalHostName },
  );
}

/** A listener on all addresses is reached at the loopback one. */
function reachable(host: string, port: number): string {
  return formatAddress({ host: ['', '0.0.0.0', '::'].includes(host) ? '127.0.0.1' : host, port });
}
