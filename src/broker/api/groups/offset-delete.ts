/** OffsetDelete, version 0. */
import { ErrorCode } from '../../../base/errors.ts';
import { appendErrorToResponseError } from '../../../coordinator/runtime/append-error.ts';
import { ApiKey } from '../../../protocol/api-keys.ts';
import { OffsetDeleteRequest, OffsetDeleteResponse } from '../../../protocol/messages/offset-delete.ts';
import type { InputOf } from '../../../protocol/schema.ts';
import type { GroupCoordinator } from '../../coordinators/group-coordinator.ts';
import { type ApiHandler, api } from '../../../server/dispatch-table.ts';
import { AclOperation, ResourceType } from '../../../security/authorizer.ts';
import type { RequestContext } from '../../../server/request-context.ts';
import type { Services } from '../services.ts';
import { splitByExistence, replyOnce } from './handler-helpers.ts';

type Topic = OffsetDeleteRequest['topics'][number];
type TopicResponse = InputOf<typeof OffsetDeleteResponse>['topics'][number];

export function offsetDeleteApi(services: Services, groups: GroupCoordinator): ApiHandler {
  return api({
    apiKey: ApiKey.OFFSET_DELETE,
    minVersion: 0,
    maxVersion: 0,
    request: OffsetDeleteRequest,
    response: OffsetDeleteResponse,
    handle(context, request) {
      const reply = replyOnce(context);
      const { groupId } = request;
      if (!services.authorizer.authorize(context, AclOperation.DELETE, ResourceType.GROUP, groupId)) {
        reply({ errorCode: ErrorCode.GROUP_AUTHORIZATION_FAILED, topics: [] });
        return;
      }
      if (groupId === '') {
        reply({ errorCode: ErrorCode.INVALID_GROUP_ID, topics: [] });
        return;
      }
      const { allowed, rejected } = validateTopics(services, context, request.topics);
      groups.write(
        groupId,
        (shard) => shard.deleteOffsets({ groupId, topics: allowed }),
        (errorCode, response) => {
          if (response === null) reply({ errorCode: appendErrorToResponseError(errorCode), topics: [] });
          else reply({ ...response, topics: merge(rejected, response.topics) });
        },
      );
    },
  });
}

/** Splits the request into partitions whose offsets may be deleted and error responses for the rest. */
function validateTopics(services: Services, context: RequestContext, topics: readonly Topic[]) {
  const { metadataCache, authorizer } = services;
  const allowed: Topic[] = [];
  const rejected: TopicResponse[] = [];
  for (const { name, partitions } of topics) {
    const canRead = authorizer.authorize(context, AclOperation.READ, ResourceType.TOPIC, name);
    const code = canRead ? ErrorCode.UNKNOWN_TOPIC_OR_PARTITION : ErrorCode.TOPIC_AUTHORIZATION_FAILED;
    // All partitions of an unauthorized topic are treated as missing, so that they are rejected.
    const { existing, missing } = splitByExistence(
      partitions,
      ({ partitionIndex }) => canRead && metadataCache.hasPartition(name, partitionIndex),
    );
    if (existing.length > 0) allowed.push({ name, partitions: existing });
    if (missing.length === 0 && existing.length > 0) continue;
    rejected.push({
      name,
      partitions: missing.map(({ partitionIndex }) => ({ partitionIndex, errorCode: code })),
    });
  }
  return { allowed, rejected };
}

/**
 * Combines the rejected and the processed partitions of each topic into one entry, with the rejected
 * partitions first.
 */
function merge(rejected: readonly TopicResponse[], responses: readonly TopicResponse[]): TopicResponse[] {
  const merged = new Map<string, TopicResponse>();
  for (const topic of [...rejected, ...responses]) {
    const previous = merged.get(topic.name);
    merged.set(
      topic.name,
      previous === undefined
        ? topic
        : { ...topic, partitions: [...previous.partitions, ...topic.partitions] },
    );
  }
  return [...merged.values()];
}
