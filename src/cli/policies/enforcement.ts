/** Finds out whether the controllers enforce policies. */
import { alterConfigs, ConfigOperation } from '../../client/admin/configs.ts';
import { NODE_FINDINGS } from '../../client/admin/cluster-health.ts';
import { policyConfigName } from '../../config/policy/policy-configs.ts';
import type { Session } from '../session.ts';
import { CLUSTER_DEFAULTS, unsupportedError } from './stored-policies.ts';

/** A controller that accepts an invalid policy would store a valid one without enforcing it. */
export async function checkControllerSupport({ admin }: Session): Promise<void> {
  const invalid = { name: policyConfigName('', ''), operation: ConfigOperation.SET, value: '' };
  const [result] = await alterConfigs(admin, [CLUSTER_DEFAULTS], [invalid], { validateOnly: true });
  if (result?.error === null) throw unsupportedError('the active controller');
}

export async function warnAboutVoters({ admin, note }: Session): Promise<void> {
  const { findings } = await admin.request(NODE_FINDINGS, () => ({ topics: [], findingsOnly: true }));
  for (const { code, message, action } of findings)
    if (code === 'policies_not_enforced') note(`Warning: ${message} ${action}`);
}
