/**
 * Detects Java plugins that enforce security or policy in Kafka. Odradek cannot load them, so the user must
 * explicitly choose to ignore each one.
 */
import { brokerConfigByName } from '../tables/broker.ts';
import { formatProblem, type Settings } from '../settings.ts';

const IGNORED_PLUGINS_CONFIG = 'odradek.ignored.plugins';
const PRINCIPAL_BUILDER = 'principal.builder.class';
const CALLBACK_HANDLER = 'sasl.server.callback.handler.class';
const POLICY_HINT = '(declare its rules with "odradek policies set" instead)';

/** The consequence of ignoring each plugin, by config name. */
const CONSEQUENCES: ReadonlyMap<string, string> = new Map([
  [
    PRINCIPAL_BUILDER,
    'clients would get different principals, so ACLs (including DENY) and quotas may stop matching',
  ],
  [
    'create.topic.policy.class.name',
    `the policy would not be enforced when topics are created ${POLICY_HINT}`,
  ],
  [
    'alter.config.policy.class.name',
    `the policy would not be enforced when configs are altered ${POLICY_HINT}`,
  ],
  ['client.quota.callback.class', 'its quotas would not be enforced'],
  [CALLBACK_HANDLER, 'only the JAAS configuration and SCRAM credentials would be checked'],
]);

/** Returns an error for each plugin configured broker-wide or per listener, except those in `ignored`. */
export function pluginProblems(settings: Settings, ignored: readonly string[]): string[] {
  const problems: string[] = [];
  for (const [plugin, consequence] of CONSEQUENCES) {
    if (ignored.includes(plugin)) continue;
    for (const [name, setting] of settings) {
      if (name !== plugin && !(name.startsWith('listener.name.') && name.endsWith(`.${plugin}`))) continue;
      // A value that Kafka has stored in the metadata must not block other dynamic updates.
      if (setting.isDynamic === true || isBuiltIn(plugin, setting.text.trim())) continue;
      const problem =
        `Odradek does not load Java classes, so ${consequence}. Remove the setting, or ignore it with ` +
        `${IGNORED_PLUGINS_CONFIG}=${plugin}`;
      problems.push(formatProblem(name, setting, problem));
    }
  }
  return problems;
}

function isBuiltIn(plugin: string, className: string): boolean {
  if (className === '' || className === brokerConfigByName(plugin)?.defaultText) return true;
  return plugin === CALLBACK_HANDLER && className.startsWith('org.apache.kafka.common.security.');
}
