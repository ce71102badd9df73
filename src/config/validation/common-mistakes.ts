/**
 * Detects common configuration mistakes. Rejected values get a hint; values that are accepted but probably
 * unintended get a warning.
 */
import { brokerConfigByName, brokerConfigs } from '../tables/broker.ts';
import type { ConfigReader } from '../config-reader.ts';
import type { ConfigDefinition } from '../definition.ts';
import { type Setting, type Settings, DEVELOPMENT_ORIGIN, displayValue } from '../settings.ts';
import { isProtective, protectionProblem } from './protective-settings.ts';

const KIB = 1024;

/** Multipliers for size suffixes. They are powers of two, like Kafka's default sizes. */
const SIZE_SUFFIXES: Readonly<Record<string, number>> = {
  '': 1,
  k: KIB,
  m: KIB ** 2,
  g: KIB ** 3,
  t: KIB ** 4,
};

/** Milliseconds per time suffix. */
const TIME_SUFFIXES: Readonly<Record<string, number>> = {
  ms: 1,
  s: 1000,
  sec: 1000,
  m: 60_000,
  min: 60_000,
  h: 3_600_000,
  d: 86_400_000,
  w: 604_800_000,
};

/** Milliseconds per unit, by the suffix of the config name. */
const NAME_UNITS: readonly (readonly [string, number])[] = [
  ['.ms', 1],
  ['.seconds', 1000],
  ['.minutes', 60_000],
  ['.hours', 3_600_000],
];

const TRUE_WORDS = ['yes', 'on', '1', 'enabled'];
const FALSE_WORDS = ['no', 'off', '0', 'disabled'];

/**
 * Suggests a correction for an invalid value, phrased to be appended to the error message. Returns an empty
 * string if there is no suggestion.
 */
export function valueHint(name: string, definition: ConfigDefinition, text: string): string {
  const trimmed = text.trim();
  const quoted = QUOTED.exec(trimmed);
  if (quoted !== null) return `; Kafka treats quotation marks as part of the value: write ${quoted[2] ?? ''}`;
  if (COMMENTED.test(trimmed))
    return '; Kafka treats a trailing comment as part of the value: move it to a separate line';
  const guess = definition.type === 'BOOLEAN' ? guessBoolean(trimmed) : guessNumber(name, trimmed);
  return guess === null ? '' : `; Kafka does not accept ${guess.mistake} here: write ${guess.value}`;
}

const QUOTED = /^(["'])(.*)\1$/;
const COMMENTED = /\s#/;

function guessBoolean(text: string): { mistake: string; value: string } | null {
  const word = text.toLowerCase();
  if (TRUE_WORDS.includes(word)) return { mistake: 'other words', value: 'true' };
  return FALSE_WORDS.includes(word) ? { mistake: 'other words', value: 'false' } : null;
}

/**
 * Converts a number written with separators or a unit to a plain integer. The unit is a time unit if the
 * config's name ends in one, and a size unit otherwise. Returns null if the text has another form.
 */
function guessNumber(name: string, text: string): { mistake: string; value: string } | null {
  if (/^\d{1,3}([,_ ]\d{3})+$/.test(text)) return { mistake: 'separators', value: text.replace(/\D/g, '') };
  const [, digits = '', unit = ''] = /^(\d+(?:\.\d+)?) ?([a-z]+)$/i.exec(text) ?? [];
  if (unit === '') return null;
  const nameUnit = NAME_UNITS.find(([suffix]) => name.endsWith(suffix));
  const factor =
    nameUnit === undefined
      ? SIZE_SUFFIXES[unit.toLowerCase().replace(/i?b(ytes)?$/, '')]
      : TIME_SUFFIXES[unit.toLowerCase()];
  if (factor === undefined) return null;
  const value = (Number(digits) * factor) / (nameUnit?.[1] ?? 1);
  return Number.isSafeInteger(value) ? { mistake: 'units', value: String(value) } : null;
}

/** Settings that no longer exist in Kafka 4, with an explanation. A name that ends in a dot is a prefix. */
const REMOVED_SETTINGS: readonly (readonly [string, string])[] = [
  ['zookeeper.', 'ZooKeeper is not used; this node runs a separate KRaft cluster'],
  ['inter.broker.protocol.version', 'use the metadata.version feature instead'],
  ['log.message.format.version', 'only message format v2 is supported'],
  ['log.message.downconversion.enable', 'only message format v2 is supported'],
  ['log.message.timestamp.difference.max.ms', 'see log.message.timestamp.before.max.ms and .after.max.ms'],
  ['control.plane.listener.name', 'see controller.listener.names'],
  ['broker.id.generation.enable', 'set node.id instead'],
  ['reserved.broker.max.id', 'set node.id instead'],
  ['advertised.host.name', 'see advertised.listeners'],
  ['advertised.port', 'see advertised.listeners'],
  ['host.name', 'see listeners'],
  ['port', 'see listeners'],
];

/** Returns an explanation if the setting no longer exists in Kafka 4, or null otherwise. */
export function removalNotice(name: string): string | null {
  const found = REMOVED_SETTINGS.find(([pattern]) =>
    pattern.endsWith('.') ? name.startsWith(pattern) : name === pattern,
  );
  return found === undefined ? null : `it does not exist in Kafka 4 (${found[1]})`;
}

/** Configs that set the same value, in order of precedence. */
const SYNONYMS: readonly (readonly (keyof typeof brokerConfigs)[])[] = [
  ['log.dirs', 'log.dir'],
  ['log.retention.ms', 'log.retention.minutes', 'log.retention.hours'],
  ['log.roll.ms', 'log.roll.hours'],
  ['log.roll.jitter.ms', 'log.roll.jitter.hours'],
];

/** Returns a warning for each of the `known` settings that is overridden by a synonym or set twice. */
export function conflictWarnings(settings: Settings, known: ReadonlyMap<string, unknown>): string[] {
  const warnings: string[] = [];
  for (const names of SYNONYMS) {
    const [winner, ...rest] = names.filter((name) => isCustomized(name, settings.get(name)));
    for (const name of rest)
      warnings.push(
        `${name} (${originOf(settings, name)}) has no effect: ` +
          `${String(winner)} (${originOf(settings, String(winner))}) takes precedence`,
      );
  }
  for (const [name, { earlierOrigin, origin }] of settings)
    if (earlierOrigin !== undefined && known.has(name))
      warnings.push(`${name} is set twice (${earlierOrigin}; ${origin}); the last value is used`);
  return warnings;
}

/** Whether the user set the config to a non-default value. */
function isCustomized(name: keyof typeof brokerConfigs, setting: Setting | undefined): boolean {
  if (setting === undefined || setting.origin === DEVELOPMENT_ORIGIN) return false;
  return setting.text.trim() !== brokerConfigs[name].defaultText;
}

function originOf(settings: Settings, name: string): string {
  return settings.get(name)?.origin ?? '';
}

/** Returns a warning if a valid value contains quotes or a trailing comment, or null otherwise. */
export function suspiciousValueWarning(
  name: string,
  definition: ConfigDefinition,
  setting: Setting,
): string | null {
  if (definition.type !== 'STRING' && definition.type !== 'LIST') return null;
  const text = setting.text.trim();
  const suspiciousPart = QUOTED.test(text)
    ? 'the quotation marks are'
    : COMMENTED.test(text)
      ? 'the text after # is'
      : null;
  if (suspiciousPart === null) return null;
  return `${name} = "${displayValue(setting)}" (${setting.origin}): ${suspiciousPart} part of the value, as in Kafka`;
}

const LISTENER_PREFIX = 'listener.name.';
const MECHANISM_PREFIXES = ['', 'gssapi.', 'oauthbearer.', 'plain.', 'scram-sha-256.', 'scram-sha-512.'];

/** Removes the listener prefix and the SASL mechanism from the name of a known setting. */
export function baseNameOf(name: string): string {
  if (!name.startsWith(LISTENER_PREFIX)) return name;
  for (let dot = name.indexOf('.', LISTENER_PREFIX.length); dot >= 0; dot = name.indexOf('.', dot + 1))
    if (brokerConfigByName(name.slice(dot + 1)) !== undefined) return name.slice(dot + 1);
  return name;
}

/**
 * Finds the settings whose `listener.name.*` prefix matches no listener or mechanism. Those that protect the
 * listener are problems.
 */
export function checkListenerPrefixes(
  config: ConfigReader,
  settings: Settings,
): Readonly<Record<'problems' | 'warnings', string[]>> {
  // Files are often shared between roles, so a name in the protocol map also counts as a known listener.
  const usesMap =
    config.isSet('listener.security.protocol.map') || !config.get('process.roles').includes('broker');
  const listeners = [
    ...config.get('listeners'),
    ...config.get('controller.listener.names'),
    config.get('inter.broker.listener.name') ?? config.get('security.inter.broker.protocol'),
    ...(usesMap ? config.get('listener.security.protocol.map').split(',') : []),
  ].map((text) => text.replace(/:.*/, '').trim().toLowerCase());
  const prefixes = listeners.flatMap((listener) =>
    MECHANISM_PREFIXES.map((mechanism) => `${LISTENER_PREFIX}${listener}.${mechanism}`),
  );
  const result = { problems: [] as string[], warnings: [] as string[] };
  for (const [name, { origin, isFromEnvironment, isDynamic }] of settings) {
    const base = baseNameOf(name);
    if (base === name || prefixes.includes(name.slice(0, -base.length))) continue;
    const rule =
      isFromEnvironment === true ? 'with __ for an underscore and ___ for a hyphen' : 'in lower case';
    const message = `${name} (${origin}) has no effect: the prefix must name a listener, and any SASL mechanism, ${rule}.`;
    // A stored value must not keep the node from starting.
    const problem =
      isProtective(base) && isDynamic !== true ? protectionProblem(settings, name, message) : null;
    if (problem === null) result.warnings.push(message);
    else result.problems.push(problem);
  }
  return result;
}
