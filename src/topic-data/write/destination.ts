/**
 * Decides the partition and the timestamp of every record that the CLI, the HTTP API or the embedded API
 * writes, and refuses a record that would be misplaced or lost unless the user has chosen that.
 */
import type { Admin } from '../../client/admin/admin.ts';
import { registryTopics } from '../../client/admin/safety/registry-topic.ts';
import { partitionForKey } from '../../client/producer/partitioner.ts';
import type { ProducerRecord } from '../../client/producer/producer.ts';
import { TopicDataError } from '../topic-data-error.ts';

export interface Header {
  readonly key: string;
  readonly value: Buffer | null;
}

export interface OutgoingRecord {
  readonly topic: string;
  /** If omitted, the partitioner chooses. */
  readonly partition?: number | undefined;
  readonly key: Buffer | null;
  readonly value: Buffer | null;
  readonly headers: readonly Header[];
  /** If omitted, the time of the write. */
  readonly timestampMs?: number | undefined;
  /** Of the parts that we have encoded. */
  readonly schemas?: EncodingSchemas | undefined;
  /** The topic from which a file says that the record was exported. */
  readonly exportedFrom?: string | undefined;
}

/** What the bytes of a key or value do not tell about their schema. */
export interface EncodingSchema {
  readonly context: string;
  /** Whether the user has named the schema. If so, it need not be the topic's. */
  readonly isNamed: boolean;
}

/** Null marks a part without a schema whose bytes may start like a schema ID. */
export interface EncodingSchemas {
  key?: EncodingSchema | null | undefined;
  value?: EncodingSchema | null | undefined;
}

/** The user's choices. Without a choice, a record keeps its partition and timestamp if that is harmless. */
export interface WritePolicy {
  readonly partitioning?: 'keep' | 'key' | undefined;
  readonly timestamps?: 'keep' | 'now' | undefined;
  readonly allowInternal?: boolean | undefined;
  /** Whether a refusal names `--timestamps now`, which is the default, or `timestamps=now`. */
  readonly optionStyle?: 'flag' | 'field' | undefined;
}

/** Limits that cannot be read count as infinite, because the broker enforces them. */
export interface Destination {
  readonly topic: string;
  readonly partitionCount: number;
  readonly maxMessageBytes: number;
  readonly isCompacted: boolean;
  /** Whether the topic holds the state of the cluster or the schema registry. */
  readonly isInternal: boolean;
  /** How far a timestamp may be before or after the broker's time. */
  readonly maxTimestampSkewMs: Readonly<Record<'before' | 'after', number>>;
  /** The age at which a record's own timestamp gets it deleted. Null if it cannot be read. */
  readonly retentionMs: number | null;
}

export type RefusalCode =
  'PARTITIONING_REQUIRED' | 'TIMESTAMPS_REQUIRED' | 'INTERNAL_TOPIC' | 'SCHEMA_MISMATCH';

/** The message names the option that overrides it. */
export class WriteRefusal extends TopicDataError {
  override readonly name: string = 'WriteRefusal';

  constructor(code: RefusalCode, message: string) {
    super('unprocessable', code, message);
  }
}

const NO_TIMESTAMP = -1;
/** A record up to this age is as good as new, so it is written even if the retention is unknown. */
const MAX_UNCHECKED_AGE_MS = 10_000;
/** As seconds, these are from 2001 on. As milliseconds, they are in 1970. */
const EPOCH_SECONDS = { min: 1e9, max: Date.UTC(1971, 0) };
/** The header of a batch, and one byte for each field of its only record. */
const MIN_BATCH_OVERHEAD_BYTES = 61 + 7;

/** @param registryTopic defaults to the brokers' setting */
export async function describeDestination(
  admin: Admin,
  topic: string,
  partitionCount: number,
  registryTopic?: string,
): Promise<Destination> {
  const [described] = await admin.describeTopicConfigs([topic]);
  const configs = described?.configs ?? [];
  const destination = toDestination(topic, partitionCount, configs);
  const mayBeRegistry = !destination.isInternal && (destination.isCompacted || configs.length === 0);
  const isRegistry = mayBeRegistry && (await registryTopics(admin, [topic], registryTopic)).length > 0;
  return isRegistry ? { ...destination, isInternal: true } : destination;
}

/** @param topicConfigs empty if they are unknown */
export function toDestination(
  topic: string,
  partitionCount: number,
  topicConfigs: readonly { readonly name: string; readonly value: string | null }[],
): Destination {
  const configs = new Map(topicConfigs.map(({ name, value }) => [name, value]));
  const policy = configs.get('cleanup.policy') ?? '';
  const isCreateTime = configs.get('message.timestamp.type') === 'CreateTime';
  const retentionMs = Number(configs.get('retention.ms') ?? -1);
  const expires = policy.includes('delete') && retentionMs >= 0 && isCreateTime;
  const maxSkewMs = (side: string): number =>
    Number((isCreateTime ? configs.get(`message.timestamp.${side}.max.ms`) : null) ?? Infinity);
  return {
    topic,
    partitionCount,
    maxMessageBytes: Number(configs.get('max.message.bytes') ?? Infinity),
    isCompacted: policy.includes('compact'),
    isInternal: isSystemTopic(topic),
    maxTimestampSkewMs: { before: maxSkewMs('before'), after: maxSkewMs('after') },
    retentionMs: configs.size === 0 ? null : expires ? retentionMs : Infinity,
  };
}

/** Whether the name alone shows that a topic is internal. */
export function isSystemTopic(topic: string): boolean {
  return topic.startsWith('__') || topic === '_schemas';
}

/**
 * Returns the record to send. If it has no partition, the producer hashes its key as Java's does.
 * @param record with the partition and the timestamp of its source, if it has any
 * @throws WriteRefusal
 */
export function placeRecord(
  record: OutgoingRecord,
  destination: Destination,
  policy: WritePolicy,
  nowMs: number,
): OutgoingRecord {
  if (destination.isInternal && policy.allowInternal !== true) {
    const option = policy.optionStyle === 'field' ? 'allowInternal=true' : '--allow-internal';
    throw new WriteRefusal(
      'INTERNAL_TOPIC',
      `${destination.topic} is an internal topic, and writing to it can corrupt it; use ${option} to write anyway`,
    );
  }
  const partition = partitionOf(record, destination, policy);
  const timestampMs = timestampOf(record, destination, policy, nowMs);
  const isUnchanged = partition === record.partition && timestampMs === record.timestampMs;
  return isUnchanged ? record : { ...record, partition, timestampMs };
}

/** Returns why the broker would reject a placed record, and with it the rest of its batch, or null. */
export function rejectionOf(
  record: OutgoingRecord,
  destination: Destination,
  isCompressed: boolean,
  nowMs: number,
): string | null {
  const { topic, partitionCount, maxMessageBytes, isCompacted } = destination;
  if (record.partition !== undefined && record.partition >= partitionCount)
    return `Topic ${topic} has no partition ${record.partition}; partition by key instead`;
  if (isCompacted && record.key === null) return `Topic ${topic} is compacted and requires a key`;
  if (!isCompressed && minBatchBytes(record) > maxMessageBytes)
    return `Without compression, the record exceeds max.message.bytes of ${topic} (${maxMessageBytes})`;
  const { timestampMs = NO_TIMESTAMP } = record;
  const skewMs = timestampMs === NO_TIMESTAMP ? 0 : timestampMs - nowMs;
  const side = skewMs < 0 ? 'before' : 'after';
  if (Math.abs(skewMs) > destination.maxTimestampSkewMs[side])
    return `The timestamp exceeds message.timestamp.${side}.max.ms of ${topic}; write the current time instead`;
  return null;
}

/** Returns a lower bound on the uncompressed size of a batch containing only this record. */
export function minBatchBytes({ key, value, headers }: ProducerRecord): number {
  let size = MIN_BATCH_OVERHEAD_BYTES + Buffer.byteLength(key ?? '') + Buffer.byteLength(value ?? '');
  // Each header has two length prefixes of at least one byte.
  for (const header of headers ?? []) size += 2 + Buffer.byteLength(header.key) + (header.value?.length ?? 0);
  return size;
}

function partitionOf(
  { key, partition }: OutgoingRecord,
  { topic, partitionCount }: Destination,
  policy: WritePolicy,
): number | undefined {
  if (partition === undefined || policy.partitioning === 'keep') return partition;
  // A source partition's records without a key stay together and in order.
  if (policy.partitioning === 'key') return key === null ? partition % partitionCount : undefined;
  const byKey = nameOption(policy, 'partitioning', 'key');
  if (partition >= partitionCount)
    throw new WriteRefusal(
      'PARTITIONING_REQUIRED',
      `Topic ${topic} has no partition ${partition}; use ${byKey} to partition the records by key`,
    );
  const hashed = key === null ? partition : partitionForKey(key, partitionCount);
  if (hashed === partition) return partition;
  throw new WriteRefusal(
    'PARTITIONING_REQUIRED',
    `The record is from partition ${partition}, but its key hashes to partition ${hashed} of ${topic}, where ` +
      `later updates and tombstones would go; use ${byKey}, or ${nameOption(policy, 'partitioning', 'keep')} ` +
      "if the topic's producers use another partitioner than Java's",
  );
}

function timestampOf(
  { timestampMs }: OutgoingRecord,
  { topic, retentionMs }: Destination,
  policy: WritePolicy,
  nowMs: number,
): number | undefined {
  if (policy.timestamps === 'now') return undefined;
  if (timestampMs === undefined || timestampMs === NO_TIMESTAMP || policy.timestamps === 'keep')
    return timestampMs;
  const isSeconds = timestampMs >= EPOCH_SECONDS.min && timestampMs < EPOCH_SECONDS.max;
  if (!isSeconds && nowMs - timestampMs <= (retentionMs ?? MAX_UNCHECKED_AGE_MS)) return timestampMs;
  const problem = isSeconds
    ? `${timestampMs} looks like seconds since the epoch; convert it to milliseconds,`
    : `${new Date(timestampMs).toJSON() ?? timestampMs} ${describeExpiry(topic, retentionMs)}`;
  const [now, keep] = ['now', 'keep'].map((value) => nameOption(policy, 'timestamps', value));
  throw new WriteRefusal(
    'TIMESTAMPS_REQUIRED',
    `The timestamp ${problem} use ${now}, or use ${keep} to write it anyway`,
  );
}

function describeExpiry(topic: string, retentionMs: number | null): string {
  return retentionMs === null
    ? `may be older than retention.ms of ${topic}, which cannot be read; get DescribeConfigs permission,`
    : `is older than retention.ms of ${topic} (${retentionMs}), so the record would be deleted at once; ` +
        'raise retention.ms,';
}

export function nameOption({ optionStyle }: WritePolicy, name: string, value: string): string {
  return optionStyle === 'field' ? `${name}=${value}` : `--${name} ${value}`;
}
