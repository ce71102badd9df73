import type { Random } from '../../base/random.ts';
import { brokerApis } from '../../broker/api/broker-apis.ts';
import { FetchSessionCache } from '../../broker/api/records/fetch-session.ts';
import { DelayedFetches } from '../../broker/api/records/delayed-fetches.ts';
import { ReadReplicaSelector } from '../../broker/api/records/read-replica-selector.ts';
import type { Services } from '../../broker/api/services.ts';
import { ClientTelemetry } from '../../broker/api/telemetry/client-telemetry.ts';
import { telemetryApis } from '../../broker/api/telemetry/telemetry-apis.ts';
import { WakeQueue } from '../../broker/replicas/wake-queue.ts';
import { DynamicBrokerConfigs } from '../../config/dynamic/dynamic-broker-configs.ts';
import { usesRackAwareSelector } from '../../config/replica-selector.ts';
import type { LogManager } from '../../log/log-manager.ts';
import type { ControllerChannel } from '../../metadata/channel/controller-channel.ts';
import type { QuorumChannel } from '../../metadata/channel/quorum-channel.ts';
import { createAuthorizer } from '../../security/acl/create-authorizer.ts';
import { AclOperation, CLUSTER_RESOURCE, type Requester, ResourceType } from '../../security/authorizer.ts';
import { createClientQuotas } from '../../security/quota/client-quotas.ts';
import type { RequestServer } from '../../server/request-server.ts';
import type { NodeContext } from '../node-context.ts';
import { Coordinators, type CoordinatorsOptions } from './coordinators.ts';
import type { Replicas } from './replicas.ts';
import { seriesLimit } from '../metrics/series-limit.ts';

export interface RequestHandlingOptions extends CoordinatorsOptions {
  readonly server: RequestServer;
  readonly clusterId: string;
  readonly logs: LogManager;
  readonly replicas: Replicas;
  readonly channel: ControllerChannel;
  readonly quorum: QuorumChannel;
  readonly findings: Services['findings'];
  readonly traffic: Services['traffic'];
}

/** The stateful components behind a broker's request handlers. */
export class RequestHandling {
  readonly sessions: FetchSessionCache;
  readonly delayedFetches = new DelayedFetches();
  readonly coordinators: Coordinators;
  readonly telemetry: ClientTelemetry;

  /** Also registers the handlers with the server. */
  constructor(context: NodeContext, options: RequestHandlingOptions) {
    const { config } = context;
    const { table } = options.server;
    const services = createServices(context, options, options.random.fork());
    table.quotas = services.quotas;
    this.sessions = services.fetchSessions;
    this.coordinators = new Coordinators(context, services, options);
    this.telemetry = new ClientTelemetry(services, {
      compute: context.ports.compute,
      random: options.random,
      maxBytes: config.get('telemetry.max.bytes'),
      maxSeries: seriesLimit(context),
    });
    const handlers = brokerApis(services, {
      config,
      dynamicConfigs: new DynamicBrokerConfigs(config),
      compute: context.ports.compute,
      ports: context.ports,
      logs: options.logs,
      moves: options.replicas.moves,
      quorum: options.quorum,
      delayedFetches: this.delayedFetches,
      coordinators: this.coordinators,
      servedHandlers: () => table.handlers(),
    });
    for (const handler of [...handlers, ...telemetryApis(this.telemetry)]) table.add(handler);
  }

  /** Completes delayed fetches and pending group requests, and unloads the coordinators. */
  stopWaiting(): void {
    this.delayedFetches.stopWaiting();
    this.coordinators.close();
    this.telemetry.close();
  }
}

function createServices(context: NodeContext, options: RequestHandlingOptions, random: Random): Services {
  const { config, counters, logger, metadataCache, timerWheel } = context;
  const { clock, network } = context.ports;
  const { connections } = options.server;
  const maxSessions = config.get('max.incremental.fetch.session.cache.slots');
  // Delayed operations that are woken during an event loop iteration run together at its end.
  const wakeQueue: WakeQueue = new WakeQueue(
    () => clock.defer(() => connections.runInIteration(() => wakeQueue.startIteration())),
    () => connections.isInIteration,
  );
  connections.onIterationEnd(() => wakeQueue.run());
  const authorizer = createAuthorizer(config, metadataCache, {
    logger,
    monotonicMs: () => clock.monotonicMs(),
  });
  const canActAsBroker = (requester: Requester): boolean =>
    authorizer.permits(requester, AclOperation.CLUSTER_ACTION, ResourceType.CLUSTER, CLUSTER_RESOURCE);
  const { traffic } = options;
  if (traffic !== undefined) {
    traffic.canActAsBroker = canActAsBroker;
    traffic.hasAuthorizer = authorizer.isConfigured;
  }
  return {
    nodeId: config.nodeId,
    clusterId: options.clusterId,
    limits: {
      fetchMaxBytes: config.get('fetch.max.bytes'),
      autoCreateTopics: config.get('auto.create.topics.enable'),
      deleteTopics: config.get('delete.topic.enable'),
      maxPartitionsPerResponse: config.get('max.request.partition.size.limit'),
    },
    clock,
    network,
    securityPorts: context.ports,
    timerWheel,
    wakeQueue,
    metadataCache,
    partitions: options.replicas.partitions,
    mirrors: options.replicas.mirrors,
    tiering: options.replicas.tiering ?? undefined,
    fetchSessions: new FetchSessionCache({ maxSessions, memory: context.memory.fetches }, random, counters),
    replicaSelector: usesRackAwareSelector(config) ? new ReadReplicaSelector(metadataCache) : null,
    channel: options.channel,
    authorizer,
    quotas: createClientQuotas(config, metadataCache, clock, canActAsBroker),
    replicationQuota: options.replicas.replication.quotas.leader,
    findings: options.findings,
    memory: context.memory,
    counters,
    traffic,
    logger,
  };
}
