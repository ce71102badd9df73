import { assert } from '../../base/assert.ts';
import type { Partition } from '../../replication/partition.ts';
import { HostedSharePartition, type SharePartitionHost } from './hosted-share-partition.ts';

/** The share partitions that are loaded on this broker. */
export class SharePartitions {
  readonly #host: SharePartitionHost;
  readonly #byGroup = new Map<string, Map<Partition, HostedSharePartition>>();

  constructor(host: SharePartitionHost) {
    this.#host = host;
  }

  find(groupId: string, replica: Partition): HostedSharePartition | null {
    const hosted = this.#byGroup.get(groupId)?.get(replica);
    return hosted?.check() === null ? hosted : null;
  }

  /**
   * Starts loading the share partition if necessary. The replica must be the leader, and the caller must
   * `retain` the result.
   */
  open(groupId: string, replica: Partition): HostedSharePartition {
    const existing = this.find(groupId, replica);
    if (existing !== null) return existing;
    const ofGroup = this.#byGroup.get(groupId) ?? new Map<Partition, HostedSharePartition>();
    this.#byGroup.set(groupId, ofGroup);
    const key = { groupId, topicId: replica.topicId, partition: replica.partition };
    const hosted: HostedSharePartition = new HostedSharePartition(this.#host, key, replica, () => {
      assert(ofGroup.get(replica) === hosted, 'a share partition must have one open instance');
      ofGroup.delete(replica);
      if (ofGroup.size === 0) this.#byGroup.delete(groupId);
    });
    ofGroup.set(replica, hosted);
    return hosted;
  }

  releaseMember(groupId: string, memberId: string): void {
    for (const hosted of this.#byGroup.get(groupId)?.values() ?? []) hosted.releaseMember(memberId);
  }

  *all(): IterableIterator<HostedSharePartition> {
    for (const ofGroup of this.#byGroup.values()) yield* ofGroup.values();
  }

  close(): void {
    for (const hosted of this.all()) hosted.close();
  }
}
