import { xxh3 } from '../../../base/xxh3.ts';
import { type Uuid, writeUuid } from '../../../base/uuid.ts';
import type { MetadataImage } from '../../../metadata/metadata-image.ts';
import type { TopicImage, TopicsImage } from '../../../metadata/topics/topics-image.ts';
import type { SubscribedTopicsState } from './subscription-counts.ts';

/** A growable buffer for hash input. */
class HashInput {
  #bytes: Buffer;
  #length = 0;

  /** @param sizeBytes initial capacity */
  constructor(sizeBytes: number) {
    this.#bytes = Buffer.allocUnsafe(sizeBytes);
  }

  get bytes(): Buffer {
    return this.#bytes.subarray(0, this.#length);
  }

  int32(value: number): void {
    const position = this.#reserve(4);
    this.#bytes.writeInt32LE(value, position);
  }

  /** Writes UTF-16LE, followed by the length in UTF-16 code units. */
  text(text: string): void {
    const position = this.#reserve(text.length * 2);
    this.#bytes.write(text, position, 'utf16le');
    this.int32(text.length);
  }

  /** Writes each half as a little-endian int64. */
  uuid(id: Uuid): void {
    const position = this.#reserve(16);
    writeUuid(this.#bytes, position, id);
    this.#bytes.subarray(position, position + 8).reverse();
    this.#bytes.subarray(position + 8, position + 16).reverse();
  }

  byte(value: number): void {
    const position = this.#reserve(1);
    this.#bytes[position] = value;
  }

  #reserve(count: number): number {
    const position = this.#length;
    this.#length += count;
    if (this.#length > this.#bytes.length) {
      this.#bytes = Buffer.concat([this.#bytes], this.#length * 2);
    }
    return position;
  }
}

/**
 * Cached topic hashes. A changed topic gets a new `TopicImage`, which invalidates its entry. A change to a
 * broker's rack does not.
 */
const topicHashCache = new WeakMap<TopicImage, bigint>();

/**
 * Hashes a topic's metadata like Kafka's `Utils.computeTopicHash`. The XXH3 input is a zero byte, the topic
 * id, the name and the int32 partition count, followed by each partition's int32 index and the sorted racks
 * of its replicas (int32 length, then name).
 */
export function topicHash(image: MetadataImage, topic: TopicImage): bigint {
  const cached = topicHashCache.get(topic);
  if (cached !== undefined) return cached;
  // The size is only an estimate; the buffer grows if the replicas have racks.
  const input = new HashInput(64 + topic.name.length * 2 + topic.partitionCount * 4);
  input.byte(0);
  input.uuid(topic.id);
  input.text(topic.name);
  input.int32(topic.partitionCount);
  const { brokers } = image.cluster;
  for (let i = 0; i < topic.partitionCount; i++) {
    input.int32(i);
    const racks: string[] = [];
    for (const replica of topic.partition(i)?.replicas ?? []) {
      const rack = brokers.get(replica)?.rack ?? null;
      if (rack !== null) racks.push(rack);
    }
    for (const rack of racks.sort()) {
      input.int32(rack.length);
      input.text(rack);
    }
  }
  const hash = xxh3(input.bytes);
  topicHashCache.set(topic, hash);
  return hash;
}

/**
 * Returns the combined hash of the named topics as a signed int64. Unknown topics are ignored, and the hash
 * of no topics is 0.
 */
export function subscriptionHash(image: MetadataImage, names: Iterable<string>): bigint {
  const topicHashes: bigint[] = [];
  for (const name of [...names].sort()) {
    const topic = image.topics.byName(name);
    if (topic !== undefined) topicHashes.push(topicHash(image, topic));
  }
  if (topicHashes.length === 0) return 0n;
  const bytes = Buffer.alloc(topicHashes.length * 8);
  topicHashes.forEach((hash, i) => bytes.writeBigUInt64LE(hash, i * 8));
  return BigInt.asIntN(64, xxh3(bytes));
}

/** Cached group hashes, keyed by `topicSetToken`. */
const groupHashCache = new WeakMap<object, { readonly topics: TopicsImage; readonly hash: bigint }>();

/**
 * Returns the `subscriptionHash` of a group's topics, cached until the subscribed topics or the cluster's
 * topics change.
 */
export function groupHash(
  image: MetadataImage,
  { subscribedTopics, topicSetToken }: SubscribedTopicsState,
): bigint {
  const { topics } = image;
  const cached = groupHashCache.get(topicSetToken);
  if (cached?.topics === topics) return cached.hash;
  const hash = subscriptionHash(image, subscribedTopics.keys());
  groupHashCache.set(topicSetToken, { topics, hash });
  return hash;
}
