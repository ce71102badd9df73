/** The sizes of tiered partitions. Apache Kafka does not report them. */
import { partitionKey, partitionKeyOf } from '../../base/partition-key.ts';
import type { TieredReplica } from '../../protocol/extensions/tiered-replicas.ts';

/** A size is null if it is unknown. */
export interface TieredSizes {
  readonly localBytes: number | null;
  /** Includes the segments that are also local. */
  readonly remoteBytes: number | null;
  /** The rolled segments that have not been uploaded. */
  readonly uploadLagBytes: number | null;
  /** Whether `cluster health` has a finding about it. */
  readonly hasProblem: boolean;
}

export interface PartitionTiering extends TieredSizes {
  readonly localStartOffset: number;
}

/** Combines the responses of several brokers. A follower's sizes apply only if the leader reports none. */
export class TieringReport {
  readonly #partitions = new Map<string, PartitionTiering>();

  add(replicas: readonly TieredReplica[]): void {
    for (const replica of replicas) {
      const key = partitionKeyOf(replica);
      const known = this.#partitions.get(key);
      const sizes = known === undefined || replica.isLeader ? toPartitionTiering(replica) : known;
      this.#partitions.set(key, { ...sizes, hasProblem: replica.hasProblem || known?.hasProblem === true });
    }
  }

  partition(topic: string, partition: number): PartitionTiering | undefined {
    return this.#partitions.get(partitionKey(topic, partition));
  }

  /** Returns undefined unless a partition is reported as tiered. A sum that would be partial is null. */
  topic(topic: string, partitions: readonly { readonly partition: number }[]): TieredSizes | undefined {
    const reported = partitions.flatMap(({ partition }) => this.partition(topic, partition) ?? []);
    if (reported.length === 0) return undefined;
    const sum = (field: Exclude<keyof TieredSizes, 'hasProblem'>): number | null => {
      const sizes = reported.flatMap((each) => each[field] ?? []);
      return sizes.length < partitions.length ? null : sizes.reduce((a, b) => a + b);
    };
    return {
      localBytes: sum('localBytes'),
      remoteBytes: sum('remoteBytes'),
      uploadLagBytes: sum('uploadLagBytes'),
      hasProblem: reported.some(({ hasProblem }) => hasProblem),
    };
  }
}

function toPartitionTiering(replica: TieredReplica): PartitionTiering {
  const { localStartOffset, localBytes, remoteBytes, uploadLagBytes, hasProblem } = replica;
  return {
    localStartOffset,
    localBytes,
    remoteBytes: remoteBytes < 0 ? null : remoteBytes,
    uploadLagBytes: uploadLagBytes < 0 || !replica.isLeader ? null : uploadLagBytes,
    hasProblem,
  };
}
