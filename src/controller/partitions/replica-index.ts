import type { Steps } from '../../base/steps.ts';
import { type MutableMap, PersistentMap } from '../../base/timeline/persistent-map.ts';
import type { Timeline, TimelineMap } from '../../base/timeline/timeline.ts';
import type { Uuid } from '../../base/uuid.ts';
import type { MetadataDelta } from '../../metadata/metadata-delta.ts';
import { NO_LEADER, type PartitionRegistration } from '../../metadata/topics/partition-registration.ts';
import type { TopicsImage } from '../../metadata/topics/topics-image.ts';
import { type MemberSet, MemberSetBuilder, membersOf } from './member-set.ts';
import { isReassigning } from './reassignment.ts';

export interface TopicIdPartition {
  readonly topicId: Uuid;
  readonly partitionId: number;
}

/** Number of partitions to index before yielding to the event loop. */
const PARTITIONS_PER_STEP = 64;

/** Pseudo broker id for partitions whose leader is not the preferred replica. */
const IMBALANCED = -2;
/** Pseudo broker id for partitions that are being reassigned. */
const REASSIGNING = -3;

type PartitionsByTopic = PersistentMap<Uuid, MemberSet>;

const NO_PARTITIONS: PartitionsByTopic = PersistentMap.empty();

/**
 * Indexes partitions by broker, so that the cost of fencing a broker depends on its own partition count
 * instead of the cluster's. The index is rolled back with its timeline.
 */
export class ReplicaIndex {
  /**
   * Partitions by ISR member. Leaderless partitions are also listed under `NO_LEADER`, and others under the
   * pseudo broker ids.
   */
  readonly #isr: TimelineMap<number, PartitionsByTopic>;
  /** Partitions by ELR member. */
  readonly #elr: TimelineMap<number, PartitionsByTopic>;
  /** Number of partitions led by each broker. Zero counts are omitted. */
  readonly #leaderCounts: TimelineMap<number, number>;
  /** Number of replicas assigned to each broker. Zero counts are omitted. */
  readonly #replicaCounts: TimelineMap<number, number>;

  constructor(timeline: Timeline) {
    this.#isr = timeline.createMap();
    this.#elr = timeline.createMap();
    this.#replicaCounts = timeline.createMap();
    this.#leaderCounts = timeline.createMap();
  }

  withIsrMember(brokerId: number): TopicIdPartition[] {
    return [...this.iterateWithIsrMember(brokerId)];
  }

  /** Lazy version of `withIsrMember`. It iterates over a snapshot, so later changes do not affect it. */
  iterateWithIsrMember(brokerId: number): IterableIterator<TopicIdPartition> {
    return iteratePartitions(this.#isr.get(brokerId));
  }

  iterateWithElrMember(brokerId: number): IterableIterator<TopicIdPartition> {
    return iteratePartitions(this.#elr.get(brokerId));
  }

  iterateWithoutLeader(): IterableIterator<TopicIdPartition> {
    return iteratePartitions(this.#isr.get(NO_LEADER));
  }

  get hasLeaderlessPartitions(): boolean {
    return iteratePartitions(this.#isr.get(NO_LEADER)).next().done !== true;
  }

  /** Iterates over a snapshot of the partitions whose leader is not the preferred replica. */
  iterateImbalanced(): IterableIterator<TopicIdPartition> {
    return iteratePartitions(this.#isr.get(IMBALANCED));
  }

  iterateReassigning(): IterableIterator<TopicIdPartition> {
    return iteratePartitions(this.#isr.get(REASSIGNING));
  }

  get hasReassignments(): boolean {
    return this.#isr.has(REASSIGNING);
  }

  hasReassignmentIn(topicId: Uuid): boolean {
    return this.#isr.get(REASSIGNING)?.has(topicId) === true;
  }

  /** The ids of the brokers that have a replica, registered or not. */
  hosts(): Iterable<number> {
    return this.#replicaCounts.view().keys();
  }

  get totalReplicaCount(): number {
    return [...this.#replicaCounts.view().values()].reduce((sum, count) => sum + count, 0);
  }

  replicaCount(brokerId: number): number {
    return this.#replicaCounts.get(brokerId) ?? 0;
  }

  hostsAny(brokerId: number): boolean {
    return this.#replicaCounts.has(brokerId);
  }

  leadsAny(brokerId: number): boolean {
    return this.#leaderCounts.has(brokerId);
  }

  /** Updates the index from a delta. The index is inconsistent until all steps have finished. */
  *apply(delta: MetadataDelta): Steps<void> {
    if (delta.topics === null) return;
    const edit: IndexEdit = {
      isr: new MembershipEdit(this.#isr),
      elr: new MembershipEdit(this.#elr),
      leaders: new CountEdit(this.#leaderCounts),
      replicas: new CountEdit(this.#replicaCounts),
    };
    let count = 0;
    for (const topic of delta.topics.deletedTopics.values()) {
      for (const [partitionId, partition] of topic.partitions) {
        this.#updatePartition(edit, { topicId: topic.id, partitionId }, partition, null);
        if (++count % PARTITIONS_PER_STEP === 0) yield;
      }
    }
    for (const topic of delta.topics.changedTopics.values()) {
      for (const [partitionId, partition] of topic.changedPartitions) {
        const before = topic.before?.partition(partitionId) ?? null;
        this.#updatePartition(edit, { topicId: topic.id, partitionId }, before, partition);
        if (++count % PARTITIONS_PER_STEP === 0) yield;
      }
    }
    edit.isr.finish();
    edit.elr.finish();
    edit.leaders.finish();
    edit.replicas.finish();
  }

  /** Returns all index entries as strings, for comparison with `expectedIndex`. */
  describe(): ReadonlySet<string> {
    const entries = new Set<string>();
    for (const [kind, map] of [
      ['isr', this.#isr],
      ['elr', this.#elr],
    ] as const) {
      for (const [brokerId, partitions] of map.view()) {
        for (const { topicId, partitionId } of iteratePartitions(partitions)) {
          entries.add(`${kind} ${brokerId} ${topicId} ${partitionId}`);
        }
      }
    }
    for (const [brokerId, count] of this.#leaderCounts.view()) entries.add(`leads ${brokerId} ${count}`);
    for (const [brokerId, count] of this.#replicaCounts.view()) entries.add(`hosts ${brokerId} ${count}`);
    return entries;
  }

  #updatePartition(
    edit: IndexEdit,
    topicPartition: TopicIdPartition,
    before: PartitionRegistration | null,
    after: PartitionRegistration | null,
  ): void {
    edit.isr.move(topicPartition, isrKeys(before), isrKeys(after));
    edit.elr.move(topicPartition, before?.elr ?? NO_KEYS, after?.elr ?? NO_KEYS);
    if (before?.replicas !== after?.replicas) {
      for (const id of before?.replicas ?? NO_KEYS) edit.replicas.add(id, -1);
      for (const id of after?.replicas ?? NO_KEYS) edit.replicas.add(id, 1);
    }
    const oldLeader = before?.leader ?? NO_LEADER;
    const newLeader = after?.leader ?? NO_LEADER;
    if (oldLeader === newLeader) return;
    if (oldLeader !== NO_LEADER) edit.leaders.add(oldLeader, -1);
    if (newLeader !== NO_LEADER) edit.leaders.add(newLeader, 1);
  }
}

/** Returns the expected result of `ReplicaIndex.describe` for `topics`. */
export function expectedIndex(topics: TopicsImage): ReadonlySet<string> {
  const entries = new Set<string>();
  const replicaCounts = new Map<number, number>();
  const leaderCounts = new Map<number, number>();
  for (const topic of topics.all()) {
    for (const [partitionId, partition] of topic.partitions) {
      for (const key of isrKeys(partition)) entries.add(`isr ${key} ${topic.id} ${partitionId}`);
      for (const key of partition.elr) entries.add(`elr ${key} ${topic.id} ${partitionId}`);
      for (const id of partition.replicas) replicaCounts.set(id, (replicaCounts.get(id) ?? 0) + 1);
      if (partition.leader !== NO_LEADER)
        leaderCounts.set(partition.leader, (leaderCounts.get(partition.leader) ?? 0) + 1);
    }
  }
  for (const [brokerId, count] of leaderCounts) entries.add(`leads ${brokerId} ${count}`);
  for (const [brokerId, count] of replicaCounts) entries.add(`hosts ${brokerId} ${count}`);
  return entries;
}

/** Returns the keys under which a partition is listed in the ISR index. */
function isrKeys(partition: PartitionRegistration | null): readonly number[] {
  if (partition === null) return [];
  const keys = isReassigning(partition) ? [...partition.isr, REASSIGNING] : partition.isr;
  if (partition.leader === NO_LEADER) return [...keys, NO_LEADER];
  return partition.leader === partition.replicas[0] ? keys : [...keys, IMBALANCED];
}

interface IndexEdit {
  readonly isr: MembershipEdit;
  readonly elr: MembershipEdit;
  readonly leaders: CountEdit;
  readonly replicas: CountEdit;
}

/** Accumulates changes to per-broker counts and publishes them at the end. */
class CountEdit {
  readonly #counts: TimelineMap<number, number>;
  readonly #pending = new Map<number, number>();

  constructor(counts: TimelineMap<number, number>) {
    this.#counts = counts;
  }

  add(brokerId: number, change: number): void {
    this.#pending.set(brokerId, (this.#pending.get(brokerId) ?? this.#counts.get(brokerId) ?? 0) + change);
  }

  finish(): void {
    for (const [brokerId, count] of this.#pending) {
      if (count === 0) this.#counts.delete(brokerId);
      else this.#counts.set(brokerId, count);
    }
  }
}

/**
 * Accumulates changes to one index in mutable maps and publishes them at the end, since a single delta may
 * contain the entire cluster.
 */
class MembershipEdit {
  readonly #map: TimelineMap<number, PartitionsByTopic>;
  readonly #pending = new Map<number, TopicsEdit>();

  constructor(map: TimelineMap<number, PartitionsByTopic>) {
    this.#map = map;
  }

  /**
   * Removes the partition from keys that are only in `before` and adds it to keys that are only in `after`.
   */
  move(
    { topicId, partitionId }: TopicIdPartition,
    before: readonly number[],
    after: readonly number[],
  ): void {
    if (before === after) return;
    for (const key of before) {
      if (!after.includes(key)) this.#topics(key).members(topicId).delete(partitionId);
    }
    for (const key of after) {
      if (!before.includes(key)) this.#topics(key).members(topicId).add(partitionId);
    }
  }

  finish(): void {
    for (const [key, edit] of this.#pending) {
      const topics = edit.finish();
      if (topics.size === 0) this.#map.delete(key);
      else this.#map.set(key, topics);
    }
  }

  #topics(key: number): TopicsEdit {
    let topics = this.#pending.get(key);
    if (topics === undefined) {
      topics = new TopicsEdit(this.#map.get(key) ?? NO_PARTITIONS);
      this.#pending.set(key, topics);
    }
    return topics;
  }
}

/**
 * Accumulates the changes under one index key. Changes are grouped by topic, so the current topic's builder
 * is cached.
 */
class TopicsEdit {
  readonly #topics: MutableMap<Uuid, MemberSet>;
  #topicId: Uuid | null = null;
  #members: MemberSetBuilder | null = null;

  constructor(topics: PartitionsByTopic) {
    this.#topics = topics.toMutable();
  }

  members(topicId: Uuid): MemberSetBuilder {
    if (this.#members === null || this.#topicId !== topicId) {
      this.#flush();
      this.#topicId = topicId;
      this.#members = new MemberSetBuilder(this.#topics.get(topicId) ?? null);
    }
    return this.#members;
  }

  finish(): PartitionsByTopic {
    this.#flush();
    return this.#topics.freeze();
  }

  #flush(): void {
    if (this.#members === null || this.#topicId === null) return;
    const members = this.#members.build();
    if (members === null) this.#topics.delete(this.#topicId);
    else this.#topics.set(this.#topicId, members);
  }
}

const NO_KEYS: readonly number[] = [];

function* iteratePartitions(topics: PartitionsByTopic = NO_PARTITIONS): IterableIterator<TopicIdPartition> {
  for (const [topicId, partitions] of topics) {
    for (const partitionId of membersOf(partitions)) yield { topicId, partitionId };
  }
}
