import type { Logger } from '../../base/logger.ts';
import { runSteps, type Steps } from '../../base/steps.ts';
import { type PeerAddress, PeerConnections } from '../../client/connection/peer-connections.ts';
import type { PeerSecurity } from '../../security/peer-security.ts';
import type { BrokerConfig } from '../../config/broker-config.ts';
import { DynamicBrokerConfigs } from '../../config/dynamic/dynamic-broker-configs.ts';
import type { Clock, TimerHandle } from '../../io/clock.ts';
import type { Network } from '../../io/network.ts';
import type { LogManager } from '../../log/log-manager.ts';
import type { ControllerChannel } from '../../metadata/channel/controller-channel.ts';
import { effectiveBrokerConfig } from '../../metadata/configs/effective-broker-config.ts';
import type { MetadataDelta } from '../../metadata/metadata-delta.ts';
import type { MetadataImage } from '../../metadata/metadata-image.ts';
import type { MetadataPublisher } from '../../metadata/metadata-publisher.ts';
import { hasDirectoryAssignment } from '../../metadata/features/metadata-version.ts';
import type { RestoreFollower } from '../../replication/follower-restore.ts';
import type { Partition } from '../../replication/partition.ts';
import type { IsrCheck, IsrProposal, ReplicaHost } from '../../replication/replica-host.ts';
import type { Counters } from '../../server/counters.ts';
import type { MetadataCache } from '../cluster/metadata-cache.ts';
import { DirectoryAssignments } from './directory-assignments.ts';
import { ReplicaFetchers } from './fetching/replica-fetchers.ts';
import { AlterPartitionSender } from './alter-partition-sender.ts';
import { ReplicaHealth } from './health/replica-health.ts';
import { PeerCleaners } from './peer-cleaners.ts';
import { ReplicationQuotas } from './replication-quotas.ts';

const PARTITIONS_PER_STEP = 256;

export interface ReplicationOptions {
  readonly config: BrokerConfig;
  readonly metadataCache: MetadataCache;
  readonly logs: LogManager;
  readonly channel: ControllerChannel;
  /** Returns the id of the active controller, or -1 if it is unknown. */
  readonly controllerId: () => number;
  /** Returns -1 while the broker is unregistered. */
  readonly brokerEpoch: () => number;
  readonly network: Network;
  /** Security settings of the inter-broker listener. */
  readonly security: PeerSecurity;
  readonly counters: Counters;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Both are absent if tiered storage is disabled. */
  readonly restoreFollower?: RestoreFollower | undefined;
  readonly remoteReads?: ReplicaHost['remoteReads'];
  readonly hasRemoteMetadata?: ReplicaHost['hasRemoteMetadata'];
}

/**
 * Connects local replicas to the rest of the cluster: fetches for followers, and reports ISR changes and
 * directory assignments to the controller.
 */
export class Replication implements MetadataPublisher {
  /** Services passed to each local partition. */
  readonly host: ReplicaHost;
  readonly quotas: ReplicationQuotas;
  readonly assignments: DirectoryAssignments;
  readonly health: ReplicaHealth;
  readonly peerCleaners: PeerCleaners;
  readonly #options: ReplicationOptions;
  readonly #alterPartitionSender: AlterPartitionSender;
  readonly #fetchers: ReplicaFetchers;
  readonly #configs: DynamicBrokerConfigs;
  /** The leaders that have had activity since the last periodic check, or have a lagging follower. */
  readonly #isrChecks = new Set<IsrCheck>();
  #partitions: () => Iterable<Partition> = () => [];
  #timer: TimerHandle | null = null;

  constructor(options: ReplicationOptions) {
    const { config, metadataCache, clock } = options;
    const brokerId = config.nodeId;
    this.#options = options;
    this.quotas = new ReplicationQuotas(config);
    this.#alterPartitionSender = new AlterPartitionSender({ ...options, brokerId });
    const assignments = (this.assignments = new DirectoryAssignments({ ...options, brokerId }));
    this.health = new ReplicaHealth({
      ...options,
      brokerId,
      image: () => metadataCache.image,
      assign: (assignment) => assignments.assign(assignment),
    });
    const addressOf = (id: number): PeerAddress | null =>
      metadataCache.node(id, config.listeners.interBrokerName ?? '');
    this.peerCleaners = new PeerCleaners({
      brokerId,
      image: () => metadataCache.image,
      addressOf,
      connections: new PeerConnections({
        network: options.network,
        security: options.security,
        clock,
        clientId: `replica-fetcher-${brokerId}-cleaner`,
        requestTimeoutMs: config.get('request.timeout.ms'),
      }),
    });
    this.#fetchers = new ReplicaFetchers({
      ...options,
      brokerId,
      addressOf,
      quota: this.quotas.follower,
      limits: {
        maxWaitMs: config.get('replica.fetch.wait.max.ms'),
        minBytes: config.get('replica.fetch.min.bytes'),
        maxBytes: config.get('replica.fetch.response.max.bytes'),
        maxPartitionBytes: config.get('replica.fetch.max.bytes'),
        backoffMs: config.get('replica.fetch.backoff.ms'),
        timeoutMs: config.get('replica.socket.timeout.ms'),
      },
    });
    this.#configs = new DynamicBrokerConfigs(config);
    this.#resizeFetchers(metadataCache.image);
    this.host = {
      maxLagMs: config.get('replica.lag.time.max.ms'),
      nowMs: () => clock.monotonicMs(),
      eligibleEpoch: (id) => {
        const broker = metadataCache.image.cluster.broker(id);
        return broker === undefined || broker.fenced || broker.inControlledShutdown ? -1 : broker.epoch;
      },
      proposeIsr: (proposal) => this.#alterPartitionSender.propose(this.#withMetrics(proposal)),
      scheduleIsrCheck: (check) => this.#isrChecks.add(check),
      remoteReads: options.remoteReads,
      hasRemoteMetadata: options.hasRemoteMetadata,
      startFetching: (follower) => this.#fetchers.follow(follower),
    };
  }

  /** Maximum follower lag in offsets, by fetcher name. */
  get fetcherLags(): ReadonlyMap<string, number> {
    return this.#fetchers.lags();
  }

  /** Current rate measured by each quota, in bytes per second. */
  get byteRates(): Record<'leader' | 'follower' | 'directories', number> {
    const { leader, follower, directories } = this.quotas;
    const nowMs = this.#options.clock.monotonicMs();
    return {
      leader: leader.byteRate(nowMs),
      follower: follower.byteRate(nowMs),
      directories: directories.byteRate(nowMs),
    };
  }

  /** Starts the periodic ISR check. `partitions` returns all local replicas. */
  start(partitions: () => Iterable<Partition>): void {
    this.#partitions = partitions;
    this.#scheduleIsrCheck();
  }

  /**
   * Applies config and feature changes. Also rechecks the ISRs when a broker's registration changes, so that
   * leaders stop waiting for fenced followers.
   */
  onMetadata(delta: MetadataDelta, image: MetadataImage): void {
    this.quotas.onMetadata(delta, image);
    this.health.reporter.onMetadata(image);
    if (delta.configs !== null) this.#resizeFetchers(image);
    if (delta.cluster !== null && delta.cluster.changedBrokers.size > 0)
      runSteps(this.#options.clock, checkReplicas(this.#partitions()), (error) => {
        if (error !== null) throw error;
      });
    if (delta.features !== null && hasDirectoryAssignment(image.features.metadataVersion))
      this.#reportDirectories();
  }

  /** Reports the directories that the controller could not store under an older metadata version. */
  #reportDirectories(): void {
    for (const partition of this.#partitions())
      if (partition.log !== null) this.health.onMoved(partition, partition.log.directoryId);
  }

  /** Stops the fetchers, the ISR changes and the periodic checks. */
  close(): void {
    this.health.close();
    this.#alterPartitionSender.close();
    this.#fetchers.close();
    this.peerCleaners.close();
    this.#partitions = () => [];
    this.#isrChecks.clear();
    if (this.#timer !== null) this.#options.clock.cancel(this.#timer);
  }

  /** Wraps a proposal so that its result updates the ISR expand and shrink counters. */
  #withMetrics(proposal: IsrProposal): IsrProposal {
    const { counters, metadataCache } = this.#options;
    const { topicId, partition, onResult } = proposal;
    const previousIsrSize = metadataCache.image.topics.byId(topicId)?.partition(partition)?.isr.length ?? 0;
    return {
      ...proposal,
      onResult: (result) => {
        if (result.kind === 'changed' && result.isr.length > previousIsrSize) counters.isrExpands++;
        if (result.kind === 'changed' && result.isr.length < previousIsrSize) counters.isrShrinks++;
        onResult(result);
      },
    };
  }

  #resizeFetchers({ configs }: MetadataImage): void {
    this.#fetchers.resize(effectiveBrokerConfig(this.#configs, configs).get('num.replica.fetchers'));
  }

  #scheduleIsrCheck(): void {
    const { clock } = this.#options;
    // As in Kafka, a lagging follower leaves the ISR after at most 1.5 times `replica.lag.time.max.ms`.
    this.#timer = clock.schedule(clock.monotonicMs() + Math.max(1, this.host.maxLagMs / 2), () => {
      for (const check of this.#isrChecks) if (!check.checkIsr()) this.#isrChecks.delete(check);
      this.#scheduleIsrCheck();
    });
  }
}

function* checkReplicas(partitions: Iterable<Partition>): Steps<void> {
  let count = 0;
  for (const partition of partitions) {
    partition.checkReplicas();
    if (++count % PARTITIONS_PER_STEP === 0) yield;
  }
}
