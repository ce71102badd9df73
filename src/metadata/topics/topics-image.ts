import { PersistentMap } from '../../base/timeline/persistent-map.ts';
import type { Uuid } from '../../base/uuid.ts';
import { type MetadataRecord, metadataRecord } from '../metadata-record.ts';
import type { MetadataVersion } from '../features/metadata-version.ts';
import { type PartitionRegistration, partitionToRecord } from './partition-registration.ts';

/** Immutable view of a topic and its partitions. */
export class TopicImage {
  readonly name: string;
  readonly id: Uuid;
  /** Keyed by partition id, consecutive from 0. Iteration order is unspecified; see `inOrder`. */
  readonly partitions: PersistentMap<number, PartitionRegistration>;

  constructor(name: string, id: Uuid, partitions: PersistentMap<number, PartitionRegistration>) {
    this.name = name;
    this.id = id;
    this.partitions = partitions;
  }

  get partitionCount(): number {
    return this.partitions.size;
  }

  partition(partitionId: number): PartitionRegistration | undefined {
    return this.partitions.get(partitionId);
  }

  /** Yields the partitions in ascending id order. */
  *inOrder(): IterableIterator<[number, PartitionRegistration]> {
    for (const id of [...this.partitions.keys()].sort((a, b) => a - b)) {
      yield [id, this.partitions.get(id) as PartitionRegistration];
    }
  }

  *toRecords(metadataVersion: MetadataVersion): IterableIterator<MetadataRecord> {
    yield metadataRecord('TopicRecord', { name: this.name, topicId: this.id });
    for (const [id, partition] of this.inOrder()) {
      yield partitionToRecord(this.id, id, partition, metadataVersion);
    }
  }
}

/** Immutable view of all topics. */
export class TopicsImage {
  static readonly EMPTY = new TopicsImage(PersistentMap.empty(), PersistentMap.empty());

  readonly #byId: PersistentMap<Uuid, TopicImage>;
  readonly #idsByName: PersistentMap<string, Uuid>;

  constructor(byId: PersistentMap<Uuid, TopicImage>, idsByName: PersistentMap<string, Uuid>) {
    this.#byId = byId;
    this.#idsByName = idsByName;
  }

  get size(): number {
    return this.#byId.size;
  }

  byName(name: string): TopicImage | undefined {
    const id = this.#idsByName.get(name);
    return id === undefined ? undefined : this.#byId.get(id);
  }

  byId(id: Uuid): TopicImage | undefined {
    return this.#byId.get(id);
  }

  partition(topicId: Uuid, partitionId: number): PartitionRegistration | undefined {
    return this.#byId.get(topicId)?.partition(partitionId);
  }

  /** Yields all topics in an order that is independent of their creation order. */
  all(): IterableIterator<TopicImage> {
    return this.#byId.values();
  }

  /** The underlying maps, for use by `TopicsDelta` only. */
  get maps(): {
    readonly byId: PersistentMap<Uuid, TopicImage>;
    readonly idsByName: PersistentMap<string, Uuid>;
  } {
    return { byId: this.#byId, idsByName: this.#idsByName };
  }

  *toRecords(metadataVersion: MetadataVersion): IterableIterator<MetadataRecord> {
    for (const topic of this.all()) yield* topic.toRecords(metadataVersion);
  }
}
