/**
 * DescribeTopicPartitions, version 0 (KIP-966): describes the requested topics, or all topics, sorted by
 * name. A page holds at most `responsePartitionLimit` partitions, capped by
 * `max.request.partition.size.limit`, and `nextCursor` marks the start of the next page.
 */
import { ErrorCode } from '../../../base/errors.ts';
import { ApiKey } from '../../../protocol/api-keys.ts';
import {
  DescribeTopicPartitionsRequest,
  DescribeTopicPartitionsResponse,
} from '../../../protocol/messages/describe-topic-partitions.ts';
import type { InputOf } from '../../../protocol/schema.ts';
import { type ApiHandler, api } from '../../../server/dispatch-table.ts';
import { AclOperation, ResourceType } from '../../../security/authorizer.ts';
import { isValidTopicName } from '../../../metadata/topics/topic-names.ts';
import { isInternalTopic } from '../../../metadata/topics/internal-topics.ts';
import type { RequestContext } from '../../../server/request-context.ts';
import type { Services } from '../services.ts';
import { Reachability } from './topic-description.ts';

type Response = InputOf<typeof DescribeTopicPartitionsResponse>;
type TopicResponse = Response['topics'][number];
type Cursor = NonNullable<Response['nextCursor']>;

export function describeTopicPartitionsApi(services: Services): ApiHandler {
  return api({
    apiKey: ApiKey.DESCRIBE_TOPIC_PARTITIONS,
    minVersion: 0,
    maxVersion: 0,
    request: DescribeTopicPartitionsRequest,
    response: DescribeTopicPartitionsResponse,
    handle(context, request) {
      const { cursor } = request;
      const isAllTopics = request.topics.length === 0;
      const requestedNames = request.topics.map(({ name }) => name);
      if (
        cursor !== null &&
        (cursor.partitionIndex < 0 || (!isAllTopics && !requestedNames.includes(cursor.topicName)))
      ) {
        const topics = requestedNames.map((name) => ({
          errorCode: ErrorCode.INVALID_REQUEST,
          name,
          partitions: [],
        }));
        context.respond({ topics });
        return;
      }
      const allTopicNames = (): string[] =>
        [...services.metadataCache.image.topics.all()].map(({ name }) => name);
      const firstTopicName = cursor?.topicName ?? '';
      const names = [...new Set(isAllTopics ? allTopicNames() : requestedNames)]
        .filter((name) => name >= firstTopicName)
        .sort();
      const page = new Page(services, context, request, cursor);
      for (const name of names) if (!page.add(name, isAllTopics)) break;
      context.respond({ topics: page.topics, nextCursor: page.nextCursor });
    },
  });
}

/** Accumulates one page of the response. */
class Page {
  readonly topics: TopicResponse[] = [];
  nextCursor: Cursor | null = null;
  readonly #services: Services;
  readonly #context: RequestContext;
  readonly #reachability: Reachability;
  readonly #cursor: Cursor | null;
  #remaining: number;

  constructor(
    services: Services,
    context: RequestContext,
    request: DescribeTopicPartitionsRequest,
    cursor: Cursor | null,
  ) {
    this.#services = services;
    this.#context = context;
    this.#reachability = new Reachability(services.metadataCache, context.connection.listener);
    this.#cursor = cursor;
    // A page holds at least one partition so that the client always makes progress.
    this.#remaining = Math.max(
      1,
      Math.min(request.responsePartitionLimit, services.limits.maxPartitionsPerResponse),
    );
  }

  /** Adds as many of a topic's partitions as fit. Returns false and sets `nextCursor` if some did not fit. */
  add(name: string, isAllTopics: boolean): boolean {
    const { authorizer, metadataCache } = this.#services;
    const canDescribe = isAllTopics
      ? authorizer.permits(this.#context, AclOperation.DESCRIBE, ResourceType.TOPIC, name)
      : authorizer.authorize(this.#context, AclOperation.DESCRIBE, ResourceType.TOPIC, name);
    if (!canDescribe) {
      // A listing of all topics omits unauthorized ones so that their names are not revealed.
      if (!isAllTopics) this.topics.push(topicError(name, ErrorCode.TOPIC_AUTHORIZATION_FAILED));
      return true;
    }
    const topic = metadataCache.image.topics.byName(name);
    if (topic === undefined) {
      const errorCode = isValidTopicName(name)
        ? ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
        : ErrorCode.INVALID_TOPIC_EXCEPTION;
      const topicAuthorizedOperations = authorizer.authorizedOperations(
        this.#context,
        ResourceType.TOPIC,
        name,
      );
      this.topics.push({ ...topicError(name, errorCode), topicAuthorizedOperations });
      return true;
    }
    if (this.#remaining <= 0) {
      this.nextCursor = { topicName: name, partitionIndex: 0 };
      return false;
    }
    const first = this.#cursor?.topicName === name ? this.#cursor.partitionIndex : 0;
    const end = Math.min(topic.partitionCount, first + this.#remaining);
    const partitions: TopicResponse['partitions'][number][] = [];
    for (let index = first; index < end; index++) {
      const registration = topic.partition(index);
      if (registration === undefined) continue;
      partitions.push({
        ...this.#reachability.describe(index, registration, true),
        eligibleLeaderReplicas: registration.elr,
        lastKnownElr: registration.lastKnownElr,
      });
    }
    this.#remaining -= partitions.length;
    this.topics.push({
      errorCode: ErrorCode.NONE,
      name,
      topicId: topic.id,
      isInternal: isInternalTopic(name),
      partitions,
      topicAuthorizedOperations: authorizer.authorizedOperations(this.#context, ResourceType.TOPIC, name),
    });
    if (end >= topic.partitionCount) return true;
    this.nextCursor = { topicName: name, partitionIndex: end };
    return false;
  }
}

function topicError(name: string, errorCode: ErrorCode): TopicResponse {
  return { errorCode, name, isInternal: isInternalTopic(name), partitions: [] };
}
