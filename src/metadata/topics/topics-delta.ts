import { assert } from '../../base/assert.ts';
import { BrokerError } from '../../base/broker-error.ts';
import type { Steps } from '../../base/steps.ts';
import { type MutableMap, PersistentMap } from '../../base/timeline/persistent-map.ts';
import type { Uuid } from '../../base/uuid.ts';
import type { PartitionChangeRecord } from '../../protocol/records/partition-change-record.ts';
import type { PartitionRecord } from '../../protocol/records/partition-record.ts';
import type { TopicRecord } from '../../protocol/records/topic-record.ts';
import { type PartitionRegistration, mergePartition, partitionFromRecord } from './partition-registration.ts';
import { TopicImage, TopicsImage } from './topics-image.ts';

/** Accumulates changes to one topic. */
class TopicDelta {
  /** The previous state, or null for a new topic. */
  readonly before: TopicImage | null;
  readonly name: string;
  readonly id: Uuid;
  /** The changed and added partitions. Null for a new topic, where every partition is new. */
  readonly #changed: Map<number, PartitionRegistration> | null;
  readonly #partitions: MutableMap<number, PartitionRegistration>;

  /** @param partitions initial partitions, which default to those of `before` */
  constructor(
    before: TopicImage | null,
    name: string,
    id: Uuid,
    partitions = before?.partitions ?? NO_PARTITIONS,
  ) {
    this.before = before;
    this.name = name;
    this.id = id;
    this.#changed = before === null ? null : new Map();
    this.#partitions = partitions.toMutable();
  }

  /** New state of each changed or added partition. Do not retain it across further changes. */
  get changedPartitions(): ChangedPartitions {
    return this.#changed ?? this.#partitions;
  }

  /** Returns the partition including the changes replayed so far. */
  partition(partitionId: number): PartitionRegistration | undefined {
    return this.#partitions.get(partitionId);
  }

  set(partitionId: number, partition: PartitionRegistration): void {
    this.#partitions.set(partitionId, partition);
    this.#changed?.set(partitionId, partition);
  }

  /** Applies a ClearElrRecord to every partition. */
  clearElr(epochBump: number): void {
    for (const [id, partition] of this.#partitions.freeze()) {
      if (partition.elr.length === 0 && partition.lastKnownElr.length === 0) continue;
      const partitionEpoch = partition.partitionEpoch + epochBump;
      this.set(id, { ...partition, elr: [], lastKnownElr: [], partitionEpoch });
    }
  }

  apply(): TopicImage {
    return new TopicImage(this.name, this.id, this.#partitions.freeze());
  }
}

/** Partitions by id. */
export interface ChangedPartitions extends Iterable<[number, PartitionRegistration]> {
  readonly size: number;
}

const NO_PARTITIONS: PersistentMap<number, PartitionRegistration> = PersistentMap.empty();

/** Number of topics to process before yielding to the event loop. */
const TOPICS_PER_STEP = 256;

/** Accumulates changes to all topics. Lookups reflect the changes replayed so far. */
export class TopicsDelta {
  /** New and changed topics by id. Excludes topics that were created and deleted within this delta. */
  readonly changedTopics = new Map<Uuid, TopicDelta>();
  /** Previous state of each deleted topic, by id. */
  readonly deletedTopics = new Map<Uuid, TopicImage>();
  readonly #image: TopicsImage;
  readonly #idsByName: MutableMap<string, Uuid>;
  /** The resulting image, if it was supplied by `fromEmpty`. Such a delta is read-only. */
  #result: TopicsImage | null = null;

  constructor(image: TopicsImage) {
    this.#image = image;
    this.#idsByName = image.maps.idsByName.toMutable();
  }

  /** Returns a read-only delta that creates all of `topics`. */
  static *fromEmpty(topics: TopicsImage): Steps<TopicsDelta> {
    const delta = new TopicsDelta(TopicsImage.EMPTY);
    for (const topic of topics.all()) {
      delta.changedTopics.set(topic.id, new TopicDelta(null, topic.name, topic.id, topic.partitions));
      if (delta.changedTopics.size % TOPICS_PER_STEP === 0) yield;
    }
    delta.#result = topics;
    return delta;
  }

  idOf(name: string): Uuid | undefined {
    return this.#idsByName.get(name);
  }

  nameOf(id: Uuid): string | undefined {
    if (this.deletedTopics.has(id)) return undefined;
    return this.changedTopics.get(id)?.name ?? this.#image.byId(id)?.name;
  }

  partition(topicId: Uuid, partitionId: number): PartitionRegistration | undefined {
    if (this.deletedTopics.has(topicId)) return undefined;
    const changed = this.changedTopics.get(topicId);
    return changed === undefined
      ? this.#image.partition(topicId, partitionId)
      : changed.partition(partitionId);
  }

  /** @throws BrokerError if the topic's name or id is already in use */
  replayTopic(record: Readonly<TopicRecord>): void {
    assert(this.#result === null, 'cannot replay records into a read-only delta');
    if (this.#idsByName.has(record.name) || this.nameOf(record.topicId) !== undefined) {
      throw inconsistent(
        `TopicRecord creates topic ${record.name} (${record.topicId}), which already exists`,
      );
    }
    this.#idsByName.set(record.name, record.topicId);
    this.changedTopics.set(record.topicId, new TopicDelta(null, record.name, record.topicId));
  }

  /**
   * Creates or replaces a partition.
   * @throws BrokerError if the topic does not exist
   */
  replayPartition(record: Readonly<PartitionRecord>): void {
    this.#topicDelta(record.topicId, 'PartitionRecord').set(record.partitionId, partitionFromRecord(record));
  }

  /** @throws BrokerError if the partition does not exist */
  replayPartitionChange(record: Readonly<PartitionChangeRecord>): void {
    const topic = this.#topicDelta(record.topicId, 'PartitionChangeRecord');
    const partition = topic.partition(record.partitionId);
    if (partition === undefined) {
      throw inconsistent(
        `PartitionChangeRecord refers to unknown partition ${topic.name}-${record.partitionId}`,
      );
    }
    topic.set(record.partitionId, mergePartition(partition, record));
  }

  /**
   * Returns the name of the removed topic.
   * @throws BrokerError if the topic does not exist
   */
  replayRemove(topicId: Uuid): string {
    const topic = this.#topicDelta(topicId, 'RemoveTopicRecord');
    this.changedTopics.delete(topicId);
    if (topic.before !== null) this.deletedTopics.set(topicId, topic.before);
    this.#idsByName.delete(topic.name);
    return topic.name;
  }

  /**
   * Clears the ELRs of a topic, or of all topics if the name is empty.
   * @param epochBump added to the epoch of each changed partition; see `clearElrEpochBump`
   * @throws BrokerError if the topic does not exist
   */
  replayClearElr(topicName: string, epochBump: number): void {
    const names = topicName === '' ? [...this.#idsByName.freeze().keys()] : [topicName];
    for (const name of names) {
      const id = this.#idsByName.get(name);
      if (id === undefined) throw inconsistent(`ClearElrRecord refers to unknown topic ${name}`);
      this.#topicDelta(id, 'ClearElrRecord').clearElr(epochBump);
    }
  }

  *apply(): Steps<TopicsImage> {
    if (this.#result !== null) return this.#result;
    const byId = this.#image.maps.byId.toMutable();
    for (const id of this.deletedTopics.keys()) byId.delete(id);
    let count = 0;
    for (const [id, topic] of this.changedTopics) {
      byId.set(id, topic.apply());
      if (++count % TOPICS_PER_STEP === 0) yield;
    }
    return new TopicsImage(byId.freeze(), this.#idsByName.freeze());
  }

  #topicDelta(id: Uuid, type: string): TopicDelta {
    assert(this.#result === null, 'cannot replay records into a read-only delta');
    const existing = this.changedTopics.get(id);
    if (existing !== undefined) return existing;
    const before = this.deletedTopics.has(id) ? undefined : this.#image.byId(id);
    if (before === undefined) throw inconsistent(`${type} refers to unknown topic ${id}`);
    const delta = new TopicDelta(before, before.name, id);
    this.changedTopics.set(id, delta);
    return delta;
  }
}

function inconsistent(message: string): BrokerError {
  return new BrokerError('METADATA_INCONSISTENT', message);
}
