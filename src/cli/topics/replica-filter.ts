import type { TopicConfigs } from '../../client/admin/admin.ts';
import type { TopicInfo } from '../../client/metadata-cache.ts';
import { filterPartitions, type ReplicaFilterFlags } from '../../client/admin/partition-filter.ts';
import type { Session } from '../session.ts';
import { fetchEligibleReplicas, formatTableWithElr } from './eligible-replicas.ts';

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
  const matching = await filterPartitions(session.admin, topics, configs, flags);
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
