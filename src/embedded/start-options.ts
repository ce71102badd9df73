/** Options of `Broker.start` and their conversion to Kafka configs. */
import type { BrokerError } from '../base/broker-error.ts';
import { nearestName } from '../base/nearest-name.ts';
import { unknownSettingMessages } from '../config/validation/parse-settings.ts';
import { configError, settingsFrom } from '../config/settings.ts';
import { topicConfigs } from '../config/tables/topic.ts';
import type { NewTopic } from '../client/admin/admin.ts';
import type { LoggerLike } from './logger-adapter.ts';
import { type OptionNames, rejectUnknownOptions } from './unknown-options.ts';

/** A config value. Numbers and booleans are converted to strings. */
export type SettingValue = string | number | boolean;

/** Kafka configs by name. */
export type SettingValues = Readonly<Record<string, SettingValue>>;

/** Options for a new topic. */
export interface TopicOptions {
  /** Number of partitions. Defaults to the broker's `num.partitions`. */
  readonly partitions?: number;
  /** Topic configs such as `cleanup.policy`. */
  readonly configs?: SettingValues;
}

/** Options for `Broker.start`. */
export interface StartOptions {
  /** Port to listen on at 127.0.0.1. Defaults to any free port. */
  readonly port?: number;
  /** Directory for the broker's data. Defaults to a temporary directory that `close()` deletes. */
  readonly dataDirectory?: string;
  /** Enables tiered storage in `s3://bucket/prefix` or a directory, which `close()` does not delete. */
  readonly remoteStorage?: string;
  /** Kafka broker configs, which override the development defaults. */
  readonly settings?: SettingValues;
  /**
   * Topics to create, as a list of names or a map from name to options. Topics that already exist in
   * `dataDirectory` are left unchanged.
   */
  readonly topics?: readonly string[] | Readonly<Record<string, TopicOptions>>;
  /** Whether to serve a schema registry, on a free port unless one is given. See `schemaRegistryUrl`. */
  readonly schemaRegistry?: boolean | { readonly port?: number };
  /** Whether to serve the console and HTTP API, on a free port unless one is given. See `consoleUrl`. */
  readonly console?: boolean | { readonly port?: number };
  /** Destination for the broker's logs, such as `console`. Logging is disabled by default. */
  readonly logger?: LoggerLike;
  /**
   * Whether the broker keeps the process alive until it is closed. Defaults to true for a fixed port and
   * false for an automatically chosen one. See `Broker.ref`.
   */
  readonly keepAlive?: boolean;
  /** Timeout for creating topics, producing and reading. Defaults to 4,000, or 15,000 with several nodes. */
  readonly requestTimeoutMs?: number;
}

export const START_OPTIONS: OptionNames<StartOptions> = {
  port: true,
  dataDirectory: true,
  remoteStorage: true,
  settings: true,
  topics: true,
  schemaRegistry: true,
  console: true,
  logger: true,
  keepAlive: true,
  requestTimeoutMs: true,
};

/** Requests carry the timeout as an INT32. */
const MAX_REQUEST_TIMEOUT_MS = 0x7fff_ffff;
const TOPIC_OPTIONS: OptionNames<TopicOptions> = { partitions: true, configs: true };

/**
 * Converts settings to strings.
 * @throws BrokerError `CONFIG_INVALID` for an unknown name or an unsupported value type
 */
export function toSettingStrings(settings: SettingValues): Record<string, string> {
  const { strings, problems } = stringifyValues(settings);
  const unknown = unknownSettingMessages(settingsFrom(strings, 'given'));
  if (problems.length + unknown.length > 0) throw configError([...problems, ...unknown]);
  return strings;
}

/** @throws BrokerError `CONFIG_INVALID` */
export function requestTimeoutOf({ requestTimeoutMs: value }: StartOptions): number | undefined {
  if (value === undefined || (Number.isInteger(value) && value > 0 && value <= MAX_REQUEST_TIMEOUT_MS))
    return value;
  throw configError([
    `Invalid value ${String(value)} for requestTimeoutMs: expected an integer from 1 to ${MAX_REQUEST_TIMEOUT_MS}`,
  ]);
}

/** Converts the `console`, `schemaRegistry` and `remoteStorage` options to settings. */
export function featureSettings(options: StartOptions): Record<string, string> {
  const settingsOf = (prefix: string, option: StartOptions['console']): Record<string, string> => {
    if (!option) return {};
    const port = option === true ? 0 : (option.port ?? 0);
    return { [`${prefix}.enable`]: 'true', [`${prefix}.port`]: String(port) };
  };
  return {
    ...settingsOf('odradek.console', options.console),
    ...settingsOf('odradek.schema.registry', options.schemaRegistry),
    ...toSettingStrings(
      options.remoteStorage === undefined ? {} : { 'odradek.remote.storage': options.remoteStorage },
    ),
  };
}

/**
 * Validates the `topics` option and converts it to CreateTopics entries.
 * @throws BrokerError `CONFIG_INVALID`
 */
export function toNewTopics(topics: NonNullable<StartOptions['topics']>): NewTopic[] {
  const entries: readonly (readonly [string, TopicOptions])[] = isNameList(topics)
    ? topics.map((name) => [name, {}])
    : Object.entries(topics);
  return entries.map(([name, options]) => {
    if (typeof name !== 'string')
      throw configError([
        'topics must be a list of names, or an object such as { orders: { partitions: 3 } }',
      ]);
    rejectUnknownOptions(`Topic ${name}`, options, TOPIC_OPTIONS);
    const { partitions, configs = {} } = options;
    const { strings, problems } = stringifyValues(configs);
    const unknown = Object.keys(strings).filter((config) => !Object.hasOwn(topicConfigs, config));
    const errors = [...problems, ...unknown.map(unknownTopicConfig)];
    if (partitions !== undefined && !(Number.isInteger(partitions) && partitions > 0))
      errors.push(`Invalid value ${String(partitions)} for partitions: expected a positive integer`);
    if (errors.length > 0) throw topicConfigError(name, errors);
    return { name, configs: strings, ...(partitions === undefined ? {} : { numPartitions: partitions }) };
  });
}

export function topicConfigError(name: string, problems: readonly string[]): BrokerError {
  return configError(problems.map((problem) => `Topic ${name}: ${problem}`));
}

function isNameList(topics: NonNullable<StartOptions['topics']>): topics is readonly string[] {
  return Array.isArray(topics);
}

function unknownTopicConfig(name: string): string {
  const nearest = nearestName(name, Object.keys(topicConfigs));
  return `Unknown topic config ${name}${nearest === null ? '' : `; did you mean ${nearest}?`}`;
}

/** Skips undefined values and checks the types of the rest, since JavaScript callers can pass anything. */
function stringifyValues(values: Readonly<Record<string, unknown>>): {
  readonly strings: Record<string, string>;
  readonly problems: readonly string[];
} {
  const strings: Record<string, string> = {};
  const problems: string[] = [];
  for (const [name, value] of Object.entries(values)) {
    if (typeof value === 'string' || typeof value === 'boolean' || Number.isFinite(value))
      strings[name] = String(value);
    else if (value !== undefined)
      problems.push(
        `${name} is ${value === null ? 'null' : `of type ${typeof value}`}; expected a string, number ` +
          'or boolean',
      );
  }
  return { strings, problems };
}
