/**
 * AlterPartitionReassignments, versions 0–1, and ListPartitionReassignments, version 0 (KIP-455). Both are
 * forwarded to the active controller.
 */
import { ApiKey } from '../../../protocol/api-keys.ts';
import { AclOperation } from '../../../security/authorizer.ts';
import { type ApiHandler, api } from '../../dispatch-table.ts';
import type { AdminServices } from './admin-services.ts';
import { forwardClusterRequest } from './admin-forwarding.ts';
import {
  BalancerStatusRequest,
  BalancerStatusResponse,
  ThrottledReassignmentsRequest,
  ThrottledReassignmentsResponse,
} from '../../../protocol/extensions/balancer-messages.ts';

export function reassignmentApis(services: AdminServices): ApiHandler[] {
  return [alterApi(services), listApi(services)];
}

function alterApi(services: AdminServices): ApiHandler {
  return api({
    apiKey: ApiKey.ALTER_PARTITION_REASSIGNMENTS,
    minVersion: 0,
    maxVersion: 1,
    request: ThrottledReassignmentsRequest,
    response: ThrottledReassignmentsResponse,
    handle(context, request) {
      forwardClusterRequest(services, ApiKey.ALTER_PARTITION_REASSIGNMENTS, context, request, {
        operation: AclOperation.ALTER,
        errorResponse: (errorCode) => ({
          throttleTimeMs: 0,
          errorCode,
          errorMessage: null,
          responses: request.topics.map(({ name, partitions }) => ({
            name,
            partitions: partitions.map(({ partitionIndex }) => ({
              partitionIndex,
              errorCode,
              errorMessage: null,
            })),
          })),
        }),
      });
    },
  });
}

function listApi(services: AdminServices): ApiHandler {
  return api({
    apiKey: ApiKey.LIST_PARTITION_REASSIGNMENTS,
    minVersion: 0,
    maxVersion: 0,
    request: BalancerStatusRequest,
    response: BalancerStatusResponse,
    handle(context, request) {
      forwardClusterRequest(services, ApiKey.LIST_PARTITION_REASSIGNMENTS, context, request, {
        operation: AclOperation.DESCRIBE,
        errorResponse: (errorCode) => ({ throttleTimeMs: 0, errorCode, errorMessage: null, topics: [] }),
      });
    },
  });
}
