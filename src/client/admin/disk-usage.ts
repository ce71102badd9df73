import { partitionKeyOf } from '../../base/partition-key.ts';
import type { Clock } from '../../io/clock.ts';
import type { Admin } from './admin.ts';
import { describeLogDirs, type LogDirDescription } from './cluster-description.ts';
import { ClientError } from '../client-error.ts';
import type { TopicPartition } from '../consumer-protocol.ts';
import { diskCapacity } from '../../placement/disk-space.ts';
import type { DiskCapacity } from '../../placement/placement.ts';

/** A broker that has just failed is still listed as live, and must not delay a reassignment for long. */
const MAX_WAIT_MS = 5_000;

/** The replica sizes and free disk space that the live brokers report. */
export class DiskUsage {
  /** The brokers whose usage is unknown, with the reason. */
  readonly failures = new Map<number, string>();
  /** The topics that have a replica on a broker that responded. */
  readonly #topics = new Set<string>();
  /** The brokers whose online log directories are all cordoned. */
  readonly cordoned = new Set<number>();
  readonly #disks = new Map<number, DiskCapacity | undefined>();
  /** By partition key and broker. */
  readonly #sizes = new Map<string, Map<number, number>>();

  static async fetch(admin: Admin, clock: Clock): Promise<DiskUsage> {
    const usage = new DiskUsage();
    const { brokers } = await admin.describeCluster();
    const timeout = Promise.withResolvers<string>();
    const timer = clock.schedule(clock.monotonicMs() + MAX_WAIT_MS, () => timeout.resolve('no response'));
    const describe = async ({ nodeId }: { readonly nodeId: number }): Promise<void> => {
      const response = describeLogDirs(admin, nodeId).catch((error: unknown) => {
        if (error instanceof ClientError) return error.message;
        throw error;
      });
      const result = await Promise.race([response, timeout.promise]);
      if (typeof result === 'string') usage.failures.set(nodeId, result);
      else usage.#add(nodeId, result);
    };
    await Promise.all(brokers.map(describe));
    clock.cancel(timer);
    return usage;
  }

  freeBytes(broker: number): number | null {
    return this.#disks.get(broker)?.freeBytes ?? null;
  }

  /** Metadata omits the topics that the principal may not describe, but DescribeLogDirs lists them. */
  countOtherTopics(partitions: readonly TopicPartition[]): number {
    const visible = new Set(partitions.map(({ topic }) => topic));
    return [...this.#topics].filter((name) => !visible.has(name)).length;
  }

  disk(broker: number): DiskCapacity | undefined {
    return this.#disks.get(broker);
  }

  /** By broker. Empty if no broker has reported the partition. */
  replicaSizes(partition: TopicPartition): ReadonlyMap<number, number> {
    return this.#sizes.get(partitionKeyOf(partition)) ?? new Map();
  }

  /** Returns the size of the partition's largest replica. */
  sizeBytes(partition: TopicPartition): number {
    return Math.max(0, ...this.replicaSizes(partition).values());
  }

  replicaBytes(partition: TopicPartition, broker: number): number {
    return this.replicaSizes(partition).get(broker) ?? 0;
  }

  #add(broker: number, directories: readonly LogDirDescription[]): void {
    for (const { replicas } of directories) {
      for (const replica of replicas.filter(({ isFuture }) => !isFuture)) {
        const key = partitionKeyOf(replica);
        this.#topics.add(replica.topic);
        this.#sizes.set(
          key,
          (this.#sizes.get(key) ?? new Map<number, number>()).set(broker, replica.sizeBytes),
        );
      }
    }
    const online = directories.filter(({ error }) => error === null);
    if (online.length > 0 && online.every(({ isCordoned }) => isCordoned)) this.cordoned.add(broker);
    const volumes = directories.flatMap(({ totalBytes, usableBytes, isCordoned }) =>
      totalBytes === null || usableBytes === null || isCordoned ? [] : { totalBytes, usableBytes },
    );
    this.#disks.set(broker, diskCapacity(volumes));
  }
}
