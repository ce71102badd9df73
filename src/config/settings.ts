/** Raw, unvalidated settings. Each records its origin, and layers of settings can be merged. */
import { BrokerError } from '../base/broker-error.ts';
import { printable } from '../base/printable.ts';
import { HIDDEN, redactText, redactUrls } from './redaction.ts';

export interface Setting {
  readonly text: string;
  /** Where the value was set, for messages: `server.properties, line 3`, `KAFKA_NODE_ID` or `--set`. */
  readonly origin: string;
  /** True if `origin` is an environment variable. */
  readonly isFromEnvironment?: boolean;
  /** True for a dynamic config, which is stored in the cluster metadata. */
  readonly isDynamic?: boolean;
  /** A warning to log when the value was chosen on the operator's behalf. */
  readonly warning?: string;
  /** The origin of an earlier, different value for this name in the same source. */
  readonly earlierOrigin?: string;
  /** The value before `config.providers` variables were resolved. Messages show only this form. */
  readonly unresolvedText?: string;
  /** The values that the variables resolved to. `redactSecrets` masks them in messages. */
  readonly secrets?: readonly string[];
}

/** The origin of the development profile's defaults. */
export const DEVELOPMENT_ORIGIN = 'development profile';

export type Settings = ReadonlyMap<string, Setting>;

/** Merges layers of settings; later layers take precedence. */
export function overlay(...layers: readonly Settings[]): Settings {
  return new Map(layers.flatMap((layer) => [...layer]));
}

export function settingsFrom(values: Readonly<Record<string, string>>, origin: string): Settings {
  return new Map(Object.entries(values).map(([name, text]) => [name, { text, origin }]));
}

/** Returns the items of a comma-separated setting, or none if it is not set. */
export function listOf(settings: Settings, name: string): string[] {
  return (settings.get(name)?.text ?? '').split(',').flatMap((item) => item.trim() || []);
}

/** Maximum length of a value quoted in a message. */
const MAX_SHOWN_LENGTH = 200;

/**
 * Formats a complete error message, for example: `log.roll.hours = "0" (KAFKA_LOG_ROLL_HOURS) is not valid;
 * allowed: 1 or more`.
 */
export function formatProblem(name: string, setting: Setting, problem: string): string {
  return `${name} = "${displayValue(setting)}" (${setting.origin}) is not valid; ${problem}`;
}

/** Shorter values are assumed to be numbers or flags rather than secrets. */
const MIN_SECRET_LENGTH = 4;

/**
 * Masks the credentials in URLs and, ignoring case, the values that config providers resolved. Values shorter
 * than `MIN_SECRET_LENGTH` are not masked.
 */
export function redactSecrets(settings: Settings, message: string): string {
  // Longest first, so that a secret that contains another one is masked completely.
  const secrets = [...settings.values()]
    .flatMap((setting) => setting.secrets ?? [])
    .filter((secret) => secret.length >= MIN_SECRET_LENGTH)
    .sort((a, b) => b.length - a.length);
  return secrets.reduce(
    (text, secret) => text.replaceAll(new RegExp(RegExp.escape(secret), 'gi'), HIDDEN),
    redactUrls(message),
  );
}

/**
 * Returns the value escaped and truncated for a message, with config provider variables left unresolved.
 * The caller must not pass a password setting.
 */
export function displayValue(setting: Setting): string {
  return printable(redactText(setting.unresolvedText ?? setting.text), MAX_SHOWN_LENGTH);
}

/**
 * Adds a setting while a single source is being read. A duplicate replaces the earlier setting and, if their
 * values differ, records the earlier origin.
 */
export function addSetting(settings: Map<string, Setting>, name: string, setting: Setting): void {
  const earlier = settings.get(name);
  const differs = earlier !== undefined && earlier.text !== setting.text;
  // Delete first so that the entry moves to the end of the iteration order.
  settings.delete(name);
  settings.set(name, differs ? { ...setting, earlierOrigin: earlier.origin } : setting);
}

/** Creates the error that aborts startup, with one line per problem. */
export function configError(problems: readonly string[]): BrokerError {
  return new BrokerError('CONFIG_INVALID', problems.join('\n'));
}
