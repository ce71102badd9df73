import { partitionKey } from '../../base/partition-key.ts';
import type { TopicInfo } from '../../client/metadata-cache.ts';
import { describeEligibleReplicas, type EligibleReplicas } from '../../client/admin/replica-states.ts';
import type { Session } from '../session.ts';
import { type Cell, formatTable } from '../output/table.ts';

/**
 * Returns a lookup function for the eligible leader replicas (ELR) of each partition. Fully in-sync topics
 * have no ELR and are not queried.
 */
export async function fetchEligibleReplicas(
  session: Session,
  topics: readonly TopicInfo[],
): Promise<(topic: string, partition: number) => EligibleReplicas> {
  const degraded = topics.filter(({ partitions }) =>
    partitions.some(({ leader, replicas, isr }) => leader < 0 || isr.length < replicas.length),
  );
  const names = degraded.map(({ name }) => name);
  const byPartition = await describeEligibleReplicas(session.admin, names);
  return (topic, partition) => {
    const { elr = [], lastKnownElr = [] } = byPartition?.get(partitionKey(topic, partition)) ?? {};
    return { elr, lastKnownElr };
  };
}

/** Formats a partition table, adding the ELR columns only if they have values. */
export function formatTableWithElr(
  header: readonly string[],
  rows: readonly (readonly Cell[])[],
  partitions: readonly EligibleReplicas[],
): string[] {
  const columns = [
    ['ELR', partitions.map(({ elr }) => elr.join(','))],
    ['LAST KNOWN ELR', partitions.map(({ lastKnownElr }) => lastKnownElr.join(','))],
  ] as const;
  const nonEmpty = columns.filter(([, cells]) => cells.some((cell) => cell !== ''));
  return formatTable(
    [...header, ...nonEmpty.map(([title]) => title)],
    rows.map((row, i) => [...row, ...nonEmpty.map(([, cells]) => cells[i] ?? '')]),
  );
}
