import { BrokerError } from '../base/broker-error.ts';
import type { Logger } from '../base/logger.ts';
import type { TimerWheel } from '../base/timer-wheel.ts';
import { randomUuid, ZERO_UUID } from '../base/uuid.ts';
import type { MemoryBudget } from '../base/memory-budget.ts';
import { withTopicDefaults } from '../broker/cluster/topic-defaults.ts';
import { ControllerLink } from '../broker/cluster/controller-link.ts';
import type { ControllerLocation } from '../broker/cluster/controller-request-sender.ts';
import type { MetadataCache } from '../broker/cluster/metadata-cache.ts';
import { QuorumLink } from '../broker/cluster/quorum-link.ts';
import { ConnectionTraffic } from '../client/connection/connection.ts';
import { PeerConnections } from '../client/connection/peer-connections.ts';
import type { BrokerConfig } from '../config/broker-config.ts';
import { QuorumController } from '../controller-server/quorum-controller.ts';
import type { LogDirectory } from '../log/directory/log-directory.ts';
import type { LogEnvironment } from '../log/log-environment.ts';
import type { ControllerChannel, MetadataSource } from '../metadata/channel/controller-channel.ts';
import type { QuorumChannel } from '../metadata/channel/quorum-channel.ts';
import type { MetadataPublisher } from '../metadata/metadata-publisher.ts';
import { MetadataObserver } from '../quorum/metadata-observer.ts';
import { NetworkTransport } from '../quorum/network-transport.ts';
import { PeerMonitor } from '../quorum/peer-monitor.ts';
import type { QuorumMembership } from '../quorum/raft-startup.ts';
import { createPeerSecurity } from '../security/create-peer-security.ts';
import type { Counters } from '../server/counters.ts';
import type { BoundListener } from '../server/request-server.ts';
import { ApiKey } from '../protocol/api-keys.ts';
import type { BrokerPorts } from './broker-ports.ts';
import { ControllerConnections } from './controller-connections.ts';
import { nodeTls } from '../security/tls/node-tls.ts';
import { ControllerListeners } from './controller-listeners.ts';
import { START_ABANDONED } from './startup/startup-abort.ts';
import { ClusterCounts } from './metrics/cluster-counts.ts';
import type { QuorumGauges } from './metrics/metric.ts';
import { QuorumWatch } from './quorum-watch.ts';

export interface QuorumMemberOptions {
  readonly config: BrokerConfig;
  readonly ports: BrokerPorts;
  readonly environment: LogEnvironment;
  readonly timerWheel: TimerWheel;
  readonly logger: Logger;
  readonly counters: Counters;
  readonly memory: MemoryBudget;
  /** The metadata log directory; null if it was not opened. */
  readonly directory: LogDirectory | null;
  readonly metadataCache: MetadataCache;
  /** Receives every metadata image before any other subscriber. */
  readonly observer: MetadataPublisher | undefined;
  /** Aborts a startup that is waiting for the other controllers. */
  readonly signal: AbortSignal | undefined;
}

/**
 * A node's membership in the metadata quorum, as a controller or as an observing broker. A single-node quorum
 * without a controller listener uses no network.
 */
export class QuorumMember {
  readonly #options: QuorumMemberOptions;
  readonly #listeners: ControllerListeners | null;
  readonly #raftConnections: PeerConnections;
  readonly #raftTraffic = new ConnectionTraffic();
  readonly #controllerConnections: ControllerConnections;
  readonly #peers: PeerMonitor;
  readonly #transport: NetworkTransport | null;
  readonly #counts = new ClusterCounts();
  /** The local replica of the metadata log. On a node with the controller role, this is the controller. */
  #replica: QuorumController | MetadataObserver | null = null;
  #channel: ControllerChannel | null = null;
  #watch: QuorumWatch | null = null;
  readonly #failure = Promise.withResolvers<BrokerError>();

  /**
   * Binds the controller listeners, if the node has any.
   * @throws BrokerError `LISTEN_FAILED`
   */
  constructor(options: QuorumMemberOptions) {
    const { config, ports } = options;
    const { clock, network } = ports;
    this.#options = options;
    this.#raftConnections = this.#createPeerConnections(
      'raft',
      config.get('controller.quorum.request.timeout.ms'),
      this.#raftTraffic,
    );
    this.#controllerConnections = new ControllerConnections({
      config,
      clock,
      logger: options.logger,
      leader: () => this.#leader(),
      createPeerConnections: (purpose, requestTimeoutMs) =>
        this.#createPeerConnections(purpose, requestTimeoutMs),
    });
    this.#peers = new PeerMonitor(options.logger, () => clock.monotonicMs());
    const hasListener = config.listeners.controller.length > 0;
    // Only a controller without a listener, which is a single-node quorum, needs no transport.
    this.#transport =
      hasListener || !config.isController
        ? new NetworkTransport(
            this.#raftConnections,
            config.get('controller.quorum.request.timeout.ms'),
            this.#peers,
          )
        : null;
    this.#listeners = hasListener
      ? new ControllerListeners({
          ...options,
          network,
          securityPorts: ports,
          monotonicMs: () => clock.monotonicMs(),
        })
      : null;
  }

  /** Resolves when this node can no longer apply metadata. */
  get failed(): Promise<BrokerError> {
    return this.#failure.promise;
  }

  /** Awaits a startup step that needs metadata. Rejects with the error of `failed` if that resolves first. */
  async unlessFailed(step: Promise<void>): Promise<void> {
    const error = await Promise.race([step, this.failed]);
    if (error !== undefined) throw error;
  }

  get source(): MetadataSource {
    return this.#replica as MetadataSource;
  }

  /** Channel to the active controller. */
  get channel(): ControllerChannel {
    return this.#channel as ControllerChannel;
  }

  /** Channel for the quorum requests of admin clients. */
  get quorum(): QuorumChannel {
    const { quorum } = this.#replica as QuorumController | MetadataObserver;
    return this.#transport === null ? quorum : new QuorumLink(this.#controllerConnections.forwarding, quorum);
  }

  /**
   * Why the quorum is unavailable, or null. Outages shorter than `broker.session.timeout.ms` are not
   * reported.
   */
  get quorumProblem(): string | null {
    return this.#watch?.problem ?? null;
  }

  get hasLeaderContact(): boolean {
    return this.#replica?.quorum.hasLeaderContact === true;
  }

  /** False while the leader is unreachable or the metadata log cannot be written. */
  get isReceivingMetadata(): boolean {
    return this.#replica?.quorum.isReceivingMetadata === true;
  }

  /** Empty if this node does not know the voters. */
  get voterIds(): number[] {
    return this.#replica?.quorum.voters.map(({ voterId }) => voterId) ?? [];
  }

  /** Whether so many voters are refusing connections that the rest cannot form a majority. */
  get isQuorumDown(): boolean {
    const voters = this.#replica?.quorum.voters ?? [];
    const down = voters.filter(({ endpoints }) =>
      endpoints.some(({ host, port }) => this.#peers.isDown(`${host}:${port}`)),
    );
    return down.length > 0 && 2 * down.length >= voters.length;
  }

  /** Empty if the node has no controller listener. */
  get addresses(): readonly BoundListener[] {
    return this.#listeners?.addresses ?? [];
  }

  /** Called by the simulator after every step. */
  checkInvariants(): void {
    this.#replica?.checkInvariants();
  }

  /** Returns null until the node has joined the quorum. */
  gauges(): QuorumGauges | null {
    const replica = this.#replica;
    const raft = replica?.quorum.state ?? null;
    if (replica === null || raft === null) return null;
    const controller = replica instanceof QuorumController ? replica : null;
    const counts = this.#counts;
    return {
      ...raft,
      traffic: this.#raftTraffic,
      hasLeaderContact: this.hasLeaderContact,
      isActiveController: controller?.state === 'leading',
      activeBrokers: counts.brokers(false),
      fencedBrokers: counts.brokers(true),
      topics: counts.topics,
      partitions: counts.partitions,
      offlinePartitions: counts.offlinePartitions,
      uncleanRecoveryPartitions: counts.uncleanRecoveryPartitions,
      preferredReplicaImbalance: counts.preferredReplicaImbalance,
      leaderElections: counts.leaderElections,
      uncleanLeaderElections: counts.uncleanLeaderElections,
      metadataErrors: replica.metadataErrors,
      timedOutHeartbeats: controller?.timedOutHeartbeats ?? 0,
      balancer: controller?.balancerStatus ?? null,
      lastRecordLagMs: Math.max(0, this.#options.ports.clock.wallMs() - counts.lastRecordMs),
      leaderId: replica.quorum.leaderId,
      commitLatencyAverageMs: controller?.commitLatency.averageMs ?? 0,
      commitLatencyMaxMs: controller?.commitLatency.maxMs ?? 0,
    };
  }

  /**
   * Joins the quorum and resolves when the first image is published.
   * @throws BrokerError
   */
  async open(): Promise<void> {
    const { config, environment, directory } = this.#options;
    const binding = this.#listeners?.binding ?? null;
    if (binding !== null) await binding;
    // A single-node quorum never waits for other controllers, so it ignores the signal.
    const signal = this.#transport === null ? undefined : this.#options.signal;
    if (directory === null)
      throw new BrokerError('DIRECTORY_MISSING', 'the metadata directory was not opened');
    const membership = this.#quorumMembership();
    const options = {
      environment,
      config,
      directory,
      onFailed: this.#failure.resolve,
      onLeaderChange: () => this.#controllerConnections.followLeader(),
      ...(this.#listeners === null ? {} : { endpoints: this.#listeners.endpoints }),
      ...(membership === null ? {} : { quorum: membership }),
    };
    await new Promise<void>((resolve, reject) => {
      // Abort only once the log is open, so that `close` can close it.
      const onAbort = (): void => {
        if (this.#replica !== null)
          reject(new BrokerError(START_ABANDONED, 'stopped while waiting for the other controllers'));
      };
      signal?.addEventListener('abort', onAbort, { once: true });
      const done = (error: BrokerError | null): void => {
        signal?.removeEventListener('abort', onAbort);
        if (error === null) return resolve();
        this.#replica = null;
        return reject(error);
      };
      const onCreated = (replica: QuorumController | MetadataObserver): void => {
        this.#onReplicaCreated(replica, directory.clusterId);
        if (signal?.aborted === true) onAbort();
      };
      if (config.isController) QuorumController.open(options, done, onCreated);
      else MetadataObserver.open(options, done, onCreated);
    });
  }

  /** Call before `drain` when all voters are shutting down, since there is no successor to hand over to. */
  disableHandover(): void {
    if (this.#replica instanceof QuorumController) this.#replica.disableHandover();
  }

  /**
   * Hands over leadership, completes the pending requests on the controller listeners, closes their
   * connections and then calls `done`.
   */
  drain(done: () => void): void {
    this.#controllerConnections.close();
    const drain = (): void => (this.#listeners === null ? done() : this.#listeners.drain(done));
    if (this.#replica instanceof QuorumController) this.#replica.handOver(drain);
    else drain();
  }

  /** Immediately closes the controller connections and listeners. The log stays open. */
  abort(): void {
    this.#controllerConnections.close();
    this.#listeners?.abort();
  }

  /** Call before `close` during a clean shutdown, so that the next startup replays less of the log. */
  writeFinalSnapshot(done: () => void): void {
    if (this.#replica === null) done();
    else this.#replica.writeFinalSnapshot(done);
  }

  /** Closes the metadata log and leaves the quorum. */
  close(done: () => void): void {
    const replica = this.#replica;
    const closeConnections = (): void => {
      this.#raftConnections.close();
      this.#controllerConnections.close();
      done();
    };
    this.#watch?.close();
    this.#replica = null;
    if (replica === null) closeConnections();
    else replica.close(closeConnections);
  }

  #onReplicaCreated(replica: QuorumController | MetadataObserver, clusterId: string): void {
    const { ports, config, metadataCache, observer } = this.#options;
    const { clock, random } = ports;
    const controller = replica instanceof QuorumController ? replica : null;
    this.#replica = replica;
    const channel =
      this.#transport === null && controller !== null
        ? controller
        : new ControllerLink({
            connections: this.#controllerConnections,
            local: controller,
            handlers: this.#listeners?.forwarding ?? null,
            describeLocalQuorum: (apiVersion, body, done) =>
              replica.quorum.send(ApiKey.DESCRIBE_QUORUM, apiVersion, body, done),
            logger: this.#controllerConnections.logger,
            clock,
            oncePublished: config.isBroker
              ? (endOffset, callback) => metadataCache.oncePublished(endOffset, callback)
              : null,
            withTopicDefaults: (request) => withTopicDefaults(request, config, metadataCache.image.configs),
          });
    this.#channel = channel;
    if (this.#transport !== null) {
      this.#watch = new QuorumWatch({
        clock,
        logger: this.#options.logger,
        toleranceMs: config.get('broker.session.timeout.ms'),
        hasLeader: () => replica.quorum.hasLeaderContact,
        diagnose: () => this.#diagnoseNoLeader(),
      });
    }
    if (observer !== undefined) replica.subscribe(observer);
    replica.subscribe(metadataCache);
    replica.subscribe(this.#counts);
    if (controller === null) return;
    this.#listeners?.serve(controller, {
      clock,
      clusterId,
      incarnationId: randomUuid(random),
      metadataCache,
      channel,
      transport: this.#transport,
    });
  }

  #diagnoseNoLeader(): string {
    const { failures } = this.#peers;
    // Without the addon, a peer rejects a certificate by disconnecting.
    const isTlsFailure = failures.some((reason) => /TLS|certificate|by the peer/.test(reason));
    const hint = isTlsFailure ? nodeTls(this.#options.config).outdatedSettingsHint : null;
    if (failures.length > 0) return [...failures, ...(hint === null ? [] : [hint])].join('; ');
    if (this.#replica?.quorum.voters.length === 0)
      return (
        'no voters are known: one controller must be formatted with --standalone, or all with ' +
        '--initial-controllers'
      );
    return 'no leader has been elected: a majority of the voters must be running and connected';
  }

  #leader(): ControllerLocation {
    const quorum = this.#replica?.quorum;
    if (quorum === undefined) return null;
    return quorum.leaderId === this.#options.config.nodeId ? 'local' : quorum.leaderAddress;
  }

  #createPeerConnections(
    purpose: string,
    requestTimeoutMs: number,
    traffic?: ConnectionTraffic,
  ): PeerConnections {
    const { config, ports } = this.#options;
    const { clock, network } = ports;
    const clientId = `${purpose}-${config.nodeId}`;
    const security = createPeerSecurity(ports, config, config.controllerListenerNames[0] ?? '');
    return new PeerConnections({ clock, network, security, clientId, requestTimeoutMs, traffic });
  }

  #quorumMembership(): QuorumMembership | null {
    const { config } = this.#options;
    if (this.#transport === null) return null;
    const listenerName = config.controllerListenerNames[0] ?? '';
    return {
      transport: this.#transport,
      // Static voters have no directory ID and use kraft.version 0.
      voters: config.quorumVoters.map(({ nodeId, host, port }) => ({
        voterId: nodeId,
        voterDirectoryId: ZERO_UUID,
        endpoints: [{ name: listenerName, host, port }],
        minSupportedVersion: 0,
        maxSupportedVersion: 0,
      })),
      endpoints: this.#listeners?.endpoints ?? [],
      listenerName,
      bootstrapServers: config.quorumServers,
      canBecomeVoter: config.isController,
    };
  }
}
