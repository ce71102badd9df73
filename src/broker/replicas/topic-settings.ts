import type { BrokerConfig } from '../../config/broker-config.ts';
import type { DynamicBrokerConfigs } from '../../config/dynamic/dynamic-broker-configs.ts';
import { parseMirrorSettings } from '../../config/mirror/mirror-settings.ts';
import { resolveTopicConfig } from '../../config/topic-config.ts';
import type { LogConfig } from '../../log/log-config.ts';
import { effectiveBrokerConfig } from '../../metadata/configs/effective-broker-config.ts';
import { type ConfigEntries, ConfigResourceType } from '../../metadata/configs/configurations-image.ts';
import type { MetadataImage } from '../../metadata/metadata-image.ts';
import { mirrorDefinition } from '../../metadata/mirrors/mirror-records.ts';
import { REMOTE_LOG_METADATA_TOPIC, TRANSACTION_STATE_TOPIC } from '../../metadata/topics/internal-topics.ts';

/** The parts of a topic's configuration that apply to its partitions. */
export interface TopicSettings {
  readonly log: LogConfig;
  readonly minInsyncReplicas: number;
  /** Whether the topic is tiered although this broker has no remote storage. */
  readonly lacksRemoteStorage: boolean;
}

/** Maximum number of cached topics. Only topics with config overrides are cached. */
const MAX_CACHED_TOPICS = 10_000;

/** Caches the effective settings of topics: their overrides on top of the effective broker config. */
export class TopicSettingsCache {
  readonly #configs: DynamicBrokerConfigs;
  readonly #byTopic = new Map<
    string,
    { readonly entries: ConfigEntries; readonly settings: TopicSettings }
  >();
  /** The broker config that the cached settings were resolved against. */
  #config: BrokerConfig;
  #defaults: TopicSettings;

  constructor(configs: DynamicBrokerConfigs) {
    this.#configs = configs;
    this.#config = configs.staticConfig;
    this.#defaults = resolve(this.#config, new Map());
  }

  /** Returns the settings of a topic as of `image`. */
  settingsFor(topic: string, image: MetadataImage): TopicSettings {
    this.#updateBrokerConfig(effectiveBrokerConfig(this.#configs, image.configs));
    const entries = image.configs.of(ConfigResourceType.TOPIC, topic);
    // After a power loss, the coordinator must not be behind the partitions and the producers (ADR 68).
    // Nor may an upload be unknown whose local segment has been deleted.
    const mustFlush =
      topic === REMOTE_LOG_METADATA_TOPIC ||
      (topic === TRANSACTION_STATE_TOPIC && this.#config.get('odradek.transaction.flush.enable'));
    if (entries.size === 0 && !mustFlush) return this.#defaults;
    const cached = this.#byTopic.get(topic);
    // Images are immutable, so the same entries object means that the configs are unchanged.
    if (cached?.entries === entries) return cached.settings;
    if (this.#byTopic.size >= MAX_CACHED_TOPICS) this.#byTopic.clear();
    const overrides = new Map(entries);
    if (mustFlush) overrides.set('flush.messages', '1');
    // The broker's default retention would make remote segments unreachable.
    for (const name of topic === REMOTE_LOG_METADATA_TOPIC ? ['retention.ms', 'retention.bytes'] : [])
      overrides.set(name, entries.get(name) ?? '-1');
    const settings = withMirrorRetention(resolve(this.#config, overrides), image);
    this.#byTopic.set(topic, { entries, settings });
    return settings;
  }

  #updateBrokerConfig(config: BrokerConfig): void {
    if (config === this.#config) return;
    this.#config = config;
    this.#defaults = resolve(config, new Map());
    this.#byTopic.clear();
  }
}

/** By default, a mirror topic keeps what its source has, and so everything while the source is down. */
function withMirrorRetention(settings: TopicSettings, { configs }: MetadataImage): TopicSettings {
  const definition = settings.log.mirror === null ? null : mirrorDefinition(configs, settings.log.mirror);
  if (definition === null || parseMirrorSettings(definition.settings).retention === 'local') return settings;
  return { ...settings, log: { ...settings.log, retentionMs: -1, retentionBytes: -1 } };
}

function resolve(config: BrokerConfig, overrides: ReadonlyMap<string, string>): TopicSettings {
  const resolved = resolveTopicConfig(config, overrides);
  const lacksRemoteStorage = resolved.tiering !== null && !config.get('remote.log.storage.system.enable');
  // The controller rejects compaction for a tiered topic, but does not know a broker's static default.
  const cleanupPolicy = resolved.cleanupPolicy.filter((policy) => policy !== 'compact');
  const log = resolved.tiering === null ? resolved : { ...resolved, cleanupPolicy };
  return { log, minInsyncReplicas: resolved.minInsyncReplicas, lacksRemoteStorage };
}
