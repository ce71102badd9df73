/** Followed by `topic`, `partition` or `offset`, each prefix is a header with a dead letter's source. */
export const DEAD_LETTER_CONVENTIONS = {
  '__dlq.errors.': 'share-group',
  '__connect.errors.': 'connect',
  '__streams.errors.': 'streams',
  'kafka_dlt-original-': 'spring',
  // Spring's retry topics.
  'kafka_original-': 'spring',
} as const;
export type DeadLetterPrefix = keyof typeof DEAD_LETTER_CONVENTIONS;

export const DEAD_LETTER_PREFIXES = Object.keys(DEAD_LETTER_CONVENTIONS) as readonly DeadLetterPrefix[];
