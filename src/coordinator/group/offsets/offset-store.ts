import { assert } from '../../../base/assert.ts';
import { PersistentMap } from '../../../base/timeline/persistent-map.ts';
import { PersistentSet } from '../../../base/timeline/persistent-set.ts';
import type { Timeline, TimelineMap, TimelineValue } from '../../../base/timeline/timeline.ts';
import type { OffsetKey } from '../group-records.ts';
import type { OffsetAndMetadata } from './offset-and-metadata.ts';

/** Offsets of one group by topic and partition. */
export type GroupOffsets = PersistentMap<string, TopicOffsets>;
/** Offsets of one topic by partition. */
export type TopicOffsets = PersistentMap<number, OffsetAndMetadata>;
/** Ids of the producers with a pending transactional commit, by topic and partition. */
export type OpenTransactions = PersistentMap<string, PersistentMap<number, PersistentSet<number>>>;

const OFFSET_BYTES = 176;
const MAP_BYTES = 200;
/** A pending offset is also indexed by partition. */
const PENDING_INDEX_BYTES = 400;

/**
 * Stores a shard's committed offsets and pending transactional offsets. A pending offset is kept under its
 * producer id. A COMMIT marker promotes it unless a later commit exists, and an ABORT marker discards it.
 * Commits are ordered by their record offsets rather than by their markers, because compaction keeps the
 * record with the highest offset.
 */
export class OffsetStore {
  readonly #offsets: TimelineMap<string, GroupOffsets>;
  readonly #pending: TimelineMap<number, PersistentMap<string, GroupOffsets>>;
  readonly #openTransactions: TimelineMap<string, OpenTransactions>;
  readonly #count: TimelineValue<number>;
  readonly #bytes: TimelineValue<number>;

  constructor(timeline: Timeline) {
    this.#offsets = timeline.createMap();
    this.#pending = timeline.createMap();
    this.#openTransactions = timeline.createMap();
    this.#count = timeline.createValue(0);
    this.#bytes = timeline.createValue(0);
  }

  /** Estimated size of the committed and pending offsets. */
  get memoryBytes(): number {
    return this.#bytes.value;
  }

  /** Total number of committed offsets across all groups. */
  get size(): number {
    return this.#count.value;
  }

  /** The underlying map, exposed for snapshot reads. */
  get byGroup(): TimelineMap<string, GroupOffsets> {
    return this.#offsets;
  }

  /** Returns a group's offsets, including those whose records are not yet committed in the log. */
  groupOffsets(groupId: string): GroupOffsets | undefined {
    return this.#offsets.get(groupId);
  }

  get({ groupId, topic, partition }: OffsetKey): OffsetAndMetadata | undefined {
    return this.#offsets.get(groupId)?.get(topic)?.get(partition);
  }

  committedAndPending(key: OffsetKey): OffsetAndMetadata[] {
    const { groupId, topic, partition } = key;
    const producerIds = this.#openTransactions.get(groupId)?.get(topic)?.get(partition) ?? [];
    const pending = Array.from(producerIds, (id) =>
      this.#pending.get(id)?.get(groupId)?.get(topic)?.get(partition),
    );
    return [this.get(key), ...pending].filter((offset) => offset !== undefined);
  }

  /** True if an open transaction has a pending offset for the partition. */
  hasPending({ groupId, topic, partition }: OffsetKey): boolean {
    return this.#openTransactions.get(groupId)?.get(topic)?.has(partition) ?? false;
  }

  /** Returns the group's pending transactional commits, or undefined if there are none. */
  openTransactionsFor(groupId: string): OpenTransactions | undefined {
    return this.#openTransactions.get(groupId);
  }

  /** True if an open transaction has a pending offset for the group. */
  hasPendingOffsets(groupId: string): boolean {
    return this.#openTransactions.has(groupId);
  }

  /** Yields the keys of the group's pending offsets. */
  *pendingKeysFor(groupId: string): IterableIterator<OffsetKey> {
    for (const [topic, partitions] of this.#openTransactions.get(groupId) ?? []) {
      for (const partition of partitions.keys()) yield { groupId, topic, partition };
    }
  }

  /** Yields the keys of all pending offsets. */
  *pendingKeys(): IterableIterator<OffsetKey> {
    for (const groupId of this.#openTransactions.view().keys()) yield* this.pendingKeysFor(groupId);
  }

  put(key: OffsetKey, offset: OffsetAndMetadata): void {
    const { groupId, topic, partition } = key;
    const group = this.#offsets.get(groupId) ?? PersistentMap.empty<string, TopicOffsets>();
    const partitions = group.get(topic) ?? PersistentMap.empty<number, OffsetAndMetadata>();
    const changed = partitions.set(partition, offset);
    if (changed.size > partitions.size) this.#count.value++;
    let addedBytes = offsetBytes(offset) - offsetBytes(partitions.get(partition));
    if (partitions.size === 0) addedBytes += MAP_BYTES + topic.length;
    if (group.size === 0) addedBytes += MAP_BYTES + groupId.length;
    this.#bytes.value += addedBytes;
    this.#offsets.set(groupId, group.set(topic, changed));
  }

  /** Stores an offset until its producer's transaction ends. */
  putPending(producerId: number, key: OffsetKey, offset: OffsetAndMetadata): void {
    const { groupId, topic, partition } = key;
    const groups = this.#pending.get(producerId) ?? PersistentMap.empty<string, GroupOffsets>();
    const group = groups.get(groupId) ?? PersistentMap.empty<string, TopicOffsets>();
    const partitions = (group.get(topic) ?? PersistentMap.empty<number, OffsetAndMetadata>()).set(
      partition,
      offset,
    );
    this.#bytes.value += pendingBytes(offset) - pendingBytes(group.get(topic)?.get(partition));
    this.#pending.set(producerId, groups.set(groupId, group.set(topic, partitions)));
    const open: OpenTransactions = this.#openTransactions.get(groupId) ?? PersistentMap.empty();
    const byPartition = open.get(topic) ?? PersistentMap.empty<number, PersistentSet<number>>();
    const producers = (byPartition.get(partition) ?? PersistentSet.empty<number>()).add(producerId);
    this.#openTransactions.set(groupId, open.set(topic, byPartition.set(partition, producers)));
  }

  /** Deletes the partition's committed offset and any pending transactional offsets. */
  remove(key: OffsetKey): void {
    const { groupId, topic, partition } = key;
    const group = this.#offsets.get(groupId);
    if (group !== undefined) {
      const updated = removeFrom(group, topic, partition);
      if (updated !== group) this.#count.value--;
      this.#bytes.value -= offsetBytes(this.get(key));
      if (updated.size < group.size) this.#bytes.value -= MAP_BYTES + topic.length;
      if (updated.size === 0) this.#bytes.value -= MAP_BYTES + groupId.length;
      setOrDelete(this.#offsets, groupId, updated);
    }
    const producers = this.#openTransactions.get(groupId)?.get(topic)?.get(partition);
    if (producers === undefined) return;
    for (const producerId of producers) this.#removePending(producerId, key);
    this.#removeOpenTransaction(key, null);
  }

  /** Commits or discards a producer's pending offsets. */
  endTransaction(producerId: number, committed: boolean): void {
    const groups = this.#pending.get(producerId);
    if (groups === undefined) return;
    this.#pending.delete(producerId);
    for (const [groupId, topics] of groups) {
      for (const [topic, partitions] of topics) {
        for (const [partition, offset] of partitions) {
          const key = { groupId, topic, partition };
          this.#removeOpenTransaction(key, producerId);
          this.#bytes.value -= pendingBytes(offset);
          const existing = this.get(key);
          if (committed && (existing === undefined || offset.recordOffset > existing.recordOffset))
            this.put(key, offset);
        }
      }
    }
  }

  #removePending(producerId: number, { groupId, topic, partition }: OffsetKey): void {
    const groups = this.#pending.get(producerId);
    const group = groups?.get(groupId);
    if (groups === undefined || group === undefined) return;
    this.#bytes.value -= pendingBytes(group.get(topic)?.get(partition));
    const updated = removeFrom(group, topic, partition);
    const remaining = updated.size === 0 ? groups.delete(groupId) : groups.set(groupId, updated);
    setOrDelete(this.#pending, producerId, remaining);
  }

  /** Removes a producer from a partition's open transactions, or all producers if `producerId` is null. */
  #removeOpenTransaction({ groupId, topic, partition }: OffsetKey, producerId: number | null): void {
    const open = this.#openTransactions.get(groupId);
    const byPartition = open?.get(topic);
    const producers = byPartition?.get(partition);
    if (open === undefined || byPartition === undefined || producers === undefined) return;
    const remaining = producerId === null ? PersistentSet.empty<number>() : producers.delete(producerId);
    const partitions =
      remaining.size === 0 ? byPartition.delete(partition) : byPartition.set(partition, remaining);
    const topics = partitions.size === 0 ? open.delete(topic) : open.set(topic, partitions);
    setOrDelete(this.#openTransactions, groupId, topics);
  }

  /** Runs in O(groups × topics). */
  checkInvariants(): void {
    let count = 0;
    this.#offsets.view().forEach((topics) => {
      assert(topics.size > 0, 'a group without offsets must have no entry');
      topics.forEach((partitions) => {
        count += partitions.size;
      });
    });
    assert(count === this.#count.value, 'offset count must match the stored offsets');
    assert((this.memoryBytes === 0) === (count + this.#pending.size === 0), 'only offsets must use memory');
  }
}

function offsetBytes(offset: OffsetAndMetadata | undefined): number {
  return offset === undefined ? 0 : OFFSET_BYTES + 2 * offset.metadata.length;
}

function pendingBytes(offset: OffsetAndMetadata | undefined): number {
  return offset === undefined ? 0 : PENDING_INDEX_BYTES + offsetBytes(offset);
}

function removeFrom(group: GroupOffsets, topic: string, partition: number): GroupOffsets {
  const partitions = group.get(topic);
  if (partitions === undefined) return group;
  const updated = partitions.delete(partition);
  if (updated === partitions) return group;
  return updated.size === 0 ? group.delete(topic) : group.set(topic, updated);
}

function setOrDelete<K extends string | number, V extends { readonly size: number }>(
  map: TimelineMap<K, V>,
  key: K,
  value: V,
): void {
  if (value.size === 0) map.delete(key);
  else map.set(key, value);
}
