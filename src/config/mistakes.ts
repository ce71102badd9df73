/**
 * Detects common configuration mistakes. Rejected values get a hint; values that are accepted but probably
 * unintended get a warning.
 */
import { brokerConfigs } from './broker-configs.ts';
import type { ConfigReader } from './config-reader.ts';
import type { ConfigDefinition } from './definition.ts';
import { type Setting, type Settings, DEVELOPMENT_ORIGIN, shownText } from './settings.ts';

const KIB = 1024;

/** Multipliers for size suffixes. They are powers of two, like Kafka's default sizes. */
const SIZES: Readonly<Record<string, number>> = { '': 1, k: KIB, m: KIB ** 2, g: KIB ** 3, t: KIB ** 4 };

/** Milliseconds per time suffix. */
const TIMES: Readonly<Record<string, number>> = {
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
  const meant = definition.type === 'BOOLEAN' ? meantBoolean(trimmed) : meantNumber(name, trimmed);
  return meant === null ? '' : `; Kafka does not accept ${meant.what} here: write ${meant.value}`;
}

const QUOTED = /^(["'])(.*)\1$/;
const COMMENTED = /\s#/;

function meantBoolean(text: string): { what: string; value: string } | null {
  const word = text.toLowerCase();
  if (TRUE_WORDS.includes(word)) return { what: 'other words', value: 'true' };
  return FALSE_WORDS.includes(word) ? { what: 'other words', value: 'false' } : null;
}

function meantNumber(name: string, text: string): { what: string; value: string } | null {
  if (/^\d{1,3}([,_ ]\d{3})+$/.test(text)) return { what: 'separators', value: text.replace(/\D/g, '') };
  const [, digits = '', unit = ''] = /^(\d+(?:\.\d+)?) ?([a-z]+)$/i.exec(text) ?? [];
  if (unit === '') return null;
  const own = NAME_UNITS.find(([ending]) => name.endsWith(ending));
  const factor =
    own === undefined ? SIZES[unit.toLowerCase().replace(/i?b(ytes)?$/, '')] : TIMES[unit.toLowerCase()];
  if (factor === undefined) return null;
  const value = (Number(digits) * factor) / (own?.[1] ?? 1);
  return Number.isSafeInteger(value) ? { what: 'units', value: String(value) } : null;
}

/** Settings that no longer exist in Kafka 4, with an explanation. A name that ends in a dot is a prefix. */
const REMOVED: readonly (readonly [string, string])[] = [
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
export function removedSince(name: string): string | null {
  const found = REMOVED.find(([start]) => (start.endsWith('.') ? name.startsWith(start) : name === start));
  return found === undefined ? null : `it does not exist in Kafka 4 (${found[1]})`;
}

/** Configs that set the same value, in order of precedence. */
const ALTERNATIVES: readonly (readonly (keyof typeof brokerConfigs)[])[] = [
  ['log.dirs', 'log.dir'],
  ['log.retention.ms', 'log.retention.minutes', 'log.retention.hours'],
  ['log.roll.ms', 'log.roll.hours'],
  ['log.roll.jitter.ms', 'log.roll.jitter.hours'],
];

/** Returns a warning for each setting that is overridden by a synonym or set twice. */
export function contradictions(settings: Settings): string[] {
  const lines: string[] = [];
  for (const names of ALTERNATIVES) {
    const [winner, ...rest] = names.filter((name) => isWish(name, settings.get(name)));
    for (const name of rest)
      lines.push(
        `${name} (${originOf(settings, name)}) has no effect: ` +
          `${String(winner)} (${originOf(settings, String(winner))}) takes precedence`,
      );
  }
  for (const [name, { earlierOrigin, origin }] of settings)
    if (earlierOrigin !== undefined)
      lines.push(`${name} is set twice (${earlierOrigin}; ${origin}); the last value is used`);
  return lines;
}

/** Whether the user set the config to a non-default value. */
function isWish(name: keyof typeof brokerConfigs, setting: Setting | undefined): boolean {
  if (setting === undefined || setting.origin === DEVELOPMENT_ORIGIN) return false;
  return setting.text.trim() !== brokerConfigs[name].defaultText;
}

function originOf(settings: Settings, name: string): string {
  return settings.get(name)?.origin ?? '';
}

/** Returns a warning if a valid value contains quotes or a trailing comment, or null otherwise. */
export function oddText(name: string, definition: ConfigDefinition, setting: Setting): string | null {
  if (definition.type !== 'STRING' && definition.type !== 'LIST') return null;
  const text = setting.text.trim();
  const oddity = QUOTED.test(text)
    ? 'the quotation marks are'
    : COMMENTED.test(text)
      ? 'the text after # is'
      : null;
  if (oddity === null) return null;
  return `${name} = "${shownText(setting)}" (${setting.origin}): ${oddity} part of the value, as in Kafka`;
}

/**
 * Returns a warning for each `listener.name.*` setting that matches no listener, for example because of a
 * typo.
 */
export function unknownListenerWarnings(config: ConfigReader, settings: Settings): string[] {
  const known = [...config.get('listeners'), ...config.get('controller.listener.names')].map((text) =>
    text.replace(/:.*/, '').toLowerCase(),
  );
  // Files are often shared between roles, so a name in the protocol map also counts as a known listener.
  if (config.isSet('listener.security.protocol.map'))
    for (const pair of config.get('listener.security.protocol.map').split(','))
      known.push(pair.replace(/:.*/, '').trim().toLowerCase());
  return [...settings]
    .filter(
      ([name]) =>
        name.startsWith('listener.name.') && !known.some((each) => name.startsWith(`listener.name.${each}.`)),
    )
    .map(
      ([name, { origin }]) =>
        `${name} (${origin}) has no effect: the prefix must contain a listener name in lower case`,
    );
}
