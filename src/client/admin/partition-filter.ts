import { partitionKey } from '../../base/partition-key.ts';
import type { PartitionInfo, TopicInfo } from '../metadata-cache.ts';
import type { Admin } from './admin.ts';
import { tryListReassignments } from './replica-states.ts';

/** Options that filter partitions by replica health. A partition is selected if it matches any of them. */
export interface ReplicaFilterFlags {
  readonly underReplicated?: boolean;
  readonly underMinIsr?: boolean;
  readonly atMinIsr?: boolean;
  readonly unavailable?: boolean;
}

/** A topic's configs, of which only `min.insync.replicas` is needed. */
interface NamedConfigs {
  readonly name: string;
  readonly configs: readonly { readonly name: string; readonly value: string | null }[];
}

/** Applies the filter options with the same semantics as kafka-topics.sh. */
export async function filterPartitions(
  admin: Admin,
  topics: readonly TopicInfo[],
  configs: readonly NamedConfigs[],
  flags: ReplicaFilterFlags,
): Promise<{ readonly topic: string; readonly minIsr: number; readonly info: PartitionInfo }[]> {
  const { brokers } = await admin.describeCluster();
  const liveBrokers = new Set(brokers.map(({ nodeId }) => nodeId));
  const minIsrs = new Map(configs.map((topic) => [topic.name, minIsrOf(topic)]));
  const isUnderReplicated = ({ replicas, isr }: PartitionInfo): boolean => isr.length < replicas.length;
  // Replicas being added by a reassignment are not expected to be in sync yet.
  const mayBeReassigning =
    flags.underReplicated === true && topics.some((topic) => topic.partitions.some(isUnderReplicated));
  const reassignments = mayBeReassigning ? await tryListReassignments(admin) : null;
  return topics.flatMap(({ name: topic, partitions }) => {
    const minIsr = minIsrs.get(topic) ?? 1;
    return partitions
      .filter(({ partition, leader, replicas, isr }) => {
        const expectedIsrSize =
          replicas.length - (reassignments?.get(partitionKey(topic, partition))?.adding.length ?? 0);
        return (
          (flags.underReplicated === true && isr.length < expectedIsrSize) ||
          (flags.underMinIsr === true && (leader < 0 || isr.length < minIsr)) ||
          (flags.atMinIsr === true && isr.length === minIsr) ||
          (flags.unavailable === true && !liveBrokers.has(leader))
        );
      })
      .map((info) => ({ topic, minIsr, info }));
  });
}

function minIsrOf({ configs }: NamedConfigs): number {
  return Number(configs.find(({ name }) => name === 'min.insync.replicas')?.value ?? 1);
}
