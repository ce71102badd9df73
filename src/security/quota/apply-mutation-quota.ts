import { ErrorCode } from '../../base/errors.ts';
import { ApiKey } from '../../protocol/api-keys.ts';
import type { CreatePartitionsRequest } from '../../protocol/messages/create-partitions.ts';
import type { CreateTopicsRequest } from '../../protocol/messages/create-topics.ts';
import type { DeleteTopicsRequest } from '../../protocol/messages/delete-topics.ts';
import type { MeteredRequest, Quotas, MutationQuota } from '../quotas.ts';

/** From this version on, DeleteTopics can identify topics by ID. */
const DELETE_BY_ID_MIN_VERSION = 6;

/** The response field that holds the per-topic results, by API key. */
const RESULT_FIELDS: Readonly<Record<number, string>> = {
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
export function applyMutationQuota<Q extends object, R extends object>(
  quotas: Quotas | undefined,
  context: Context,
  request: Q,
): LimitedRequest<Q, R> | null {
  const { apiKey } = context;
  const field = RESULT_FIELDS[apiKey];
  if (field === undefined) return null;
  if ('validateOnly' in request && request.validateOnly === true) return null;
  const quota = quotas?.mutationQuota(context) ?? null;
  if (quota === null) return null;
  const { accepted, rejected } = splitTopics(quota, context, request);
  return {
    request: { ...request, ...accepted },
    complete(response) {
      context.throttleMs = Math.max(context.throttleMs, quota.throttleMs);
      const results = (response as Readonly<Record<string, unknown>>)[field] as readonly object[];
      const { THROTTLING_QUOTA_EXCEEDED: errorCode } = ErrorCode;
      const rejections = rejected.map((topic) => ({ ...topic, errorCode, errorMessage: null }));
      return { ...response, [field]: [...results, ...rejections] };
    },
  };
}

interface SplitTopics {
  /** The request's topic list field, reduced to the accepted topics. */
  readonly accepted: object;
  /** The rejected topics, identified as in the response. */
  readonly rejected: readonly { readonly name: string | null; readonly topicId?: string | undefined }[];
}

function splitTopics(quota: MutationQuota, { apiKey, apiVersion }: Context, request: object): SplitTopics {
  if (apiKey === ApiKey.CREATE_TOPICS) {
    const { topics } = request as CreateTopicsRequest;
    const [accepted, rejected] = partitionBy(topics, (topic) => quota.admitCreate(topic));
    return { accepted: { topics: accepted }, rejected: rejected.map(({ name }) => ({ name })) };
  }
  if (apiKey === ApiKey.CREATE_PARTITIONS) {
    const { topics } = request as CreatePartitionsRequest;
    const [accepted, rejected] = partitionBy(topics, (topic) => quota.admitAddPartitions(topic));
    return { accepted: { topics: accepted }, rejected: rejected.map(({ name }) => ({ name })) };
  }
  const { topics, topicNames } = request as DeleteTopicsRequest;
  if (apiVersion >= DELETE_BY_ID_MIN_VERSION) {
    const [accepted, rejected] = partitionBy(topics, (topic) => quota.admitDelete(topic));
    return { accepted: { topics: accepted }, rejected };
  }
  const [accepted, rejected] = partitionBy(topicNames, (name) =>
    quota.admitDelete({ name, topicId: undefined }),
  );
  return { accepted: { topicNames: accepted }, rejected: rejected.map((name) => ({ name })) };
}

/** Splits items into accepted and rejected ones, evaluating them in order. */
function partitionBy<T>(items: readonly T[], isAccepted: (item: T) => boolean): [T[], T[]] {
  const accepted: T[] = [];
  const rejected: T[] = [];
  for (const item of items) (isAccepted(item) ? accepted : rejected).push(item);
  return [accepted, rejected];
}
