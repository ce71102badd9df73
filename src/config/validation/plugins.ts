/**
 * Detects Java plugins that enforce security or policy in Kafka. Odradek cannot load them, so the user must
 * explicitly choose to ignore each one.
 */
import { brokerConfigByName } from '../tables/broker.ts';
import type { ConfigReader } from '../config-reader.ts';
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

/** A plugin that is configured but cannot be loaded. */
export interface MissingPlugin {
  readonly message: string;
  /** True if the authorizer depends on the plugin, in which case the node must not start. */
  readonly isFatal: boolean;
}

/** Returns the plugins configured broker-wide or per listener, except those in `ignored`. */
export function missingPlugins(
  config: ConfigReader,
  settings: Settings,
  ignored: readonly string[],
): MissingPlugin[] {
  const missing: MissingPlugin[] = [];
  for (const [plugin, consequence] of CONSEQUENCES) {
    if (ignored.includes(plugin)) continue;
    for (const [name, setting] of settings) {
      if (name !== plugin && !(name.startsWith('listener.name.') && name.endsWith(`.${plugin}`))) continue;
      if (isBuiltIn(plugin, setting.text.trim())) continue;
      const problem =
        `Odradek does not load Java classes, so ${consequence}. Remove the setting, or ignore it with ` +
        `${IGNORED_PLUGINS_CONFIG}=${plugin}`;
      const isFatal = plugin === PRINCIPAL_BUILDER && config.get('authorizer.class.name') !== '';
      missing.push({ message: formatProblem(name, setting, problem), isFatal });
    }
  }
  return missing;
}

function isBuiltIn(plugin: string, className: string): boolean {
  if (className === '' || className === brokerConfigByName(plugin)?.defaultText) return true;
  return plugin === CALLBACK_HANDLER && className.startsWith('org.apache.kafka.common.security.');
}
