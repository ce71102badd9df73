/** Each setting of a topic policy is a cluster-default broker config, `odradek.topic.policy.NAME.SETTING`. */
import { type ConfigDefinition, list, string } from '../definition.ts';

export const POLICY_PREFIX = 'odradek.topic.policy.';

const SPEC = {
  default: null,
  importance: 'MEDIUM',
  updateMode: 'dynamic-only',
  doc: 'A setting of a topic policy.',
} as const;
const LIST_SETTING = list(SPEC);
const SCALAR_SETTING = string(SPEC);

export function isPolicyConfig(name: string): boolean {
  return name.startsWith(POLICY_PREFIX);
}

export function policyConfigName(policy: string, setting: string): string {
  return `${POLICY_PREFIX}${policy}.${setting}`;
}

/** Inverse of `policyConfigName`. */
export function splitPolicyConfig(name: string): { readonly policy: string; readonly setting: string } {
  const [policy = ''] = name.slice(POLICY_PREFIX.length).split('.', 1);
  return { policy, setting: name.slice(policyConfigName(policy, '').length) };
}

/** Lets clients describe policies and append to their lists. Only the controller validates the values. */
export function policyConfigDefinition(name: string): ConfigDefinition | undefined {
  if (!isPolicyConfig(name)) return undefined;
  return /\.(topics|exclude|allowed)$/.test(name) ? LIST_SETTING : SCALAR_SETTING;
}
