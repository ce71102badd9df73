/** The topics that a replay writes to, and what their settings mean for a record. */
import { ErrorCode } from '../../../base/errors.ts';
import type { Admin } from '../../../client/admin/admin.ts';
import { isAllowedOnTopic } from '../../../client/admin/safety/authorization.ts';
import { registryTopics } from '../../../client/admin/safety/registry-topic.ts';
import { ClientError } from '../../../client/client-error.ts';
import type { Cluster } from '../../../client/cluster.ts';
import { describeTopic } from '../../scan/topic-reader.ts';
import { TopicDataError } from '../../topic-data-error.ts';
import { minBatchBytes } from '../file/record-template.ts';
import type { OutgoingRecord } from './source.ts';
import { MAX_DESTINATIONS } from './limits.ts';

/** Without DescribeConfigs on the topic, its limits count as infinite and the broker enforces them. */
export interface Destination {
  readonly topic: string;
  readonly partitionCount: number;
  readonly maxMessageBytes: number;
  readonly isCompacted: boolean;
  /** Whether the topic holds the state of the cluster or the schema registry. */
  readonly isInternal: boolean;
  /** How far a timestamp may be before or after the broker's time. */
  readonly maxTimestampSkewMs: Readonly<Record<'before' | 'after', number>>;
  /** Retention deletes records that were produced with an earlier timestamp. */
  readonly retainedSinceMs: number;
}

const TOPIC_ERRORS: ReadonlySet<ErrorCode> = new Set([
  ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
  ErrorCode.INVALID_TOPIC_EXCEPTION,
  ErrorCode.TOPIC_AUTHORIZATION_FAILED,
]);

/** Whether a topic is missing or access to it is denied, as opposed to being unavailable. */
export function isTopicError(error: unknown): error is ClientError {
  return error instanceof ClientError && TOPIC_ERRORS.has(error.errorCode);
}

export class Destinations {
  readonly #cluster: Cluster;
  readonly #admin: Admin;
  readonly #isCompressed: boolean;
  readonly #registryTopic: string | undefined;
  readonly #byTopic = new Map<string, Destination | ClientError>();

  constructor(cluster: Cluster, admin: Admin, isCompressed: boolean, registryTopic: string | undefined) {
    this.#cluster = cluster;
    this.#admin = admin;
    this.#isCompressed = isCompressed;
    this.#registryTopic = registryTopic;
  }

  /** Returns an error if the topic is missing or may not be written to. */
  async find(topic: string): Promise<Destination | ClientError> {
    let destination = this.#byTopic.get(topic);
    if (destination !== undefined) return destination;
    if (this.#byTopic.size >= MAX_DESTINATIONS) {
      const message = `A replay can write to at most ${MAX_DESTINATIONS} topics; narrow it with a filter`;
      throw new TopicDataError('too-large', 'TOO_MANY_DESTINATIONS', message);
    }
    destination = await this.#describe(topic).catch((error: unknown) => {
      if (isTopicError(error)) return error;
      throw error;
    });
    this.#byTopic.set(topic, destination);
    return destination;
  }

  /** @throws ClientError */
  async require(topic: string): Promise<Destination> {
    const destination = await this.find(topic);
    if (destination instanceof ClientError) throw destination;
    return destination;
  }

  /** Returns why the broker would reject the record, and with it the rest of its batch, or null. */
  async rejectionOf(record: OutgoingRecord): Promise<string | null> {
    const destination = await this.find(record.topic);
    if (destination instanceof ClientError) return destination.message;
    const { topic, partitionCount, maxMessageBytes, isCompacted } = destination;
    if (record.partition !== undefined && record.partition >= partitionCount)
      return `Topic ${topic} has no partition ${record.partition}; partition by key instead`;
    if (isCompacted && record.key === null) return `Topic ${topic} is compacted and requires a key`;
    if (!this.#isCompressed && minBatchBytes(record) > maxMessageBytes)
      return `Without compression, the record exceeds max.message.bytes of ${topic} (${maxMessageBytes})`;
    const { timestampMs = -1 } = record;
    const skewMs = timestampMs === -1 ? 0 : timestampMs - this.#cluster.ports.clock.wallMs();
    const side = skewMs < 0 ? 'before' : 'after';
    if (Math.abs(skewMs) > destination.maxTimestampSkewMs[side])
      return `The timestamp exceeds message.timestamp.${side}.max.ms of ${topic}; write the current time instead`;
    return null;
  }

  async #describe(topic: string): Promise<Destination> {
    const { partitions } = await describeTopic(this.#cluster, topic, this.#cluster.requestTimeoutMs);
    if ((await isAllowedOnTopic(this.#admin, 'WRITE', topic)) === false)
      throw new ClientError('BROKER_ANSWER', `Not authorized to write to topic ${topic}`, {
        errorCode: ErrorCode.TOPIC_AUTHORIZATION_FAILED,
      });
    const [described] = await this.#admin.describeTopicConfigs([topic]);
    const configs = new Map(described?.configs.map(({ name, value }) => [name, value]));
    const policy = configs.get('cleanup.policy') ?? '';
    const retentionMs = Number(configs.get('retention.ms') ?? -1);
    const isCreateTime = configs.get('message.timestamp.type') === 'CreateTime';
    const expires = policy.includes('delete') && retentionMs >= 0 && isCreateTime;
    const maxSkewMs = (side: string): number =>
      Number((isCreateTime ? configs.get(`message.timestamp.${side}.max.ms`) : null) ?? Infinity);
    const isRegistry =
      policy !== 'delete' && (await registryTopics(this.#admin, [topic], this.#registryTopic)).length > 0;
    return {
      topic,
      partitionCount: partitions.length,
      maxMessageBytes: Number(configs.get('max.message.bytes') ?? Number.POSITIVE_INFINITY),
      isCompacted: policy.includes('compact'),
      isInternal: isRegistry || isSystemTopic(topic),
      maxTimestampSkewMs: { before: maxSkewMs('before'), after: maxSkewMs('after') },
      retainedSinceMs: expires ? this.#cluster.ports.clock.wallMs() - retentionMs : Number.NEGATIVE_INFINITY,
    };
  }
}

/** Whether the name alone shows that a topic is internal. */
export function isSystemTopic(topic: string): boolean {
  return topic.startsWith('__') || topic === '_schemas';
}

export function warningsFor(record: OutgoingRecord, destination: Destination): string[] {
  const { topic, isCompacted, isInternal, retainedSinceMs } = destination;
  const warnings: string[] = [];
  if (isInternal) warnings.push(`${topic} is an internal topic, and writing to it can corrupt it`);
  if (record.value === null)
    warnings.push(isCompacted ? `A null value deletes its key from ${topic}` : 'The value is null');
  else if (isCompacted) warnings.push(`${topic} is compacted, so a record replaces its key's current value`);
  if (record.timestampMs !== undefined && record.timestampMs >= 0 && record.timestampMs < retainedSinceMs)
    warnings.push(`The timestamp is older than retention.ms of ${topic}, which may soon delete the record`);
  return warnings;
}
