/**
 * CreateTopics, versions 2–7, and CreatePartitions, versions 0–3. The response is delayed until this broker
 * has applied the new metadata, so that the client can use the partitions immediately.
 */
import { ErrorCode } from '../../../base/errors.ts';
import type { ControllerApis } from '../../../metadata/channel/controller-apis.ts';
import { ApiKey } from '../../../protocol/api-keys.ts';
import {
  CreatePartitionsRequest,
  CreatePartitionsResponse,
} from '../../../protocol/messages/create-partitions.ts';
import { CreateTopicsRequest, CreateTopicsResponse } from '../../../protocol/messages/create-topics.ts';
import { AclOperation, type Authorizer, ResourceType } from '../../../security/authorizer.ts';
import { type ApiHandler, api } from '../../dispatch-table.ts';
import type { RequestContext } from '../../request-context.ts';
import type { AdminServices } from './admin-services.ts';
import {
  authorizeTopic,
  forwardTopicRequest,
  type TopicAccess,
  type TopicRequest,
} from './topic-requests.ts';

const CREATE: TopicAccess = { operation: AclOperation.CREATE, isImpliedByCluster: true };
const ALTER: TopicAccess = { operation: AclOperation.ALTER, isImpliedByCluster: false };

export function createTopicsApis(services: AdminServices): ApiHandler[] {
  return [createTopicsApi(services), createPartitionsApi(services)];
}

/** Whether the client has CREATE on the topic or on the cluster. */
export function canCreateTopic(authorizer: Authorizer, context: RequestContext, topic: string): boolean {
  return authorizeTopic(authorizer, context, CREATE, topic);
}

function createTopicsApi(services: AdminServices): ApiHandler {
  return api({
    apiKey: ApiKey.CREATE_TOPICS,
    minVersion: 2,
    maxVersion: 7,
    request: CreateTopicsRequest,
    response: CreateTopicsResponse,
    handle(context, request) {
      const topicRequest = toTopicRequest(CREATE, request);
      forwardTopicRequest(
        services,
        ApiKey.CREATE_TOPICS,
        context,
        topicRequest,
        ({ allowed, denied, errorCode, response }) => {
          const results = response?.topics ?? failures(allowed, errorCode);
          const visible = results.map((result) => redactConfigs(services, context, result));
          const rejections = failures(denied, ErrorCode.TOPIC_AUTHORIZATION_FAILED);
          context.respond({ ...response, topics: [...visible, ...rejections] });
        },
      );
    },
  });
}

function createPartitionsApi(services: AdminServices): ApiHandler {
  return api({
    apiKey: ApiKey.CREATE_PARTITIONS,
    minVersion: 0,
    maxVersion: 3,
    request: CreatePartitionsRequest,
    response: CreatePartitionsResponse,
    handle(context, request) {
      const topicRequest = toTopicRequest(ALTER, request);
      forwardTopicRequest(
        services,
        ApiKey.CREATE_PARTITIONS,
        context,
        topicRequest,
        ({ allowed, denied, errorCode, response }) => {
          const results = response?.results ?? failures(allowed, errorCode);
          const rejections = failures(denied, ErrorCode.TOPIC_AUTHORIZATION_FAILED);
          context.respond({ throttleTimeMs: 0, results: [...results, ...rejections] });
        },
      );
    },
  });
}

function toTopicRequest<Request extends { readonly topics: readonly { readonly name: string }[] }>(
  access: TopicAccess,
  request: Request,
): TopicRequest<Request['topics'][number], Request> {
  return {
    ...access,
    entries: request.topics,
    topicOf: ({ name }) => name,
    buildRequest: (topics) => ({ ...request, topics }),
  };
}

function failures(topics: readonly { readonly name: string }[], errorCode: ErrorCode) {
  return topics.map(({ name }) => ({ name, errorCode, errorMessage: null }));
}

type CreatedTopic = ControllerApis[typeof ApiKey.CREATE_TOPICS]['response']['topics'][number];

/**
 * Omits the topic's configs, partition count and replication factor from the result if the client may not
 * describe its configs.
 */
function redactConfigs(
  { authorizer }: AdminServices,
  context: RequestContext,
  topic: CreatedTopic,
): CreatedTopic {
  const { name, topicId, errorCode, errorMessage } = topic;
  if (errorCode !== ErrorCode.NONE) return topic;
  if (authorizer.permits(context, AclOperation.DESCRIBE_CONFIGS, ResourceType.TOPIC, name)) return topic;
  const topicConfigErrorCode = ErrorCode.TOPIC_AUTHORIZATION_FAILED;
  return { name, topicId, errorCode, errorMessage, topicConfigErrorCode, configs: [] };
}
