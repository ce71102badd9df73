import { parseAddress } from '../../base/address.ts';
import { compileBoundedPattern } from '../../base/bounded-pattern.ts';
import { nearestName } from '../../base/nearest-name.ts';
import { printable } from '../../base/printable.ts';
import { looksLikeSetting } from '../redaction.ts';
import { parseConfigValue } from '../definition.ts';
import { PluginSettings, SettingsReport } from '../remote/plugin-settings.ts';
import { configError, settingsFrom } from '../settings.ts';
import { MIRROR_CONFIG, validateTopicConfig } from '../topic-config.ts';
import { bucketSource } from './bucket-settings.ts';
import {
  CLIENT_PROPERTIES,
  mirrorConfigs,
  SETTING_DEFINITIONS,
  SETTINGS_ORIGIN,
  STORE_PREFIX,
  STORE_PROPERTIES,
} from './setting-definitions.ts';

/** The settings of a mirror, other than the properties for connecting to its source. */
export interface MirrorSettings {
  /** `bootstrap.servers`, or `remote.storage` (`s3://bucket/prefix` or a directory). */
  readonly source: { readonly kind: 'cluster' | 'bucket'; readonly location: string };
  /** `topics.include` and `topics.exclude`. False for the topics that brokers own. */
  readonly includesTopic: (topic: string) => boolean;
  /** `groups.include` and `groups.exclude`. */
  readonly includesGroup: (groupId: string) => boolean;
  /** `acls.include` matches the principal. Null if ACLs are not copied. */
  readonly includesAcl: ((principal: string) => boolean) | null;
  /** `skip.expired.topics`: whether records that expire unread are skipped automatically. */
  readonly skipsExpired: (topic: string) => boolean;
  /** `throttle.bytes.per.second`, for each broker. Infinity if unset. */
  readonly throttleBytesPerSecond: number;
  /** `sync.interval.ms`, for topics, configs, group offsets and ACLs. */
  readonly syncIntervalMs: number;
  /** `replication.factor`. Null selects the source's, as far as this cluster can place it. */
  readonly replicationFactor: number | null;
  /** `topic.config.NAME`: replaces the source's value. */
  readonly topicConfigs: ReadonlyMap<string, string>;
  /** `retention`: with `source`, only the source's log start offset deletes records. */
  readonly retention: 'source' | 'local';
  /** `failback`: whether to attach the topics that the source had mirrored from this cluster. */
  readonly isFailback: boolean;
}

type Values = PluginSettings<typeof mirrorConfigs>;
type PatternName = Extract<keyof typeof mirrorConfigs, `${string}.${'include' | 'exclude' | 'topics'}`>;

const TOPIC_CONFIG_PREFIX = 'topic.config.';
const BROKER_TOPIC =
  /^__(consumer_offsets|transaction_state|share_group_state|remote_log_metadata|cluster_metadata)$/;
/** Common in client property files, and irrelevant to a mirror. */
const IGNORED_PROPERTY =
  /^(acks|retries|client\.dns\.lookup|group\.id|auto\.offset\.reset|(key|value)\.(de)?serializer|(session|default\.api)\.timeout\.ms|(retry|reconnect)\.backoff(\.max)?\.ms)$/;
/** A comma within braces or brackets, or after a backslash, belongs to the pattern. */
const PATTERN = /(?:\\.|\{\d+,\d*\}|\[[^[\]]*\]|[^,])+/g;
const PATTERN_BOUNDS = { maxLength: 32_767, maxProgramSize: 40_000 };
const MAX_SHOWN_LENGTH = 200;

/**
 * Validates everything but the form of secrets, for which see `checkSecrets`.
 * @throws BrokerError `CONFIG_INVALID`, with one line per problem
 */
export function parseMirrorSettings(settings: Readonly<Record<string, string>>): MirrorSettings {
  const report = new SettingsReport(settingsFrom(settings, SETTINGS_ORIGIN));
  const values = new PluginSettings(report, '', mirrorConfigs);
  const source = parseSource(values);
  for (const [name, text] of Object.entries(settings)) checkProperty(report, source.kind, name, text);
  const selection = (kind: 'topics' | 'groups'): ((name: string) => boolean) => {
    const includes = matcher(values, `${kind}.include`);
    const excludes = matcher(values, `${kind}.exclude`);
    return (name) => includes(name) && !excludes(name);
  };
  const isSelectedTopic = selection('topics');
  const parsed: MirrorSettings = {
    source,
    includesTopic: (topic) => !BROKER_TOPIC.test(topic) && isSelectedTopic(topic),
    includesGroup: selection('groups'),
    includesAcl: values.get('acls.include') === '' ? null : matcher(values, 'acls.include'),
    skipsExpired: matcher(values, 'skip.expired.topics'),
    throttleBytesPerSecond: values.get('throttle.bytes.per.second') ?? Infinity,
    syncIntervalMs: values.get('sync.interval.ms'),
    replicationFactor: values.get('replication.factor'),
    topicConfigs: new Map(
      Object.entries(settings)
        .filter(([name]) => name.startsWith(TOPIC_CONFIG_PREFIX))
        .map(([name, text]) => [name.slice(TOPIC_CONFIG_PREFIX.length), text]),
    ),
    retention: values.get('retention') as MirrorSettings['retention'],
    isFailback: values.get('failback'),
  };
  if (report.problems.length > 0) throw configError(report.problems);
  if (source.kind === 'bucket') bucketSource(report.settings);
  return parsed;
}

/** Applies the changes of an `alter` command, in which null removes a setting. */
export function alteredSettings(
  settings: Readonly<Record<string, string>>,
  changes: Readonly<Record<string, string | null>>,
): Record<string, string> {
  return Object.fromEntries(
    Object.entries({ ...settings, ...changes }).filter(
      (entry): entry is [string, string] => entry[1] !== null,
    ),
  );
}

function parseSource(values: Values): MirrorSettings['source'] {
  const { settings, problems } = values.report;
  if (settings.has('bootstrap.servers') === settings.has('remote.storage'))
    problems.push('Set either bootstrap.servers for a source cluster, or remote.storage for a source bucket');
  const bucket = values.get('remote.storage');
  if (bucket !== null) return { kind: 'bucket', location: bucket };
  const servers = values.get('bootstrap.servers') ?? [];
  if (servers.some((server) => server.includes('@') || parseAddress(server) === null))
    values.reject('bootstrap.servers', 'allowed: a comma-separated list of host:port');
  return { kind: 'cluster', location: servers.join() };
}

const STRAY_TEXT =
  'The settings contain text that is not a setting; to continue a value on the next line, end the line with a backslash';

function checkProperty(report: SettingsReport, kind: 'cluster' | 'bucket', name: string, text: string): void {
  if (Object.hasOwn(mirrorConfigs, name) || IGNORED_PROPERTY.test(name)) return;
  const problem = propertyProblem(kind, name, text);
  // The value is omitted, since it may be a secret under a misspelled name.
  if (problem === null) return;
  const isShown = looksLikeSetting(name, text) || CLIENT_PROPERTIES.has(name) || STORE_PROPERTIES.has(name);
  const line = isShown ? `${printable(name, MAX_SHOWN_LENGTH)} ${problem}` : STRAY_TEXT;
  if (!report.problems.includes(line)) report.problems.push(line);
}

function propertyProblem(kind: 'cluster' | 'bucket', name: string, text: string): string | null {
  const invalid = (problem: string | null): string | null => problem && `is not valid; ${problem}`;
  if (name === TOPIC_CONFIG_PREFIX + MIRROR_CONFIG) return 'is reserved';
  if (name.startsWith(TOPIC_CONFIG_PREFIX))
    return invalid(validateTopicConfig(name.slice(TOPIC_CONFIG_PREFIX.length), text));
  if (name.startsWith('config.providers')) return "belongs in the brokers' configuration, not in a mirror's";
  if (name.endsWith('.url') && /\/\/[^/]*@/.test(text)) return 'must not contain credentials';
  const definition = (kind === 'cluster' ? CLIENT_PROPERTIES : STORE_PROPERTIES).get(name);
  if (definition !== undefined) return invalid(parseConfigValue(definition, text).problem);
  if (SETTING_DEFINITIONS.has(name)) return `does not apply to a source ${kind}`;
  const nearest = suggestName(name, text);
  return `is not a mirror setting${nearest === null ? '' : `; did you mean ${nearest}?`}`;
}

function suggestName(name: string, text: string): string | null {
  if (validateTopicConfig(name, text) === null) return TOPIC_CONFIG_PREFIX + name;
  if (STORE_PROPERTIES.has(STORE_PREFIX + name)) return STORE_PREFIX + name;
  // librdkafka's names.
  if (/^sasl\.(username|password|kerberos\.(keytab|principal))$/.test(name)) return 'sasl.jaas.config';
  if (name === 'ssl.ca.location') return 'ssl.truststore.location';
  return nearestName(name, SETTING_DEFINITIONS.keys());
}

/** RE2 matches in linear time, so no name on the source can stall a broker. */
function matcher(values: Values, name: PatternName): (text: string) => boolean {
  const patterns = (values.get(name).match(PATTERN) ?? []).flatMap((pattern) => pattern.trim() || []);
  if (patterns.length === 0) return () => false;
  if (patterns.join() === '.*') return () => true;
  const compiled = compileBoundedPattern(
    patterns.map((pattern) => `(?:${pattern})`).join('|'),
    PATTERN_BOUNDS,
  );
  if (typeof compiled !== 'string') return (text) => compiled.matches(text);
  values.reject(
    name,
    `allowed: comma-separated RE2 regular expressions, such as orders,logs-.* (${compiled})`,
  );
  return () => false;
}
