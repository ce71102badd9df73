import { type Uuid, ZERO_UUID } from '../../base/uuid.ts';

/** An entry in a DeleteTopics request. A valid entry has either a name or a non-zero id. */
export interface TopicDeletion {
  readonly name: string | null;
  readonly topicId: Uuid;
}

/** Returns a key for detecting duplicate entries. Keys for names and ids never collide. */
export function deletionKey({ name, topicId }: TopicDeletion): string {
  return name === null ? topicId : `${topicId} ${name}`;
}

/**
 * Returns the INVALID_REQUEST message for an entry that occurs `count` times in a request, or null if the
 * entry is valid.
 */
export function validateTopicDeletion({ name, topicId }: TopicDeletion, count: number): string | null {
  if (name === null && topicId === ZERO_UUID) return 'Neither topic name nor id were specified.';
  if (name !== null && topicId !== ZERO_UUID) return 'You may not specify both topic name and topic id.';
  return count > 1 ? `Duplicate topic ${name === null ? 'id' : 'name'}.` : null;
}
