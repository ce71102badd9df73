/** Reads and changes the list of nodes in maintenance, in a cluster where only some nodes may support it. */
import { ErrorCode } from '../../../base/errors.ts';
import {
  BALANCER_MODE_CONFIG,
  type BalancerStatus,
  MAINTENANCE_CONFIG,
  parseBrokerList,
} from '../../../placement/balancer-status.ts';
import { DESCRIBE_CONFIGS } from '../../apis.ts';
import { ClientError, responseError } from '../../client-error.ts';
import type { Admin } from '../admin.ts';
import { ALTER_CONFIGS, ConfigOperation, ResourceType } from '../configs.ts';
import { LIST_REASSIGNMENTS } from '../reassignments.ts';

/** Another node can respond instead. */
const PROBE = { retryForMs: 0, readyWithinMs: 5_000, timeoutMs: 5_000 };

export interface MaintenanceList {
  /** Brokers and dedicated controllers, in order of entry. Null if no running node can report them. */
  readonly ids: readonly number[] | null;
  /** Whether the active controller moves leadership and orders the entries. */
  readonly isEnforced: boolean;
  readonly unsupportedVoters: readonly number[];
  /** The node to send changes to. Other brokers may reject them instead of forwarding them. */
  readonly target: number | 'any';
}

/** @throws ClientError */
export async function readMaintenanceList(
  admin: Admin,
  bootstrapsFromControllers: boolean,
): Promise<MaintenanceList> {
  const { brokers, controllerId } = await admin.describeCluster();
  const copy = await findCopy(
    admin,
    brokers.map(({ nodeId }) => nodeId),
  );
  const target = bootstrapsFromControllers ? controllerId : (copy?.nodeId ?? 'any');
  const ignored = { ids: copy?.ids ?? null, isEnforced: false, unsupportedVoters: [], target } as const;
  if (copy === null || target === 'any') return ignored;
  const request = { topics: [], includeBalancer: true };
  const response = await admin.contact(target, LIST_REASSIGNMENTS, request, { retryForMs: 0 });
  if (response.errorCode !== ErrorCode.NONE)
    throw responseError('list the nodes in maintenance', response.errorCode, response.errorMessage);
  if (response.balancer === null) return ignored;
  const { maintenance, unsupportedVoters } = JSON.parse(response.balancer.toString()) as BalancerStatus;
  return { ids: maintenance, isEnforced: true, unsupportedVoters, target };
}

/**
 * Requires an enforced list. IDs that are already listed keep their position.
 * @throws ClientError
 */
export function addToList(admin: Admin, list: MaintenanceList, ids: readonly number[]): Promise<void> {
  return alterList(admin, list, ConfigOperation.APPEND, ids.join());
}

/**
 * Kafka and earlier releases can only replace a config that they do not know. A list that no node can report
 * is deleted, or it would take effect after the next upgrade.
 * @throws ClientError
 */
export async function removeFromList(
  admin: Admin,
  list: MaintenanceList,
  ids: readonly number[],
): Promise<void> {
  const remaining = (list.ids ?? []).filter((id) => !ids.includes(id));
  if (list.isEnforced) await alterList(admin, list, ConfigOperation.SUBTRACT, ids.join());
  else if (remaining.length === 0) await alterList(admin, list, ConfigOperation.DELETE, null);
  else await alterList(admin, list, ConfigOperation.SET, remaining.join());
}

/** Returns the list of the first node that knows the config, or null if all respond and none does. */
async function findCopy(
  admin: Admin,
  nodeIds: readonly number[],
): Promise<{ readonly nodeId: number; readonly ids: number[] } | null> {
  const operation = 'list the nodes in maintenance';
  let failure = nodeIds.length === 0 ? responseError(operation, ErrorCode.LEADER_NOT_AVAILABLE) : null;
  for (const nodeId of nodeIds) {
    const resourceType = ResourceType.BROKER;
    const resources = [
      { resourceType, resourceName: String(nodeId), configurationKeys: [BALANCER_MODE_CONFIG] },
      { resourceType, resourceName: '', configurationKeys: [MAINTENANCE_CONFIG] },
    ];
    try {
      const { results } = await admin.contact(nodeId, DESCRIBE_CONFIGS, { resources }, PROBE);
      for (const { errorCode, errorMessage } of results)
        if (errorCode !== ErrorCode.NONE) throw responseError(operation, errorCode, errorMessage);
      const values = new Map(
        results.flatMap(({ configs }) => configs.map(({ name, value }) => [name, value])),
      );
      if (values.get(BALANCER_MODE_CONFIG))
        return { nodeId, ids: parseBrokerList(values.get(MAINTENANCE_CONFIG) ?? '') };
    } catch (error) {
      if (!(error instanceof ClientError) || !error.retriable) throw error;
      failure = error;
    }
  }
  if (failure !== null) throw failure;
  return null;
}

async function alterList(
  admin: Admin,
  { target }: MaintenanceList,
  configOperation: number,
  value: string | null,
): Promise<void> {
  const configs = [{ name: MAINTENANCE_CONFIG, configOperation, value }];
  const resources = [{ resourceType: ResourceType.BROKER, resourceName: '', configs }];
  const { responses } = await admin.request(
    ALTER_CONFIGS,
    () => ({ resources, validateOnly: false }),
    target,
    { retries: false },
  );
  for (const { errorCode, errorMessage } of responses)
    if (errorCode !== ErrorCode.NONE)
      throw responseError(`alter ${MAINTENANCE_CONFIG}`, errorCode, errorMessage);
}
