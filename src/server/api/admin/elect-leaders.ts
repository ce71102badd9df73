/**
 * ElectLeaders, versions 0–2 (KIP-183, KIP-460): asks the active controller for a preferred leader election,
 * or for an unclean election on partitions without a leader.
 */
import { ErrorCode } from '../../../base/errors.ts';
import { ApiKey } from '../../../protocol/api-keys.ts';
import { ElectLeadersRequest, ElectLeadersResponse } from '../../../protocol/messages/elect-leaders.ts';
import { AclOperation } from '../../../security/authorizer.ts';
import { type ApiHandler, api } from '../../dispatch-table.ts';
import type { AdminServices } from './admin-services.ts';
import { forwardClusterRequest } from './admin-forwarding.ts';

/** Election types are 0 (preferred) and 1 (unclean). */
const MAX_ELECTION_TYPE = 1;

export function electLeadersApi(services: AdminServices): ApiHandler {
  return api({
    apiKey: ApiKey.ELECT_LEADERS,
    minVersion: 0,
    maxVersion: 2,
    request: ElectLeadersRequest,
    response: ElectLeadersResponse,
    handle(context, request) {
      const { electionType, topicPartitions } = request;
      const errorResponse = (errorCode: ErrorCode, errorMessage: string | null = null) => ({
        throttleTimeMs: 0,
        // Version 0 has only per-partition errors.
        errorCode: context.apiVersion === 0 ? ErrorCode.NONE : errorCode,
        replicaElectionResults: (topicPartitions ?? []).map(({ topic, partitions }) => ({
          topic,
          partitionResult: partitions.map((partitionId) => ({ partitionId, errorCode, errorMessage })),
        })),
      });
      const isValidType = electionType >= 0 && electionType <= MAX_ELECTION_TYPE;
      forwardClusterRequest(services, ApiKey.ELECT_LEADERS, context, request, {
        operation: AclOperation.ALTER,
        errorResponse,
        invalidResponse: isValidType
          ? null
          : errorResponse(ErrorCode.INVALID_REQUEST, `Unknown election type ${electionType}`),
      });
    },
  });
}
