/** Validates topic configs and resolves them against the broker's defaults. */
import { printable } from '../base/printable.ts';
import type { BrokerConfig } from './broker-config.ts';
import { parseConfigValue, defaultOf, type ValueOf } from './definition.ts';
import { type TopicConfigDefinition, type TopicConfigName, topicConfigs } from './tables/topic.ts';
import { NO_VALUE, parseValue, type TypedValue } from './values.ts';

export type { TopicConfigName } from './tables/topic.ts';

export type TopicConfigValue<K extends TopicConfigName> = ValueOf<(typeof topicConfigs)[K]>;

/** A topic's unparsed config overrides, as stored in the cluster metadata. */
export type TopicOverrides = Pick<ReadonlyMap<string, string>, 'get'>;

/** The effective topic configs that the log and the partition leader use, as plain data. */
export interface ResolvedTopicConfig {
  /** `internal.segment.bytes`, falling back to `segment.bytes`: maximum segment size, 1 to 2147483647. */
  readonly segmentBytes: number;
  /** `segment.ms`: a segment is rolled when its records span more than this time. */
  readonly segmentMs: number;
  /** `segment.jitter.ms`: maximum random amount subtracted from `segmentMs` for each segment. */
  readonly segmentJitterMs: number;
  /** `index.interval.bytes`: log bytes between index entries. */
  readonly indexIntervalBytes: number;
  /** `segment.index.bytes`: maximum index file size. */
  readonly indexSizeMaxBytes: number;
  /** `max.message.bytes`: maximum batch size. */
  readonly maxMessageBytes: number;
  /** `max.decompressed.message.bytes`: maximum size of a record in a compressed batch. */
  readonly maxDecompressedMessageBytes: number;
  /** `message.timestamp.type`. */
  readonly messageTimestampType: 'CreateTime' | 'LogAppendTime';
  /** `message.timestamp.before.max.ms`: how far in the past a record's CreateTime may be. */
  readonly messageTimestampBeforeMaxMs: number;
  /** `message.timestamp.after.max.ms`: how far in the future a record's CreateTime may be. */
  readonly messageTimestampAfterMaxMs: number;
  /** `cleanup.policy`; on a compacted topic every record needs a key. */
  readonly cleanupPolicy: readonly ('compact' | 'delete')[];
  /** `compression.type`: `producer` keeps the producer's codec. */
  readonly compressionType: 'producer' | 'uncompressed' | 'gzip' | 'snappy' | 'lz4' | 'zstd';
  /**
   * `compression.{gzip,lz4,zstd}.level` for `compressionType`. Null for gzip's default level (-1) and for
   * compression types without levels.
   */
  readonly compressionLevel: number | null;
  /**
   * `flush.messages`: number of records that triggers a flush. With 1, records are acknowledged only after
   * they are flushed.
   */
  readonly flushMessages: number;
  /** `flush.ms`: time after which unflushed records are flushed. */
  readonly flushMs: number;
  /** `odradek.transaction.flush.enable`: whether abort markers are acknowledged only after a flush. */
  readonly flushesAborts: boolean;
  /** `retention.ms`: -1 means unlimited. */
  readonly retentionMs: number;
  /** `retention.bytes`: -1 means unlimited. */
  readonly retentionBytes: number;
  /** `min.cleanable.dirty.ratio`: fraction of the log (0 to 1) that must be dirty before it is cleaned. */
  readonly minCleanableDirtyRatio: number;
  /** `min.compaction.lag.ms`: records younger than this are not cleaned. */
  readonly minCompactionLagMs: number;
  /**
   * `max.compaction.lag.ms`: a dirty record older than this triggers cleaning regardless of the dirty ratio.
   */
  readonly maxCompactionLagMs: number;
  /**
   * `delete.retention.ms`: how long tombstones and transaction markers are retained after their first
   * cleaning.
   */
  readonly deleteRetentionMs: number;
  /** `file.delete.delay.ms`: how long the renamed files of a deleted segment or log remain on disk. */
  readonly fileDeleteDelayMs: number;
  /**
   * `preallocate`: a new segment file is created with `segmentBytes` bytes and truncated to its content when
   * it is rolled or closed cleanly.
   */
  readonly preallocate: boolean;
  /** `min.insync.replicas`. */
  readonly minInsyncReplicas: number;
  /** Null unless `remote.storage.enable` is set. */
  readonly tiering: TopicTiering | null;
  /** `remote.log.delete.on.disable`. */
  readonly deletesRemoteOnDisable: boolean;
  /** `odradek.mirror`: the mirror that writes this read-only topic. */
  readonly mirror: string | null;
}

/** The configs of a tiered topic, with inherited values resolved. -1 means unlimited. */
export interface TopicTiering {
  /** `local.retention.ms`. */
  readonly retentionMs: number;
  /** `local.retention.bytes`. */
  readonly retentionBytes: number;
  /** `remote.log.copy.disable`. */
  readonly isCopyDisabled: boolean;
  /** `remote.copy.lag.ms`: a segment is uploaded once its newest record is this old. */
  readonly copyLagMs: number;
  /** `remote.copy.lag.bytes`: a segment is uploaded once this many bytes follow it. */
  readonly copyLagBytes: number;
}

/** Marks a read-only topic. Only the controller sets and removes it. */
export const MIRROR_CONFIG = 'odradek.mirror';

/** Maximum length of a client-supplied string quoted in an error message. */
const MAX_SHOWN_LENGTH = 200;

export function isTopicConfig(name: string): name is TopicConfigName {
  return Object.hasOwn(topicConfigs, name);
}

/** Validates one topic config. Returns an error message for the client, or null. */
export function validateTopicConfig(name: string, text: string | null): string | null {
  if (!isTopicConfig(name)) return `Unknown topic config ${printable(name, MAX_SHOWN_LENGTH)}`;
  if (text === null) return `${name} needs a value`;
  const { problem } = parseConfigValue(topicConfigs[name], text);
  return problem === null ? null : `${name} cannot be "${printable(text, MAX_SHOWN_LENGTH)}"; ${problem}`;
}

/**
 * Validates a topic's configs individually and in combination with the broker's defaults. Returns the first
 * error message, or null.
 */
export function validateTopicConfigs(
  broker: BrokerConfig,
  overrides: ReadonlyMap<string, string | null>,
): string | null {
  const valid = new Map<string, string>();
  for (const [name, text] of overrides) {
    const problem = validateTopicConfig(name, text);
    if (problem !== null) return problem;
    if (text !== null) valid.set(name, text);
  }
  const value = <K extends TopicConfigName>(name: K) =>
    topicConfigValue(broker, valid, name).value as TopicConfigValue<K>;
  if (value('min.compaction.lag.ms') > value('max.compaction.lag.ms'))
    return 'min.compaction.lag.ms must not be greater than max.compaction.lag.ms';
  return null;
}

/** Returns the topic's override or else the broker's default. An invalid override is ignored. */
export function topicConfigValue(
  broker: BrokerConfig,
  overrides: TopicOverrides,
  name: TopicConfigName,
): TypedValue {
  const definition: TopicConfigDefinition = topicConfigs[name];
  const text = overrides.get(name);
  const override = text === undefined ? null : parseConfigValue(definition, text).typed;
  return override ?? brokerDefault(broker, name, definition);
}

export function resolveTopicConfig(broker: BrokerConfig, overrides: TopicOverrides): ResolvedTopicConfig {
  const value = <K extends TopicConfigName>(name: K) =>
    topicConfigValue(broker, overrides, name).value as TopicConfigValue<K>;
  const compressionType = value('compression.type') as ResolvedTopicConfig['compressionType'];
  return {
    segmentBytes: value('internal.segment.bytes') ?? value('segment.bytes'),
    segmentMs: value('segment.ms'),
    segmentJitterMs: value('segment.jitter.ms'),
    indexIntervalBytes: value('index.interval.bytes'),
    indexSizeMaxBytes: value('segment.index.bytes'),
    maxMessageBytes: value('max.message.bytes'),
    maxDecompressedMessageBytes: value('max.decompressed.message.bytes'),
    messageTimestampType: value('message.timestamp.type') as ResolvedTopicConfig['messageTimestampType'],
    messageTimestampBeforeMaxMs: value('message.timestamp.before.max.ms'),
    messageTimestampAfterMaxMs: value('message.timestamp.after.max.ms'),
    cleanupPolicy: value('cleanup.policy') as ResolvedTopicConfig['cleanupPolicy'],
    compressionType,
    compressionLevel: compressionLevel(compressionType, value),
    flushMessages: value('flush.messages'),
    flushMs: value('flush.ms'),
    flushesAborts: broker.get('odradek.transaction.flush.enable'),
    retentionMs: value('retention.ms'),
    retentionBytes: value('retention.bytes'),
    minCleanableDirtyRatio: value('min.cleanable.dirty.ratio'),
    minCompactionLagMs: value('min.compaction.lag.ms'),
    maxCompactionLagMs: value('max.compaction.lag.ms'),
    deleteRetentionMs: value('delete.retention.ms'),
    fileDeleteDelayMs: value('file.delete.delay.ms'),
    preallocate: value('preallocate'),
    minInsyncReplicas: value('min.insync.replicas'),
    tiering: value('remote.storage.enable') ? resolveTiering(value) : null,
    deletesRemoteOnDisable: value('remote.log.delete.on.disable'),
    mirror: value(MIRROR_CONFIG),
  };
}

function resolveTiering(value: <K extends TopicConfigName>(name: K) => TopicConfigValue<K>): TopicTiering {
  const inherit = (own: number, sentinel: number, parent: number): number =>
    own === sentinel ? parent : own;
  const retentionMs = inherit(value('local.retention.ms'), -2, value('retention.ms'));
  const retentionBytes = inherit(value('local.retention.bytes'), -2, value('retention.bytes'));
  return {
    retentionMs,
    retentionBytes,
    isCopyDisabled: value('remote.log.copy.disable'),
    copyLagMs: inherit(value('remote.copy.lag.ms'), -1, retentionMs),
    copyLagBytes: inherit(value('remote.copy.lag.bytes'), -1, retentionBytes),
  };
}

function compressionLevel(
  compressionType: ResolvedTopicConfig['compressionType'],
  value: (name: 'compression.gzip.level' | 'compression.lz4.level' | 'compression.zstd.level') => number,
): number | null {
  switch (compressionType) {
    case 'gzip': {
      const level = value('compression.gzip.level');
      return level === -1 ? null : level;
    }
    case 'lz4':
      return value('compression.lz4.level');
    case 'zstd':
      return value('compression.zstd.level');
    default:
      return null;
  }
}

/**
 * Returns the broker's default for a topic config. Time configs with several synonyms are resolved in order
 * of precedence. A value in milliseconds is used directly, which keeps its exact digits above 2^53.
 */
function brokerDefault(
  broker: BrokerConfig,
  name: TopicConfigName,
  definition: TopicConfigDefinition,
): TypedValue {
  switch (name) {
    case 'retention.ms':
      return broker.isSet('log.retention.ms')
        ? broker.typed('log.retention.ms')
        : milliseconds(broker.logRetentionMs);
    case 'segment.ms':
      return broker.isSet('log.roll.ms') ? broker.typed('log.roll.ms') : milliseconds(broker.logRollMs);
    case 'segment.jitter.ms':
      return broker.isSet('log.roll.jitter.ms')
        ? broker.typed('log.roll.jitter.ms')
        : milliseconds(broker.logRollJitterMs);
    case 'flush.ms':
      return broker.typed(
        broker.isSet('log.flush.interval.ms') ? 'log.flush.interval.ms' : 'log.flush.scheduler.interval.ms',
      );
    default: {
      const [serverDefault] = definition.serverDefaults;
      return serverDefault === undefined ? (defaultOf(definition) ?? NO_VALUE) : broker.typed(serverDefault);
    }
  }
}

function milliseconds(value: number): TypedValue {
  return parseValue('LONG', String(value)) ?? NO_VALUE;
}
