import type { Random } from '../base/random.ts';
import { ELR_FEATURE } from '../metadata/features/supported-features.ts';
import { isOnlineDirectory } from '../metadata/cluster/directory-id.ts';
import { hasDirectoryAssignment } from '../metadata/features/metadata-version.ts';
import { type PartitionRegistration, directoryOf } from '../metadata/topics/partition-registration.ts';
import type { BrokerHeartbeats } from './cluster/broker-heartbeats.ts';
import type { BrokerWait } from './cluster/broker-wait.ts';
import type { ConfigRules } from './configs/config-rules.ts';
import type { ApiError } from './controller-request.ts';
import type { ControllerState } from './controller-state.ts';
import type { PartitionRules } from './partitions/partition-change.ts';
import type { UncleanRecovery } from './partitions/unclean-recovery.ts';
import { machineOf } from '../metadata/cluster/machines.ts';
import type { TopicIdPartition } from './partitions/replica-index.ts';
import { brokersInMaintenance } from './balancing/broker-lists.ts';

/** Provides the `kraft.version` level, which is stored by the Raft layer instead of in metadata records. */
export interface KraftVersionSource {
  /** The latest level, committed or not. */
  readonly level: number;
  /** Returns the error that currently prevents an upgrade to `level`, or null. */
  validateUpgrade(level: number): ApiError | null;
}

/**
 * Context shared by all request handlers. Handlers only read `state`; it changes when their records are
 * replayed.
 */
export interface ControllerContext {
  readonly clusterId: string;
  /** This controller's `node.id`. */
  readonly nodeId: number;
  readonly state: ControllerState;
  readonly configRules: ConfigRules;
  readonly heartbeats: BrokerHeartbeats;
  readonly brokerWait: BrokerWait;
  readonly recovery: UncleanRecovery;
  /**
   * The leaderless partitions that are still to be examined for each newly unfenced broker. They need not
   * survive a failover, because activation examines all of them, under the key null.
   */
  readonly pendingElections: Map<number | null, Iterator<TopicIdPartition>>;
  readonly random: Random;
  readonly kraftVersion: KraftVersionSource;
  readonly voterIds: () => readonly number[];
  /** Only for timestamps in records. No decision depends on it. */
  readonly wallMs: () => number;
}

/**
 * Whether a broker is registered, unfenced and not shutting down, so that it can lead and host new replicas.
 */
export function isActive(context: ControllerContext, brokerId: number): boolean {
  const broker = context.state.image.cluster.broker(brokerId);
  return broker !== undefined && !broker.fenced && !broker.inControlledShutdown;
}

/** Whether the log directory that holds the broker's replica is online. */
export function isDirectoryOnline(
  context: ControllerContext,
  partition: PartitionRegistration,
  brokerId: number,
): boolean {
  const { image } = context.state;
  if (!hasDirectoryAssignment(image.features.metadataVersion)) return true;
  const logDirs = image.cluster.broker(brokerId)?.logDirs ?? [];
  return isOnlineDirectory(directoryOf(partition, brokerId), logDirs);
}

/** Returns a predicate that accepts active brokers whose replica is in an online directory. */
export function acceptableLeaderPredicate(
  context: ControllerContext,
  partition: PartitionRegistration,
): (brokerId: number) => boolean {
  return (brokerId) => isActive(context, brokerId) && isDirectoryOnline(context, partition, brokerId);
}

/** Returns the topic-level rules for changing a partition. */
export function topicRules(
  context: ControllerContext,
  topic: string,
): Omit<PartitionRules, 'isAcceptableLeader'> {
  const { features, configs, cluster } = context.state.image;
  return {
    recovery: context.recovery,
    isActive: (brokerId) => isActive(context, brokerId),
    maintenance: brokersInMaintenance(context.state.image),
    machineOf: (brokerId) => machineOf(cluster, brokerId),
    metadataVersion: features.metadataVersion,
    elrEnabled: features.level(ELR_FEATURE) > 0,
    minIsr: context.configRules.topicValue(configs, topic, 'min.insync.replicas'),
    election: context.configRules.topicValue(configs, topic, 'unclean.leader.election.enable')
      ? 'unclean'
      : 'online',
  };
}

/** Yields the partition ids of each topic. */
export function* allPartitions({ state }: ControllerContext): IterableIterator<{
  readonly topic: string;
  readonly partitions: Iterable<number>;
}> {
  for (const { name, partitions } of state.image.topics.all())
    yield { topic: name, partitions: partitions.keys() };
}
