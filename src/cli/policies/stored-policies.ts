import { BrokerError } from '../../base/broker-error.ts';
import { type ConfigResource, describeConfigs, ResourceType } from '../../client/admin/configs.ts';
import { isPolicyConfig } from '../../config/policy/policy-configs.ts';
import { parsePolicies, type TopicPolicy } from '../../config/policy/topic-policies.ts';
import type { Session } from '../session.ts';

export const CLUSTER_DEFAULTS: ConfigResource = { type: ResourceType.BROKER, name: '' };

/**
 * Returns the configs that define policies.
 * @throws BrokerError if the broker hides their values
 */
export async function fetchPolicyConfigs({ admin }: Session): Promise<Map<string, string>> {
  const [described] = await describeConfigs(admin, [CLUSTER_DEFAULTS]);
  if (described?.error) throw described.error;
  const configs = new Map<string, string>();
  for (const { name, value } of described?.configs ?? []) {
    if (!isPolicyConfig(name)) continue;
    if (value === null) throw unsupportedError('the broker that responded');
    configs.set(name, value);
  }
  return configs;
}

/**
 * Returns the named policies, or all of them if `names` is empty.
 * @throws BrokerError if one does not exist
 */
export function selectPolicies(
  configs: ReadonlyMap<string, string>,
  names: readonly string[],
): TopicPolicy[] {
  const policies = parsePolicies(configs);
  const missing = names.find((name) => !policies.some((policy) => policy.name === name));
  if (missing !== undefined) throw new BrokerError('NO_MATCH', `policy ${missing} does not exist`);
  return policies.filter(({ name }) => names.length === 0 || names.includes(name));
}

export function unsupportedError(node: string): BrokerError {
  return new BrokerError(
    'POLICIES_UNSUPPORTED',
    `${node} does not support topic policies, which require Odradek 0.4.0 or later`,
  );
}
