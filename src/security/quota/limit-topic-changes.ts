import { ErrorCode } from '../../base/errors.ts';
import { ApiKey } from '../../protocol/api-keys.ts';
import type { CreatePartitionsRequest } from '../../protocol/messages/create-partitions.ts';
import type { CreateTopicsRequest } from '../../protocol/messages/create-topics.ts';
import type { DeleteTopicsRequest } from '../../protocol/messages/delete-topics.ts';
import type { MeteredRequest, Quotas, TopicChanges } from '../quotas.ts';

/** From this version on topics to be deleted are told with their ids. */
const FIRST_DELETE_WITH_IDS = 6;

/** Where answers have one entry a topic. */
const ANSWER_FIELDS: Readonly<Record<number, string>> = {
  [ApiKey.CREATE_TOPICS]: 'topics',
  [ApiKey.DELETE_TOPICS]: 'responses',
  [ApiKey.CREATE_PARTITIONS]: 'results',
};

/** The context of a request, whose `throttleMs` is set. */
type Context = MeteredRequest & { throttleMs: number };

/** A request without the topics that are over the quota of its client. */
export interface LimitedRequest<Q, R> {
  readonly request: Q;
  /** Adds those topics to the controller's answer, and says how long the client is to wait. */
  complete(response: R): R;
}

/**
 * Holds a request about topics to the quota of its client, once that is known to be allowed to. Null where
 * nothing is to be done: for other requests, for those that only ask, and without a quota.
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
  /** The field of the request that names topics, with those that may change. */
  readonly kept: object;
  /** What names the others in an answer. */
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

/** Items that fit, and those that do not, asked in their order. */
function parted<T>(items: readonly T[], fits: (item: T) => boolean): [T[], T[]] {
  const kept: T[] = [];
  const refused: T[] = [];
  for (const item of items) (fits(item) ? kept : refused).push(item);
  return [kept, refused];
}
