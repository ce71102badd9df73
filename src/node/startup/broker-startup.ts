import { metadataWarnings } from '../../broker/cluster/metadata-warnings.ts';
import { DynamicLogConfigs } from '../../broker/replicas/dynamic-log-configs.ts';
import type { LogDirectory } from '../../log/directory/log-directory.ts';
import type { LogManager } from '../../log/log-manager.ts';
import { TrafficAccounting } from '../../server/traffic/traffic-accounting.ts';
import { RequestServer } from '../../server/request-server.ts';
import { unlessAborted } from './startup-abort.ts';
import { nodeFindings } from '../findings/node-findings.ts';
import type { NodeContext } from '../node-context.ts';
import type { NodeParts } from '../node-parts.ts';
import type { QuorumMember } from '../quorum-member.ts';
import { startBackup } from './backup.ts';
import { openDataLogs } from './data-logs.ts';
import { createBrokerLifecycle } from './registration.ts';
import { createReplicas, type Replicas } from './replicas.ts';
import { RequestHandling } from './request-handling.ts';

export interface BrokerStartupOptions {
  /** Must already have published its first metadata image. */
  readonly quorumMember: QuorumMember;
  /** Partitions and members processed per step of a group assignment; undefined selects the default. */
  readonly groupAssignmentStepSize: number | undefined;
  readonly signal: AbortSignal | undefined;
}

/**
 * Starts the broker role of a node: recovers the data logs, binds the listeners, registers and waits to be
 * unfenced, serves requests, and then takes leadership, starting with the partitions that clients request.
 *
 * Components are recorded in `NodeParts` as they are opened, so that a failed startup can close them.
 */
export class BrokerStartup {
  readonly #context: NodeContext;
  readonly #parts: NodeParts;
  readonly #options: BrokerStartupOptions;
  readonly #dataDirectories: readonly LogDirectory[];

  constructor(context: NodeContext, parts: NodeParts, options: BrokerStartupOptions) {
    this.#context = context;
    this.#parts = parts;
    this.#options = options;
    this.#dataDirectories = parts.directories.filter(({ path }) => context.config.logDirs.includes(path));
  }

  /** Resolves when the broker serves clients. */
  async run(): Promise<void> {
    const { config, ports } = this.#context;
    const { quorumMember, signal } = this.#options;
    const parts = this.#parts;
    const logs = await this.#openLogs();
    const replicas = this.#startReplicas(logs);
    const { partitions, replication, moves } = replicas;
    const isClean = logs.directories.every(({ hadCleanShutdown }) => hadCleanShutdown);
    // After a crash, the tail of each log must be flushed before it is considered durable, so start loading
    // early.
    if (!isClean) {
      await quorumMember.unlessFailed(this.#waitForMetadata(() => partitions.hasAppliedDeltas));
      partitions.start();
    }
    const server = this.#createServer(logs, replicas);
    const binding = server.listen(config.listeners.broker);
    if (binding !== null) await binding;
    parts.listeners = server.addresses;
    // Defer becoming leader or follower until the metadata contains this registration. Older metadata may
    // still name this broker as the leader of partitions that have since moved.
    void this.#waitForMetadata(() => this.#isRegistered()).then(() => partitions.enableRoles());
    await unlessAborted(quorumMember.unlessFailed(this.#register(logs)), ports.clock, signal);
    // Directory assignments can be sent only once the broker has registered.
    replication.assignments.flush();
    await quorumMember.unlessFailed(
      // After a crash, also wait for the disk work that was started above.
      this.#waitForMetadata(() => (isClean ? partitions.hasAppliedDeltas : partitions.settled)),
    );
    parts.state = 'serving';
    server.connections.serve();
    // Has no effect if loading was already started above.
    partitions.start();
    replicas.tiering?.start();
    parts.backup = startBackup(this.#context, parts, this.#hasRecentHeartbeat);
    const { groups } = (parts.apis as RequestHandling).coordinators;
    replicas.mirrors.start(groups);
    partitions.onceSettled(() => {
      moves.resume();
      logs.scrubber?.start();
    });
  }

  async #openLogs(): Promise<LogManager> {
    const parts = this.#parts;
    parts.logs = await openDataLogs(this.#context, {
      directories: this.#dataDirectories,
      isRegistered: () => this.#isRegistered(),
      lowestPeerCleanedOffset: (log, done) =>
        parts.replication ? parts.replication.peerCleaners.lowestCleanedOffset(log, done) : done(0),
      onDirectoryOffline: (directory) => {
        parts.partitions?.onDirectoryFailed(directory);
        parts.lifecycle?.heartbeatNow();
      },
    });
    return parts.logs;
  }

  #startReplicas(logs: LogManager): Replicas {
    const { config, dynamicConfigs, logger } = this.#context;
    const { source, channel, quorum } = this.#options.quorumMember;
    const replicas = createReplicas(this.#context, {
      clusterId: this.#parts.clusterId,
      logs,
      channel,
      quorum,
      brokerEpoch: this.#brokerEpoch,
      hasRecentHeartbeat: this.#hasRecentHeartbeat,
      listeners: () => this.#parts.listeners,
    });
    this.#parts.replication = replicas.replication;
    this.#parts.partitions = replicas.partitions;
    this.#parts.moves = replicas.moves;
    this.#parts.tiering = replicas.tiering;
    this.#parts.mirrors = replicas.mirrors;
    source.subscribe(replicas.partitions);
    source.subscribe(replicas.mirrors);
    if (replicas.tiering !== null) source.subscribe(replicas.tiering);
    source.subscribe(replicas.replication);
    for (const warning of metadataWarnings(config, logger)) source.subscribe(warning);
    source.subscribe(new DynamicLogConfigs(dynamicConfigs, logs));
    return replicas;
  }

  #createServer(logs: LogManager, replicas: Replicas): RequestServer {
    const { config, timerWheel, logger, counters } = this.#context;
    const { clock, network, random } = this.#context.ports;
    const { quorumMember, groupAssignmentStepSize } = this.#options;
    const trafficBytes = config.get('odradek.traffic.accounting.max.bytes');
    const traffic = trafficBytes > 0 ? new TrafficAccounting(trafficBytes, clock.monotonicMs()) : undefined;
    const server = new RequestServer({
      traffic,
      config,
      timerWheel,
      logger,
      counters,
      network,
      monotonicMs: () => clock.monotonicMs(),
      memory: this.#context.memory,
      securityPorts: this.#context.ports,
      cork: () => logs.cork(),
      uncork: () => logs.uncork(),
    });
    this.#parts.server = server;
    this.#parts.apis = new RequestHandling(this.#context, {
      traffic,
      findings: () => nodeFindings(this.#parts, this.#context),
      server,
      clusterId: this.#parts.clusterId,
      random: random.fork(),
      logs,
      replicas,
      channel: quorumMember.channel,
      quorum: quorumMember.quorum,
      brokerEpoch: this.#brokerEpoch,
      hasRecentHeartbeat: this.#hasRecentHeartbeat,
      groupAssignmentStepSize,
    });
    quorumMember.source.subscribe(this.#parts.apis.coordinators.groups);
    quorumMember.source.subscribe(this.#parts.apis.coordinators.share.coordinator);
    quorumMember.source.subscribe(server.connectionConfigs);
    return server;
  }

  /** Registers with the controller and waits until it has unfenced this broker. */
  async #register(logs: LogManager): Promise<void> {
    const { quorumMember } = this.#options;
    const lifecycle = createBrokerLifecycle(this.#context, {
      clusterId: this.#parts.clusterId,
      directories: this.#dataDirectories,
      logs,
      listeners: this.#parts.listeners,
      channel: quorumMember.channel,
      isQuorumDown: () => quorumMember.isQuorumDown,
    });
    this.#parts.lifecycle = lifecycle;
    quorumMember.source.subscribe(lifecycle);
    await new Promise<void>((resolve, reject) => {
      lifecycle.start((error) => (error === null ? resolve() : reject(error)));
    });
  }

  readonly #brokerEpoch = (): number => this.#parts.lifecycle?.brokerEpoch ?? -1;

  readonly #hasRecentHeartbeat = (): boolean =>
    this.#parts.lifecycle?.isSessionCurrent === true && this.#options.quorumMember.isReceivingMetadata;

  #isRegistered(): boolean {
    return this.#parts.lifecycle?.hasRegistrationInMetadata === true;
  }

  #waitForMetadata(condition: () => boolean): Promise<void> {
    return new Promise((resolve) => {
      this.#context.metadataCache.wait(() => {
        if (condition()) resolve();
        return condition();
      });
    });
  }
}
