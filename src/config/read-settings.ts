/** From settings as texts to typed values: unknown names, values of the wrong type or out of range. */
import { AuthorizerSetting } from './authorizers.ts';
import { brokerConfigByName, brokerConfigNames } from './broker-configs.ts';
import { readText, type ConfigDefinition } from './definition.ts';
import { warnOfIneffective } from './effects.ts';
import { variableOf } from './environment.ts';
import { contradictions, oddText, removedSince, valueHint } from './mistakes.ts';
import { nearestName } from './nearest.ts';
import { unresolvedVariables } from './providers.ts';
import { complaint, type Setting, type Settings } from './settings.ts';
import { topicConfigs } from './tables/topic.ts';
import type { TypedValue } from './values.ts';

/** What settings come to. */
export interface ReadSettings {
  /** Values by name; a config of one listener keeps its prefix `listener.name.{name}.`. */
  readonly values: ReadonlyMap<string, TypedValue>;
  /** One line for each setting that has no effect. */
  readonly warnings: readonly string[];
  /** One line for each setting that stops the start. */
  readonly problems: readonly string[];
}

/** Settings of `config.providers`, which were used before values are read. */
const PROVIDERS = 'config.providers';

/** Prefixes of settings whose names only a plug-in knows; a setting can rename them. */
const PLUGIN_PREFIXES: readonly { readonly fallback: string; readonly setting: string }[] = [
  { fallback: 'rlmm.config.', setting: 'remote.log.metadata.manager.impl.prefix' },
  { fallback: 'rsm.config.', setting: 'remote.log.storage.manager.impl.prefix' },
];

const LISTENER_PREFIX = 'listener.name.';

/** Variables such as KAFKA_BROKERS are for clients, and no misspelling of KAFKA_BROKER_ID. */
const MAX_VARIABLE_DISTANCE_SHARE = 0.15;

/** Longest name that is compared with the known ones; a longer one is no misspelling of any. */
const MAX_COMPARED_LENGTH = 100;

/** Reads all settings; never throws. */
export function readSettings(settings: Settings): ReadSettings {
  const values = new Map<string, TypedValue>();
  const warnings: string[] = [];
  const problems: string[] = [];
  const strangers: string[] = [];
  for (const [name, setting] of settings) {
    const definition = definitionOf(name);
    if (definition === undefined) {
      if (isForOthers(name, settings)) continue;
      const warning = unknown(name, setting);
      if (warning === null) strangers.push(setting.origin);
      else warnings.push(warning);
      continue;
    }
    if (definition.updateMode === 'dynamic-only' && setting.isDynamic !== true) {
      warnings.push(`${name} (${setting.origin}) is ignored: it can only be set while the broker runs`);
      continue;
    }
    const { typed, problem } = readText(definition, setting.text);
    if (typed === null) {
      const hint = definition.type === 'PASSWORD' ? '' : valueHint(name, definition, setting.text);
      problems.push(complaint(name, shown(definition, setting), problem + hint));
      continue;
    }
    values.set(name, typed);
    if (setting.warning !== undefined) warnings.push(setting.warning);
    const odd = oddText(name, definition, setting);
    if (odd !== null) warnings.push(odd);
    for (const variable of unresolvedVariables(settings, setting))
      warnings.push(`${name} (${setting.origin}): ${variable} has no value and stays as it is written`);
  }
  if (strangers.length > 0)
    warnings.push(`Variables that are no settings of a broker have no effect: ${strangers.join(', ')}`);
  const isDefault = (name: string) =>
    !values.has(name) || values.get(name)?.text === brokerConfigByName(name)?.defaultText;
  warnings.push(...warnOfIneffective(settings, isDefault), ...contradictions(settings));
  return { values, warnings, problems };
}

/** One line for each name that no setting has, or ever had. */
export function unknownSettings(settings: Settings): string[] {
  return [...settings.keys()]
    .filter(
      (name) =>
        definitionOf(name) === undefined && removedSince(name) === null && !isForOthers(name, settings),
    )
    .map((name) => `Unknown setting ${name}${hintOf(suggest(asSettingName(shortened(name))))}`);
}

const AUTHORIZER_SETTINGS: ReadonlySet<string> = new Set(Object.values(AuthorizerSetting));

/** True for names that only `config.providers`, the authorizer or a plug-in knows. */
function isForOthers(name: string, settings: Settings): boolean {
  if (name === PROVIDERS || name.startsWith(`${PROVIDERS}.`)) return true;
  if (AUTHORIZER_SETTINGS.has(name)) return true;
  return PLUGIN_PREFIXES.some(({ fallback, setting }) =>
    name.startsWith(settings.get(setting)?.text || fallback),
  );
}

/** The definition of a name, with or without the prefix of a listener (and of a SASL mechanism after it). */
function definitionOf(name: string): ConfigDefinition | undefined {
  if (!name.startsWith(LISTENER_PREFIX)) return brokerConfigByName(name);
  for (let dot = name.indexOf('.', LISTENER_PREFIX.length); dot >= 0; dot = name.indexOf('.', dot + 1)) {
    const definition = brokerConfigByName(name.slice(dot + 1));
    if (definition !== undefined) return definition;
  }
  return undefined;
}

/** A setting as a message may show it: passwords are not. */
function shown(definition: ConfigDefinition, setting: Setting): Setting {
  return definition.type === 'PASSWORD' ? { ...setting, text: '[hidden]', written: '[hidden]' } : setting;
}

/** The warning of an unknown name; null for a variable that others than a broker may be meant to read. */
function unknown(name: string, setting: Setting): string | null {
  const { isVariable = false, origin } = setting;
  const removed = removedSince(name);
  if (removed !== null) return `${name} (${origin}) is ignored: ${removed}`;
  const written = asSettingName(shortened(name));
  const suggestion = suggest(written, isVariable ? MAX_VARIABLE_DISTANCE_SHARE : undefined);
  if (isVariable)
    return suggestion === null
      ? null
      : `Unknown variable ${origin} is ignored; did you mean ${variableOf(suggestion, origin)}?`;
  return `Unknown setting ${name} (${origin}) is ignored${hintOf(suggestion)}`;
}

/** The end of a line about an unknown name. */
function hintOf(suggestion: string | null): string {
  return suggestion === null ? '' : `; did you mean ${suggestion}?`;
}

function shortened(name: string): string {
  return name.slice(0, MAX_COMPARED_LENGTH);
}

/** True if a warning suggests this setting, in any of its forms. */
export function suggests(warning: string, name: string): boolean {
  const forms = [name, variableOf(name, ''), variableOf(name, 'KAFKA_CFG_')];
  return forms.some((form) => warning.endsWith(`did you mean ${form}?`));
}

/** A name as settings are written, also for one in capitals or that of a variable of the environment. */
function asSettingName(name: string): string {
  return name
    .toLowerCase()
    .replace(/^kafka_(cfg_)?/, '')
    .replaceAll('_', '.');
}

/** A topic's name for a config leads to the broker's, anything else to what is spelled alike. */
function suggest(name: string, maxDistanceShare?: number): string | null {
  if (Object.hasOwn(topicConfigs, name)) {
    const topicConfig = topicConfigs[name as keyof typeof topicConfigs];
    return topicConfig.serverDefaults[0] ?? null;
  }
  return nearestName(name, brokerConfigNames(), maxDistanceShare);
}
