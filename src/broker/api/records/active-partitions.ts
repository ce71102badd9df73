/**
 * The partitions that a fetch has to read. A session keeps this set between requests, so that a request costs
 * time in proportion to the partitions with activity, whatever the size of the session.
 *
 *     from    to       event
 *     active  idle     a read finds that the client is up to date; see `PartitionFetcher.tryMarkIdle`
 *     idle    active   the replica notifies its watchers, a request lists the partition, or the `Fetcher` changes
 *     any     removed  a request forgets the partition
 *
 * A partition with an error, a redirect or records left over by a size limit or a quota stays active. An idle
 * partition always watches its replica. An active one needs to only while a fetch is delayed.
 */
import { assert } from '../../../base/assert.ts';
import type { FollowerSessionClock } from '../../../replication/leader-state.ts';
import type { ProgressLink, ProgressWatcher } from '../../../replication/progress-watcher.ts';
import type { FetchPartition } from './fetch-partition.ts';
import type { Fetcher } from './fetcher.ts';

/** A delayed fetch. Neither method may read partitions or respond synchronously. */
export interface FetchWaiter {
  onProgress(partition: FetchPartition): void;
  /** Called when the session has been closed or has received a newer request. */
  onInterrupted(): void;
}

/** Decides whether a partition that has just been read can be skipped until its next change. */
export interface IdlePolicy {
  tryMarkIdle(partition: FetchPartition, session: FollowerSessionClock): boolean;
}

export class ActivePartitions implements ProgressWatcher, FollowerSessionClock {
  /** As of the most recent request. All partitions must be active when it is replaced by a different one. */
  fetcher: Fetcher;
  lastFetchMs: number;
  waiter: FetchWaiter | null = null;
  #partitions: FetchPartition[] = [];
  #isSorted = true;
  #nextReadOrder = 0;
  #idleCount = 0;
  #isClosed = false;

  constructor(fetcher: Fetcher, nowMs: number) {
    this.fetcher = fetcher;
    this.lastFetchMs = nowMs;
  }

  get idleCount(): number {
    return this.#idleCount;
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /**
   * Returns the active partitions in read order. The array is reused, and grows as partitions are activated.
   */
  inReadOrder(): readonly FetchPartition[] {
    if (!this.#isSorted) this.#partitions.sort(byReadOrder);
    this.#isSorted = true;
    return this.#partitions;
  }

  /** Adds a new partition, to be read last. */
  add(partition: FetchPartition): void {
    partition.readOrder = this.#nextReadOrder++;
    this.#partitions.push(partition);
  }

  activate(partition: FetchPartition): void {
    if (partition.activity !== 'idle') return;
    partition.activity = 'active';
    assert(this.#idleCount > 0, 'every idle partition must be counted');
    this.#idleCount--;
    const { replicaId } = this.fetcher;
    if (replicaId >= 0) partition.replica?.markFollowerActive(replicaId, this);
    const last = this.#partitions.at(-1);
    if (last !== undefined && last.readOrder > partition.readOrder) this.#isSorted = false;
    this.#partitions.push(partition);
  }

  remove(partitions: readonly FetchPartition[]): void {
    for (const partition of partitions) {
      this.activate(partition);
      partition.unlink();
      partition.activity = 'removed';
    }
    this.#partitions = this.#partitions.filter(({ activity }) => activity === 'active');
  }

  /** Moves partitions that returned records to the end, so that the byte limits do not starve the others. */
  rotate(): void {
    let hasMoved = false;
    for (const partition of this.inReadOrder()) {
      if (partition.lengthBytes > 0) {
        partition.readOrder = this.#nextReadOrder++;
        hasMoved = true;
      } else if (hasMoved) {
        this.#isSorted = false;
      }
    }
  }

  /** Stops reading the partitions that `policy` accepts. All partitions must have been read just now. */
  markIdle(policy: IdlePolicy): void {
    if (this.#isClosed) return;
    const partitions = this.#partitions;
    let activeCount = 0;
    for (const partition of partitions) {
      if (policy.tryMarkIdle(partition, this)) {
        partition.activity = 'idle';
        this.#idleCount++;
        watch(partition);
      } else {
        partitions[activeCount++] = partition;
      }
    }
    // Assigning to `length` would shrink the backing store, which the next activation has to grow again.
    while (partitions.length > activeCount) partitions.pop();
  }

  /** Notifies `waiter` of progress on any partition, active or idle, until `waiter` is reset. */
  wait(waiter: FetchWaiter): void {
    assert(this.waiter === null && !this.#isClosed, 'only one fetch may wait, and only in an open session');
    this.waiter = waiter;
    for (const partition of this.#partitions) watch(partition);
  }

  /** Detaches the delayed fetch, if there is one, and makes it complete. */
  interrupt(): void {
    const { waiter } = this;
    this.waiter = null;
    waiter?.onInterrupted();
  }

  onProgress(link: ProgressLink): void {
    const partition = link as FetchPartition;
    // Stop watching, so that a session that its client has abandoned does not slow down every append.
    if (this.waiter === null && partition.activity === 'active') partition.unlink();
    this.activate(partition);
    this.waiter?.onProgress(partition);
  }

  /** Stops watching the replicas. All partitions must be active. */
  close(): void {
    assert(this.#idleCount === 0, 'idle partitions must be activated before they are released');
    this.#isClosed = true;
    for (const partition of this.#partitions) partition.unlink();
    this.interrupt();
  }
}

function watch(partition: FetchPartition): void {
  if (!partition.isLinked) partition.replica?.watch(partition);
}

function byReadOrder(a: FetchPartition, b: FetchPartition): number {
  return a.readOrder - b.readOrder;
}
