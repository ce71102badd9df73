/** The broker's data source for DescribeCluster. */
import {
  type ClusterDescription,
  type ClusterNode,
  EndpointType,
} from '../../../server/api/admin/describe-cluster.ts';
import type { Services } from '../services.ts';
import { controllerIdFor } from '../topics/topic-description.ts';

/** Describes the brokers that have an endpoint on the client's listener, sorted by id. */
export function describeBrokers(services: Services): ClusterDescription {
  const { authorizer, clusterId, metadataCache } = services;
  return {
    endpointType: EndpointType.BROKER,
    clusterId,
    authorizer,
    requiredOperation: null,
    controllerId: (listener) => controllerIdFor(services, listener),
    nodes: (listener, includeFenced) => listBrokers(metadataCache, listener, includeFenced),
    workers: () =>
      Array.from(metadataCache.image.cluster.brokers.values(), ({ id, machineId, workerIndex }) => ({
        brokerId: id,
        machineId,
        workerIndex,
      })),
  };
}

function listBrokers(
  metadataCache: Services['metadataCache'],
  listener: string,
  includeFenced: boolean,
): ClusterNode[] {
  const brokers: ClusterNode[] = [];
  for (const broker of metadataCache.image.cluster.brokers.values()) {
    const endpoint = broker.endpoints.find(({ name }) => name === listener);
    if (endpoint === undefined || (broker.fenced && !includeFenced)) continue;
    const { host, port } = endpoint;
    brokers.push({ brokerId: broker.id, host, port, rack: broker.rack, isFenced: broker.fenced });
  }
  return brokers.sort((a, b) => a.brokerId - b.brokerId);
}
