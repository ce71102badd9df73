import type { Uuid } from '../../base/uuid.ts';
import { diskCapacity } from '../../placement/disk-space.ts';
import type { DiskCapacity } from '../../placement/placement.ts';
import { type DiskReport, MAX_REPORTED_REPLICAS } from '../../protocol/extensions/balancer-messages.ts';
import type { TopicIdPartition } from '../partitions/replica-index.ts';

/** The disk usage that the brokers have reported for one check of the placement. */
export class DiskReports {
  readonly #brokers = new Map<
    number,
    { readonly disk: DiskCapacity | undefined; readonly isComplete: boolean }
  >();
  /** The size of each partition's largest listed replica. A string key per partition would prolong GCs. */
  readonly #sizes = new Map<Uuid, (number | undefined)[]>();
  #unlistedCount = 0;
  #unlistedBytes = 0;

  add(brokerId: number, { volumes, replicas, unlistedCount, unlistedBytes }: DiskReport): void {
    this.#brokers.set(brokerId, { disk: diskCapacity(volumes), isComplete: unlistedBytes <= 0 });
    for (const { topicId, partition, sizeBytes } of replicas.slice(0, MAX_REPORTED_REPLICAS)) {
      // An empty array would grow to 17 slots, although many topics have one partition.
      const sizes = this.#sizes.get(topicId) ?? [undefined];
      sizes[partition] = Math.max(sizeBytes, sizes[partition] ?? 0);
      this.#sizes.set(topicId, sizes);
    }
    if (unlistedBytes <= 0) return;
    this.#unlistedCount += Math.max(1, unlistedCount);
    this.#unlistedBytes += unlistedBytes;
  }

  has(brokerId: number): boolean {
    return this.#brokers.has(brokerId);
  }

  disk(brokerId: number): DiskCapacity | undefined {
    return this.#brokers.get(brokerId)?.disk;
  }

  /** Undefined if no ISR member has reported. A partition that is too small to be listed has the average. */
  sizeBytes({ topicId, partitionId }: TopicIdPartition, isr: readonly number[]): number | undefined {
    if (!isr.some((id) => this.has(id))) return undefined;
    const listedBytes = this.#sizes.get(topicId)?.[partitionId];
    if (listedBytes !== undefined) return listedBytes;
    const isEmpty = isr.some((id) => this.#brokers.get(id)?.isComplete);
    return isEmpty ? 0 : Math.round(this.#unlistedBytes / this.#unlistedCount);
  }
}
