/** Reads the dead-letter headers of share groups, Kafka Connect, Kafka Streams and Spring Kafka. */
import {
  DEAD_LETTER_CONVENTIONS,
  DEAD_LETTER_PREFIXES,
  type DeadLetterPrefix,
} from '../../dead-letter-conventions.ts';
import type { Header } from '../replay/source.ts';

/** With its `retry_topic-` headers, Spring would treat a record as having exhausted its attempts. */
const STRIPPED_PREFIXES: readonly string[] = [
  ...DEAD_LETTER_PREFIXES,
  'kafka_dlt-',
  'kafka_exception-',
  'kafka_key-exception-',
  'kafka_deliveryAttempt',
  'retry_topic-',
  'springDeserializerException',
];

export interface DeadLetterOrigin {
  readonly convention: (typeof DEAD_LETTER_CONVENTIONS)[DeadLetterPrefix];
  readonly topic: string;
  /** Null if the header is missing or malformed. */
  readonly partition: number | null;
  readonly offset: number | null;
  /** Whether the record failed again in another topic. */
  readonly hasOtherTopics: boolean;
}

/**
 * Connect and Spring append their headers on every failure, so the first occurrence is the original source
 * and later ones are retry topics. Returns null if no header names a topic.
 */
export function findOrigin(headers: readonly Header[]): DeadLetterOrigin | null {
  const [first, ...later] = headers.flatMap(({ key, value }) => {
    const prefix = DEAD_LETTER_PREFIXES.find((candidate) => key === `${candidate}topic`);
    return prefix === undefined || value === null ? [] : [{ prefix, topic: value.toString() }];
  });
  if (first === undefined) return null;
  const convention = DEAD_LETTER_CONVENTIONS[first.prefix];
  const readNumber = (name: string, sizeBytes: 4 | 8): number | null => {
    const bytes = headers.find(({ key }) => key === first.prefix + name)?.value;
    if (!bytes) return null;
    const number = convention === 'spring' ? readBigEndian(bytes, sizeBytes) : readDecimal(bytes);
    return Number.isSafeInteger(number) && number >= 0 ? number : null;
  };
  return {
    convention,
    topic: first.topic,
    partition: readNumber('partition', 4),
    offset: readNumber('offset', 8),
    hasOtherTopics: later.some(({ topic }) => topic !== first.topic),
  };
}

export function stripDeadLetterHeaders(headers: readonly Header[]): Header[] {
  return headers.filter(({ key }) => !STRIPPED_PREFIXES.some((prefix) => key.startsWith(prefix)));
}

function readBigEndian(bytes: Buffer, sizeBytes: 4 | 8): number {
  if (bytes.length !== sizeBytes) return -1;
  return sizeBytes === 4 ? bytes.readInt32BE() : Number(bytes.readBigInt64BE());
}

function readDecimal(bytes: Buffer): number {
  const text = bytes.toString('latin1');
  return /^\d+$/.test(text) ? Number(text) : -1;
}
