import type { Random } from '../base/random.ts';
import { ELR_FEATURE } from '../metadata/supported-features.ts';
import { isOnlineDirectory } from '../metadata/directory-id.ts';
import { hasDirectoryAssignment } from '../metadata/metadata-version.ts';
import { type PartitionRegistration, directoryOf } from '../metadata/partition-registration.ts';
import type { BrokerHeartbeats } from './broker-heartbeats.ts';
import type { ConfigRules } from './config-rules.ts';
import type { ApiError } from './controller-request.ts';
import type { ControllerState } from './controller-state.ts';
import type { PartitionRules } from './partition-change.ts';

/** The level of `kraft.version`, which is the quorum's and no metadata. */
export interface KraftVersionSource {
  /** The latest level, committed or not. */
  readonly level: number;
  /** Why the quorum cannot go up to `level` now; null when it can. */
  refusal(level: number): ApiError | null;
}

/** What every kind of request works on. Requests read the state; only replaying their records changes it. */
export interface ControllerContext {
  readonly clusterId: string;
  readonly state: ControllerState;
  readonly configRules: ConfigRules;
  readonly heartbeats: BrokerHeartbeats;
  readonly random: Random;
  readonly kraftVersion: KraftVersionSource;
}

/** A broker that can lead and be given new replicas: registered, not fenced, not shutting down. */
export function isActive(context: ControllerContext, brokerId: number): boolean {
  const broker = context.state.image.cluster.broker(brokerId);
  return broker !== undefined && !broker.fenced && !broker.inControlledShutdown;
}

/** True if a replica's directory on its broker is online. */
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

/** Tells which brokers may lead a partition: those that are active and have its directory online. */
export function mayLeadOf(
  context: ControllerContext,
  partition: PartitionRegistration,
): (brokerId: number) => boolean {
  return (brokerId) => isActive(context, brokerId) && isDirectoryOnline(context, partition, brokerId);
}

/** The rules for the partitions of the named topic, but for who may lead them. */
export function topicRules(context: ControllerContext, topic: string): Omit<PartitionRules, 'mayLead'> {
  const { features, configs } = context.state.image;
  return {
    metadataVersion: features.metadataVersion,
    elrEnabled: features.level(ELR_FEATURE) > 0,
    minIsr: context.configRules.topicValue(configs, topic, 'min.insync.replicas'),
    election: context.configRules.topicValue(configs, topic, 'unclean.leader.election.enable')
      ? 'unclean'
      : 'online',
  };
}

/** The numbers of the partitions of each topic. */
export function* allPartitions({ state }: ControllerContext): IterableIterator<{
  readonly topic: string;
  readonly partitions: Iterable<number>;
}> {
  for (const { name, partitions } of state.image.topics.all())
    yield { topic: name, partitions: partitions.keys() };
}
