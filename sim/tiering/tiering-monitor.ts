import type { Uuid } from '../../src/base/uuid.ts';
import { ConfigResourceType } from '../../src/metadata/configs/configurations-image.ts';
import { MetadataImage } from '../../src/metadata/metadata-image.ts';
import { SegmentState } from '../../src/tiering/metadata/remote-segment.ts';
import { Violation } from '../checkers/checker.ts';
import { describeBatch } from '../checkers/replication/replica-comparator.ts';
import { UPLOAD_ORDER } from '../checkers/tiering/segment-ledger.ts';
import { TieredPartitionChecker } from '../checkers/tiering/tiered-partition.ts';
import type { ClusterNode } from '../cluster/cluster-node.ts';
import type { World } from '../core/world.ts';
import { type HistoryBatch, lastBelow, lineageOf, PartitionHistory } from './partition-history.ts';
import {
  parseObjectKey,
  parseSegmentRecord,
  REMOTE_METADATA_TOPIC,
  type SegmentId,
} from './remote-formats.ts';
import { type ReplicaState, ReplicaTracker } from './replica-tracker.ts';
import type { TieredTopicPlan } from './tiering-scenario.ts';

const LOG_MATCHING = 'replicas have the same records below their high watermarks';
const STATE_NAMES = ['upload started', 'upload finished', 'deletion started', 'deletion finished'];

/** Observes the replicas, `__remote_log_metadata` and the store after every event, and checks each change. */
export class TieringMonitor {
  /** Includes the partitions of deleted topics. */
  readonly partitions: TieredPartitionChecker[] = [];
  /** The latest metadata of any node. */
  image = MetadataImage.EMPTY;
  readonly #world: World;
  readonly #nodes: readonly ClusterNode[];
  readonly #brokers: readonly ClusterNode[];
  readonly #topics: readonly TieredTopicPlan[];
  readonly #topicIds = new Set<Uuid>();
  readonly #metadataReplicas: ReplicaTracker[] = [];
  /** The last metadata offset at which each topic had tiering disabled with deletion. */
  readonly #disabledOffsets = new Map<Uuid, number>();

  constructor(world: World, nodes: readonly ClusterNode[], topics: readonly TieredTopicPlan[]) {
    this.#world = world;
    this.#nodes = nodes;
    this.#brokers = nodes.filter(({ plan }) => plan.isBroker);
    this.#topics = topics;
  }

  get livePartitions(): TieredPartitionChecker[] {
    return this.partitions.filter(({ ledger }) => !ledger.isTopicDeleted);
  }

  leaderOf({ history, replicas }: TieredPartitionChecker): ReplicaTracker | null {
    const leader = this.image.topics.byId(history.topicId)?.partition(history.partition)?.leader;
    return replicas.find(({ node }) => node.id === leader) ?? null;
  }

  isEnabled(topic: string, config: string): boolean {
    return this.image.configs.of(ConfigResourceType.TOPIC, topic).get(config) === 'true';
  }

  /** @throws Violation */
  refresh(): void {
    for (const { image } of this.#nodes)
      if (image !== null && image.provenance.offset > this.image.provenance.offset) this.#onImage(image);
    for (const replica of this.#metadataReplicas) {
      const before = replica.state;
      replica.refresh();
      if (replica.state !== before) for (const batch of commit(replica, true)) this.#replay(batch);
    }
    for (const partition of this.partitions) {
      if (this.#mayBeDisabled(partition.history.topicId)) partition.forfeitRemoteRecords();
      for (const replica of partition.replicas) {
        const before = replica.state;
        replica.refresh();
        if (replica.state !== before) this.#onReplicaChanged(partition, replica, before);
      }
      partition.readCheckpoints();
    }
  }

  /**
   * Called when a write or, with null, a deletion takes effect in the store.
   * @throws Violation
   */
  onObjectChanged(key: string, bytes: Buffer | null): void {
    this.#world.note(`store: ${bytes === null ? 'deleted' : 'stored'} ${key}`);
    const object = parseObjectKey(key);
    const partition = object === null ? undefined : this.#partitionOf(object);
    if (object === null || partition === undefined)
      throw new Violation(UPLOAD_ORDER, `${key} belongs to no partition`);
    const segment = partition.ledger.segments.get(object.id);
    if (bytes !== null) {
      partition.ledger.onPut(object.id, object.suffix, bytes);
      if (segment?.state === SegmentState.DELETE_FINISHED) this.#world.cover('write after deletion');
    } else if (segment?.objects.delete(object.suffix) === true) {
      if (!segment.wasFinished) this.#world.cover('orphan deleted');
      partition.onSegmentDeleted(segment);
    }
  }

  #partitionOf({ topicId, partition }: SegmentId): TieredPartitionChecker | undefined {
    return this.partitions.find(
      ({ history }) => history.topicId === topicId && history.partition === partition,
    );
  }

  #onReplicaChanged(
    partition: TieredPartitionChecker,
    replica: ReplicaTracker,
    before: ReplicaState | null,
  ): void {
    const { state } = replica;
    if (state !== null) {
      const { startOffset, localStartOffset, highWatermark, endOffset, last } = state;
      this.#world.note(
        `${replica.name}: start ${startOffset} local ${localStartOffset} high watermark ${highWatermark} ` +
          `end ${endOffset} epoch ${last?.leaderEpoch ?? -1}`,
      );
      if (before?.log === state.log && endOffset < before.localStartOffset)
        this.#world.cover('truncation into remote records');
    }
    commit(replica, !partition.plan.hasUncleanElections);
    partition.onReplicaChanged(replica, before);
  }

  #replay({ records }: HistoryBatch): void {
    for (const { value } of records) {
      const record = value === null ? null : parseSegmentRecord(value);
      if (record === null) continue;
      const partition = this.#partitionOf(record);
      const segment = partition?.ledger.onRecord(record) ?? null;
      if (segment === null) continue;
      const state = STATE_NAMES[segment.state] ?? 'unknown state';
      this.#world.note(`${segment.name}: ${state}`);
      this.#world.cover(state);
      if (partition === undefined || segment.state !== SegmentState.DELETE_STARTED) continue;
      if (this.#mayBeDisabled(partition.history.topicId)) partition.forfeitRemoteRecords();
      partition.onSegmentDeleted(segment);
    }
  }

  #mayBeDisabled(topicId: Uuid): boolean {
    const offset = this.#disabledOffsets.get(topicId);
    return (
      offset !== undefined &&
      this.#brokers.some(({ image }) => image !== null && image.provenance.offset <= offset)
    );
  }

  #onImage(image: MetadataImage): void {
    this.image = image;
    for (const { history, ledger } of this.partitions)
      ledger.isTopicDeleted = image.topics.byId(history.topicId) === undefined;
    for (const { name, id, partitions } of image.topics.all()) {
      if (
        this.isEnabled(name, 'remote.log.delete.on.disable') &&
        !this.isEnabled(name, 'remote.storage.enable')
      )
        this.#disabledOffsets.set(id, image.provenance.offset);
      if (this.#topicIds.has(id)) continue;
      this.#topicIds.add(id);
      const plan = this.#topics.find((topic) => topic.name === name);
      for (const index of partitions.keys()) {
        const history = new PartitionHistory(name, id, index);
        const replicas = this.#brokers.map((node) => new ReplicaTracker(node, history));
        if (name === REMOTE_METADATA_TOPIC) this.#metadataReplicas.push(...replicas);
        if (plan !== undefined)
          this.partitions.push(new TieredPartitionChecker(this.#world, plan, history, replicas));
      }
    }
  }
}

/**
 * Extends the committed history to a replica's high watermark, and returns the batches that this adds.
 * @throws Violation
 */
function commit({ name, state, history }: ReplicaTracker, isLossless: boolean): HistoryBatch[] {
  const batch = state === null ? null : lastBelow(state.last, state.highWatermark);
  if (batch === null) return [];
  const { committed } = history;
  const committedOffset = committed?.endOffset ?? 0;
  const commonOffset = Math.min(batch.endOffset, committedOffset);
  if (isLossless && lastBelow(batch, commonOffset) !== lastBelow(committed, commonOffset))
    throw new Violation(LOG_MATCHING, `${name} has committed ${describeBatch(batch)} of a different lineage`);
  if (batch.endOffset > committedOffset) history.committed = batch;
  return lineageOf(batch, committedOffset);
}
