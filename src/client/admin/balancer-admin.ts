import { ErrorCode } from '../../base/errors.ts';
import type { BalancerStatus } from '../../placement/balancer-status.ts';
import { responseError } from '../client-error.ts';
import type { Admin } from './admin.ts';
import { alterConfigsPerResource, ConfigOperation, ResourceType } from './configs.ts';
import { LIST_REASSIGNMENTS } from './reassignments.ts';

const TIMEOUT_MS = 30_000;

export const NO_BALANCER =
  'the balancer is not available on Apache Kafka or earlier releases; use "odradek cluster rebalance" or ' +
  '"odradek cluster decommission"';

/**
 * Returns null if the active controller, or the broker that forwards the request, has no balancer.
 * @param checkPlacement starts a check, unless the last one is recent; `isChecking` is true until it ends
 * @throws ClientError
 */
export async function describeBalancer(admin: Admin, checkPlacement = false): Promise<BalancerStatus | null> {
  const { balancer } = await admin.requestController(
    LIST_REASSIGNMENTS,
    () => ({ timeoutMs: TIMEOUT_MS, topics: [], includeBalancer: true, checkPlacement }),
    ({ errorCode, errorMessage }) =>
      errorCode === ErrorCode.NONE ? null : responseError('describe the balancer', errorCode, errorMessage),
  );
  return balancer && (JSON.parse(balancer.toString()) as BalancerStatus);
}

/**
 * Adds brokers to `MAINTENANCE_CONFIG` or `DRAIN_CONFIG`, or removes them.
 * @throws ClientError
 */
export async function changeBrokerList(
  admin: Admin,
  name: string,
  change: 'add' | 'remove',
  ids: readonly number[],
): Promise<void> {
  const operation = change === 'add' ? ConfigOperation.APPEND : ConfigOperation.SUBTRACT;
  const resource = { type: ResourceType.BROKER, name: '', changes: [{ name, operation, value: ids.join() }] };
  for (const { error } of await alterConfigsPerResource(admin, [resource])) if (error !== null) throw error;
}
