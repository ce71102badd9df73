import type { TopicInfo } from '../../client/metadata.ts';
import { describeEligibleReplicas, type EligibleReplicas } from '../../client/replica-states.ts';
import type { Session } from '../session.ts';
import { type Cell, tableLines } from '../table.ts';

/**
 * Returns a lookup function for the eligible leader replicas (ELR) of each partition. Fully in-sync topics
 * have no ELR and are not queried.
 */
export async function eligibleReplicas(
  session: Session,
  topics: readonly TopicInfo[],
): Promise<(topic: string, partition: number) => EligibleReplicas> {
  const short = topics.filter(({ partitions }) =>
    partitions.some(({ leader, replicas, isr }) => leader < 0 || isr.length < replicas.length),
  );
  const names = short.map(({ name }) => name);
  const found = await describeEligibleReplicas(session.admin, names);
  return (topic, partition) => found?.get(`${topic}:${partition}`) ?? { elr: [], lastKnownElr: [] };
}

/** Formats a partition table, adding the ELR columns only if they have values. */
export function withEligible(
  head: readonly string[],
  rows: readonly (readonly Cell[])[],
  partitions: readonly EligibleReplicas[],
): string[] {
  const columns = [
    ['ELR', partitions.map(({ elr }) => elr.join(','))],
    ['LAST KNOWN ELR', partitions.map(({ lastKnownElr }) => lastKnownElr.join(','))],
  ] as const;
  const shown = columns.filter(([, cells]) => cells.some((cell) => cell !== ''));
  return tableLines(
    [...head, ...shown.map(([title]) => title)],
    rows.map((row, i) => [...row, ...shown.map(([, cells]) => cells[i] ?? '')]),
  );
}
