import type { BrokerDescription } from '../../client/admin/cluster-description.ts';
import { describePlanningState, type PlanningState } from '../../client/admin/reassignment-plan.ts';
import type { PartitionPlacement } from '../../placement/placement.ts';
import { parseInteger, UsageError } from '../command-options.ts';
import type { Session } from '../session.ts';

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

/** Prints a note for each broker that did not report its disk usage. */
export async function fetchPlanningState(
  session: Session,
  registered: readonly BrokerDescription[],
): Promise<PlanningState> {
  const state = await describePlanningState(session.admin, session.ports.clock, registered);
  for (const [id, reason] of state.usage.failures)
    session.note(`Planning without the disk usage of broker ${id}: ${reason}`);
  return state;
}

export function maxReplicationFactor(partitions: readonly PartitionPlacement[]): number {
  return partitions.reduce((count, { replicas }) => Math.max(count, replicas.length), 0);
}
