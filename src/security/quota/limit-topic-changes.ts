import { ErrorCode } from '../../base/errors.ts';
import { ApiKey } from '../../protocol/api-keys.ts';
import type { CreatePartitionsRequest } from '../../protocol/messages/create-partitions.ts';
import type { CreateTopicsRequest } from '../../protocol/messages/create-topics.ts';
import type { DeleteTopicsRequest } from '../../protocol/messages/delete-topics.ts';
import type { MeteredRequest, Quotas, TopicChanges } from '../quotas.ts';

/** From this version on, DeleteTopics can identify topics by ID. */
const FIRST_DELETE_WITH_IDS = 6;

/** The response field that holds the per-topic results, by API key. */
const ANSWER_FIELDS: Readonly<Record<number, string>> = {
  [ApiKey.CREATE_TOPICS]: 'topics',
  [ApiKey.DELETE_TOPICS]: 'responses',
  [ApiKey.CREATE_PARTITIONS]: 'results',
};

/** A request context with a writable `throttleMs`. */
type Context = MeteredRequest & { throttleMs: number };

/** A request from which the topics that exceed the client's quota have been removed. */
export interface LimitedRequest<Q, R> {
  readonly request: Q;
  /** Adds errors for the removed topics to the controller's response and sets the throttle time. */
  complete(response: R): R;
}

/**
 * Applies the controller mutation quota (KIP-599) to an authorized CreateTopics, DeleteTopics or
 * CreatePartitions request. Returns null for other APIs, for validate-only requests, and if no quota applies.
 */
export function limitTopicChanges<Q extends object, R extends object>(
  quotas: Quotas | undefined,
  context: Context,
  request: Q,
): LimitedRequest<Q, R> | null {
  const { apiKey } = context;
  const field = ANSWER_FIELDS[apiKey];
  if (field === undefined) return null;
  if ('validateOnly' in request && request.validateOnly === true) return null;
  const changes = quotas?.topicChanges(context) ?? null;
  if (changes === null) return null;
  const { kept, refused } = limit(changes, context, request);
  return {
    request: { ...request, ...kept },
    complete(response) {
      context.throttleMs = Math.max(context.throttleMs, changes.throttleMs);
      const answers = (response as Readonly<Record<string, unknown>>)[field] as readonly object[];
      const { THROTTLING_QUOTA_EXCEEDED: errorCode } = ErrorCode;
      const refusals = refused.map((topic) => ({ ...topic, errorCode, errorMessage: null }));
      return { ...response, [field]: [...answers, ...refusals] };
    },
  };
}

interface Limited {
  /** The request's topic list field, reduced to the accepted topics. */
  readonly kept: object;
  /** The rejected topics, identified as in the response. */
  readonly refused: readonly { readonly name: string | null; readonly topicId?: string | undefined }[];
}

function limit(changes: TopicChanges, { apiKey, apiVersion }: Context, request: object): Limited {
  if (apiKey === ApiKey.CREATE_TOPICS) {
    const { topics } = request as CreateTopicsRequest;
    const [kept, refused] = parted(topics, (topic) => changes.mayCreate(topic));
    return { kept: { topics: kept }, refused: refused.map(({ name }) => ({ name })) };
  }
  if (apiKey === ApiKey.CREATE_PARTITIONS) {
    const { topics } = request as CreatePartitionsRequest;
    const [kept, refused] = parted(topics, (topic) => changes.mayExtend(topic));
    return { kept: { topics: kept }, refused: refused.map(({ name }) => ({ name })) };
  }
  const { topics, topicNames } = request as DeleteTopicsRequest;
  if (apiVersion >= FIRST_DELETE_WITH_IDS) {
    const [kept, refused] = parted(topics, (topic) => changes.mayDelete(topic));
    return { kept: { topics: kept }, refused };
  }
  const [kept, refused] = parted(topicNames, (name) => changes.mayDelete({ name, topicId: undefined }));
  return { kept: { topicNames: kept }, refused: refused.map((name) => ({ name })) };
}

/** Splits items into accepted and rejected ones, evaluating them in order. */
function parted<T>(items: readonly T[], fits: (item: T) => boolean): [T[], T[]] {
  const kept: T[] = [];
  const refused: T[] = [];
  for (const item of items) (fits(item) ? kept : refused).push(item);
  return [kept, refused];
}
