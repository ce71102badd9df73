/** Translates options and the `--source-config` file to mirror settings. */
import { parseDurationMs } from '../../base/time.ts';
import { resolve } from 'node:path';
import type { Command } from 'commander';
import { isValidTopicName } from '../../metadata/topics/topic-names.ts';
import {
  collectValues,
  expandUnits,
  joinValues,
  parseAddresses,
  parseBytes,
  parseInteger,
  parseKeyValuePairs,
  UsageError,
} from '../command-options.ts';
import { BOOTSTRAP_SERVERS, readClientProperties } from '../profile/client-properties.ts';

export interface SourceFlags {
  readonly source?: string;
  readonly sourceConfig?: string;
}

export interface SettingFlags
  extends SourceFlags,
    Partial<Readonly<Record<keyof typeof PATTERN_SETTINGS, string>>> {
  readonly backup?: string;
  readonly throttle?: string;
  readonly syncInterval?: string;
  readonly replicationFactor?: string;
  readonly topicConfig?: readonly string[];
  readonly retention?: string;
  readonly failback?: boolean;
  readonly set?: readonly string[];
}

export const REMOTE_STORAGE = 'remote.storage';

const PATTERN_SETTINGS = {
  topic: 'topics.include',
  excludeTopic: 'topics.exclude',
  group: 'groups.include',
  excludeGroup: 'groups.exclude',
  acls: 'acls.include',
  skipExpired: 'skip.expired.topics',
} as const;
const LISTENER_URL = /^(sasl_)?(plaintext|ssl):\/\//i;

export function withSourceOptions(command: Command): Command {
  return command
    .option('--source <location>', 'the source: HOST:PORT,..., s3://BUCKET/PREFIX or the path of a directory')
    .option('--source-config <file>', 'properties file with the TLS, SASL or S3 settings of the source');
}

export function withSettingOptions(command: Command): Command {
  return withSourceOptions(command)
    .option(
      '--topic <pattern>',
      'topics to copy, by name or regular expression (repeatable; default: all)',
      joinValues,
    )
    .option('--exclude-topic <pattern>', 'topics to omit (repeatable)', joinValues)
    .option('--group <pattern>', 'groups whose offsets are copied (repeatable; default: all)', joinValues)
    .option('--exclude-group <pattern>', 'groups to omit (repeatable)', joinValues)
    .option(
      '--acls <pattern>',
      "principals whose ACLs are copied, e.g. 'User:.*' (default: none)",
      joinValues,
    )
    .option('--skip-expired <pattern>', 'topics that skip expired records instead of stopping', joinValues)
    .option('--throttle <bytes>', 'maximum bytes per second that each broker reads, e.g. 50MB')
    .option(
      '--sync-interval <duration>',
      'how often topics, configs, offsets and ACLs are copied (default: 5s)',
    )
    .option('--replication-factor <count>', "replication factor of new topics (default: the source's)")
    .option(
      '--topic-config <name=value>',
      "replace the source's value of a topic config (repeatable)",
      collectValues,
    )
    .option('--retention <side>', 'whose retention deletes records: source (default) or local')
    .option('--failback', 'continue the existing topics that the source had mirrored from this cluster')
    .option('--set <name=value>', 'set any mirror setting or source property (repeatable)', collectValues);
}

/**
 * Options override the file. Config provider references stay unresolved.
 * @throws UsageError
 */
export function settingsFromFlags(flags: SettingFlags): Record<string, string> {
  const { source, sourceConfig, throttle, syncInterval, replicationFactor, set = [] } = flags;
  const settings = new Map(
    sourceConfig === undefined ? [] : readClientProperties('--source-config', sourceConfig),
  );
  const put = (name: string, value: string | number | boolean | undefined): void => {
    if (value !== undefined) settings.set(name, expandUnits(name, String(value)));
  };
  for (const [name, value] of Object.entries(parseKeyValuePairs('--set', set))) put(name, value);
  for (const [name, value] of Object.entries(parseKeyValuePairs('--topic-config', flags.topicConfig ?? [])))
    put(`topic.config.${name}`, value);
  for (const [flag, name] of Object.entries(PATTERN_SETTINGS))
    put(name, flags[flag as keyof typeof PATTERN_SETTINGS]?.split(',').map(quoteName).join());
  put('throttle.bytes.per.second', throttle && parseBytes('--throttle', throttle, 1));
  put('sync.interval.ms', syncInterval && parseDurationMs('--sync-interval', syncInterval));
  put('replication.factor', replicationFactor && parseInteger('--replication-factor', replicationFactor, 1));
  put('retention', flags.retention);
  put('failback', flags.failback);
  if (source !== undefined) put(...parseSource(source));
  if (flags.backup !== undefined && !settings.has(REMOTE_STORAGE))
    throw new UsageError('--backup applies only to a bucket');
  return Object.fromEntries(settings);
}

/** The values of `--topic` that are names rather than regular expressions. */
export function namedTopics({ topic = '' }: SettingFlags): string[] {
  return topic
    .split(',')
    .map((name) => name.trim())
    .filter(isValidTopicName);
}

export function hasSource(settings: Readonly<Record<string, string>>): boolean {
  return BOOTSTRAP_SERVERS in settings || REMOTE_STORAGE in settings;
}

/** A dot in a name matches only a dot. */
function quoteName(pattern: string): string {
  return isValidTopicName(pattern.trim()) ? pattern.replaceAll('.', '\\.') : pattern;
}

function parseSource(text: string): [name: string, value: string] {
  const isPath = /^\.|[/\\]/.test(text) && !LISTENER_URL.test(text);
  if (isPath) return [REMOTE_STORAGE, /^\w{2,}:|^~/.test(text) ? text : resolve(text)];
  if (text.includes(':') && !text.includes('@'))
    return [BOOTSTRAP_SERVERS, parseAddresses('--source', [text]).join()];
  throw new UsageError('invalid --source: expected HOST:PORT, s3://BUCKET/PREFIX or a path such as ./backup');
}
