/** AlterShareGroupOffsets and DeleteShareGroupOffsets, version 0 (KIP-932). Both need an empty group. */
import { ErrorCode } from '../../../base/errors.ts';
import { type Uuid, ZERO_UUID } from '../../../base/uuid.ts';
import { Rejection } from '../../../coordinator/group/modern/rejection.ts';
import type { ShareGroups } from '../../../coordinator/group/share/share-groups.ts';
import type { ChangedTopic, StateChange } from '../../../coordinator/group/share/state-changes.ts';
import { appendErrorToResponseError } from '../../../coordinator/runtime/append-error.ts';
import type { CoordinatorResult } from '../../../coordinator/runtime/coordinator-result.ts';
import type { TopicImage } from '../../../metadata/topics/topics-image.ts';
import { ApiKey } from '../../../protocol/api-keys.ts';
import {
  AlterShareGroupOffsetsRequest,
  AlterShareGroupOffsetsResponse,
} from '../../../protocol/messages/alter-share-group-offsets.ts';
import {
  DeleteShareGroupOffsetsRequest,
  DeleteShareGroupOffsetsResponse,
} from '../../../protocol/messages/delete-share-group-offsets.ts';
import { AclOperation, ResourceType } from '../../../security/authorizer.ts';
import { type ApiHandler, api } from '../../../server/dispatch-table.ts';
import type { RequestContext } from '../../../server/request-context.ts';
import type { GroupCoordinator } from '../../coordinators/group-coordinator.ts';
import type { ShareError } from '../../share/hosted-share-partition.ts';
import type { ShareServices } from '../../share/share-services.ts';
import { replyOnce } from '../groups/handler-helpers.ts';
import { checkGroup, type ShareApiServices, shareError } from './share-access.ts';

/** The error of the whole group, or the result of each topic whose state was to change. */
export type ChangeOutcome = ShareError | ReadonlyMap<Uuid, ErrorCode>;

export function alterShareGroupOffsetsApi(services: ShareApiServices, groups: GroupCoordinator): ApiHandler {
  return api({
    apiKey: ApiKey.ALTER_SHARE_GROUP_OFFSETS,
    minVersion: 0,
    maxVersion: 0,
    request: AlterShareGroupOffsetsRequest,
    response: AlterShareGroupOffsetsResponse,
    handle(context, { groupId, topics }) {
      const reply = replyOnce(context);
      const error = checkGroupId(services, context, AclOperation.READ, groupId);
      if (error !== null) return reply({ ...error, throttleTimeMs: 0, responses: [] });
      const startOffsets = new Map<TopicImage, Map<number, number>>();
      const responses = topics.map(({ topicName, partitions }) => {
        const topic = findTopic(services, context, topicName);
        const check = (partitionIndex: number, startOffset: number): ErrorCode => {
          if (typeof topic === 'number') return topic;
          if (topic.partition(partitionIndex) === undefined) return ErrorCode.UNKNOWN_TOPIC_OR_PARTITION;
          if (startOffset < -1) return ErrorCode.INVALID_REQUEST;
          startOffsets.set(
            topic,
            (startOffsets.get(topic) ?? new Map<number, number>()).set(partitionIndex, startOffset),
          );
          return ErrorCode.NONE;
        };
        return {
          topicName,
          topicId: typeof topic === 'number' ? ZERO_UUID : topic.id,
          partitions: partitions.map(({ partitionIndex, startOffset }) => ({
            partitionIndex,
            errorCode: check(partitionIndex, startOffset),
          })),
        };
      });
      const changed = [...startOffsets].map(
        ([{ id, name }, offsets]): ChangedTopic => ({
          topicId: id,
          topicName: name,
          partitions: [...offsets.keys()],
          startOffsets: [...offsets.values()],
        }),
      );
      return changeState(
        { share: services.share, groups },
        groupId,
        (shareGroups) => shareGroups.alterOffsets(groupId, changed),
        (outcome) => {
          if ('errorCode' in outcome) return reply({ ...outcome, throttleTimeMs: 0, responses: [] });
          for (const { topicId, partitions } of responses)
            for (const partition of partitions)
              partition.errorCode ||= outcome.get(topicId) ?? ErrorCode.NONE;
          return reply({ throttleTimeMs: 0, errorCode: ErrorCode.NONE, responses });
        },
      );
    },
  });
}

export function deleteShareGroupOffsetsApi(services: ShareApiServices, groups: GroupCoordinator): ApiHandler {
  return api({
    apiKey: ApiKey.DELETE_SHARE_GROUP_OFFSETS,
    minVersion: 0,
    maxVersion: 0,
    request: DeleteShareGroupOffsetsRequest,
    response: DeleteShareGroupOffsetsResponse,
    handle(context, { groupId, topics }) {
      const reply = replyOnce(context);
      const error = checkGroupId(services, context, AclOperation.DELETE, groupId);
      if (error !== null) return reply({ ...error, throttleTimeMs: 0, responses: [] });
      const found = new Map(
        topics.map(({ topicName }) => [topicName, findTopic(services, context, topicName)]),
      );
      const topicIds = new Set(
        [...found.values()].flatMap((topic) => (typeof topic === 'number' ? [] : [topic.id])),
      );
      return changeState(
        { share: services.share, groups },
        groupId,
        (shareGroups) => shareGroups.deleteOffsets(groupId, topicIds),
        (outcome) => {
          if ('errorCode' in outcome) return reply({ ...outcome, throttleTimeMs: 0, responses: [] });
          const responses = [...found].map(([topicName, topic]) => {
            if (typeof topic === 'number') return { topicName, topicId: ZERO_UUID, errorCode: topic };
            const errorCode = outcome.get(topic.id);
            if (errorCode !== undefined) return { topicName, topicId: topic.id, errorCode };
            return {
              topicName,
              topicId: ZERO_UUID,
              ...shareError(
                ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
                'There is no offset information to delete.',
              ),
            };
          });
          return reply({ throttleTimeMs: 0, errorCode: ErrorCode.NONE, responses });
        },
      );
    },
  });
}

/** Starts a change on the group's coordinator and carries it out on the share coordinators. */
export function changeState(
  { share, groups }: { readonly share: ShareServices; readonly groups: GroupCoordinator },
  groupId: string,
  start: (shareGroups: ShareGroups) => CoordinatorResult<StateChange | Rejection>,
  done: (outcome: ChangeOutcome) => void,
): void {
  groups.write(
    groupId,
    (shard) => start(shard.share),
    (errorCode, change) => {
      if (change === null) return done(shareError(appendErrorToResponseError(errorCode)));
      if (change instanceof Rejection) return done(shareError(change.errorCode, change.message));
      return share.changes.apply(change, (errors) =>
        done(new Map(change.topics.map(({ topicId }) => [topicId, errors.get(topicId) ?? ErrorCode.NONE]))),
      );
    },
  );
}

function checkGroupId(
  services: ShareApiServices,
  context: RequestContext,
  operation: number,
  groupId: string,
): ShareError | null {
  return (
    checkGroup(services, context, operation, groupId) ??
    (groupId === '' ? shareError(ErrorCode.INVALID_GROUP_ID) : null)
  );
}

function findTopic(
  { authorizer, metadataCache }: ShareApiServices,
  context: RequestContext,
  name: string,
): TopicImage | ErrorCode {
  if (!authorizer.authorize(context, AclOperation.READ, ResourceType.TOPIC, name))
    return ErrorCode.TOPIC_AUTHORIZATION_FAILED;
  return metadataCache.image.topics.byName(name) ?? ErrorCode.UNKNOWN_TOPIC_OR_PARTITION;
}
