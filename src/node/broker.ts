import type { BrokerError } from '../base/broker-error.ts';
import type { Logger } from '../base/logger.ts';
import { TimerWheel } from '../base/timer-wheel.ts';
import { randomUuid } from '../base/uuid.ts';
import type { PeerSecurity } from '../client/peer-security.ts';
import type { BrokerConfig } from '../config/broker-config.ts';
import { DynamicBrokerConfigs } from '../config/dynamic-broker-configs.ts';
import { SECURITY_PROTOCOLS } from '../config/listeners.ts';
import type { LogDirectory } from '../log/log-directory.ts';
import type { LogEnvironment } from '../log/log-environment.ts';
import { LogManager } from '../log/log-manager.ts';
import type { NodeEndpoint } from '../metadata/broker-registration.ts';
import type { MetadataPublisher } from '../metadata/metadata-publisher.ts';
import type { Partition } from '../replication/partition.ts';
import { peerSecurity } from '../security/peer-security.ts';
import { nodeTls } from '../security/tls/node-tls.ts';
import { adminHandler } from './admin-http.ts';
import type { BrokerPorts } from './broker-ports.ts';
import { DynamicLogConfigs, logManagerConfigs } from '../broker/replicas/dynamic-log-configs.ts';
import { Counters } from '../server/counters.ts';
import { Lifecycle } from '../broker/cluster/broker-lifecycle.ts';
import { metadataWarnings } from '../broker/cluster/metadata-warnings.ts';
import { MetadataCache } from '../broker/cluster/metadata-cache.ts';
import { brokerGauges } from './metrics/broker-gauges.ts';
import type { Gauges } from './metrics/metric.ts';
import { MetricsPage } from './metrics/metrics-page.ts';
import { Partitions } from '../broker/replicas/partitions.ts';
import { Replication } from '../broker/replicas/replication.ts';
import { cleanShutdownEpoch } from '../broker/replicas/replica-logs.ts';
import { ReplicaMoves } from '../broker/replicas/replica-moves.ts';
import { BrokerApis } from '../broker/api/broker-apis.ts';
import type { Faults } from '../server/faults/faults.ts';
import { type BoundListener, RequestServer } from '../server/request-server.ts';
import { TopicSettingsCache } from '../broker/replicas/topic-settings.ts';
import { unlessGivenUp } from './given-up.ts';
import { LogUpkeep } from './log-upkeep.ts';
import { openNodeDirectories } from './node-directories.ts';
import { whyNotReady, whyUnhealthy } from './node-health.ts';
import { NodeParts } from './node-parts.ts';
import { NodeShutdown } from './node-shutdown.ts';
import { QuorumMember } from './quorum-member.ts';
import { StorageWatch } from './storage-watch.ts';

/** How a broker is started. */
export interface BrokerOptions {
  readonly config: BrokerConfig;
  /** They stay the caller's: a broker closes what it opened on them, not the ports. */
  readonly ports: BrokerPorts;
  readonly logger: Logger;
  /**
   * Work on a group's target assignment in one turn; left out, `GROUP_LIMITS.assignmentWork`. The simulator's
   * groups are small, and it wants many steps of theirs.
   */
  readonly groupAssignmentWork?: number | undefined;
  /**
   * Called once if the node has lost its disks or can no longer apply metadata; the owner must end it, by
   * `close` or with the process.
   * Left out, it stays and refuses what it cannot do.
   */
  readonly onStorageLost?: ((error: BrokerError) => void) | undefined;
  /** Is told of the node's metadata from the first image on, before all that acts on it. */
  readonly metadataObserver?: MetadataPublisher | undefined;
  /** Gives up a start that waits for other controllers. */
  readonly signal?: AbortSignal | undefined;
}

/**
 * One node: the composition root. Several may live in one process, each on ports of its own or on shared
 * ones.
 *
 * A start goes through: directories locked and identified → metadata log replayed, the controller active →
 * data logs recovered → listeners bound → registered and unfenced → frames taken up → partitions led, those
 * first that are asked for. A stop goes the other way, and leaves the clean marker.
 */
export class Broker {
  readonly #config: BrokerConfig;
  readonly #configs: DynamicBrokerConfigs;
  readonly #ports: BrokerPorts;
  readonly #logger: Logger;
  readonly #groupAssignmentWork: number | undefined;
  readonly #environment: LogEnvironment;
  readonly #wheel: TimerWheel;
  readonly #counters = new Counters();
  readonly #view = new MetadataCache();
  readonly #settings: TopicSettingsCache;
  /** Of connections to other brokers. */
  readonly #security: PeerSecurity;
  readonly #parts = new NodeParts();
  readonly #shutdown: NodeShutdown;
  readonly #onStorageLost: ((error: BrokerError) => void) | undefined;
  readonly #signal: AbortSignal | undefined;
  readonly #metadataObserver: MetadataPublisher | undefined;
  #addresses: readonly BoundListener[] = [];

  /** Not to be called: see `Broker.start`. */
  private constructor(options: BrokerOptions) {
    const { clock, disk, compute, random } = options.ports;
    this.#config = options.config;
    this.#ports = options.ports;
    this.#logger = options.logger;
    this.#groupAssignmentWork = options.groupAssignmentWork;
    this.#onStorageLost = options.onStorageLost;
    this.#signal = options.signal;
    this.#metadataObserver = options.metadataObserver;
    this.#environment = { clock, disk, compute, logger: options.logger, random: random.fork() };
    this.#wheel = new TimerWheel(clock);
    this.#shutdown = new NodeShutdown(this.#parts, {
      clock,
      wheel: this.#wheel,
      logger: options.logger,
      view: this.#view,
      isControlled: options.config.get('controlled.shutdown.enable'),
    });
    this.#configs = new DynamicBrokerConfigs(options.config);
    this.#settings = new TopicSettingsCache(this.#configs);
    nodeTls(options.config).logTo(options.logger, () => clock.monotonicMs());
    this.#security = peerSecurity(options.config, options.config.listeners.interBrokerName ?? '');
  }

  /**
   * Starts a broker; resolves when it serves clients.
   * @throws BrokerError when a directory is locked or is another node's, a log cannot be recovered, or an
   * address cannot be bound; nothing stays open then.
   */
  static async start(options: BrokerOptions): Promise<Broker> {
    const broker = new Broker(options);
    try {
      await broker.#start();
    } catch (error) {
      await broker.#shutdown.abandon();
      throw error;
    }
    return broker;
  }

  /** `node.id`. */
  get nodeId(): number {
    return this.#config.nodeId;
  }

  /** Id of the cluster that its directories belong to. */
  get clusterId(): string {
    return this.#parts.directories[0]?.clusterId ?? '';
  }

  /** Where it listens: the ports that were really bound. */
  get addresses(): readonly BoundListener[] {
    return this.#addresses;
  }

  /** Where its controller listens; empty on a node that is its quorum alone and has no listener for it. */
  get controllerAddresses(): readonly BoundListener[] {
    return this.#parts.member?.addresses ?? [];
  }

  /** Where the admin port is, null when there is none. */
  get adminAddress(): { readonly host: string; readonly port: number } | null {
    return this.#parts.admin === null ? null : { host: this.#parts.admin.host, port: this.#parts.admin.port };
  }

  /** What was counted so far. */
  get counters(): Counters {
    return this.#counters;
  }

  /**
   * For a cluster that stops as a whole: called on every node before the first is closed. Moves leadership
   * away and drains connections while there is a controller to tell; `close` then hands no lead over.
   */
  leave(): Promise<void> {
    return this.#shutdown.leave();
  }

  /**
   * Answers what is pending, flushes, and leaves the marker of a clean stop. Calls after the first get the
   * same promise.
   */
  close(): Promise<void> {
    return this.#shutdown.close();
  }

  /** A replica of this broker, null if it has none: for the coordinators beside it and for tests. */
  partition(topic: string, partition: number): Partition | null {
    return this.#parts.partitions?.find(topic, partition) ?? null;
  }

  /** What is done now and then to the logs, on demand. */
  get upkeep(): LogUpkeep {
    return new LogUpkeep(this.#parts.logs as LogManager, this.#ports.clock);
  }

  /** Faults on demand in what clients are answered. */
  get faults(): Faults {
    return (this.#parts.server as RequestServer).faults;
  }

  /** Id of a topic, undefined if there is none. */
  topicId(topic: string): string | undefined {
    return this.#view.image.topics.byName(topic)?.id;
  }

  /** Asserts what must hold between two events; for the simulator. */
  checkInvariants(): void {
    for (const partition of this.#parts.partitions?.all() ?? []) {
      partition.checkInvariants();
      partition.log?.checkInvariants();
    }
    this.#parts.apis?.sessions.checkInvariants();
    this.#parts.apis?.groups.checkInvariants();
    this.#parts.apis?.transactions.checkInvariants();
    this.#parts.member?.checkInvariants();
  }

  async #start(): Promise<void> {
    await this.#openDirectories();
    await this.#openAdmin();
    const member = await this.#joinQuorum();
    if (this.#config.isBroker) await this.#startBroker(member);
    else this.#parts.state = 'serving';
    if (this.#onStorageLost !== undefined) this.#watchStorage(member, this.#onStorageLost);
  }

  async #startBroker(member: QuorumMember): Promise<void> {
    await this.#openLogs();
    const partitions = this.#followMetadata(member);
    const isClean = (this.#parts.logs as LogManager).directories.every(({ wasClean }) => wasClean);
    // After a crash the end of each log has to be made durable before it counts again, which is begun at
    // once.
    if (!isClean) {
      await member.unlessFailed(this.#until(() => partitions.hasFollowed));
      partitions.begin();
    }
    const server = this.#openServer(member, partitions);
    this.#addresses = server.listen(this.#config.listeners.broker);
    void this.#until(() => this.#parts.lifecycle?.isKnown === true).then(() => partitions.takeRoles());
    await unlessGivenUp(member.unlessFailed(this.#join(member)), this.#ports.clock, this.#signal);
    this.#parts.replication?.assignments.flush();
    await member.unlessFailed(this.#until(() => (isClean ? partitions.hasFollowed : partitions.settled)));
    this.#parts.state = 'serving';
    server.connections.serve();
    partitions.begin();
    partitions.whenSettled(() => this.#parts.moves?.resume());
  }

  #watchStorage(member: QuorumMember, onLost: (error: BrokerError) => void): void {
    const { logDirs, metadataLogDir } = this.#config;
    this.#parts.storageWatch = new StorageWatch({
      directories: this.#parts.directories,
      logDirs,
      metadataLogDir,
      failureTimeoutMs: this.#config.get('log.dir.failure.timeout.ms'),
      isTold: (directoryId) => this.#parts.lifecycle?.hasToldOffline(directoryId) === true,
      disk: this.#ports.disk,
      clock: this.#ports.clock,
      onLost,
    });
    void member.failed.then((error) => {
      this.#shutdown.halt();
      this.#parts.storageWatch?.report(error);
    });
  }

  async #openDirectories(): Promise<void> {
    const { disk } = this.#ports;
    this.#parts.directories = await openNodeDirectories(this.#environment, disk, this.#config);
  }

  async #openAdmin(): Promise<void> {
    const { admin } = this.#config;
    if (admin === null) return;
    const handler = adminHandler({
      metrics: new MetricsPage(this.#counters, () => this.#gauges()),
      unhealthy: () => whyUnhealthy(this.#parts),
      notReady: () => whyNotReady(this.#parts),
      logger: this.#logger,
    });
    this.#parts.admin = await new Promise((resolve, reject) => {
      this.#ports.http.listen({ ...admin, handler }, (error, listener) =>
        error === null ? resolve(listener) : reject(error),
      );
    });
  }

  /** Takes part in the quorum of controllers; resolves when the first image is published. */
  async #joinQuorum(): Promise<QuorumMember> {
    const { metadataLogDir } = this.#config;
    const member = new QuorumMember({
      config: this.#config,
      ports: this.#ports,
      environment: this.#environment,
      wheel: this.#wheel,
      logger: this.#logger,
      counters: this.#counters,
      directory: this.#parts.directories.find(({ path }) => path === metadataLogDir) ?? null,
      view: this.#view,
      observer: this.#metadataObserver,
      signal: this.#signal,
    });
    this.#parts.member = member;
    await member.open();
    member.source.subscribe(nodeTls(this.#config));
    return member;
  }

  #isFullyReplicated(topic: string, partition: number): boolean {
    // Metadata from before this broker's registration may be outdated.
    if (this.#parts.lifecycle?.isKnown !== true) return false;
    const registration = this.#view.image.topics.byName(topic)?.partition(partition);
    return registration !== undefined && registration.isr.length === registration.replicas.length;
  }

  async #openLogs(): Promise<void> {
    const config = this.#config;
    const directories = this.#parts.directories.filter(({ path }) => config.logDirs.includes(path));
    const options = {
      directories,
      configOf: (topic: string) => this.#settings.of(topic, this.#view.image).log,
      topicIdOf: (topic: string) => this.topicId(topic),
      isTiered: (topic: string) => this.#settings.of(topic, this.#view.image).isTiered,
      isFullyReplicated: (topic: string, partition: number) => this.#isFullyReplicated(topic, partition),
      leavesSleeping: true,
      ...logManagerConfigs(this.#configs, this.#view.image.configs),
      producerIdExpirationCheckIntervalMs: config.get('producer.id.expiration.check.interval.ms'),
      retentionCheckIntervalMs: config.get('log.retention.check.interval.ms'),
      initialTaskDelayMs: config.get('log.initial.task.delay.ms'),
      recoveryPointIntervalMs: config.get('log.flush.offset.checkpoint.interval.ms'),
      logStartIntervalMs: config.get('log.flush.start.offset.checkpoint.interval.ms'),
      highWatermarkCheckpointIntervalMs: config.get('replica.high.watermark.checkpoint.interval.ms'),
      onDirectoryOffline: (directory: LogDirectory, cause: Error) => {
        this.#logger.error('A log directory failed and is offline', { path: directory.path, error: cause });
        this.#parts.partitions?.directoryFailed(directory);
        this.#parts.lifecycle?.hurry();
      },
    };
    this.#parts.logs = await new Promise((resolve, reject) => {
      LogManager.open(this.#environment, options, (error, logs) =>
        logs === null ? reject(error) : resolve(logs),
      );
    });
  }

  #followMetadata({ source, channel, quorum }: QuorumMember): Partitions {
    const ways = {
      brokerEpoch: () => this.#parts.lifecycle?.brokerEpoch ?? -1,
      channel,
      clock: this.#ports.clock,
      logger: this.#logger,
    };
    const logs = this.#parts.logs as LogManager;
    const replication = new Replication({
      ...ways,
      controllerId: () => quorum.leaderId,
      logs,
      config: this.#config,
      view: this.#view,
      network: this.#ports.network,
      security: this.#security,
      counters: this.#counters,
    });
    this.#parts.replication = replication;
    const { health } = replication;
    const partitions = new Partitions({
      localId: this.nodeId,
      logs,
      view: this.#view,
      clock: this.#ports.clock,
      logger: this.#logger,
      settingsOf: (topic, image) => this.#settings.of(topic, image),
      onAssigned: (...what) => health.assigned(...what),
      onCreationFailed: (partition, error) => health.creationFailed(partition, error),
      host: replication.host,
    });
    this.#parts.partitions = partitions;
    replication.begin(() => partitions.all());
    logs.onDamage((met) => health.damaged.found(partitions.find(met.topic, met.partition), met));
    logs.onFailure((failure) => health.logFailed(partitions.get(failure.topic, failure.partition), failure));
    this.#parts.moves = new ReplicaMoves({
      logs,
      clock: this.#ports.clock,
      logger: this.#logger,
      find: (topic, partition) => partitions.find(topic, partition),
      onMoved: (partition, directoryId) => health.moved(partition, directoryId),
      quota: replication.quotas.directories,
    });
    source.subscribe(partitions);
    source.subscribe(replication);
    for (const warning of metadataWarnings(this.#config, this.#logger)) source.subscribe(warning);
    source.subscribe(new DynamicLogConfigs(this.#configs, logs));
    return partitions;
  }

  #openServer(member: QuorumMember, partitions: Partitions): RequestServer {
    const { source, channel, quorum } = member;
    const { clock, compute, network, random } = this.#ports;
    const logs = this.#parts.logs as LogManager;
    const shared = {
      config: this.#config,
      wheel: this.#wheel,
      logger: this.#logger,
      counters: this.#counters,
    };
    const server = new RequestServer({
      ...shared,
      network,
      monotonicMs: () => clock.monotonicMs(),
      cork: () => logs.cork(),
      uncork: () => logs.uncork(),
    });
    this.#parts.server = server;
    this.#parts.apis = new BrokerApis(server, {
      ...shared,
      clusterId: this.clusterId,
      clock,
      compute,
      network,
      security: this.#security,
      random: random.fork(),
      logs,
      view: this.#view,
      partitions,
      moves: this.#parts.moves as ReplicaMoves,
      replicationQuota: (this.#parts.replication as Replication).quotas.leader,
      channel,
      quorum,
      brokerEpoch: () => this.#parts.lifecycle?.brokerEpoch ?? -1,
      isInTouch: () => this.#parts.lifecycle?.isInTouch === true && member.hasLeaderContact,
      groupAssignmentWork: this.#groupAssignmentWork,
    });
    source.subscribe(this.#parts.apis.groups);
    source.subscribe(server.connectionConfigs);
    return server;
  }

  /** Registers and waits until the controller lets clients see this broker. */
  async #join(member: QuorumMember): Promise<void> {
    const { source, channel } = member;
    const config = this.#config;
    const { clock, random } = this.#ports;
    const lifecycle = new Lifecycle({
      brokerId: this.nodeId,
      clusterId: this.clusterId,
      incarnationId: randomUuid(random),
      rack: config.rack,
      endpoints: this.#endpoints(),
      directoryIds: this.#directoryIds(({ offline }) => !offline),
      previousBrokerEpoch: cleanShutdownEpoch(this.#parts.logs as LogManager, this.#view.image, this.nodeId),
      heartbeatIntervalMs: config.get('broker.heartbeat.interval.ms'),
      sessionTimeoutMs: config.get('broker.session.timeout.ms'),
      isQuorumDown: () => member.isQuorumDown,
      registrationTimeoutMs: config.get('initial.broker.registration.timeout.ms'),
      channel,
      wheel: this.#wheel,
      monotonicMs: () => clock.monotonicMs(),
      metadataOffset: () => this.#view.image.provenance.offset,
      offlineDirectoryIds: () => this.#directoryIds(({ offline }) => offline),
      logger: this.#logger,
    });
    this.#parts.lifecycle = lifecycle;
    source.subscribe(lifecycle);
    await new Promise<void>((resolve, reject) => {
      lifecycle.start((error) => (error === null ? resolve() : reject(error)));
    });
  }

  /** What clients are told, with the ports that were really bound. */
  #endpoints(): NodeEndpoint[] {
    return this.#config.listeners.advertised.map(({ listenerName, host, port, securityProtocol }) => {
      const bound = this.#addresses.find((address) => address.listenerName === listenerName);
      return {
        name: listenerName,
        host,
        port: port === 0 ? (bound?.port ?? 0) : port,
        securityProtocol: SECURITY_PROTOCOLS.indexOf(securityProtocol),
      };
    });
  }

  /** Ids of the data directories for which `wanted` holds, sorted. */
  #directoryIds(wanted: (directory: LogDirectory) => boolean): string[] {
    const { logDirs } = this.#config;
    return this.#parts.directories
      .filter((directory) => logDirs.includes(directory.path) && wanted(directory))
      .map(({ directoryId }) => directoryId)
      .sort();
  }

  #until(condition: () => boolean): Promise<void> {
    return new Promise((resolve) => {
      this.#view.wait(() => {
        if (condition()) resolve();
        return condition();
      });
    });
  }

  #gauges(): Gauges {
    return brokerGauges({
      nodeId: this.nodeId,
      wallMs: this.#ports.clock.wallMs(),
      maxTransactionMs: this.#config.get('transaction.max.timeout.ms'),
      view: this.#view,
      settings: this.#settings,
      directories: this.#parts.directories,
      logs: this.#parts.logs,
      partitions: this.#parts.partitions,
      replication: this.#parts.replication,
      server: this.#parts.server,
      apis: this.#parts.apis,
      quorum: this.#parts.member?.gauges() ?? null,
    });
  }
}
