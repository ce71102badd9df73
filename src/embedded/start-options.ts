/** What `Broker.start` takes, and how it becomes Kafka's settings. */
import type { BrokerError } from '../base/broker-error.ts';
import { nearestName } from '../config/nearest.ts';
import { unknownSettings } from '../config/read-settings.ts';
import { configError, settingsFrom } from '../config/settings.ts';
import { topicConfigs } from '../config/tables/topic.ts';
import type { NewTopic } from '../client/admin.ts';
import type { LoggerLike } from './any-logger.ts';
import { type OptionNames, warnOfUnknownOptions } from './unknown-options.ts';

/** A value of a setting, as text or as what the text stands for. */
export type SettingValue = string | number | boolean;

/** Kafka's configs by name. */
export type SettingValues = Readonly<Record<string, SettingValue>>;

/** A topic that is there when `Broker.start` resolves. */
export interface TopicOptions {
  /** `num.partitions` when left out. */
  readonly partitions?: number;
  /** Topic configs such as `cleanup.policy`. */
  readonly configs?: SettingValues;
}

/** How an embedded broker is started. Everything is optional. */
export interface StartOptions {
  /** Port on 127.0.0.1; any free one when left out. */
  readonly port?: number;
  /** Where data is kept; when left out, a temporary directory that `close` removes. */
  readonly dataDirectory?: string;
  /** Kafka's broker configs by name, over the development profile. */
  readonly settings?: SettingValues;
  /** Topics to create, by name or with their options. Those in `dataDirectory` stay as they are. */
  readonly topics?: readonly string[] | Readonly<Record<string, TopicOptions>>;
  /** Where log lines go, such as `console`; nowhere when left out. */
  readonly logger?: LoggerLike;
  /**
   * Whether the process stays alive until the broker is closed. When left out, it does if a port is given,
   * and not for a broker on any free port. See `Broker.ref`.
   */
  readonly keepAlive?: boolean;
}

/** The options of `Broker.start`. */
export const START_OPTIONS: OptionNames<StartOptions> = {
  port: true,
  dataDirectory: true,
  settings: true,
  topics: true,
  logger: true,
  keepAlive: true,
};

const TOPIC_OPTIONS: OptionNames<TopicOptions> = { partitions: true, configs: true };

/** Settings as texts. @throws BrokerError `CONFIG_INVALID` for unknown names and values that are no text. */
export function settingTexts(settings: SettingValues): Record<string, string> {
  const { texts, problems } = textsOf(settings);
  const unknown = unknownSettings(settingsFrom(texts, 'given'));
  if (problems.length + unknown.length > 0) throw configError([...problems, ...unknown]);
  return texts;
}

/** The topics in the form of a request. @throws BrokerError `CONFIG_INVALID`, as `settingTexts` */
export function newTopics(topics: NonNullable<StartOptions['topics']>): NewTopic[] {
  const named: readonly (readonly [string, TopicOptions])[] = isList(topics)
    ? topics.map((name) => [name, {}])
    : Object.entries(topics);
  return named.map(([name, options]) => {
    warnOfUnknownOptions(`Topic ${name}`, options, TOPIC_OPTIONS);
    const { partitions, configs = {} } = options;
    const { texts, problems } = textsOf(configs);
    const unknown = Object.keys(texts).filter((config) => !Object.hasOwn(topicConfigs, config));
    const lines = [...problems, ...unknown.map(unknownTopicConfig)];
    if (partitions !== undefined && !(Number.isInteger(partitions) && partitions > 0))
      lines.push(`partitions = ${String(partitions)} is not valid; allowed: whole numbers from 1`);
    if (lines.length > 0) throw inTopic(name, lines);
    return { name, configs: texts, ...(partitions === undefined ? {} : { numPartitions: partitions }) };
  });
}

/** The error of a topic that cannot be created. */
export function inTopic(name: string, problems: readonly string[]): BrokerError {
  return configError(problems.map((problem) => `Topic ${name}: ${problem}`));
}

function isList(topics: NonNullable<StartOptions['topics']>): topics is readonly string[] {
  return Array.isArray(topics);
}

function unknownTopicConfig(name: string): string {
  const nearest = nearestName(name, Object.keys(topicConfigs));
  return `Unknown topic config ${name}${nearest === null ? '' : `; did you mean ${nearest}?`}`;
}

/** What is undefined counts as left out. Callers without types may give anything. */
function textsOf(values: Readonly<Record<string, unknown>>): {
  readonly texts: Record<string, string>;
  readonly problems: readonly string[];
} {
  const texts: Record<string, string> = {};
  const problems: string[] = [];
  for (const [name, value] of Object.entries(values)) {
    if (typeof value === 'string' || typeof value === 'boolean' || Number.isFinite(value))
      texts[name] = String(value);
    else if (value !== undefined)
      problems.push(
        `${name} is ${value === null ? 'null' : `of type ${typeof value}`}; allowed: strings, numbers and booleans`,
      );
  }
  return { texts, problems };
}
