/** OffsetCommit, versions 2–10. Version 10 identifies topics by id. */
import { ErrorCode } from '../../../base/errors.ts';
import { appendErrorToAnswer } from '../../../coordinator/runtime/append-error.ts';
import { ApiKey } from '../../../protocol/api-keys.ts';
import { OffsetCommitRequest, OffsetCommitResponse } from '../../../protocol/messages/offset-commit.ts';
import type { InputOf } from '../../../protocol/schema.ts';
import type { GroupCoordinator } from '../../coordinators/group-coordinator.ts';
import { type ApiHandler, api } from '../../../server/dispatch.ts';
import { AclOperation, ResourceType } from '../../../security/authorizer.ts';
import type { RequestContext } from '../../../server/request-context.ts';
import type { Services } from '../services.ts';
import { partsOf, replyOnce } from './group-reply.ts';

const FIRST_VERSION_WITH_TOPIC_IDS = 10;

type Topic = OffsetCommitRequest['topics'][number];
type TopicAnswer = InputOf<typeof OffsetCommitResponse>['topics'][number];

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
        reply({ topics: request.topics.map((topic) => refuse(topic, ErrorCode.GROUP_AUTHORIZATION_FAILED)) });
        return;
      }
      const { allowed, refused } = sort(services, context, request.topics);
      if (allowed.length === 0) {
        reply({ topics: refused });
        return;
      }
      groups.write(
        groupId,
        (shard) => shard.commitOffsets({ ...request, topics: allowed }, context.apiVersion),
        (errorCode, response) => {
          const told = appendErrorToAnswer(errorCode);
          reply({ topics: merge(refused, response?.topics ?? allowed.map((topic) => refuse(topic, told))) });
        },
      );
    },
  });
}

/**
 * Resolves topic names and splits the request into partitions that may be committed and error responses for
 * the rest.
 */
function sort(services: Services, context: RequestContext, topics: readonly Topic[]) {
  const { view, authorizer } = services;
  const allowed: Topic[] = [];
  const refused: TopicAnswer[] = [];
  for (const given of topics) {
    const byId = context.apiVersion >= FIRST_VERSION_WITH_TOPIC_IDS;
    const name = byId ? (view.image.topics.byId(given.topicId)?.name ?? '') : given.name;
    const topic = { ...given, name };
    if (byId && name === '') refused.push(refuse(topic, ErrorCode.UNKNOWN_TOPIC_ID));
    else if (!authorizer.authorize(context, AclOperation.READ, ResourceType.TOPIC, name)) {
      refused.push(refuse(topic, ErrorCode.TOPIC_AUTHORIZATION_FAILED));
    } else {
      const { exists, missing } = partsOf(topic.partitions, ({ partitionIndex }) =>
        view.hasPartition(name, partitionIndex),
      );
      if (exists.length > 0) allowed.push({ ...topic, partitions: exists });
      if (missing.length > 0 || exists.length === 0) {
        refused.push(refuse({ ...topic, partitions: missing }, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION));
      }
    }
  }
  return { allowed, refused };
}

function refuse({ name, topicId, partitions }: Topic, errorCode: ErrorCode): TopicAnswer {
  return {
    name,
    topicId,
    partitions: partitions.map(({ partitionIndex }) => ({ partitionIndex, errorCode })),
  };
}

/** Merges the two lists into one entry per topic, with the rejected partitions first. */
function merge(refused: readonly TopicAnswer[], answers: readonly TopicAnswer[]): TopicAnswer[] {
  if (refused.length === 0) return [...answers];
  const merged = new Map<string, TopicAnswer>();
  for (const topic of [...refused, ...answers]) {
    const key = `${topic.name ?? ''}\0${topic.topicId ?? ''}`;
    const known = merged.get(key);
    merged.set(
      key,
      known === undefined ? topic : { ...topic, partitions: [...known.partitions, ...topic.partitions] },
    );
  }
  return [...merged.values()];
}
