import type { BrokerError } from '../base/broker-error.ts';
import type { Logger } from '../base/logger.ts';
import type { BrokerConfig } from '../config/broker-config.ts';
import type { LogManager } from '../log/log-manager.ts';
import type { MetadataPublisher } from '../metadata/metadata-publisher.ts';
import type { Partition } from '../replication/partition.ts';
import { nodeTls } from '../security/tls/node-tls.ts';
import type { Counters } from '../server/counters.ts';
import type { Faults } from '../server/faults/faults.ts';
import type { BoundListener, RequestServer } from '../server/request-server.ts';
import type { BrokerPorts } from './broker-ports.ts';
import { LogUpkeep } from './log-upkeep.ts';
import { createNodeContext, type NodeContext } from './node-context.ts';
import { openNodeDirectories } from './node-directories.ts';
import { NodeParts } from './node-parts.ts';
import { NodeShutdown } from './node-shutdown.ts';
import { QuorumMember } from './quorum-member.ts';
import { openAdminServer } from './startup/admin-server.ts';
import { BrokerStartup } from './startup/broker-startup.ts';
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
 * Startup locks and identifies the directories, replays the metadata log, and then starts the broker role
 * (`BrokerStartup`). `NodeShutdown` reverses that order and writes the clean shutdown marker.
 */
export class Broker {
  readonly #context: NodeContext;
  readonly #parts = new NodeParts();
  readonly #shutdown: NodeShutdown;

  /** Not to be called: see `Broker.start`. */
  private constructor({ config, ports, logger }: BrokerOptions) {
    this.#context = createNodeContext(config, ports, logger);
    this.#shutdown = new NodeShutdown(this.#parts, {
      clock: ports.clock,
      wheel: this.#context.wheel,
      logger,
      view: this.#context.view,
      isControlled: config.get('controlled.shutdown.enable'),
    });
  }

  /**
   * Starts a broker; resolves when it serves clients.
   * @throws BrokerError when a directory is locked or is another node's, a log cannot be recovered, or an
   * address cannot be bound; nothing stays open then.
   */
  static async start(options: BrokerOptions): Promise<Broker> {
    const broker = new Broker(options);
    try {
      await broker.#start(options);
    } catch (error) {
      await broker.#shutdown.abandon();
      throw error;
    }
    return broker;
  }

  /** `node.id`. */
  get nodeId(): number {
    return this.#context.config.nodeId;
  }

  /** Id of the cluster that its directories belong to. */
  get clusterId(): string {
    return this.#parts.clusterId;
  }

  /** Where it listens: the ports that were really bound. */
  get addresses(): readonly BoundListener[] {
    return this.#parts.listeners;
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
    return this.#context.counters;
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
    return new LogUpkeep(this.#parts.logs as LogManager, this.#context.ports.clock);
  }

  /** Faults on demand in what clients are answered. */
  get faults(): Faults {
    return (this.#parts.server as RequestServer).faults;
  }

  /** Id of a topic, undefined if there is none. */
  topicId(topic: string): string | undefined {
    return this.#context.view.image.topics.byName(topic)?.id;
  }

  /** Asserts what must hold between two events; for the simulator. */
  checkInvariants(): void {
    for (const partition of this.#parts.partitions?.all() ?? []) {
      partition.checkInvariants();
      partition.log?.checkInvariants();
    }
    this.#parts.apis?.sessions.checkInvariants();
    this.#parts.apis?.coordinators.groups.checkInvariants();
    this.#parts.apis?.coordinators.transactions.checkInvariants();
    this.#parts.member?.checkInvariants();
  }

  async #start(options: BrokerOptions): Promise<void> {
    const { groupAssignmentWork, onStorageLost, signal } = options;
    const context = this.#context;
    const parts = this.#parts;
    parts.directories = await openNodeDirectories(context.environment, context.ports.disk, context.config);
    parts.admin = await openAdminServer(context, parts);
    const member = await this.#joinQuorum(options);
    if (context.config.isBroker)
      await new BrokerStartup(context, parts, { member, groupAssignmentWork, signal }).run();
    else parts.state = 'serving';
    if (onStorageLost !== undefined) this.#watchStorage(member, onStorageLost);
  }

  /** Joins the metadata quorum; resolves when the first image is published. */
  async #joinQuorum({ metadataObserver, signal }: BrokerOptions): Promise<QuorumMember> {
    const { config, ports, environment, wheel, logger, counters, view } = this.#context;
    const member = new QuorumMember({
      config,
      ports,
      environment,
      wheel,
      logger,
      counters,
      directory: this.#parts.directories.find(({ path }) => path === config.metadataLogDir) ?? null,
      view,
      observer: metadataObserver,
      signal,
    });
    this.#parts.member = member;
    await member.open();
    member.source.subscribe(nodeTls(config));
    return member;
  }

  #watchStorage(member: QuorumMember, onLost: (error: BrokerError) => void): void {
    const { config, ports } = this.#context;
    this.#parts.storageWatch = new StorageWatch({
      directories: this.#parts.directories,
      logDirs: config.logDirs,
      metadataLogDir: config.metadataLogDir,
      failureTimeoutMs: config.get('log.dir.failure.timeout.ms'),
      isTold: (directoryId) => this.#parts.lifecycle?.hasToldOffline(directoryId) === true,
      disk: ports.disk,
      clock: ports.clock,
      onLost,
    });
    void member.failed.then((error) => {
      this.#shutdown.halt();
      this.#parts.storageWatch?.report(error);
    });
  }
}
