import { randomUuid } from '../../base/uuid.ts';
import { BrokerLifecycle } from '../../broker/cluster/broker-lifecycle.ts';
import { cleanShutdownEpoch } from '../../broker/replicas/replica-logs.ts';
import type { BrokerConfig } from '../../config/broker-config.ts';
import { SECURITY_PROTOCOLS } from '../../config/endpoints.ts';
import type { LogDirectory } from '../../log/directory/log-directory.ts';
import type { LogManager } from '../../log/log-manager.ts';
import { expectsCluster } from '../../metadata/cluster/default-replication.ts';
import type { NodeEndpoint } from '../../metadata/cluster/broker-registration.ts';
import type { ControllerChannel } from '../../metadata/channel/controller-channel.ts';
import type { BoundListener } from '../../server/request-server.ts';
import type { NodeContext } from '../node-context.ts';
import { DiskReporter } from '../../broker/replicas/disk-reporter.ts';

export interface RegistrationOptions {
  readonly clusterId: string;
  /** The directories in `log.dirs`. */
  readonly directories: readonly LogDirectory[];
  readonly logs: LogManager;
  readonly listeners: readonly BoundListener[];
  readonly channel: ControllerChannel;
  readonly isQuorumDown: () => boolean;
}

/** Creates the component that registers this broker with the controller and sends its heartbeats. */
export function createBrokerLifecycle(context: NodeContext, options: RegistrationOptions): BrokerLifecycle {
  const { config, logger, metadataCache, timerWheel } = context;
  const { clock, random } = context.ports;
  const { directories } = options;
  const diskReporter = new DiskReporter({
    clock,
    logs: options.logs,
    image: () => metadataCache.image,
    isStalled: ({ path }) => context.storage.watchdog.stalledMs(path) > 0,
  });
  return new BrokerLifecycle({
    brokerId: config.nodeId,
    clusterId: options.clusterId,
    incarnationId: randomUuid(random),
    worker: config,
    expectsCluster: expectsCluster(config),
    rack: config.rack,
    endpoints: advertisedEndpoints(config, options.listeners),
    directoryIds: sortedIds(directories.filter(({ offline }) => !offline)),
    previousBrokerEpoch: cleanShutdownEpoch(options.logs, metadataCache.image, config.nodeId),
    heartbeatIntervalMs: config.get('broker.heartbeat.interval.ms'),
    sessionTimeoutMs: config.get('broker.session.timeout.ms'),
    isQuorumDown: options.isQuorumDown,
    registrationTimeoutMs: config.get('initial.broker.registration.timeout.ms'),
    channel: options.channel,
    timerWheel,
    monotonicMs: () => clock.monotonicMs(),
    metadataOffset: () => metadataCache.image.provenance.offset,
    offlineDirectoryIds: () => sortedIds(directories.filter(({ offline }) => offline)),
    cordonedDirectoryIds: () => sortedIds(directories.filter(({ cordoned }) => cordoned)),
    measureDisks: (isWanted, done) => diskReporter.measure(isWanted, done),
    logger,
  });
}

/** The advertised listeners, with port 0 replaced by the bound port. */
function advertisedEndpoints(config: BrokerConfig, listeners: readonly BoundListener[]): NodeEndpoint[] {
  return config.listeners.advertised.map(({ listenerName, host, port, securityProtocol }) => {
    const bound = listeners.find((listener) => listener.listenerName === listenerName);
    return {
      name: listenerName,
      host,
      port: port === 0 ? (bound?.port ?? 0) : port,
      securityProtocol: SECURITY_PROTOCOLS.indexOf(securityProtocol),
    };
  });
}

function sortedIds(directories: readonly LogDirectory[]): string[] {
  return directories.map(({ directoryId }) => directoryId).sort();
}
