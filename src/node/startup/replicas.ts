import { Partitions } from '../../broker/replicas/partitions.ts';
import { ReplicaMoves } from '../../broker/replicas/replica-moves.ts';
import { Replication } from '../../broker/replicas/replication.ts';
import type { LogManager } from '../../log/log-manager.ts';
import type { ControllerChannel } from '../../metadata/channel/controller-channel.ts';
import type { QuorumChannel } from '../../metadata/channel/quorum-channel.ts';
import type { NodeContext } from '../node-context.ts';

export interface ReplicasOptions {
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
}

/** Creates the components and routes log failures to them. The caller subscribes them to the metadata. */
export function createReplicas(context: NodeContext, options: ReplicasOptions): Replicas {
  const { config, counters, logger, topicSettings, view } = context;
  const { clock, network } = context.ports;
  const { logs, channel, quorum, brokerEpoch } = options;
  const replication = new Replication({
    brokerEpoch,
    channel,
    clock,
    logger,
    controllerId: () => quorum.leaderId,
    logs,
    config,
    view,
    network,
    security: context.interBrokerSecurity,
    counters,
  });
  const { health } = replication;
  const partitions = new Partitions({
    localId: config.nodeId,
    logs,
    view,
    clock,
    logger,
    settingsOf: (topic, image) => topicSettings.of(topic, image),
    onAssigned: (...what) => health.assigned(...what),
    onCreationFailed: (partition, error) => health.creationFailed(partition, error),
    host: replication.host,
  });
  replication.begin(() => partitions.all());
  logs.onDamage((met) => health.damaged.found(partitions.find(met.topic, met.partition), met));
  logs.onFailure((failure) => health.logFailed(partitions.get(failure.topic, failure.partition), failure));
  const moves = new ReplicaMoves({
    logs,
    clock,
    logger,
    find: (topic, partition) => partitions.find(topic, partition),
    onMoved: (partition, directoryId) => health.moved(partition, directoryId),
    quota: replication.quotas.directories,
  });
  return { replication, partitions, moves };
}
