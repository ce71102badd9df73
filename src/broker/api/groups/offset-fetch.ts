/**
 * OffsetFetch, versions 1–10. Version 2 can fetch all offsets of a group, version 8 adds batched groups, and
 * version 10 identifies topics by id.
 */
import { ErrorCode } from '../../../base/errors.ts';
import type { Steps } from '../../../base/steps.ts';
import { ZERO_UUID } from '../../../base/uuid.ts';
import type {
  FetchedGroup,
  FetchedGroupAnswer,
  FetchedTopicAnswer,
} from '../../../coordinator/group/offsets/offset-fetch.ts';
import { appendErrorToAnswer } from '../../../coordinator/runtime/append-error.ts';
import { ApiKey } from '../../../protocol/api-keys.ts';
import { OffsetFetchRequest, OffsetFetchResponse } from '../../../protocol/messages/offset-fetch.ts';
import type { InputOf } from '../../../protocol/schema.ts';
import { StepRunner } from '../../../base/step-runner.ts';
import type { GroupCoordinator } from '../../coordinators/group-coordinator.ts';
import { type ApiHandler, api } from '../../../server/dispatch.ts';
import { AclOperation, ResourceType } from '../../../security/authorizer.ts';
import type { RequestContext } from '../../../server/request-context.ts';
import type { Services } from '../services.ts';
import { replyOnce, whenAll } from './group-reply.ts';
import { respondLarge, SteppedEncoding } from '../../../server/large-answer.ts';

const FIRST_VERSION_WITH_GROUPS = 8;
const FIRST_VERSION_WITH_TOPIC_IDS = 10;
/** Earlier versions report a group error on every partition. */
const FIRST_VERSION_WITH_GROUP_ERROR = 2;

type Response = InputOf<typeof OffsetFetchResponse>;
type Topic = NonNullable<FetchedGroup['topics']>[number];
type TopicAnswer = FetchedTopicAnswer;

/** Responses with more offsets than this are encoded incrementally. */
const MAX_OFFSETS_AT_ONCE = 2_000;
/**
 * Average number of offsets per topic at which encoding also splits within topics. For many small topics the
 * overhead outweighs the benefit.
 */
const MIN_SPLIT_OFFSETS = 100;
const GROUPS = new SteppedEncoding(OffsetFetchResponse, ['groups', 'topics']);
const GROUPS_OF_LARGE_TOPICS = new SteppedEncoding(OffsetFetchResponse, ['groups', 'topics', 'partitions']);
const ONE_GROUP = new SteppedEncoding(OffsetFetchResponse, ['topics']);
const ONE_GROUP_OF_LARGE_TOPICS = new SteppedEncoding(OffsetFetchResponse, ['topics', 'partitions']);

export function offsetFetchApi(services: Services, groups: GroupCoordinator): ApiHandler {
  const runner = new StepRunner(services.clock);
  return api({
    apiKey: ApiKey.OFFSET_FETCH,
    minVersion: 1,
    maxVersion: 10,
    request: OffsetFetchRequest,
    response: OffsetFetchResponse,
    handle(context, request) {
      const reply = replyOnce(context);
      const wanted = wantedGroups(context.apiVersion, request);
      const answers: FetchedGroupAnswer[] = [];
      const done = whenAll(wanted.length, () => {
        const body = response(context.apiVersion, answers);
        const encoding = context.cancelled ? null : encodingOf(context.apiVersion, answers);
        return encoding === null ? reply(body) : respondLarge(runner, context, { body, encoding });
      });
      const call = new OffsetFetchCall({ services, groups, runner }, context, request.requireStable);
      const fetchAll = function* (): Steps<void> {
        for (const [i, group] of wanted.entries()) {
          if (context.cancelled) return;
          call.fetch(group, (answer) => {
            answers[i] = answer;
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
function encodingOf(apiVersion: number, answers: readonly FetchedGroupAnswer[]): SteppedEncoding | null {
  let topicCount = 0;
  let offsetCount = 0;
  for (const { topics } of answers) {
    topicCount += topics?.length ?? 0;
    for (const topic of topics ?? []) offsetCount += topic.partitions?.length ?? 0;
  }
  if (offsetCount <= MAX_OFFSETS_AT_ONCE) return null;
  const isOfLargeTopics = offsetCount >= topicCount * MIN_SPLIT_OFFSETS;
  if (apiVersion >= FIRST_VERSION_WITH_GROUPS) return isOfLargeTopics ? GROUPS_OF_LARGE_TOPICS : GROUPS;
  return isOfLargeTopics ? ONE_GROUP_OF_LARGE_TOPICS : ONE_GROUP;
}

function wantedGroups(apiVersion: number, request: OffsetFetchRequest): readonly FetchedGroup[] {
  if (apiVersion >= FIRST_VERSION_WITH_GROUPS) return request.groups;
  const topics = request.topics?.map((topic) => ({ ...topic, topicId: ZERO_UUID })) ?? null;
  return [{ groupId: request.groupId, memberId: null, memberEpoch: -1, topics }];
}

/** Builds the response for the API version. Before version 8 it holds a single group. */
function response(apiVersion: number, answers: readonly FetchedGroupAnswer[]): Response {
  if (apiVersion >= FIRST_VERSION_WITH_GROUPS) return { groups: answers, topics: [] };
  const [answer] = answers;
  const topics = (answer?.topics ?? []).map(({ name, partitions }) => ({ name: name ?? '', partitions }));
  return { topics, errorCode: answer?.errorCode ?? ErrorCode.NONE, groups: [] };
}

/** An OffsetFetch request in progress. */
class OffsetFetchCall {
  readonly #services: Services;
  readonly #groups: GroupCoordinator;
  readonly #context: RequestContext;
  readonly #requireStable: boolean;
  readonly #runner: StepRunner;

  constructor(
    parts: { readonly services: Services; readonly groups: GroupCoordinator; readonly runner: StepRunner },
    context: RequestContext,
    requireStable: boolean,
  ) {
    this.#services = parts.services;
    this.#groups = parts.groups;
    this.#runner = parts.runner;
    this.#context = context;
    this.#requireStable = requireStable;
  }

  fetch(group: FetchedGroup, done: (answer: FetchedGroupAnswer) => void): void {
    const { authorizer } = this.#services;
    if (!authorizer.authorize(this.#context, AclOperation.DESCRIBE, ResourceType.GROUP, group.groupId)) {
      done(this.#failed(group, ErrorCode.GROUP_AUTHORIZATION_FAILED));
      return;
    }
    this.#groups.confirm(group.groupId, (errorCode) => {
      if (errorCode === ErrorCode.NONE) this.#fetch(group, done);
      else done(this.#failed(group, unstableError(errorCode)));
    });
  }

  #fetch(group: FetchedGroup, done: (answer: FetchedGroupAnswer) => void): void {
    const { topics, refused } = this.#sort(group);
    this.#ask({ ...group, topics }, (errorCode, answer) => {
      if (answer === null) done(this.#failed(group, errorCode));
      else if (topics === null) done({ ...answer, topics: this.#visible(answer.topics ?? []) });
      else done({ ...answer, topics: [...(answer.topics ?? []), ...refused] });
    });
  }

  #ask(group: FetchedGroup, done: (errorCode: ErrorCode, answer: FetchedGroupAnswer | null) => void): void {
    if (this.#requireStable) {
      this.#groups.write(
        group.groupId,
        (shard) => shard.fetchStableOffsets(group),
        (errorCode, answer) => {
          if (answer === null) done(unstableError(errorCode), null);
          else this.#tell(answer, done);
        },
      );
      return;
    }
    this.#groups.read(
      group.groupId,
      (shard) => shard.fetchCommittedOffsets(group),
      (errorCode, outcome) => {
        if (outcome === null || outcome.answer === null) return done(outcome?.errorCode ?? errorCode, null);
        return this.#tell(outcome.answer, done);
      },
    );
  }

  /** Builds the group's result, across several event loop iterations if necessary. */
  #tell(
    slices: Steps<FetchedGroupAnswer>,
    done: (errorCode: ErrorCode, answer: FetchedGroupAnswer | null) => void,
  ): void {
    this.#runner.run(slices, (error, answer) => {
      if (error !== null) this.#context.fail(error);
      else done(ErrorCode.NONE, answer ?? null);
    });
  }

  /** Resolves topic names and builds error responses for unknown or unauthorized topics. */
  #sort(group: FetchedGroup): { readonly topics: Topic[] | null; readonly refused: TopicAnswer[] } {
    if (group.topics === null) return { topics: null, refused: [] };
    const byId = this.#context.apiVersion >= FIRST_VERSION_WITH_TOPIC_IDS;
    const topics: Topic[] = [];
    const refused: TopicAnswer[] = [];
    for (const given of group.topics) {
      const name = byId ? (this.#services.view.image.topics.byId(given.topicId)?.name ?? '') : given.name;
      if (byId && name === '') refused.push(refuse(given, ErrorCode.UNKNOWN_TOPIC_ID));
      else if (this.#mayDescribe(name)) topics.push({ ...given, name });
      else refused.push(refuse({ ...given, name }, ErrorCode.TOPIC_AUTHORIZATION_FAILED));
    }
    return { topics, refused };
  }

  /**
   * Filters the result of a fetch for all offsets to the topics that the client may describe. Versions that
   * use topic ids also omit topics that no longer exist.
   */
  #visible(topics: readonly TopicAnswer[]): TopicAnswer[] {
    const byId = this.#context.apiVersion >= FIRST_VERSION_WITH_TOPIC_IDS;
    const visible: TopicAnswer[] = [];
    for (const topic of topics) {
      if (!this.#mayDescribe(topic.name ?? '')) continue;
      if (!byId) visible.push(topic);
      else {
        const topicId = this.#services.view.image.topics.byName(topic.name ?? '')?.id;
        if (topicId !== undefined) visible.push({ ...topic, topicId });
      }
    }
    return visible;
  }

  #mayDescribe(topic: string): boolean {
    return this.#services.authorizer.authorize(
      this.#context,
      AclOperation.DESCRIBE,
      ResourceType.TOPIC,
      topic,
    );
  }

  #failed({ groupId, topics }: FetchedGroup, errorCode: ErrorCode): FetchedGroupAnswer {
    const perPartition = this.#context.apiVersion < FIRST_VERSION_WITH_GROUP_ERROR;
    return {
      groupId,
      errorCode,
      topics: perPartition ? (topics ?? []).map((topic) => refuse(topic, errorCode)) : [],
    };
  }
}

/**
 * Maps COORDINATOR_NOT_AVAILABLE to NOT_COORDINATOR, because clients before Kafka 3.9 do not retry on the
 * former.
 */
function unstableError(errorCode: ErrorCode): ErrorCode {
  const told = appendErrorToAnswer(errorCode);
  return told === ErrorCode.COORDINATOR_NOT_AVAILABLE ? ErrorCode.NOT_COORDINATOR : told;
}

function refuse({ name, topicId, partitionIndexes }: Topic, errorCode: ErrorCode): TopicAnswer {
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
