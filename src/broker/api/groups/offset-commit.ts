/** OffsetCommit, versions 2–10. Version 10 identifies topics by id. */
import { ErrorCode } from '../../../base/errors.ts';
import { appendErrorToResponseError } from '../../../coordinator/runtime/append-error.ts';
import { ApiKey } from '../../../protocol/api-keys.ts';
import { OffsetCommitRequest, OffsetCommitResponse } from '../../../protocol/messages/offset-commit.ts';
import type { InputOf } from '../../../protocol/schema.ts';
import type { GroupCoordinator } from '../../coordinators/group-coordinator.ts';
import { type ApiHandler, api } from '../../../server/dispatch-table.ts';
import { AclOperation, ResourceType } from '../../../security/authorizer.ts';
import type { RequestContext } from '../../../server/request-context.ts';
import type { Services } from '../services.ts';
import { splitByExistence, replyOnce } from './handler-helpers.ts';

const FIRST_VERSION_WITH_TOPIC_IDS = 10;

type Topic = OffsetCommitRequest['topics'][number];
type TopicResponse = InputOf<typeof OffsetCommitResponse>['topics'][number];

export function offsetCommitApi(services: Services, groups: GroupCoordinator): ApiHandler {
  return api({
    apiKey: ApiKey.OFFSET_COMMIT,
    minVersion: 2,
    maxVersion: 10,
    request: OffsetCommitRequest,
    response: OffsetCommitResponse,
    handle(context, request) {
      const { groupId } = request;
      const reply = replyOnce(context);
      if (!services.authorizer.authorize(context, AclOperation.READ, ResourceType.GROUP, groupId)) {
        reply({
          topics: request.topics.map((topic) => topicError(topic, ErrorCode.GROUP_AUTHORIZATION_FAILED)),
        });
        return;
      }
      const { allowed, rejected } = validateTopics(services, context, request.topics);
      if (allowed.length === 0) {
        reply({ topics: rejected });
        return;
      }
      groups.write(
        groupId,
        (shard) => shard.commitOffsets({ ...request, topics: allowed }, context.apiVersion),
        (errorCode, response) => {
          const responseError = appendErrorToResponseError(errorCode);
          reply({
            topics: merge(
              rejected,
              response?.topics ?? allowed.map((topic) => topicError(topic, responseError)),
            ),
          });
        },
      );
    },
  });
}

/**
 * Resolves topic names and splits the request into partitions that may be committed and error responses for
 * the rest.
 */
function validateTopics(services: Services, context: RequestContext, topics: readonly Topic[]) {
  const { metadataCache, authorizer } = services;
  const allowed: Topic[] = [];
  const rejected: TopicResponse[] = [];
  for (const requested of topics) {
    const byId = context.apiVersion >= FIRST_VERSION_WITH_TOPIC_IDS;
    const name = byId ? (metadataCache.image.topics.byId(requested.topicId)?.name ?? '') : requested.name;
    const topic = { ...requested, name };
    if (byId && name === '') rejected.push(topicError(topic, ErrorCode.UNKNOWN_TOPIC_ID));
    else if (!authorizer.authorize(context, AclOperation.READ, ResourceType.TOPIC, name)) {
      rejected.push(topicError(topic, ErrorCode.TOPIC_AUTHORIZATION_FAILED));
    } else {
      const { existing, missing } = splitByExistence(topic.partitions, ({ partitionIndex }) =>
        metadataCache.hasPartition(name, partitionIndex),
      );
      if (existing.length > 0) allowed.push({ ...topic, partitions: existing });
      // A topic without any partitions still gets an entry in the response.
      if (missing.length > 0 || existing.length === 0) {
        rejected.push(topicError({ ...topic, partitions: missing }, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION));
      }
    }
  }
  return { allowed, rejected };
}

function topicError({ name, topicId, partitions }: Topic, errorCode: ErrorCode): TopicResponse {
  return {
    name,
    topicId,
    partitions: partitions.map(({ partitionIndex }) => ({ partitionIndex, errorCode })),
  };
}

/**
 * Combines the rejected and the processed partitions of each topic into one entry, with the rejected
 * partitions first.
 */
function merge(rejected: readonly TopicResponse[], responses: readonly TopicResponse[]): TopicResponse[] {
  if (rejected.length === 0) return [...responses];
  const merged = new Map<string, TopicResponse>();
  for (const topic of [...rejected, ...responses]) {
    const key = `${topic.name ?? ''}\0${topic.topicId ?? ''}`;
    const previous = merged.get(key);
    merged.set(
      key,
      previous === undefined
        ? topic
        : { ...topic, partitions: [...previous.partitions, ...topic.partitions] },
    );
  }
  return [...merged.values()];
}
