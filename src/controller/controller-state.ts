import { assert } from '../base/assert.ts';
import type { Steps } from '../base/steps.ts';
import { PersistentSet } from '../base/timeline/persistent-set.ts';
import { Timeline, type TimelineMap, type TimelineValue } from '../base/timeline/timeline.ts';
import type { MetadataDelta } from '../metadata/metadata-delta.ts';
import type { MetadataImage, MetadataProvenance } from '../metadata/metadata-image.ts';
import { type LoaderState, MetadataLoader, type MetadataPublication } from '../metadata/metadata-loader.ts';
import type { MetadataRecord } from '../metadata/metadata-record.ts';
import { ReplicaIndex, expectedIndex } from './partitions/replica-index.ts';
import { canCollide, normalizeTopicName } from '../metadata/topics/topic-names.ts';

/** Number of topics to process before yielding to the event loop. */
const TOPICS_PER_STEP = 128;

/**
 * The controller's in-memory state: the metadata image, including uncommitted records, and its indexes. It
 * changes only by replaying records. An in-memory snapshot is taken at the last offset of each batch, and the
 * state can be rolled back to that snapshot until it is released.
 */
export class ControllerState {
  readonly index: ReplicaIndex;
  readonly #timeline = new Timeline();
  readonly #loader = new MetadataLoader();
  readonly #loaderState: TimelineValue<LoaderState>;
  /**
   * Names of the topics that contain `.` or `_`, keyed by normalized name. Two names collide if they differ
   * only in those characters.
   */
  readonly #collisions: TimelineMap<string, PersistentSet<string>>;

  constructor() {
    this.#loaderState = this.#timeline.createValue(this.#loader.state);
    this.#collisions = this.#timeline.createMap();
    this.index = new ReplicaIndex(this.#timeline);
    this.#timeline.snapshot(this.image.provenance.offset);
  }

  /** The image as of the last complete batch. */
  get image(): MetadataImage {
    return this.#loader.image;
  }

  get nextOffset(): number {
    return this.image.provenance.offset + 1;
  }

  /** Start offset of the open metadata transaction, or null. */
  get transactionStartOffset(): number | null {
    return this.#loader.transactionStartOffset;
  }

  /** Returns another topic whose name collides with `name`, or null. */
  collidingTopic(name: string): string | null {
    if (!canCollide(name)) return null;
    for (const other of this.#collisions.get(normalizeTopicName(name)) ?? [])
      if (other !== name) return other;
    return null;
  }

  /** @throws BrokerError if the record cannot be applied */
  replay(record: MetadataRecord, offset: number): void {
    this.#loader.replay(record, offset);
  }

  /**
   * Makes the records replayed since the last call visible. Called at the end of one or more batches,
   * including control batches, which contain no metadata records.
   */
  *completeBatch(provenance: MetadataProvenance): Steps<MetadataPublication> {
    const publication = yield* this.#loader.completeInSteps(provenance);
    yield* this.index.apply(publication.delta);
    yield* this.#applyCollisions(publication.delta);
    this.#loaderState.value = this.#loader.state;
    this.#timeline.snapshot(provenance.offset);
    return publication;
  }

  /**
   * Loads a snapshot received from the leader by rolling back to the last released offset and replaying the
   * difference to `image`. The image's offset must be higher than the released offset.
   */
  *loadSnapshot(image: MetadataImage): Steps<MetadataPublication> {
    const released = this.#timeline.oldestPosition;
    assert(released !== null, 'no in-memory snapshot exists for the released offset');
    this.rollbackTo(released);
    assert(image.provenance.offset >= this.nextOffset, 'snapshot must be ahead of the committed state');
    yield* this.#loader.replaySnapshot(image);
    return yield* this.completeBatch(image.provenance);
  }

  /** Discards the in-memory snapshots below `offset`, which must be the last offset of a committed batch. */
  release(offset: number): void {
    assert(this.#timeline.hasSnapshot(offset), `no batch ended at offset ${offset}`);
    this.#timeline.releaseBelow(offset);
  }

  /** Rolls back to the end of the batch whose last record is at `offset`. */
  rollbackTo(offset: number): void {
    this.#timeline.rollbackTo(offset);
    this.#loader.restore(this.#loaderState.value);
  }

  /** Asserts that the indexes are consistent with the image. Costs O(image). */
  checkInvariants(): void {
    const actual = this.index.describe();
    const expected = expectedIndex(this.image.topics);
    for (const entry of expected) assert(actual.has(entry), `replica index is missing an entry: ${entry}`);
    for (const entry of actual)
      assert(expected.has(entry), `replica index has an unexpected entry: ${entry}`);
    let expectedCount = 0;
    for (const { name } of this.image.topics.all()) {
      if (!canCollide(name)) continue;
      expectedCount++;
      assert(
        this.#collisions.get(normalizeTopicName(name))?.has(name),
        `topic ${name} is missing from the collision index`,
      );
    }
    let indexedCount = 0;
    for (const names of this.#collisions.view().values()) indexedCount += names.size;
    assert(indexedCount === expectedCount, 'collision index contains an unknown topic');
  }

  *#applyCollisions(delta: MetadataDelta): Steps<void> {
    let count = 0;
    for (const { name } of delta.topics?.deletedTopics.values() ?? []) {
      const names = this.#collisions.get(normalizeTopicName(name))?.delete(name);
      if (names === undefined) continue;
      if (names.size === 0) this.#collisions.delete(normalizeTopicName(name));
      else this.#collisions.set(normalizeTopicName(name), names);
    }
    for (const { name, before } of delta.topics?.changedTopics.values() ?? []) {
      if (++count % TOPICS_PER_STEP === 0) yield;
      // Only new topics need to be indexed, since a topic's name never changes.
      if (before !== null || !canCollide(name)) continue;
      const names = this.#collisions.get(normalizeTopicName(name)) ?? PersistentSet.empty<string>();
      this.#collisions.set(normalizeTopicName(name), names.add(name));
    }
  }
}
