/** Feeds the placement planner with the state of a cluster. */
import type { BrokerDescription } from '../../client/admin/cluster-description.ts';
import { DiskUsage } from '../../client/admin/disk-usage.ts';
import { planReassignments } from '../../client/admin/reassignment-plan.ts';
import type { PartitionPlacement, PartitionState } from '../../placement/placement.ts';
import { parseInteger, UsageError } from '../command-options.ts';
import { pluralize } from '../../base/units.ts';
import type { Session } from '../session.ts';
import { countMachines, formatMachineCount, machineNoun, machinesById } from '../../client/machines.ts';

/**
 * Parses a comma-separated list of broker IDs.
 * @throws UsageError if one of them is not registered
 */
export function parseBrokerIds(
  option: string,
  text: string,
  registered: readonly BrokerDescription[],
): number[] {
  const registeredIds = registered.map(({ nodeId }) => nodeId);
  const ids = text.split(',').map((value) => parseInteger(option, value.trim()));
  const unknown = ids.find((id) => !registeredIds.includes(id));
  if (unknown === undefined) return [...new Set(ids)];
  throw new UsageError(`broker ${unknown} not found; registered brokers: ${registeredIds.join(', ')}`);
}

/** Fetches the disk usage, and prints a note for each broker that did not report it. */
export async function fetchUsageForPlan(session: Session): Promise<DiskUsage> {
  const usage = await DiskUsage.fetch(session.admin, session.ports.clock);
  for (const [id, reason] of usage.failures)
    session.note(`Planning without the disk usage of broker ${id}: ${reason}`);
  return usage;
}

export function maxReplicationFactor(partitions: readonly PartitionPlacement[]): number {
  return partitions.reduce((count, { replicas }) => Math.max(count, replicas.length), 0);
}

export interface BrokerSelection {
  readonly registered: readonly BrokerDescription[];
  /** The brokers that may host replicas after the reassignment. */
  readonly targets: readonly BrokerDescription[];
}

/**
 * @param replicationFactor null to keep each partition's current one
 * @throws BrokerError if there are too few machines, or they lack the disk space
 */
export function planForBrokers(
  current: readonly PartitionState[],
  { registered, targets }: BrokerSelection,
  usage: DiskUsage,
  replicationFactor: number | null,
): PartitionPlacement[] {
  const maxReplicas = replicationFactor ?? maxReplicationFactor(current);
  if (maxReplicas > countMachines(targets))
    throw new UsageError(
      `cannot place ${pluralize(maxReplicas, 'replica')} per partition on ${formatMachineCount(targets)}; ` +
        `add target ${machineNoun(targets)}s or lower --replication-factor`,
    );
  const brokers = targets.map(({ nodeId, rack }) => usage.eligibleBroker(nodeId, rack));
  const partitions = current.map((entry) => ({ ...entry, sizeBytes: usage.sizeBytes(entry) }));
  return planReassignments(partitions, { brokers, machines: machinesById(registered), replicationFactor });
}
