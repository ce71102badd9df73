/**
 * DescribeCluster, versions 0–2 (KIP-919, KIP-1073): lists the brokers or the controllers, depending on the
 * endpoint type. Version 2 can include fenced brokers.
 */
import { ErrorCode } from '../../../base/errors.ts';
import { ApiKey } from '../../../protocol/api-keys.ts';
import {
  ClusterWorkersRequest,
  ClusterWorkersResponse,
} from '../../../protocol/extensions/cluster-workers.ts';
import {
  AclOperation,
  type Authorizer,
  CLUSTER_RESOURCE,
  ResourceType,
} from '../../../security/authorizer.ts';
import { type ApiHandler, api } from '../../dispatch-table.ts';
import type { RequestContext } from '../../request-context.ts';

export const EndpointType = { BROKER: 1, CONTROLLER: 2 } as const;

/** A node's endpoint on one listener. */
export interface ClusterNode {
  readonly brokerId: number;
  readonly host: string;
  readonly port: number;
  readonly rack: string | null;
  readonly isFenced: boolean;
}

/** The data source of a DescribeCluster response. */
export interface ClusterDescription {
  /** The endpoint type of the listeners that this handler serves. */
  readonly endpointType: (typeof EndpointType)[keyof typeof EndpointType];
  readonly clusterId: string;
  readonly authorizer: Authorizer;
  /**
   * The operation that a client must be authorized for on the cluster, or null if no authorization is
   * required.
   */
  readonly requiredOperation: number | null;
  /** The node that clients should send controller requests to, or -1 if there is none. */
  controllerId(listener: string): number;
  nodes(listener: string, includeFenced: boolean): readonly ClusterNode[];
  /** The machine of every registered broker. */
  workers?(): { brokerId: number; machineId: number; workerIndex: number }[];
}

export function describeClusterApi(description: ClusterDescription): ApiHandler {
  const { authorizer, clusterId, requiredOperation } = description;
  return api({
    apiKey: ApiKey.DESCRIBE_CLUSTER,
    minVersion: 0,
    maxVersion: 2,
    request: ClusterWorkersRequest,
    response: ClusterWorkersResponse,
    handle(context, request) {
      const reject = (errorCode: ErrorCode, errorMessage: string | null): void =>
        context.respond({ throttleTimeMs: 0, errorCode, errorMessage, clusterId: '', brokers: [] });
      const mismatch = endpointMismatch(description.endpointType, request.endpointType, context.apiVersion);
      if (mismatch !== null) return reject(mismatch.errorCode, mismatch.errorMessage);
      if (requiredOperation !== null && !authorizeCluster(authorizer, context, requiredOperation)) {
        return reject(ErrorCode.CLUSTER_AUTHORIZATION_FAILED, null);
      }
      const { listener } = context.connection;
      const brokers = [...description.nodes(listener, request.includeFencedBrokers)];
      const controllerId = description.controllerId(listener);
      return context.respond({
        throttleTimeMs: 0,
        errorCode: ErrorCode.NONE,
        endpointType: description.endpointType,
        clusterId,
        controllerId: brokers.some(({ brokerId }) => brokerId === controllerId) ? controllerId : -1,
        brokers,
        workers: request.includeWorkers ? description.workers?.() : undefined,
        clusterAuthorizedOperations: request.includeClusterAuthorizedOperations
          ? authorizedClusterOperations(authorizer, context)
          : undefined,
      });
    },
  });
}

function endpointMismatch(actual: number, requested: number, apiVersion: number) {
  if (requested === actual) return null;
  const isKnown = requested === EndpointType.BROKER || requested === EndpointType.CONTROLLER;
  const code = isKnown ? ErrorCode.MISMATCHED_ENDPOINT_TYPE : ErrorCode.UNSUPPORTED_ENDPOINT_TYPE;
  return {
    // Version 0 predates the endpoint type errors.
    errorCode: apiVersion === 0 ? ErrorCode.INVALID_REQUEST : code,
    errorMessage: isKnown
      ? `The request is for endpoint type ${typeName(requested)}, but this endpoint is of type ` +
        `${typeName(actual)}`
      : `Unsupported endpoint type ${requested}`,
  };
}

function typeName(type: number): string {
  return type === EndpointType.BROKER ? 'BROKER' : 'CONTROLLER';
}

function authorizeCluster(authorizer: Authorizer, context: RequestContext, operation: number): boolean {
  return authorizer.authorize(context, operation, ResourceType.CLUSTER, CLUSTER_RESOURCE);
}

function authorizedClusterOperations(authorizer: Authorizer, context: RequestContext): number {
  if (!authorizeCluster(authorizer, context, AclOperation.DESCRIBE)) return 0;
  return authorizer.authorizedOperations(context, ResourceType.CLUSTER, CLUSTER_RESOURCE);
}
