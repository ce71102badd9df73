import type { Logger } from '../base/logger.ts';
import type { DynamicBrokerConfigs } from '../config/dynamic/dynamic-broker-configs.ts';
import type { ControllerChannel } from '../metadata/channel/controller-channel.ts';
import type { QuorumChannel } from '../metadata/channel/quorum-channel.ts';
import type { MetadataImage } from '../metadata/metadata-image.ts';
import { AclOperation } from '../security/authorizer.ts';
import type { AdminServices } from '../server/api/admin/admin-services.ts';
import { alterConfigsApis } from '../server/api/admin/alter-configs.ts';
import { apiVersionsApi } from '../server/api/api-versions.ts';
import { type ClusterNode, describeClusterApi, EndpointType } from '../server/api/admin/describe-cluster.ts';
import { describeConfigsApi } from '../server/api/admin/describe-configs.ts';
import { createTopicsApis } from '../server/api/admin/create-topics.ts';
import { quorumApis } from '../server/api/admin/quorum.ts';
import { updateFeaturesApi } from '../server/api/admin/update-features.ts';
import type { DispatchTable } from '../server/dispatch-table.ts';
import { unregisterBrokerApi } from '../server/api/admin/unregister-broker.ts';
import { deleteTopicsApi } from '../server/api/admin/delete-topics.ts';
import { electLeadersApi } from '../server/api/admin/elect-leaders.ts';
import { reassignmentApis } from '../server/api/admin/partition-reassignments.ts';
import { securityApis } from '../server/api/admin/security-apis.ts';
import { withBrokerPermissions } from './broker-permissions.ts';
import { envelopeApi } from './envelope.ts';
import { nodeApis } from './node-apis.ts';

export interface ControllerApisOptions extends Omit<AdminServices, 'partitions'> {
  readonly nodeId: number;
  readonly logger: Logger;
  readonly clusterId: string;
  readonly configs: DynamicBrokerConfigs;
  readonly channel: ControllerChannel;
  readonly quorum: QuorumChannel;
  /** Called when the connection that carried a broker's heartbeats closes. */
  readonly onBrokerLost: (brokerId: number, brokerEpoch: number) => void;
}

/**
 * Registers the APIs of the controller listeners, including those for admin clients that bootstrap from
 * controllers (KIP-919).
 */
export function addControllerApis(table: DispatchTable, options: ControllerApisOptions): void {
  const { authorizer, clusterId, quorum, metadataCache } = options;
  // A controller has no local replicas for a response to wait on.
  const services: AdminServices = {
    ...options,
    authorizer: withBrokerPermissions(authorizer),
    partitions: { onceSettled: (done) => done() },
  };
  table.add(
    apiVersionsApi({
      handlers: () => table.handlers(),
      image: () => metadataCache.image,
      kraftVersion: () => quorum.level,
    }),
  );
  table.add(
    describeClusterApi({
      endpointType: EndpointType.CONTROLLER,
      clusterId,
      authorizer,
      // Kafka requires ALTER rather than DESCRIBE on a controller listener.
      requiredOperation: AclOperation.ALTER,
      controllerId: () => quorum.leaderId,
      nodes: (listener) => controllersOf(metadataCache.image, listener),
    }),
  );
  table.add(describeConfigsApi(options, options.configs));
  table.add(updateFeaturesApi(services));
  table.add(unregisterBrokerApi(services));
  table.add(electLeadersApi(services));
  table.add(deleteTopicsApi(services));
  table.add(envelopeApi(table, authorizer, options.logger));
  for (const handler of [...quorumApis(services, quorum), ...nodeApis({ ...options, ...services })])
    table.add(handler);
  for (const handler of [
    ...createTopicsApis(services),
    ...reassignmentApis(services),
    ...securityApis(services),
    ...alterConfigsApis({ ...options, ...services }, null),
  ])
    table.add(handler);
}

/** Returns the registered controllers that have the listener, sorted by id. */
function controllersOf({ cluster }: MetadataImage, listener: string): ClusterNode[] {
  const nodes: ClusterNode[] = [];
  for (const { id, endpoints } of cluster.controllers.values()) {
    const endpoint = endpoints.find(({ name }) => name === listener);
    if (endpoint === undefined) continue;
    nodes.push({ brokerId: id, host: endpoint.host, port: endpoint.port, rack: null, isFenced: false });
  }
  return nodes.sort((a, b) => a.brokerId - b.brokerId);
}
