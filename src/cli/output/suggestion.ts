import { ErrorCode } from '../../base/errors.ts';
import { ClientError } from '../../client/client-error.ts';
import { nearestName } from '../../base/nearest-name.ts';
import type { Session } from '../session.ts';

/** Appends a "did you mean" suggestion to the error if one of the known names is close to `name`. */
export function withSuggestion(error: ClientError, name: string, known: Iterable<string>): ClientError {
  const nearest = nearestName(name, known);
  if (nearest === null || nearest === name) return error;
  const { reason, errorCode } = error;
  return new ClientError(reason, `${error.message} (did you mean ${nearest}?)`, { errorCode });
}

/**
 * Appends a "did you mean" suggestion to an unknown-topic error if an existing topic has a similar name.
 * Other errors are returned unchanged.
 * @throws ClientError if the topics cannot be listed
 */
export async function withTopicSuggestion(
  session: Session,
  error: ClientError,
  topic: string,
): Promise<ClientError> {
  if (error.errorCode !== ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) return error;
  const topics = await session.admin.describeTopics(null);
  return withSuggestion(
    error,
    topic,
    topics.filter(({ errorCode }) => errorCode === ErrorCode.NONE).map(({ name }) => name),
  );
}
