/** Parses raw settings into typed values and reports unknown names, wrong types and out-of-range values. */
import { AuthorizerSetting } from '../authorizer-config.ts';
import { brokerConfigByName, brokerConfigNames } from '../tables/broker.ts';
import { parseConfigValue, type ConfigDefinition } from '../definition.ts';
import { ignoredConfigWarnings } from './ignored-configs.ts';
import { variableNameFor } from '../sources/environment.ts';
import { conflictWarnings, suspiciousValueWarning, removalNotice, valueHint } from './common-mistakes.ts';
import { nearestName } from '../../base/nearest-name.ts';
import { unresolvedVariables } from '../sources/providers.ts';
import { formatProblem, type Setting, type Settings } from '../settings.ts';
import { topicConfigs } from '../tables/topic.ts';
import type { TypedValue } from '../values.ts';

export interface ParsedSettings {
  /** Values by name. A per-listener config keeps its `listener.name.{name}.` prefix. */
  readonly values: ReadonlyMap<string, TypedValue>;
  /** Messages about settings that have no effect or look like mistakes. */
  readonly warnings: readonly string[];
  /** One message per setting that prevents startup. */
  readonly problems: readonly string[];
}

/** Provider settings are consumed before values are parsed. */
const PROVIDERS_CONFIG = 'config.providers';

/** Prefixes of plugin-specific settings. Each prefix can be changed by `setting`. */
const PLUGIN_PREFIXES: readonly { readonly defaultPrefix: string; readonly setting: string }[] = [
  { defaultPrefix: 'rlmm.config.', setting: 'remote.log.metadata.manager.impl.prefix' },
  { defaultPrefix: 'rsm.config.', setting: 'remote.log.storage.manager.impl.prefix' },
];

const LISTENER_PREFIX = 'listener.name.';

/**
 * Stricter than for settings, so that a client variable such as KAFKA_BROKERS is not reported as a
 * misspelling of KAFKA_BROKER_ID.
 */
const MAX_VARIABLE_DISTANCE_RATIO = 0.15;

/** Names are truncated to this length before they are compared with known names. */
const MAX_COMPARED_LENGTH = 100;

/** Parses all settings. Problems are returned, never thrown. */
export function parseSettings(settings: Settings): ParsedSettings {
  const values = new Map<string, TypedValue>();
  const warnings: string[] = [];
  const problems: string[] = [];
  const unrelatedVariables: string[] = [];
  for (const [name, setting] of settings) {
    const definition = definitionOf(name);
    if (definition === undefined) {
      if (isPluginSetting(name, settings)) continue;
      const warning = unknownNameWarning(name, setting);
      if (warning === null) unrelatedVariables.push(setting.origin);
      else warnings.push(warning);
      continue;
    }
    if (definition.updateMode === 'dynamic-only' && setting.isDynamic !== true) {
      warnings.push(`${name} (${setting.origin}) is ignored: it can only be set dynamically`);
      continue;
    }
    const { typed, problem } = parseConfigValue(definition, setting.text);
    if (typed === null) {
      const hint = definition.type === 'PASSWORD' ? '' : valueHint(name, definition, setting.text);
      problems.push(formatProblem(name, redactPassword(definition, setting), problem + hint));
      continue;
    }
    values.set(name, typed);
    if (setting.warning !== undefined) warnings.push(setting.warning);
    // The value is valid, but it may not be what the user intended.
    const suspicious = suspiciousValueWarning(name, definition, setting);
    if (suspicious !== null) warnings.push(suspicious);
    for (const variable of unresolvedVariables(settings, setting))
      warnings.push(`${name} (${setting.origin}): ${variable} has no value and is left unresolved`);
  }
  if (unrelatedVariables.length > 0)
    warnings.push(`Ignoring variables that are not broker settings: ${unrelatedVariables.join(', ')}`);
  const isDefault = (name: string) =>
    !values.has(name) || values.get(name)?.text === brokerConfigByName(name)?.defaultText;
  warnings.push(...ignoredConfigWarnings(settings, isDefault), ...conflictWarnings(settings));
  return { values, warnings, problems };
}

/** Returns a message for each name that is neither a current nor a removed setting. */
export function unknownSettingMessages(settings: Settings): string[] {
  return [...settings.keys()]
    .filter(
      (name) =>
        definitionOf(name) === undefined && removalNotice(name) === null && !isPluginSetting(name, settings),
    )
    .map((name) => `Unknown setting ${name}${didYouMean(suggest(asSettingName(truncateName(name))))}`);
}

const AUTHORIZER_SETTINGS: ReadonlySet<string> = new Set(Object.values(AuthorizerSetting));

/** Whether the setting belongs to a config provider, the authorizer or a plugin. */
function isPluginSetting(name: string, settings: Settings): boolean {
  if (name === PROVIDERS_CONFIG || name.startsWith(`${PROVIDERS_CONFIG}.`)) return true;
  if (AUTHORIZER_SETTINGS.has(name)) return true;
  return PLUGIN_PREFIXES.some(({ defaultPrefix, setting }) =>
    name.startsWith(settings.get(setting)?.text || defaultPrefix),
  );
}

/** Looks up a definition, skipping any listener prefix and SASL mechanism. */
function definitionOf(name: string): ConfigDefinition | undefined {
  if (!name.startsWith(LISTENER_PREFIX)) return brokerConfigByName(name);
  for (let dot = name.indexOf('.', LISTENER_PREFIX.length); dot >= 0; dot = name.indexOf('.', dot + 1)) {
    const definition = brokerConfigByName(name.slice(dot + 1));
    if (definition !== undefined) return definition;
  }
  return undefined;
}

/** Hides the value of a password so that the setting can appear in a message. */
function redactPassword(definition: ConfigDefinition, setting: Setting): Setting {
  return definition.type === 'PASSWORD'
    ? { ...setting, text: '[hidden]', unresolvedText: '[hidden]' }
    : setting;
}

/**
 * Returns the warning for an unknown name, or null for a variable that is probably meant for another program.
 */
function unknownNameWarning(name: string, setting: Setting): string | null {
  const { isFromEnvironment = false, origin } = setting;
  const removed = removalNotice(name);
  if (removed !== null) return `${name} (${origin}) is ignored: ${removed}`;
  const normalized = asSettingName(truncateName(name));
  const suggestion = suggest(normalized, isFromEnvironment ? MAX_VARIABLE_DISTANCE_RATIO : undefined);
  if (isFromEnvironment)
    return suggestion === null
      ? null
      : `Unknown variable ${origin} is ignored; did you mean ${variableNameFor(suggestion, origin)}?`;
  return `Unknown setting ${name} (${origin}) is ignored${didYouMean(suggestion)}`;
}

function didYouMean(suggestion: string | null): string {
  return suggestion === null ? '' : `; did you mean ${suggestion}?`;
}

function truncateName(name: string): string {
  return name.slice(0, MAX_COMPARED_LENGTH);
}

/** Whether a warning suggests this setting, by its name or as an environment variable. */
export function suggestsSetting(warning: string, name: string): boolean {
  const forms = [name, variableNameFor(name, ''), variableNameFor(name, 'KAFKA_CFG_')];
  return forms.some((form) => warning.endsWith(`did you mean ${form}?`));
}

/** Converts an upper-case name or an environment variable to the form of a setting name. */
function asSettingName(name: string): string {
  return name
    .toLowerCase()
    .replace(/^kafka_(cfg_)?/, '')
    .replaceAll('_', '.');
}

/**
 * Suggests the broker equivalent of a topic config, or for any other name the most similar broker config.
 * Returns null if there is none.
 */
function suggest(name: string, maxDistanceRatio?: number): string | null {
  if (Object.hasOwn(topicConfigs, name)) {
    const topicConfig = topicConfigs[name as keyof typeof topicConfigs];
    return topicConfig.serverDefaults[0] ?? null;
  }
  return nearestName(name, brokerConfigNames(), maxDistanceRatio);
}
