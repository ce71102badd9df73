import type { Uuid } from '../../../../base/uuid.ts';
import type { MetadataImage } from '../../../../metadata/metadata-image.ts';
import { codecOf } from '../../../../protocol/codec.ts';
import { ConsumerProtocolAssignment } from '../../../../protocol/messages/consumer-protocol-assignment.ts';
import { ConsumerProtocolSubscription } from '../../../../protocol/messages/consumer-protocol-subscription.ts';
import { ProtocolError } from '../../../../protocol/protocol-error.ts';
import { type Partitions, partitionsFrom, type TopicPartitions } from '../../modern/partitions.ts';

/** Size of the version prefix of an embedded message (formats.md §13). */
const VERSION_BYTES = 2;
/** Highest known version of both messages. Later versions start with the same fields. */
const HIGHEST_VERSION = 3;

/** The subscription that a classic consumer embeds in its JoinGroup request. */
export interface EmbeddedSubscription {
  readonly version: number;
  readonly topics: readonly string[];
  readonly rackId: string | null;
  /** Owned partitions by topic name. May include deleted topics. */
  readonly owned: readonly { readonly topic: string; readonly partitions: readonly number[] }[];
}

/** Returns null if the subscription is malformed. */
export function readSubscription(metadata: Buffer): EmbeddedSubscription | null {
  const version = readVersion(metadata);
  if (version === null) return null;
  const message = tryDecode(() =>
    codecOf(ConsumerProtocolSubscription, version).decode(metadata, VERSION_BYTES),
  );
  if (message === null) return null;
  return { version, topics: message.topics, rackId: message.rackId, owned: message.ownedPartitions };
}

/** Why an assignment cannot be converted: it is malformed, or contains user data from a custom assignor. */
export type AssignmentError = 'malformed' | 'custom assignor';

/** Decodes an assignment, omitting partitions that do not exist. */
export function readAssignment(assignment: Buffer, image: MetadataImage): Partitions | AssignmentError {
  if (assignment.length === 0) return new Map();
  const version = readVersion(assignment);
  if (version === null) return 'malformed';
  const message = tryDecode(() =>
    codecOf(ConsumerProtocolAssignment, version).decode(assignment, VERSION_BYTES),
  );
  if (message === null) return 'malformed';
  if (message.userData !== null && message.userData.length > 0) return 'custom assignor';
  const existing = withTopicIds(message.assignedPartitions, image).map(({ topicId, partitions }) => {
    const count = image.topics.byId(topicId)?.partitionCount ?? 0;
    return { topicId, partitions: partitions.filter((partition) => partition >= 0 && partition < count) };
  });
  return partitionsFrom(existing);
}

/** Encodes an assignment, omitting deleted topics. */
export function writeAssignment(partitions: Partitions, image: MetadataImage, version: number): Buffer {
  const assignedPartitions: { topic: string; partitions: number[] }[] = [];
  for (const [topicId, partitionIds] of partitions) {
    const topic = image.topics.byId(topicId);
    if (topic !== undefined) assignedPartitions.push({ topic: topic.name, partitions: [...partitionIds] });
  }
  const bytes = codecOf(ConsumerProtocolAssignment, version).encode(
    { assignedPartitions, userData: null },
    VERSION_BYTES,
  );
  bytes.writeInt16BE(version, 0);
  return bytes;
}

/** Converts topic names to topic ids, omitting unknown topics. */
export function withTopicIds(list: EmbeddedSubscription['owned'], image: MetadataImage): TopicPartitions[] {
  const result: { topicId: Uuid; partitions: readonly number[] }[] = [];
  for (const { topic, partitions } of list) {
    const topicImage = image.topics.byName(topic);
    if (topicImage !== undefined) result.push({ topicId: topicImage.id, partitions });
  }
  return result;
}

function readVersion(bytes: Buffer): number | null {
  if (bytes.length < VERSION_BYTES) return null;
  const version = bytes.readInt16BE(0);
  return version < 0 ? null : Math.min(version, HIGHEST_VERSION);
}

function tryDecode<T>(decode: () => T): T | null {
  try {
    return decode();
  } catch (error) {
    if (error instanceof ProtocolError) return null;
    throw error;
  }
}
