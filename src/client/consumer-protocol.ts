/**
 * The embedded consumer protocol of classic groups, as carried in JoinGroup and SyncGroup. Each payload is an
 * int16 version followed by the message.
 */
import { codecOf } from '../protocol/codec.ts';
import { ConsumerProtocolAssignment } from '../protocol/messages/consumer-protocol-assignment.ts';
import { ConsumerProtocolSubscription } from '../protocol/messages/consumer-protocol-subscription.ts';
import { ProtocolError } from '../protocol/protocol-error.ts';
import type { MessageSpec } from '../protocol/schema.ts';

export interface TopicPartition {
  readonly topic: string;
  readonly partition: number;
}

/** Compares by topic name, then by partition index. */
export function compareTopicPartitions(a: TopicPartition, b: TopicPartition): number {
  if (a.topic !== b.topic) return a.topic < b.topic ? -1 : 1;
  return a.partition - b.partition;
}

const VERSION_BYTES = 2;
/** Version 0 is written because every client can read it. */
const WRITTEN_VERSION = 0;
const HIGHEST_VERSION = 3;

export function encodeSubscription(topics: readonly string[]): Buffer {
  return withVersionPrefix(codecOf(ConsumerProtocolSubscription, WRITTEN_VERSION).encode({ topics }));
}

/**
 * Returns the subscribed topics.
 * @throws ProtocolError
 */
export function decodeSubscription(bytes: Buffer): readonly string[] {
  return decode(ConsumerProtocolSubscription, bytes).topics;
}

export function encodeAssignment(partitions: readonly TopicPartition[]): Buffer {
  const assignedPartitions = [...Map.groupBy(partitions, ({ topic }) => topic)].map(
    ([topic, topicPartitions]) => ({
      topic,
      partitions: topicPartitions.map(({ partition }) => partition),
    }),
  );
  return withVersionPrefix(
    codecOf(ConsumerProtocolAssignment, WRITTEN_VERSION).encode({ assignedPartitions }),
  );
}

/**
 * Returns the assigned partitions. An empty buffer means that the member has no assignment yet.
 * @throws ProtocolError
 */
export function decodeAssignment(bytes: Buffer): TopicPartition[] {
  if (bytes.length === 0) return [];
  return decode(ConsumerProtocolAssignment, bytes).assignedPartitions.flatMap(({ topic, partitions }) =>
    partitions.map((partition) => ({ topic, partition })),
  );
}

function withVersionPrefix(message: Buffer): Buffer {
  const bytes = Buffer.allocUnsafe(VERSION_BYTES + message.length);
  bytes.writeInt16BE(WRITTEN_VERSION, 0);
  message.copy(bytes, VERSION_BYTES);
  return bytes;
}

/** An unknown newer version is decoded as the latest known one, since new fields are only ever appended. */
function decode<S extends MessageSpec>(schema: S, bytes: Buffer) {
  const version = bytes.length < VERSION_BYTES ? -1 : bytes.readInt16BE(0);
  if (version < 0)
    throw new ProtocolError('version', `${schema.name} of ${bytes.length} bytes has no valid version`);
  return codecOf(schema, Math.min(version, HIGHEST_VERSION)).decode(bytes, VERSION_BYTES);
}
