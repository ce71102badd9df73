import { Mirrors } from '../../broker/mirroring/mirrors.ts';
import { Partitions } from '../../broker/replicas/partitions.ts';
import { ReplicaMoves } from '../../broker/replicas/replica-moves.ts';
import { Replication } from '../../broker/replicas/replication.ts';
import type { TieredStorage } from '../../broker/tiering/tiered-storage.ts';
import type { LogManager } from '../../log/log-manager.ts';
import type { ControllerChannel } from '../../metadata/channel/controller-channel.ts';
import type { QuorumChannel } from '../../metadata/channel/quorum-channel.ts';
import type { NodeContext } from '../node-context.ts';
import { createPeerConnections } from './coordinators.ts';
import { createTieredStorage, type TieringOptions } from './tiering.ts';

export interface ReplicasOptions extends Omit<TieringOptions, 'partitions'> {
  readonly clusterId: string;
  readonly logs: LogManager;
  readonly channel: ControllerChannel;
  readonly quorum: QuorumChannel;
  readonly brokerEpoch: () => number;
}

/** The components that manage this broker's replicas. */
export interface Replicas {
  readonly replication: Replication;
  readonly partitions: Partitions;
  readonly moves: ReplicaMoves;
  readonly tiering: TieredStorage | null;
  readonly mirrors: Mirrors;
}

/** Creates the components and routes log failures to them. The caller subscribes them to the metadata. */
export function createReplicas(context: NodeContext, options: ReplicasOptions): Replicas {
  const { config, counters, logger, topicSettings, metadataCache } = context;
  const { clock, network } = context.ports;
  const { clusterId, logs, channel, quorum, brokerEpoch } = options;
  const tiering = createTieredStorage(context, { ...options, partitions: () => partitions });
  const replication = new Replication({
    remoteReads: tiering?.remoteReads,
    hasRemoteMetadata: tiering?.hasRemoteMetadata,
    restoreFollower: tiering?.restoreFollower,
    brokerEpoch,
    channel,
    clock,
    logger,
    controllerId: () => quorum.leaderId,
    logs,
    config,
    metadataCache,
    network,
    security: context.interBrokerSecurity,
    counters,
  });
  const { health } = replication;
  const partitions: Partitions = new Partitions({
    localId: config.nodeId,
    logs,
    metadataCache,
    clock,
    logger,
    settingsOf: (topic, image) => topicSettings.settingsFor(topic, image),
    onAssigned: (...args) => health.onAssignment(...args),
    onCreationFailed: (partition, error) => health.onCreationFailed(partition, error),
    host: replication.host,
  });
  replication.start(() => partitions.all());
  logs.onCorruption((corruption) =>
    health.corrupt.onCorruption(partitions.find(corruption.topic, corruption.partition), corruption),
  );
  logs.onFailure((failure) => health.onLogFailed(partitions.get(failure.topic, failure.partition), failure));
  const moves = new ReplicaMoves({
    logs,
    clock,
    logger,
    find: (topic, partition) => partitions.find(topic, partition),
    onMoved: (partition, directoryId) => health.onMoved(partition, directoryId),
    quota: replication.quotas.directories,
  });
  const connections = createPeerConnections(context, 'mirroring');
  const mirrors = new Mirrors({ ...context, clusterId, channel, partitions, connections });
  return { replication, partitions, moves, tiering, mirrors };
}
