import { assert } from '../../base/assert.ts';
import { ErrorCode } from '../../base/errors.ts';
import { CallbackTimer } from '../../base/timer-wheel.ts';
import type { Coordinator } from '../../coordinator/runtime/coordinator.ts';
import type { CoordinatorResult } from '../../coordinator/runtime/coordinator-result.ts';
import { FixedPartitionCount } from '../../coordinator/runtime/partition-for.ts';
import type { OperationCallback } from '../../coordinator/runtime/shard.ts';
import type { TransactionMarker } from '../../coordinator/runtime/shard-batch.ts';
import type { Partition } from '../../replication/partition.ts';
import { ProgressLink, type ProgressWatcher } from '../../replication/progress-watcher.ts';
import type { MetadataCache } from '../cluster/metadata-cache.ts';
import type { Partitions } from '../replicas/partitions.ts';
import { HostedShard, type ShardHostOptions } from './hosted-shard.ts';

const DEFERRED_LOAD_RETRY_MS = 10_000;
/** The retry also waits this many times as long as the deferred loads ran, which limits the wasted work. */
const DEFERRED_LOAD_BACKOFF_FACTOR = 10;

export interface CoordinatorHostOptions<C extends Coordinator> extends ShardHostOptions<C> {
  /** Name of the internal topic. */
  readonly topic: string;
  readonly metadataCache: MetadataCache;
  readonly partitions: Partitions;
}

/**
 * Manages the shards of one internal topic. A shard is loaded when this broker becomes the leader of its
 * partition and unloaded when the leader epoch ends.
 */
export class CoordinatorHost<C extends Coordinator> implements ProgressWatcher {
  readonly #options: CoordinatorHostOptions<C>;
  readonly #shards = new Map<number, HostedShard<C>>();
  /** Watches on the partitions that this broker is about to lead, by partition index. */
  readonly #awaitingLeadership = new Map<number, ProgressLink>();
  /** Shards load sequentially, so that an event loop iteration runs the load steps of at most one shard. */
  #loadQueue: HostedShard<C>[] = [];
  #loading = false;
  #closed = false;
  readonly #partitionCount = new FixedPartitionCount();
  readonly #retryTimer = new CallbackTimer(() => this.#retryDeferred());
  #wastedLoadMs = 0;

  constructor(options: CoordinatorHostOptions<C>) {
    this.#options = options;
    const sum = (field: 'memoryBytes' | 'transientBytes'): number => {
      let bytes = 0;
      for (const { shard } of this.#shards.values()) bytes += shard.coordinator[field] ?? 0;
      return bytes;
    };
    options.memoryShare?.track(() => sum('memoryBytes'));
    options.memoryShare?.trackTransient(() => sum('transientBytes'));
    // Runs now and after every metadata update until the host is closed.
    options.metadataCache.wait(() => {
      if (!this.#closed) this.#syncWithMetadata();
      return this.#closed;
    });
  }

  /** Number of partitions that keys are hashed to; 0 until the topic exists. */
  get partitionCount(): number {
    return this.#partitionCount.of(this.#options.metadataCache.image.topics.byName(this.#options.topic));
  }

  get isLoading(): boolean {
    return this.#loading || this.#loadQueue.length > 0;
  }

  /** Yields the coordinators that have finished loading. */
  *active(): IterableIterator<C> {
    for (const { shard } of this.#shards.values()) {
      if (shard.state === 'active') yield shard.coordinator;
    }
  }

  /** Delivers an event to every coordinator; see `Shard.notify`. */
  notify(deliver: (coordinator: C) => void): void {
    for (const hosted of this.#shards.values()) hosted.shard.notify(deliver, hosted.now());
  }

  /** Returns the indexes of the partitions that this broker leads, in ascending order. */
  ledPartitions(): number[] {
    return [...this.#shards.keys()].sort((a, b) => a - b);
  }

  /**
   * Runs an operation on the partition's shard; see `Shard.write`. Fails with `NOT_COORDINATOR` if the shard
   * is not hosted here.
   */
  write<R>(
    partition: number,
    operation: (coordinator: C) => CoordinatorResult<R>,
    done: OperationCallback<R>,
  ): void {
    const hosted = this.#shards.get(partition);
    if (hosted === undefined) return done(ErrorCode.NOT_COORDINATOR, null);
    // Role changes lag behind the metadata. Never write based on metadata that the next leader may not have.
    const { metadataCache, topic } = this.#options;
    if (metadataCache.leader(topic, partition).leaderEpoch > hosted.leaderEpoch)
      return done(ErrorCode.NOT_COORDINATOR, null);
    return hosted.shard.write(operation, hosted.now(), done);
  }

  /** Whether the partition's shard has a marker for this producer that is queued or being appended. */
  hasUnwrittenMarker(partition: number, producerId: number): boolean {
    return this.#shards.get(partition)?.shard.hasUnwrittenMarker(producerId) === true;
  }

  /**
   * Writes a transaction marker, which commits or discards the producer's records in the partition's shard.
   */
  endTransaction(partition: number, marker: TransactionMarker, done: OperationCallback<null>): void {
    const hosted = this.#shards.get(partition);
    if (hosted === undefined) return done(ErrorCode.NOT_COORDINATOR, null);
    return hosted.shard.endTransaction(marker, hosted.now(), done);
  }

  /** Reads committed state; see `Shard.read`. */
  read<R>(partition: number, query: (coordinator: C) => R, done: OperationCallback<R>): void {
    const hosted = this.#shards.get(partition);
    if (hosted === undefined) return done(ErrorCode.NOT_COORDINATOR, null);
    return hosted.shard.read(query, hosted.now(), done);
  }

  /** Unloads all shards and stops following the metadata. */
  close(): void {
    this.#closed = true;
    this.#options.timerWheel.cancel(this.#retryTimer);
    for (const hosted of this.#shards.values()) hosted.close();
    this.#shards.clear();
    for (const link of this.#awaitingLeadership.values()) link.unlink();
    this.#awaitingLeadership.clear();
  }

  checkInvariants(): void {
    for (const { shard } of this.#shards.values()) shard.checkInvariants();
  }

  #syncWithMetadata(): void {
    const { partitions, topic } = this.#options;
    const count = this.partitionCount;
    for (const [index, hosted] of this.#shards) {
      // Keep the shard unless its leader epoch has ended or the topic was deleted or recreated.
      if (index < count && hosted.isCurrent && partitions.find(topic, index) === hosted.partition) continue;
      hosted.close();
      this.#shards.delete(index);
    }
    for (let index = 0; index < count; index++) {
      if (!this.#shards.has(index)) this.#load(index);
    }
  }

  /** Retries loading a partition that this broker is about to lead. */
  onProgress(link: ProgressLink): void {
    this.#options.clock.defer(() => {
      if (this.#awaitingLeadership.get(link.index) !== link) return;
      link.unlink();
      this.#awaitingLeadership.delete(link.index);
      if (!this.#shards.has(link.index)) this.#load(link.index);
    });
  }

  /**
   * Watches a partition that the metadata says this broker leads, so that its shard is loaded later. A
   * follower becomes the leader only after its in-flight appends complete.
   */
  #awaitLeadership(index: number, partition: Partition): void {
    if (partition.leaderId !== partition.localId || this.#awaitingLeadership.has(index)) return;
    const link = new ProgressLink(this, index);
    this.#awaitingLeadership.set(index, link);
    partition.watch(link);
  }

  #load(index: number): void {
    const partition = this.#options.partitions.find(this.#options.topic, index);
    if (partition === null || partition.log === null) return;
    if (!partition.isLeader) {
      this.#awaitLeadership(index, partition);
      return;
    }
    const previous = this.#shards.get(index)?.shard;
    assert(previous === undefined || previous.state === 'closed', 'a partition must have one open shard');
    // The callback reloads the shard, unless the host has closed or replaced it in the meantime.
    const hosted: HostedShard<C> = new HostedShard(this.#options, partition, () => {
      hosted.close();
      if (this.#closed || this.#shards.get(index) !== hosted) return;
      this.#load(index);
    });
    this.#shards.set(index, hosted);
    this.#loadQueue.push(hosted);
    this.#loadNext();
  }

  /**
   * A broker's own partitions always load. While it also leads those of another broker, running out of heap
   * would pass even more state to the next one.
   */
  readonly #shouldDefer = (): boolean => {
    const { memoryShare, metadataCache, topic } = this.#options;
    if (memoryShare?.isHeapExhausted() !== true) return false;
    const image = metadataCache.image.topics.byName(topic);
    return [...this.#shards].some(
      ([index, { partition }]) => image?.partition(index)?.replicas[0] !== partition.localId,
    );
  };

  /** Releases the partial state. An empty shard rejects the requests until the retry. */
  #defer(hosted: HostedShard<C>, durationMs: number): void {
    hosted.close();
    if (!hosted.isCurrent) return;
    const empty = new HostedShard(this.#options, hosted.partition, () => {});
    empty.isDeferred = true;
    this.#shards.set(hosted.partition.partition, empty);
    this.#wastedLoadMs += durationMs;
    this.#scheduleRetry();
  }

  #scheduleRetry(): void {
    const { clock, timerWheel } = this.#options;
    const delayMs = DEFERRED_LOAD_RETRY_MS + DEFERRED_LOAD_BACKOFF_FACTOR * this.#wastedLoadMs;
    timerWheel.schedule(this.#retryTimer, clock.monotonicMs() + delayMs);
  }

  /** Deferred loads start over, because compaction may have removed unread tombstones. */
  #retryDeferred(): void {
    this.#wastedLoadMs = 0;
    const deferred = [...this.#shards].filter(([, hosted]) => hosted.isDeferred);
    if (deferred.length === 0) return;
    if (this.#shouldDefer()) {
      this.#scheduleRetry();
      return;
    }
    for (const [index, hosted] of deferred) {
      hosted.close();
      this.#shards.delete(index);
    }
    this.#syncWithMetadata();
  }

  #loadNext(): void {
    while (!this.#loading) {
      const hosted = this.#loadQueue.shift();
      if (hosted === undefined) return;
      if (hosted.shard.state === 'closed') continue;
      this.#loading = true;
      const { clock } = this.#options;
      const startMs = clock.monotonicMs();
      hosted.load(this.#shouldDefer, () => {
        assert(this.#loading, 'a load must complete once');
        this.#loading = false;
        if (hosted.isDeferred) this.#defer(hosted, clock.monotonicMs() - startMs);
        clock.defer(() => this.#loadNext());
      });
    }
  }
}
