/** Reads the dead-letter headers of share groups, Kafka Connect, Kafka Streams and Spring Kafka. */
import {
  DEAD_LETTER_CONVENTIONS,
  DEAD_LETTER_PREFIXES,
  type DeadLetterPrefix,
} from '../../dead-letter-conventions.ts';
import type { Header } from '../destination.ts';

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
  /** Only Odradek's share groups write these two, and only if the dead letter has no copy of the record. */
  readonly topicId: string | null;
  readonly leaderEpoch: number | null;
  /** Null if the header is missing or malformed. */
  readonly partition: number | null;
  readonly offset: number | null;
}

/** Spring's default suffixes of retry topics: `-retry`, or with an index, a delay or both. */
const RETRY_SUFFIX = /-retry(?:-\d+){0,2}$/;

/**
 * Returns the latest failure in each topic, in the order of those failures. Connect and Spring append their
 * headers every time, and applications forward them, so an earlier topic may have held a different record.
 */
export function findOrigins(headers: readonly Header[]): DeadLetterOrigin[] {
  const byName = Map.groupBy(headers, ({ key }) => key);
  const occurrences = new Map<DeadLetterPrefix, number>();
  const origins = new Map<string, DeadLetterOrigin>();
  for (const { key, value } of headers) {
    const prefix = DEAD_LETTER_PREFIXES.find((candidate) => key === `${candidate}topic`);
    if (prefix === undefined) continue;
    const index = occurrences.get(prefix) ?? 0;
    occurrences.set(prefix, index + 1);
    if (value === null) continue;
    const convention = DEAD_LETTER_CONVENTIONS[prefix];
    const readNumber = (name: string, sizeBytes: 4 | 8): number | null => {
      const all = byName.get(prefix + name) ?? [];
      const bytes = all[index]?.value;
      if (!bytes || all.length !== byName.get(key)?.length) return null;
      const number = convention === 'spring' ? readBigEndian(bytes, sizeBytes) : readDecimal(bytes);
      return Number.isSafeInteger(number) && number >= 0 ? number : null;
    };
    const topic = value.toString();
    const retried = topic.replace(RETRY_SUFFIX, '');
    if (convention === 'spring' && retried !== topic && origins.has(retried)) continue;
    origins.delete(topic);
    origins.set(topic, {
      convention,
      topic,
      topicId: byName.get(`${prefix}topic.id`)?.[index]?.value?.toString() ?? null,
      leaderEpoch: readNumber('leader.epoch', 4),
      partition: readNumber('partition', 4),
      offset: readNumber('offset', 8),
    });
  }
  return [...origins.values()];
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
