/** The health check for leaderless partitions that wait for a more complete replica or an operator. */
import { partitionKey, topicsOf } from '../../base/partition-key.ts';
import { pluralize } from '../../base/units.ts';
import type { Finding } from '../../protocol/extensions/node-findings.ts';
import type { TopicPartition } from '../consumer-protocol.ts';
import { formatPartitions, formatSomePartitions } from '../format-partitions.ts';
import type { TopicInfo } from '../metadata-cache.ts';
import type { Admin } from './admin.ts';
import { describeEligibleReplicas } from './replica-states.ts';

/** Covers only partitions with an available replica, which an operator could elect instead of waiting. */
export async function checkAwaitedReplicas(admin: Admin, topics: readonly TopicInfo[]): Promise<Finding[]> {
  const leaderless = topics.flatMap(({ name, partitions }) =>
    partitions
      .filter(({ leader, replicas }) => leader < 0 && replicas.length > 1)
      .map((info) => ({ topic: name, ...info })),
  );
  const eligible = await describeEligibleReplicas(admin, topicsOf(leaderless));
  const brokers = new Set<number>();
  const partitions: TopicPartition[] = [];
  const ambiguous: TopicPartition[] = [];
  for (const { topic, partition, isr, replicas } of leaderless) {
    const {
      elr = [],
      lastKnownElr = [],
      offlineReplicas = [],
    } = eligible?.get(partitionKey(topic, partition)) ?? {};
    if (eligible !== null && isr.length + elr.length + offlineReplicas.length === 0)
      ambiguous.push({ topic, partition });
    if (offlineReplicas.length === 0 || offlineReplicas.length === replicas.length) continue;
    const candidates = [...isr, ...elr, ...lastKnownElr];
    const missing = offlineReplicas.filter((id) => candidates.includes(id));
    // If the candidates are back but have lost records, the controller waits for every replica.
    for (const id of missing.length > 0 ? missing : offlineReplicas) brokers.add(id);
    partitions.push({ topic, partition });
  }
  return [...describeAwaited(partitions, brokers), ...describeAmbiguous(ambiguous)];
}

function describeAmbiguous(partitions: readonly TopicPartition[]): Finding[] {
  if (partitions.length === 0) return [];
  return [
    {
      severity: 'error',
      code: 'election_ambiguous',
      message:
        `${pluralize(partitions.length, 'partition')} with all replicas online, but none known to be the ` +
        `most complete: ${formatSomePartitions(partitions)}.`,
      action:
        'If this persists, look for controller.election_ambiguous in the log of the active controller, ' +
        `then run "odradek topics elect-leaders --unclean ${formatPartitions(partitions.slice(0, 1))}", which may ` +
        'lose the batch named there.',
      topics: topicsOf(partitions),
    },
  ];
}

function describeAwaited(partitions: readonly TopicPartition[], brokers: ReadonlySet<number>): Finding[] {
  if (partitions.length === 0) return [];
  const names = `${brokers.size === 1 ? 'broker' : 'brokers'} ${[...brokers].sort((a, b) => a - b).join(', ')}`;
  return [
    {
      severity: 'error',
      code: 'election_awaits_replicas',
      message:
        `${pluralize(partitions.length, 'partition')} waiting for ${names}, which may have records that the ` +
        `available replicas lack: ${formatSomePartitions(partitions)}.`,
      action: `Restore ${names}, or give up those records with "odradek topics elect-leaders --unclean --all".`,
      topics: topicsOf(partitions),
      brokers: [...brokers],
    },
  ];
}
