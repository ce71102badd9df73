export const MAX_TOPIC_NAME_LENGTH = 249;

const VALID_NAME_PATTERN = /^[a-zA-Z0-9._-]+$/;

/** Returns an error message for the client if the name is invalid, or null. */
export function validateTopicName(name: string): string | null {
  if (name === '') return 'Topic name is invalid: the empty string is not allowed';
  if (name === '.' || name === '..') return `Topic name is invalid: '.' or '..' is not allowed`;
  if (name.length > MAX_TOPIC_NAME_LENGTH) {
    return `Topic name is invalid: the length of '${name}' is longer than the max allowed length ${MAX_TOPIC_NAME_LENGTH}`;
  }
  if (!VALID_NAME_PATTERN.test(name)) {
    return `Topic name is invalid: '${name}' contains one or more characters other than ASCII alphanumerics, '.', '_' and '-'`;
  }
  return null;
}

/**
 * Whether the name could collide with another, because Kafka's metric names do not distinguish `.` from `_`.
 */
export function canCollide(name: string): boolean {
  return name.includes('.') || name.includes('_');
}

/** Maps colliding names to the same string. */
export function normalizeTopicName(name: string): string {
  return name.replaceAll('.', '_');
}

export function isValidTopicName(name: string): boolean {
  return validateTopicName(name) === null;
}
