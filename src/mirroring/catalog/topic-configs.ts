/** Which topic configs follow the source. */
import type { BrokerConfig } from '../../config/broker-config.ts';
import {
  type TopicConfigName,
  topicConfigValue,
  type TopicOverrides,
  validateTopicConfig,
} from '../../config/topic-config.ts';

/** Durability, throttles, tiering and file handling depend on the cluster, so they are not copied. */
export const MIRRORED_CONFIGS: readonly TopicConfigName[] = [
  'cleanup.policy',
  'compression.gzip.level',
  'compression.lz4.level',
  'compression.type',
  'compression.zstd.level',
  'delete.retention.ms',
  'errors.deadletterqueue.group.enable',
  'max.compaction.lag.ms',
  'max.decompressed.message.bytes',
  'max.message.bytes',
  'message.timestamp.after.max.ms',
  'message.timestamp.before.max.ms',
  'message.timestamp.type',
  'min.cleanable.dirty.ratio',
  'min.compaction.lag.ms',
  'retention.bytes',
  'retention.ms',
  'segment.bytes',
  'segment.jitter.ms',
  'segment.ms',
];

/** Before Kafka 4.0, it applies in each direction that has no limit of its own (KIP-937). */
const TIMESTAMP_DIFFERENCE = 'message.timestamp.difference.max.ms';
const TIMESTAMP_LIMITS: ReadonlySet<string> = new Set([
  'message.timestamp.after.max.ms',
  'message.timestamp.before.max.ms',
]);
const RESTORED_TIERING_CONFIGS: readonly string[] = [
  'remote.storage.enable',
  'local.retention.ms',
  'local.retention.bytes',
];
const UNLIMITED = '9223372036854775807';
const DEFAULT_DELETE_RETENTION_MS = 86_400_000;

/** Not copied, but `mirror check` warns if a copy would have a less safe value. */
export const DURABILITY_CONFIGS = [
  { name: 'min.insync.replicas', brokerName: 'min.insync.replicas', safety: Number },
  {
    name: 'flush.messages',
    brokerName: 'log.flush.interval.messages',
    safety: (value: string): number => -Number(value),
  },
  {
    name: 'unclean.leader.election.enable',
    brokerName: 'unclean.leader.election.enable',
    safety: (value: string): number => Number(value.toLowerCase() === 'false'),
  },
] as const;

/** The configs to read from a source. */
export const SOURCE_CONFIGS: readonly string[] = [
  ...MIRRORED_CONFIGS,
  ...DURABILITY_CONFIGS.map(({ name }) => name),
  TIMESTAMP_DIFFERENCE,
  'message.format.version',
];

export interface ConfigChanges {
  readonly configs: Readonly<Record<string, string>>;
  /** Why values were left out. */
  readonly rejections: readonly string[];
}

/**
 * Returns the configs that a local topic must set to behave like the source's.
 * @param overrides the mirror's `topic.config.*` settings
 */
export function configChanges(
  source: ReadonlyMap<string, string>,
  overrides: ReadonlyMap<string, string>,
  broker: BrokerConfig,
  local: TopicOverrides,
): ConfigChanges {
  const configs: Record<string, string> = {};
  const rejections: string[] = [];
  for (const [name, value] of overrides) if (local.get(name) !== value) configs[name] = value;
  // Compacted topics cannot be tiered, and the override applies to all of a mirror's topics.
  if ((overrides.get('cleanup.policy') ?? source.get('cleanup.policy'))?.includes('compact') === true)
    delete configs['remote.storage.enable'];
  for (const name of MIRRORED_CONFIGS) {
    const value = sourceValue(source, name);
    if (value === undefined || overrides.has(name) || value === local.get(name)) continue;
    if (value === topicConfigValue(broker, local, name).text) continue;
    const rejection = validateTopicConfig(name, value);
    if (rejection === null) configs[name] = value;
    else rejections.push(rejection);
  }
  return { configs, rejections };
}

/** A restored topic starts out tiered if it was, because its records may not fit on the local disks. */
export function restoredTiering(
  source: ReadonlyMap<string, string>,
  broker: BrokerConfig,
): Record<string, string> {
  if (!broker.get('remote.log.storage.system.enable') || source.get('remote.storage.enable') !== 'true')
    return {};
  return Object.fromEntries([...source].filter(([name]) => RESTORED_TIERING_CONFIGS.includes(name)));
}

/** Null if the source does not compact the topic. */
export function deleteRetentionMsOf(source: Pick<ReadonlyMap<string, string>, 'get'>): number | null {
  if (source.get('cleanup.policy')?.includes('compact') !== true) return null;
  const retentionMs = Math.floor(Number(source.get('delete.retention.ms')));
  return retentionMs >= 0 ? Math.min(retentionMs, Number.MAX_SAFE_INTEGER) : DEFAULT_DELETE_RETENTION_MS;
}

function sourceValue(source: ReadonlyMap<string, string>, name: string): string | undefined {
  const value = source.get(name);
  if (!TIMESTAMP_LIMITS.has(name) || (value ?? UNLIMITED) !== UNLIMITED) return value;
  return source.get(TIMESTAMP_DIFFERENCE) ?? value;
}
