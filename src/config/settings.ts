/** What users have set: names and texts with where they come from, in layers, not yet looked at. */
import { BrokerError } from '../base/broker-error.ts';
import { printable } from '../base/printable.ts';

/** One setting. */
export interface Setting {
  readonly text: string;
  /** Where it was set, for messages: `server.properties, line 3`, `KAFKA_NODE_ID`, `--set`. */
  readonly origin: string;
  /** True if `origin` is a variable of the environment. */
  readonly isVariable?: boolean;
  /** True for a dynamic config, which is stored in the cluster metadata. */
  readonly isDynamic?: boolean;
  /** What to tell the operator about a value that they did not choose. */
  readonly warning?: string;
  /** Where the same source set the name before, to another value. */
  readonly earlierOrigin?: string;
  /**
   * For a value with variables of `config.providers`: the text as it was written, which is all that messages
   * show.
   */
  readonly written?: string;
  /** What the variables stand for; no message may repeat it. */
  readonly secrets?: readonly string[];
}

/** Origin of what nobody has set: the development profile. */
export const DEVELOPMENT_ORIGIN = 'development profile';

/** Settings by name. */
export type Settings = ReadonlyMap<string, Setting>;

/** Lays settings over each other; a later layer wins. */
export function overlay(...layers: readonly Settings[]): Settings {
  return new Map(layers.flatMap((layer) => [...layer]));
}

/** Settings of one origin. */
export function settingsFrom(values: Readonly<Record<string, string>>, origin: string): Settings {
  return new Map(Object.entries(values).map(([name, text]) => [name, { text, origin }]));
}

/** Longest value that a message repeats. */
const MAX_SHOWN_LENGTH = 200;

/**
 * A complaint about a setting, complete in itself: `log.roll.hours = "0" (KAFKA_LOG_ROLL_HOURS) is not valid;
 * allowed: 1 or more`.
 */
export function complaint(name: string, setting: Setting, problem: string): string {
  return `${name} = "${shownText(setting)}" (${setting.origin}) is not valid; ${problem}`;
}

/** What stands for a secret in messages. */
const HIDDEN = '[hidden]';

/** Shorter values of variables are numbers and flags, not secrets. */
const MIN_SECRET_LENGTH = 4;

/** A message without anything that variables of `config.providers` stand for, in whatever case it comes. */
export function withoutSecrets(settings: Settings, message: string): string {
  const secrets = [...settings.values()]
    .flatMap((setting) => setting.secrets ?? [])
    .filter((secret) => secret.length >= MIN_SECRET_LENGTH)
    .sort((a, b) => b.length - a.length);
  return secrets.reduce(
    (text, secret) =>
      text.replaceAll(new RegExp(secret.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&'), 'gi'), HIDDEN),
    message,
  );
}

/** The text of a setting as messages may show it. */
export function shownText(setting: Setting): string {
  return printable(setting.written ?? setting.text, MAX_SHOWN_LENGTH);
}

/**
 * Adds a setting to those of the same source; a later one of the same name wins, and remembers the earlier.
 */
export function addSetting(settings: Map<string, Setting>, name: string, setting: Setting): void {
  const earlier = settings.get(name);
  const differs = earlier !== undefined && earlier.text !== setting.text;
  settings.delete(name);
  settings.set(name, differs ? { ...setting, earlierOrigin: earlier.origin } : setting);
}

/** The error that stops a start. Its message has one line per problem. */
export function configError(problems: readonly string[]): BrokerError {
  return new BrokerError('CONFIG_INVALID', problems.join('\n'));
}
