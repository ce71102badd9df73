/**
 * OffsetFetch, versions 1–10. Version 2 can fetch all offsets of a group, version 8 adds batched groups, and
 * version 10 identifies topics by id.
 */
import { ErrorCode } from '../../../base/errors.ts';
import type { Steps } from '../../../base/steps.ts';
import { ZERO_UUID } from '../../../base/uuid.ts';
import type {
  OffsetFetchGroupRequest,
  OffsetFetchGroupResponse,
  OffsetFetchTopicResponse,
} from '../../../coordinator/group/offsets/offset-fetch.ts';
import { appendErrorToResponseError } from '../../../coordinator/runtime/append-error.ts';
import { ApiKey } from '../../../protocol/api-keys.ts';
import { OffsetFetchRequest, OffsetFetchResponse } from '../../../protocol/messages/offset-fetch.ts';
import type { InputOf } from '../../../protocol/schema.ts';
import { StepRunner } from '../../../base/step-runner.ts';
import type { GroupCoordinator } from '../../coordinators/group-coordinator.ts';
import { type ApiHandler, api } from '../../../server/dispatch-table.ts';
import { AclOperation, ResourceType } from '../../../security/authorizer.ts';
import type { RequestContext } from '../../../server/request-context.ts';
import type { Services } from '../services.ts';
import { replyOnce, countdown } from './handler-helpers.ts';
import { MAX_CONCURRENT_RESPONSES, respondLarge, SteppedEncoding } from '../../../server/large-response.ts';

const FIRST_VERSION_WITH_GROUPS = 8;
const FIRST_VERSION_WITH_TOPIC_IDS = 10;
/** Earlier versions report a group error on every partition. */
const FIRST_VERSION_WITH_GROUP_ERROR = 2;

type Response = InputOf<typeof OffsetFetchResponse>;
type Topic = NonNullable<OffsetFetchGroupRequest['topics']>[number];
type TopicResponse = OffsetFetchTopicResponse;

/** Responses with more offsets than this are encoded incrementally. */
const MAX_OFFSETS_PER_STEP = 2_000;
/**
 * A large response whose topics average at least this many offsets is encoded partition by partition. Smaller
 * topics are encoded whole, because splitting them costs more than it saves.
 */
const MIN_SPLIT_OFFSETS = 100;
const BATCHED_BY_TOPIC = new SteppedEncoding(OffsetFetchResponse, ['groups', 'topics']);
const BATCHED_BY_PARTITION = new SteppedEncoding(OffsetFetchResponse, ['groups', 'topics', 'partitions']);
const SINGLE_GROUP_BY_TOPIC = new SteppedEncoding(OffsetFetchResponse, ['topics']);
const SINGLE_GROUP_BY_PARTITION = new SteppedEncoding(OffsetFetchResponse, ['topics', 'partitions']);

export function offsetFetchApi(services: Services, groups: GroupCoordinator): ApiHandler {
  const runner = new StepRunner(services.clock, MAX_CONCURRENT_RESPONSES);
  return api({
    apiKey: ApiKey.OFFSET_FETCH,
    minVersion: 1,
    maxVersion: 10,
    request: OffsetFetchRequest,
    response: OffsetFetchResponse,
    handle(context, request) {
      const reply = replyOnce(context);
      const requested = requestedGroups(context.apiVersion, request);
      const results: OffsetFetchGroupResponse[] = [];
      const done = countdown(requested.length, () => {
        const body = buildResponse(context.apiVersion, results);
        const encoding = context.cancelled ? null : chooseEncoding(context.apiVersion, results);
        return encoding === null ? reply(body) : respondLarge(runner, context, { body, encoding });
      });
      const call = new OffsetFetchCall({ services, groups, runner }, context, request.requireStable);
      const fetchAll = function* (): Steps<void> {
        for (const [i, group] of requested.entries()) {
          if (context.cancelled) return;
          call.fetch(group, (result) => {
            results[i] = result;
            done();
          });
          yield;
        }
      };
      runner.run(fetchAll(), (error) => {
        if (error !== null) context.fail(error);
      });
    },
  });
}

/**
 * Chooses the incremental encoding for a response, or returns null if the response is small enough to encode
 * in one step.
 */
function chooseEncoding(
  apiVersion: number,
  results: readonly OffsetFetchGroupResponse[],
): SteppedEncoding | null {
  let topicCount = 0;
  let offsetCount = 0;
  for (const { topics } of results) {
    topicCount += topics?.length ?? 0;
    for (const topic of topics ?? []) offsetCount += topic.partitions?.length ?? 0;
  }
  if (offsetCount <= MAX_OFFSETS_PER_STEP) return null;
  const hasLargeTopics = offsetCount >= topicCount * MIN_SPLIT_OFFSETS;
  if (apiVersion >= FIRST_VERSION_WITH_GROUPS)
    return hasLargeTopics ? BATCHED_BY_PARTITION : BATCHED_BY_TOPIC;
  return hasLargeTopics ? SINGLE_GROUP_BY_PARTITION : SINGLE_GROUP_BY_TOPIC;
}

function requestedGroups(
  apiVersion: number,
  request: OffsetFetchRequest,
): readonly OffsetFetchGroupRequest[] {
  if (apiVersion >= FIRST_VERSION_WITH_GROUPS) return request.groups;
  const topics = request.topics?.map((topic) => ({ ...topic, topicId: ZERO_UUID })) ?? null;
  return [{ groupId: request.groupId, memberId: null, memberEpoch: -1, topics }];
}

/** Builds the response for the API version. Before version 8 it holds a single group. */
function buildResponse(apiVersion: number, results: readonly OffsetFetchGroupResponse[]): Response {
  if (apiVersion >= FIRST_VERSION_WITH_GROUPS) return { groups: results, topics: [] };
  const [result] = results;
  const topics = (result?.topics ?? []).map(({ name, partitions }) => ({ name: name ?? '', partitions }));
  return { topics, errorCode: result?.errorCode ?? ErrorCode.NONE, groups: [] };
}

/** An OffsetFetch request in progress. */
class OffsetFetchCall {
  readonly #services: Services;
  readonly #groups: GroupCoordinator;
  readonly #context: RequestContext;
  readonly #requireStable: boolean;
  readonly #runner: StepRunner;

  constructor(
    deps: { readonly services: Services; readonly groups: GroupCoordinator; readonly runner: StepRunner },
    context: RequestContext,
    requireStable: boolean,
  ) {
    this.#services = deps.services;
    this.#groups = deps.groups;
    this.#runner = deps.runner;
    this.#context = context;
    this.#requireStable = requireStable;
  }

  fetch(group: OffsetFetchGroupRequest, done: (result: OffsetFetchGroupResponse) => void): void {
    const { authorizer } = this.#services;
    if (!authorizer.authorize(this.#context, AclOperation.DESCRIBE, ResourceType.GROUP, group.groupId)) {
      done(this.#groupError(group, ErrorCode.GROUP_AUTHORIZATION_FAILED));
      return;
    }
    // Confirm leadership first, because a deposed coordinator could return offsets that its successor has
    // already overwritten.
    this.#groups.confirmLeadership(group.groupId, (errorCode) => {
      if (errorCode === ErrorCode.NONE) this.#fetch(group, done);
      else done(this.#groupError(group, toRetriableError(errorCode)));
    });
  }

  #fetch(group: OffsetFetchGroupRequest, done: (result: OffsetFetchGroupResponse) => void): void {
    const { topics, rejected } = this.#validateTopics(group);
    this.#readOffsets({ ...group, topics }, (errorCode, result) => {
      if (result === null) done(this.#groupError(group, errorCode));
      else if (topics === null) done({ ...result, topics: this.#visibleTopics(result.topics ?? []) });
      else done({ ...result, topics: [...(result.topics ?? []), ...rejected] });
    });
  }

  #readOffsets(
    group: OffsetFetchGroupRequest,
    done: (errorCode: ErrorCode, result: OffsetFetchGroupResponse | null) => void,
  ): void {
    // A stable fetch runs as a write operation, because writes also see uncommitted records, such as pending
    // transactional offsets.
    if (this.#requireStable) {
      this.#groups.write(
        group.groupId,
        (shard) => shard.fetchStableOffsets(group),
        (errorCode, result) => {
          if (result === null) done(toRetriableError(errorCode), null);
          else this.#buildResult(result, done);
        },
      );
      return;
    }
    this.#groups.read(
      group.groupId,
      (shard) => shard.fetchCommittedOffsets(group),
      (errorCode, outcome) => {
        if (outcome === null || outcome.response === null) return done(outcome?.errorCode ?? errorCode, null);
        return this.#buildResult(outcome.response, done);
      },
    );
  }

  /** Builds the group's result, across several event loop iterations if necessary. */
  #buildResult(
    steps: Steps<OffsetFetchGroupResponse>,
    done: (errorCode: ErrorCode, result: OffsetFetchGroupResponse | null) => void,
  ): void {
    this.#runner.run(steps, (error, result) => {
      if (error !== null) this.#context.fail(error);
      else done(ErrorCode.NONE, result ?? null);
    });
  }

  /** Resolves topic names and builds error responses for unknown or unauthorized topics. */
  #validateTopics(group: OffsetFetchGroupRequest): {
    readonly topics: Topic[] | null;
    readonly rejected: TopicResponse[];
  } {
    if (group.topics === null) return { topics: null, rejected: [] };
    const byId = this.#context.apiVersion >= FIRST_VERSION_WITH_TOPIC_IDS;
    const topics: Topic[] = [];
    const rejected: TopicResponse[] = [];
    for (const requested of group.topics) {
      const name = byId
        ? (this.#services.metadataCache.image.topics.byId(requested.topicId)?.name ?? '')
        : requested.name;
      if (byId && name === '') rejected.push(topicError(requested, ErrorCode.UNKNOWN_TOPIC_ID));
      else if (this.#canDescribe(name)) topics.push({ ...requested, name });
      else rejected.push(topicError({ ...requested, name }, ErrorCode.TOPIC_AUTHORIZATION_FAILED));
    }
    return { topics, rejected };
  }

  /**
   * Filters the result of a fetch for all offsets to the topics that the client may describe. Versions that
   * use topic ids also omit topics that no longer exist.
   */
  #visibleTopics(topics: readonly TopicResponse[]): TopicResponse[] {
    const byId = this.#context.apiVersion >= FIRST_VERSION_WITH_TOPIC_IDS;
    const visible: TopicResponse[] = [];
    for (const topic of topics) {
      if (!this.#canDescribe(topic.name ?? '')) continue;
      if (!byId) visible.push(topic);
      else {
        const topicId = this.#services.metadataCache.image.topics.byName(topic.name ?? '')?.id;
        if (topicId !== undefined) visible.push({ ...topic, topicId });
      }
    }
    return visible;
  }

  #canDescribe(topic: string): boolean {
    return this.#services.authorizer.authorize(
      this.#context,
      AclOperation.DESCRIBE,
      ResourceType.TOPIC,
      topic,
    );
  }

  #groupError({ groupId, topics }: OffsetFetchGroupRequest, errorCode: ErrorCode): OffsetFetchGroupResponse {
    const perPartition = this.#context.apiVersion < FIRST_VERSION_WITH_GROUP_ERROR;
    return {
      groupId,
      errorCode,
      topics: perPartition ? (topics ?? []).map((topic) => topicError(topic, errorCode)) : [],
    };
  }
}

/**
 * Maps COORDINATOR_NOT_AVAILABLE to NOT_COORDINATOR, because clients before Kafka 3.9 do not retry on the
 * former.
 */
function toRetriableError(errorCode: ErrorCode): ErrorCode {
  const responseError = appendErrorToResponseError(errorCode);
  return responseError === ErrorCode.COORDINATOR_NOT_AVAILABLE ? ErrorCode.NOT_COORDINATOR : responseError;
}

function topicError({ name, topicId, partitionIndexes }: Topic, errorCode: ErrorCode): TopicResponse {
  return {
    name,
    topicId,
    partitions: partitionIndexes.map((partitionIndex) => ({
      partitionIndex,
      committedOffset: -1,
      committedLeaderEpoch: -1,
      metadata: '',
      errorCode,
    })),
  };
}
