import type { BrokerError } from '../base/broker-error.ts';
import type { Logger } from '../base/logger.ts';
import type { BrokerConfig } from '../config/broker-config.ts';
import type { Partitions } from '../broker/replicas/partitions.ts';
import type { LogManager } from '../log/log-manager.ts';
import type { MetadataPublisher } from '../metadata/metadata-publisher.ts';
import type { Partition } from '../replication/partition.ts';
import { nodeTls } from '../security/tls/node-tls.ts';
import type { Counters } from '../server/counters.ts';
import type { FaultInjector } from '../server/faults/fault-injector.ts';
import type { BoundListener, RequestServer } from '../server/request-server.ts';
import type { BrokerPorts } from './broker-ports.ts';
import { LogMaintenance } from './log-maintenance.ts';
import { createNodeContext, type NodeContext } from './node-context.ts';
import { openNodeDirectories, prepareWorkerDirectories } from './node-directories.ts';
import { NodeParts } from './node-parts.ts';
import { NodeShutdown } from './node-shutdown.ts';
import { QuorumMember } from './quorum-member.ts';
import { openAdminServer } from './startup/admin-server.ts';
import { BrokerStartup } from './startup/broker-startup.ts';
import { StorageWatch } from './storage-watch.ts';
import { applyStoredTls, quorumTls } from './stored-tls.ts';
import { ThreadPools } from './thread-pools.ts';
import { checkMachinesEnforced, checkNodeId } from './startup/machine-checks.ts';

export interface BrokerOptions {
  readonly config: BrokerConfig;
  /** Owned by the caller. The broker closes what it opens through them, but not the ports themselves. */
  readonly ports: BrokerPorts;
  readonly logger: Logger;
  /**
   * Partitions and members processed per step of an incremental group assignment; defaults to the value in
   * `GROUP_LIMITS`. The simulator lowers it so that its small groups also take several steps.
   */
  readonly groupAssignmentStepSize?: number | undefined;
  /**
   * Called once if the node loses its disks or can no longer apply metadata. The owner must then call `close`
   * or exit the process. If omitted, the node keeps running and rejects the requests that it cannot serve.
   */
  readonly onStorageLost?: ((error: BrokerError) => void) | undefined;
  /** Receives every metadata image, starting with the first, before any other subscriber. */
  readonly metadataObserver?: MetadataPublisher | undefined;
  /** The health probes fail while this returns false, so that the owner can start its own services first. */
  readonly isOwnerReady?: (() => boolean) | undefined;
  /** Called when the node's directories are locked, and those of its other workers are formatted. */
  readonly onDirectoriesOpened?: (() => void) | undefined;
  /**
   * Set for a worker that starts after `onDirectoriesOpened`. It formats nothing, because that would hide
   * the loss of a disk from itself and from the running workers.
   */
  readonly wereFormatted?: boolean | undefined;
  /** Aborts a startup that is waiting for the controllers. */
  readonly signal?: AbortSignal | undefined;
}

/**
 * The composition root of a node. Several nodes can run in one process, with separate or shared ports.
 *
 * Startup locks and identifies the directories, replays the metadata log, and then starts the broker role
 * (`BrokerStartup`). `NodeShutdown` reverses that order and writes the clean shutdown marker.
 */
export class Broker {
  readonly #context: NodeContext;
  readonly #parts = new NodeParts();
  readonly #shutdown: NodeShutdown;

  private constructor({ config, ports, logger }: BrokerOptions) {
    this.#context = createNodeContext(config, ports, logger);
    this.#shutdown = new NodeShutdown(this.#parts, {
      clock: ports.clock,
      timerWheel: this.#context.timerWheel,
      logger,
      metadataCache: this.#context.metadataCache,
      controlledShutdownEnabled: config.get('controlled.shutdown.enable'),
    });
  }

  /**
   * Starts a node and resolves once it serves clients. On failure, nothing remains open.
   * @throws BrokerError if a directory is locked or belongs to another node, a log cannot be recovered, or an
   * address cannot be bound
   */
  static async start(options: BrokerOptions): Promise<Broker> {
    const broker = new Broker(options);
    try {
      await broker.#start(options);
    } catch (error) {
      await broker.#shutdown.abortStartup();
      throw error;
    }
    return broker;
  }

  get nodeId(): number {
    return this.#context.config.nodeId;
  }

  /** The cluster id stored in the node's directories. */
  get clusterId(): string {
    return this.#parts.clusterId;
  }

  /** The broker listeners, with the ports that were actually bound. */
  get addresses(): readonly BoundListener[] {
    return this.#parts.listeners;
  }

  /**
   * The controller listeners. Empty on a broker-only node, and on a single-node quorum without a controller
   * listener.
   */
  get controllerAddresses(): readonly BoundListener[] {
    return this.#parts.quorumMember?.addresses ?? [];
  }

  /** Null if the admin HTTP server is disabled. */
  get adminAddress(): { readonly host: string; readonly port: number } | null {
    return this.#parts.admin === null ? null : { host: this.#parts.admin.host, port: this.#parts.admin.port };
  }

  /** Whether a thread is blocked on a hung disk. The owner must then not wait for `Disk.close`. */
  get hasHungDiskCalls(): boolean {
    return this.#context.storage.watchdog.hasHungCalls;
  }

  get counters(): Counters {
    return this.#context.counters;
  }

  /**
   * First phase of stopping several brokers: call it on each before closing any. Moves partition leadership
   * away and drains connections while a controller is still available. If the whole cluster is stopping,
   * `close` then skips the quorum handover.
   */
  prepareShutdown({ isClusterStopping } = { isClusterStopping: true }): Promise<void> {
    return this.#shutdown.prepare(isClusterStopping);
  }

  /**
   * Completes pending requests, flushes the logs and writes the clean shutdown marker. Repeated calls return
   * the same promise.
   */
  close(): Promise<void> {
    return this.#shutdown.close();
  }

  /** Returns the local replica, or null. For in-process callers and tests. */
  partition(topic: string, partition: number): Partition | null {
    return this.#parts.partitions?.find(topic, partition) ?? null;
  }

  /** The transactions that this node coordinates and is writing markers for. Compare them by identity. */
  endingTransactions(): object[] {
    return this.#parts.apis?.coordinators.transactions.endingTransactions() ?? [];
  }

  /** Runs retention and compaction on demand. */
  get maintenance(): LogMaintenance {
    const { logs, partitions } = this.#parts;
    return new LogMaintenance(logs as LogManager, partitions as Partitions, this.#context.ports.clock);
  }

  /** Injects faults into client responses. */
  get faults(): FaultInjector {
    return (this.#parts.server as RequestServer).faults;
  }

  /** Returns undefined if the topic does not exist. */
  topicId(topic: string): string | undefined {
    return this.#context.metadataCache.image.topics.byName(topic)?.id;
  }

  /** Called by the simulator after every step. */
  checkInvariants(): void {
    for (const partition of this.#parts.partitions?.all() ?? []) {
      partition.checkInvariants();
      partition.log?.checkInvariants();
    }
    this.#parts.apis?.sessions.checkInvariants();
    this.#parts.apis?.coordinators.groups.checkInvariants();
    this.#parts.apis?.coordinators.transactions.checkInvariants();
    this.#parts.quorumMember?.checkInvariants();
  }

  async #start(options: BrokerOptions): Promise<void> {
    const { groupAssignmentStepSize, onStorageLost, signal, wereFormatted = false } = options;
    const context = this.#context;
    const parts = this.#parts;
    parts.storage = context.storage;
    const { environment, config } = context;
    parts.directories = await openNodeDirectories(environment, context.ports.disk, config, wereFormatted);
    if (!wereFormatted) await prepareWorkerDirectories(environment, config, parts.directories);
    options.onDirectoriesOpened?.();
    context.storage.start(parts.directories);
    // Broker listeners do not need this, because they open once the node has caught up.
    if (quorumTls(config).length > 0) applyStoredTls(config, context.ports);
    this.#checkQuorumTls();
    parts.admin = await openAdminServer(context, parts, options.isOwnerReady);
    const threadPools = new ThreadPools(context.ports, context.dynamicConfigs);
    const quorumMember = await this.#joinQuorum(options);
    checkNodeId(context, quorumMember);
    if (config.workerIndex > 0) await checkMachinesEnforced(context, quorumMember, signal);
    quorumMember.source.subscribe(threadPools);
    if (config.isBroker)
      await new BrokerStartup(context, parts, { quorumMember, groupAssignmentStepSize, signal }).run();
    else parts.state = 'serving';
    if (onStorageLost !== undefined) this.#watchStorage(quorumMember, onStorageLost);
  }

  /** Resolves when the first metadata image is published. */
  async #joinQuorum({ metadataObserver, signal }: BrokerOptions): Promise<QuorumMember> {
    const { config, ports, environment, timerWheel, logger, counters, metadataCache } = this.#context;
    const quorumMember = new QuorumMember({
      config,
      ports,
      environment,
      timerWheel,
      logger,
      counters,
      memory: this.#context.memory,
      directory: this.#parts.directories.find(({ path }) => path === config.metadataLogDir) ?? null,
      metadataCache,
      observer: metadataObserver,
      signal,
    });
    this.#parts.quorumMember = quorumMember;
    await quorumMember.open();
    quorumMember.source.subscribe(nodeTls(config));
    // The quorum's configs may be newer than the stored ones.
    this.#checkQuorumTls();
    return quorumMember;
  }

  /**
   * An open listener would keep its previous stores, and a client would retry forever.
   * @throws BrokerError `TLS_INVALID`
   */
  #checkQuorumTls(): void {
    for (const tls of quorumTls(this.#context.config)) this.#context.ports.checkTls?.(tls);
  }

  #watchStorage(quorumMember: QuorumMember, onLost: (error: BrokerError) => void): void {
    const { config, ports } = this.#context;
    this.#parts.storageWatch = new StorageWatch({
      directories: this.#parts.directories,
      logDirs: config.logDirs,
      metadataLogDir: config.metadataLogDir,
      failureTimeoutMs: config.get('log.dir.failure.timeout.ms'),
      isReportedOffline: (directoryId) => this.#parts.lifecycle?.hasReportedOffline(directoryId) === true,
      disk: ports.disk,
      clock: ports.clock,
      onLost,
    });
    void Promise.race([quorumMember.failed, this.#context.storage.stuck]).then((error) => {
      this.#shutdown.halt();
      this.#parts.storageWatch?.report(error);
    });
  }
}
