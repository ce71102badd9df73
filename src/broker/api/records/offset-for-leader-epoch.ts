/**
 * OffsetForLeaderEpoch, versions 2–4: returns the end offset of a leader epoch, which clients use to detect
 * truncation (KIP-320).
 */
import { ErrorCode } from '../../../base/errors.ts';
import { ApiKey } from '../../../protocol/api-keys.ts';
import { CleanedOffsetRequest, CleanedOffsetResponse } from '../../../protocol/extensions/cleaned-offset.ts';
import type {
  OffsetForLeaderEpochRequest,
  OffsetForLeaderEpochResponse,
} from '../../../protocol/messages/offset-for-leader-epoch.ts';
import type { InputOf } from '../../../protocol/schema.ts';
import { type ApiHandler, api } from '../../../server/dispatch-table.ts';
import { AclOperation, CLUSTER_RESOURCE, ResourceType } from '../../../security/authorizer.ts';
import type { Services } from '../services.ts';

type RequestPartition = OffsetForLeaderEpochRequest['topics'][number]['partitions'][number];
type Result = InputOf<typeof OffsetForLeaderEpochResponse>['topics'][number]['partitions'][number];

export function offsetForLeaderEpochApi(services: Services): ApiHandler {
  return api({
    apiKey: ApiKey.OFFSET_FOR_LEADER_EPOCH,
    minVersion: 2,
    maxVersion: 4,
    request: CleanedOffsetRequest,
    response: CleanedOffsetResponse,
    handle(context, request) {
      const { authorizer } = services;
      const { CLUSTER, TOPIC } = ResourceType;
      // Followers have CLUSTER_ACTION and need no topic ACLs. `permits` avoids auditing a denial for ordinary
      // clients.
      const isBroker = authorizer.permits(context, AclOperation.CLUSTER_ACTION, CLUSTER, CLUSTER_RESOURCE);
      const topics = request.topics.map(({ topic, partitions }) => {
        const allowed = isBroker || authorizer.authorize(context, AclOperation.DESCRIBE, TOPIC, topic);
        return {
          topic,
          partitions: partitions.map((requested) =>
            allowed
              ? epochEndOffset(services, topic, requested)
              : errorResult(requested, ErrorCode.TOPIC_AUTHORIZATION_FAILED),
          ),
        };
      });
      const { cleanedTopicId, cleanedPartition } = request;
      if (cleanedPartition < 0) return context.respond({ topics });
      const log = isBroker ? services.partitions.findById(cleanedTopicId, cleanedPartition)?.log : null;
      return context.respond({ topics, cleanedOffset: log?.offline === false ? log.offsets.firstDirty : 0 });
    },
  });
}

function epochEndOffset(services: Services, topic: string, requested: RequestPartition): Result {
  const { partitions } = services;
  const partition = partitions.find(topic, requested.partition);
  if (partition === null)
    return errorResult(requested, partitions.missingPartitionError(topic, requested.partition));
  const errorCode = partition.checkLeader(requested.currentLeaderEpoch);
  if (errorCode !== ErrorCode.NONE) return errorResult(requested, errorCode);
  const end = partition.log?.endOffsetForEpoch(requested.leaderEpoch) ?? null;
  return {
    partition: requested.partition,
    errorCode: ErrorCode.NONE,
    leaderEpoch: end?.epoch ?? -1,
    endOffset: end?.endOffset ?? -1,
  };
}

function errorResult(requested: RequestPartition, errorCode: ErrorCode): Result {
  return { partition: requested.partition, errorCode };
}
