import { BrokerError } from '../../base/broker-error.ts';
import { nearestName } from '../../base/nearest-name.ts';
import { pluralize } from '../../base/units.ts';
import { alterConfigs, type ConfigChange, ConfigOperation } from '../../client/admin/configs.ts';
import { policyConfigName, splitPolicyConfig } from '../../config/policy/policy-configs.ts';
import { POLICY_SETTINGS, policyNameProblem } from '../../config/policy/topic-policies.ts';
import {
  type ConnectionFlags,
  expandUnits,
  type ForceFlags,
  parseKeyValuePairs,
  refuseUnlessForced,
  UsageError,
} from '../command-options.ts';
import { type Session, withSession } from '../session.ts';
import { matchingTopics } from './check.ts';
import { checkControllerSupport, findVoterProblems } from './enforcement.ts';
import { CLUSTER_DEFAULTS, fetchPolicyConfigs, selectPolicies } from './stored-policies.ts';

interface PolicyChangeFlags extends ConnectionFlags, ForceFlags {
  readonly dryRun?: boolean;
}

/** Implements `odradek policies set`. */
export async function setPolicy(
  name: string,
  args: readonly string[],
  flags: PolicyChangeFlags,
): Promise<void> {
  const problem = policyNameProblem(name);
  if (problem !== null) throw new UsageError(`invalid policy "${name}": ${problem}`);
  const changes = Object.entries(parseKeyValuePairs('setting', args)).map(([setting, value]) => {
    checkSettingName(setting);
    return {
      name: policyConfigName(name, setting),
      operation: ConfigOperation.SET,
      value: expandUnits(setting.replace(/\.(min|max)$/, ''), value),
    };
  });
  const { dryRun = false } = flags;
  await withSession(flags, async (session) => {
    await checkControllerSupport(session);
    refuseUnlessForced(await findVoterProblems(session), flags);
    const configs = await fetchPolicyConfigs(session);
    for (const change of changes) configs.set(change.name, change.value);
    const topicCount = (await matchingTopics(session, selectPolicies(configs, [name]))).length;
    await applyChanges(session, changes, dryRun);
    session.out(
      session.json
        ? JSON.stringify({ name, altered: !dryRun, topicCount }, null, 2)
        : `${dryRun ? 'Would set' : 'Set'} policy ${name}, which matches ${pluralize(topicCount, 'topic')}.`,
    );
  });
}

/** Implements `odradek policies delete`. */
export async function deletePolicy(
  name: string,
  named: readonly string[],
  flags: PolicyChangeFlags,
): Promise<void> {
  const { dryRun = false } = flags;
  await withSession(flags, async (session) => {
    const configs = await fetchPolicyConfigs(session);
    const stored = selectPolicies(configs, [name]).flatMap((policy) => [...policy.settings.keys()]);
    const missing = named.find((setting) => !stored.includes(setting));
    if (missing !== undefined) throw new BrokerError('NO_MATCH', `policy ${name} does not set ${missing}`);
    const settings = named.length === 0 ? stored : named;
    const changes = [...configs.keys()].flatMap((config) => {
      const { policy, setting } = splitPolicyConfig(config);
      const isDeleted = policy === name && settings.includes(setting);
      return isDeleted ? { name: config, operation: ConfigOperation.DELETE, value: null } : [];
    });
    await applyChanges(session, changes, dryRun);
    const subject = named.length === 0 ? `policy ${name}` : `${named.join(', ')} from policy ${name}`;
    session.out(
      session.json
        ? JSON.stringify({ name, deleted: !dryRun, settings }, null, 2)
        : `${dryRun ? 'Would delete' : 'Deleted'} ${subject}.`,
    );
  });
}

function checkSettingName(setting: string): void {
  if (POLICY_SETTINGS.includes(setting)) return;
  const completions = POLICY_SETTINGS.filter((known) => known.startsWith(`${setting}.`));
  const suggestion = completions.join(' or ') || nearestName(setting, POLICY_SETTINGS);
  throw new UsageError(
    `unknown setting ${setting}${suggestion === null ? '' : `; did you mean ${suggestion}?`}`,
  );
}

async function applyChanges(
  { admin }: Session,
  changes: readonly ConfigChange[],
  validateOnly: boolean,
): Promise<void> {
  const [result] = await alterConfigs(admin, [CLUSTER_DEFAULTS], changes, { validateOnly });
  if (result?.error) throw result.error;
}
