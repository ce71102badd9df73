import type { Uuid } from '../../../base/uuid.ts';
import type { MetadataImage } from '../../../metadata/metadata-image.ts';
import { codecOf } from '../../../protocol/codec.ts';
import { ConsumerProtocolAssignment } from '../../../protocol/messages/consumer-protocol-assignment.ts';
import { ConsumerProtocolSubscription } from '../../../protocol/messages/consumer-protocol-subscription.ts';
import { ProtocolError } from '../../../protocol/protocol-error.ts';
import { type Partitions, partitionsFrom, type TopicPartitions } from './partitions.ts';

/** Size of the version prefix of an embedded message (docs/formats.md §19). */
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
  const version = versionOf(metadata);
  if (version === null) return null;
  const read = decoded(() => codecOf(ConsumerProtocolSubscription, version).decode(metadata, VERSION_BYTES));
  if (read === null) return null;
  return { version, topics: read.topics, rackId: read.rackId, owned: read.ownedPartitions };
}

/** Why an assignment cannot be converted: it is malformed, or contains user data from a custom assignor. */
export type AssignmentProblem = 'malformed' | 'custom assignor';

/** Decodes an assignment, omitting partitions that do not exist. */
export function readAssignment(assignment: Buffer, image: MetadataImage): Partitions | AssignmentProblem {
  if (assignment.length === 0) return new Map();
  const version = versionOf(assignment);
  if (version === null) return 'malformed';
  const read = decoded(() => codecOf(ConsumerProtocolAssignment, version).decode(assignment, VERSION_BYTES));
  if (read === null) return 'malformed';
  if (read.userData !== null && read.userData.length > 0) return 'custom assignor';
  const there = withIds(read.assignedPartitions, image).map(({ topicId, partitions }) => {
    const count = image.topics.byId(topicId)?.partitionCount ?? 0;
    return { topicId, partitions: partitions.filter((each) => each >= 0 && each < count) };
  });
  return partitionsFrom(there);
}

/** Encodes an assignment, omitting deleted topics. */
export function writeAssignment(partitions: Partitions, image: MetadataImage, version: number): Buffer {
  const assignedPartitions: { topic: string; partitions: number[] }[] = [];
  for (const [topicId, numbers] of partitions) {
    const topic = image.topics.byId(topicId);
    if (topic !== undefined) assignedPartitions.push({ topic: topic.name, partitions: [...numbers] });
  }
  const bytes = codecOf(ConsumerProtocolAssignment, version).encode(
    { assignedPartitions, userData: null },
    VERSION_BYTES,
  );
  bytes.writeInt16BE(version, 0);
  return bytes;
}

/** Converts topic names to topic ids, omitting unknown topics. */
export function withIds(list: EmbeddedSubscription['owned'], image: MetadataImage): TopicPartitions[] {
  const found: { topicId: Uuid; partitions: readonly number[] }[] = [];
  for (const { topic, partitions } of list) {
    const known = image.topics.byName(topic);
    if (known !== undefined) found.push({ topicId: known.id, partitions });
  }
  return found;
}

function versionOf(bytes: Buffer): number | null {
  if (bytes.length < VERSION_BYTES) return null;
  const version = bytes.readInt16BE(0);
  return version < 0 ? null : Math.min(version, HIGHEST_VERSION);
}

function decoded<T>(decode: () => T): T | null {
  try {
    return decode();
  } catch (error) {
    if (error instanceof ProtocolError) return null;
    throw error;
  }
}
