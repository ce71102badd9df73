/** Finds out whether the controllers enforce policies. */
import { describeBalancer } from '../../client/admin/balancer-admin.ts';
import { alterConfigs, ConfigOperation } from '../../client/admin/configs.ts';
import { NODE_FINDINGS } from '../../client/admin/cluster-health.ts';
import { policyConfigName } from '../../config/policy/policy-configs.ts';
import { describeUnawareVoter } from '../../config/policy/topic-policies.ts';
import type { Session } from '../session.ts';
import { CLUSTER_DEFAULTS, unsupportedError } from './stored-policies.ts';

/** A controller that accepts an invalid policy would store a valid one without enforcing it. */
export async function checkControllerSupport({ admin }: Session): Promise<void> {
  const invalid = { name: policyConfigName('', ''), operation: ConfigOperation.SET, value: '' };
  const [result] = await alterConfigs(admin, [CLUSTER_DEFAULTS], [invalid], { validateOnly: true });
  if (result?.error === null) throw unsupportedError('the active controller');
}

/** Describes the voters that would not enforce policies as the active controller. */
export async function findVoterProblems(session: Session): Promise<string[]> {
  // Every controller that has a balancer also enforces policies.
  const balancer = await describeBalancer(session.admin);
  if (balancer === null) return await reportedVoterProblems(session);
  return balancer.unsupportedVoters
    .map(describeUnawareVoter)
    .map(({ message, action }) => `${message} ${action}`);
}

/** A node reports these only once a policy exists. */
async function reportedVoterProblems({ admin }: Session): Promise<string[]> {
  const { findings } = await admin.request(NODE_FINDINGS, () => ({ topics: [], findingsOnly: true }));
  return findings
    .filter(({ code }) => code === 'policies_not_enforced')
    .map(({ message, action }) => `${message} ${action}`);
}

export async function warnAboutVoters(session: Session): Promise<void> {
  for (const problem of await reportedVoterProblems(session)) session.note(`Warning: ${problem}`);
}
