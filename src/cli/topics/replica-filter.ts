import type { TopicConfigs } from '../../client/admin/admin.ts';
import type { PartitionInfo, TopicInfo } from '../../client/metadata-cache.ts';
import { countAddingReplicas } from '../../client/admin/replica-states.ts';
import type { Session } from '../session.ts';
import { fetchEligibleReplicas, formatTableWithElr } from './eligible-replicas.ts';

/** Options that filter partitions by replica health. A partition is shown if it matches any of them. */
export interface ReplicaFilterFlags {
  readonly underReplicated?: boolean;
  readonly underMinIsr?: boolean;
  readonly atMinIsr?: boolean;
  readonly unavailable?: boolean;
}

export function hasReplicaFilter(flags: ReplicaFilterFlags): boolean {
  const { underReplicated, underMinIsr, atMinIsr, unavailable } = flags;
  return [underReplicated, underMinIsr, atMinIsr, unavailable].includes(true);
}

/** Prints only the partitions that match the filter options. */
export async function describeFilteredPartitions(
  session: Session,
  topics: readonly TopicInfo[],
  configs: readonly TopicConfigs[],
  flags: ReplicaFilterFlags,
): Promise<void> {
  const matching = await filterPartitions(session, topics, configs, flags);
  const names = new Set(matching.map(({ topic }) => topic));
  const elrFor = await fetchEligibleReplicas(
    session,
    topics.filter(({ name }) => names.has(name)),
  );
  const rows = matching.map(({ topic, minIsr, info: { partition, leader, leaderEpoch, replicas, isr } }) => ({
    topic,
    partition,
    leader: leader < 0 ? null : leader,
    leaderEpoch: leaderEpoch < 0 ? null : leaderEpoch,
    replicas,
    isr,
    ...elrFor(topic, partition),
    minIsr,
  }));
  if (session.json) session.out(JSON.stringify(rows, null, 2));
  else if (rows.length === 0) session.note('No matching partitions found.');
  else {
    const header = ['TOPIC', 'PARTITION', 'LEADER', 'REPLICAS', 'IN SYNC', 'MIN IN SYNC'];
    const cells = rows.map((row) => [
      row.topic,
      row.partition,
      row.leader,
      row.replicas.join(','),
      row.isr.join(','),
      row.minIsr,
    ]);
    for (const line of formatTableWithElr(header, cells, rows)) session.out(line);
  }
}

/** Applies the filter options with the same semantics as kafka-topics.sh. */
export async function filterPartitions(
  session: Session,
  topics: readonly TopicInfo[],
  configs: readonly TopicConfigs[],
  flags: ReplicaFilterFlags,
): Promise<{ readonly topic: string; readonly minIsr: number; readonly info: PartitionInfo }[]> {
  const { brokers } = await session.admin.describeCluster();
  const liveBrokers = new Set(brokers.map(({ nodeId }) => nodeId));
  const minIsrs = new Map(configs.map((topic) => [topic.name, minIsrOf(topic)]));
  const isUnderReplicated = ({ replicas, isr }: PartitionInfo): boolean => isr.length < replicas.length;
  // Replicas being added by a reassignment are not expected to be in sync yet.
  const mayBeReassigning =
    flags.underReplicated === true && topics.some((topic) => topic.partitions.some(isUnderReplicated));
  const addingCounts = mayBeReassigning
    ? await countAddingReplicas(session.admin)
    : new Map<string, number>();
  return topics.flatMap(({ name: topic, partitions }) => {
    const minIsr = minIsrs.get(topic) ?? 1;
    return partitions
      .filter(({ partition, leader, replicas, isr }) => {
        const expectedIsrSize = replicas.length - (addingCounts.get(`${topic}:${partition}`) ?? 0);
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

function minIsrOf({ configs }: TopicConfigs): number {
  return Number(configs.find(({ name }) => name === 'min.insync.replicas')?.value ?? 1);
}
