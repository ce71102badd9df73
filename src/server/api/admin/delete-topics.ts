/**
 * DeleteTopics, versions 1–6. Version 6 can identify topics by id. The active controller deletes the topics
 * that the client is authorized for. A client that may not describe a topic cannot tell whether its name
 * exists.
 */
import { ErrorCode } from '../../../base/errors.ts';
import { type Uuid, ZERO_UUID } from '../../../base/uuid.ts';
import type { ControllerApis } from '../../../metadata/channel/controller-apis.ts';
import {
  deletionKey,
  validateTopicDeletion,
  type TopicDeletion,
} from '../../../metadata/topics/topic-deletions.ts';
import { ApiKey } from '../../../protocol/api-keys.ts';
import { DeleteTopicsRequest, DeleteTopicsResponse } from '../../../protocol/messages/delete-topics.ts';
import { AclOperation, ResourceType } from '../../../security/authorizer.ts';
import { type ApiHandler, api } from '../../dispatch-table.ts';
import type { RequestContext } from '../../request-context.ts';
import type { AdminServices } from './admin-services.ts';
import { forwardTopicRequest } from './topic-requests.ts';

const FIRST_VERSION_WITH_TOPIC_IDS = 6;
const FIRST_VERSION_WITH_DISABLED_ERROR = 3;

type Result = ControllerApis[typeof ApiKey.DELETE_TOPICS]['response']['responses'][number];

export function deleteTopicsApi(services: AdminServices): ApiHandler {
  return api({
    apiKey: ApiKey.DELETE_TOPICS,
    minVersion: 1,
    maxVersion: 6,
    request: DeleteTopicsRequest,
    response: DeleteTopicsResponse,
    handle(context, request) {
      const hasIds = context.apiVersion >= FIRST_VERSION_WITH_TOPIC_IDS;
      const entries = hasIds
        ? request.topics
        : request.topicNames.map((name) => ({ name, topicId: ZERO_UUID }));
      if (!services.limits.deleteTopics) {
        const supportsDisabledError = context.apiVersion >= FIRST_VERSION_WITH_DISABLED_ERROR;
        const disabledError = supportsDisabledError
          ? ErrorCode.TOPIC_DELETION_DISABLED
          : ErrorCode.INVALID_REQUEST;
        return context.respond({ responses: entries.map((entry) => failure(entry, disabledError)) });
      }
      const deletion = {
        operation: AclOperation.DELETE,
        isImpliedByCluster: true,
        entries,
        topicOf: (entry: TopicDeletion) => topicOf(services, context, entry),
        buildRequest: (allowed: TopicDeletion[]) =>
          hasIds
            ? { ...request, topics: allowed }
            : { ...request, topicNames: allowed.flatMap(({ name }) => name ?? []) },
      };
      return forwardTopicRequest(
        services,
        ApiKey.DELETE_TOPICS,
        context,
        deletion,
        ({ allowed, denied, errorCode, response }) => {
          const results = response?.responses ?? allowed.map((entry) => failure(entry, errorCode));
          context.respond({ responses: [...results, ...rejections(services, context, denied)] });
        },
      );
    },
  });
}

/**
 * Returns the topic to authorize. Returns undefined if the entry is invalid, has an unknown ID, or names a
 * topic for which the client has DELETE but not DESCRIBE. Only a cluster ACL can authorize such an entry.
 */
function topicOf(services: AdminServices, context: RequestContext, entry: TopicDeletion): string | undefined {
  // Pass a count of 1: duplicates are detected later, by the controller or by `rejections`.
  if (validateTopicDeletion(entry, 1) !== null) return undefined;
  const { name, topicId } = entry;
  if (name === null) return nameOf(services, topicId);
  // Deleting by name also requires DESCRIBE, which DELETE implies unless a DENY rule overrides it.
  const isDescribeDenied =
    !permits(services, context, AclOperation.DESCRIBE, name) &&
    permits(services, context, AclOperation.DELETE, name);
  return isDescribeDenied ? undefined : name;
}

/**
 * Returns one result per distinct denied entry. Invalid entries get the same result that the controller would
 * return.
 */
function rejections(
  services: AdminServices,
  context: RequestContext,
  denied: readonly TopicDeletion[],
): Result[] {
  return Array.from(Map.groupBy(denied, deletionKey).values(), (duplicates) => {
    const entry = duplicates[0] as TopicDeletion;
    const errorMessage = validateTopicDeletion(entry, duplicates.length);
    return errorMessage === null
      ? deniedResult(services, context, entry)
      : { ...failure(entry, ErrorCode.INVALID_REQUEST), errorMessage };
  });
}

/** Reveals a topic's name, and whether that name exists, only if the client may describe the topic. */
function deniedResult(services: AdminServices, context: RequestContext, entry: TopicDeletion): Result {
  const name = entry.name ?? nameOf(services, entry.topicId);
  if (name === undefined) return failure(entry, ErrorCode.UNKNOWN_TOPIC_ID);
  if (!permits(services, context, AclOperation.DESCRIBE, name))
    return failure(entry, ErrorCode.TOPIC_AUTHORIZATION_FAILED);
  const exists = services.metadataCache.image.topics.byName(name) !== undefined;
  const errorCode = exists ? ErrorCode.TOPIC_AUTHORIZATION_FAILED : ErrorCode.UNKNOWN_TOPIC_OR_PARTITION;
  return failure({ ...entry, name }, errorCode);
}

function failure({ name, topicId }: TopicDeletion, errorCode: ErrorCode): Result {
  return { name, topicId, errorCode, errorMessage: null };
}

function nameOf({ metadataCache }: AdminServices, topicId: Uuid): string | undefined {
  return metadataCache.image.topics.byId(topicId)?.name;
}

function permits(
  services: AdminServices,
  context: RequestContext,
  operation: number,
  topic: string,
): boolean {
  return services.authorizer.permits(context, operation, ResourceType.TOPIC, topic);
}
