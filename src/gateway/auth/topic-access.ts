import { ErrorCode } from '../../base/errors.ts';
import { METADATA } from '../../client/apis.ts';
import { AclOperation } from '../../security/authorizer.ts';
import { kafkaError } from '../http/api-error.ts';
import type { Caller } from './caller.ts';

/**
 * Rejects a request early if the cluster would deny it. The cluster still authorizes the operation itself.
 * @throws ApiError 403, or ClientError
 */
export async function requireTopicOperation(
  caller: Caller,
  topic: string,
  operation: 'READ' | 'WRITE',
): Promise<void> {
  const { topics } = await caller.admin.request(METADATA, () => ({
    topics: [{ name: topic }],
    allowAutoTopicCreation: false,
    includeTopicAuthorizedOperations: true,
  }));
  // The operations are negative if the broker does not report them.
  const isDenied = topics.some(
    ({ errorCode, topicAuthorizedOperations: operations }) =>
      errorCode === ErrorCode.TOPIC_AUTHORIZATION_FAILED ||
      (errorCode === ErrorCode.NONE &&
        operations >= 0 &&
        (operations & (1 << AclOperation[operation])) === 0),
  );
  if (isDenied)
    throw kafkaError(
      ErrorCode.TOPIC_AUTHORIZATION_FAILED,
      `Not authorized for ${operation} on topic ${topic}`,
    );
}
