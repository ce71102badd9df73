import type { BrokerConfig } from '../../config/broker-config.ts';
import type { DynamicBrokerConfigs } from '../../config/dynamic/dynamic-broker-configs.ts';
import type { CleanerSettings } from '../../log/cleaner/log-cleaner.ts';
import type { LogDirectory } from '../../log/directory/log-directory.ts';
import type { LogManager } from '../../log/log-manager.ts';
import { effectiveBrokerConfig } from '../../metadata/configs/effective-broker-config.ts';
import type { ConfigurationsImage } from '../../metadata/configs/configurations-image.ts';
import { hasCordonedLogDirs } from '../../metadata/features/metadata-version.ts';
import type { MetadataDelta } from '../../metadata/metadata-delta.ts';
import type { MetadataImage } from '../../metadata/metadata-image.ts';
import type { MetadataPublisher } from '../../metadata/metadata-publisher.ts';

/** Broker-level configs of the log manager. */
interface LogManagerConfigs {
  /** `num.recovery.threads.per.data.dir`; takes effect at the next startup. */
  readonly recoveryThreads: number;
  /** `producer.id.expiration.ms`. */
  readonly producerIdExpirationMs: number;
  /** Omitted if `log.cleaner.enable` is false. */
  readonly cleaner?: CleanerSettings;
}

/**
 * Returns the effective log manager configs. In order of precedence: dynamic per-broker value, dynamic
 * cluster default, static config, built-in default.
 */
export function logManagerConfigs(
  dynamic: DynamicBrokerConfigs,
  configs: ConfigurationsImage,
): LogManagerConfigs {
  const config = effectiveBrokerConfig(dynamic, configs);
  return {
    recoveryThreads: config.get('num.recovery.threads.per.data.dir'),
    producerIdExpirationMs: config.get('producer.id.expiration.ms'),
    ...(config.get('log.cleaner.enable') ? { cleaner: cleanerSettings(config) } : {}),
  };
}

/** Applies the effective `cordoned.log.dirs`, which has no effect below metadata.version 4.3-IV0. */
export function applyCordonedLogDirs(
  directories: readonly LogDirectory[],
  dynamic: DynamicBrokerConfigs,
  { configs, features }: MetadataImage,
): void {
  const paths = hasCordonedLogDirs(features.metadataVersion)
    ? effectiveBrokerConfig(dynamic, configs).cordonedLogDirs
    : [];
  for (const directory of directories) directory.cordoned = paths.includes(directory.path);
}

/**
 * Applies dynamic broker config changes to the log manager. Broker configs that are topic defaults, such as
 * `log.cleaner.min.cleanable.ratio`, are handled by `TopicSettingsCache`.
 */
export class DynamicLogConfigs implements MetadataPublisher {
  readonly #configs: DynamicBrokerConfigs;
  readonly #logs: LogManager;

  constructor(configs: DynamicBrokerConfigs, logs: LogManager) {
    this.#configs = configs;
    this.#logs = logs;
  }

  onMetadata(delta: MetadataDelta, image: MetadataImage): void {
    if (delta.configs === null && delta.features === null) return;
    applyCordonedLogDirs(this.#logs.directories, this.#configs, image);
    const { cleaner, producerIdExpirationMs } = logManagerConfigs(this.#configs, image.configs);
    this.#logs.setProducerIdExpiration(producerIdExpirationMs);
    if (cleaner !== undefined) this.#logs.cleaner?.reconfigure(cleaner);
  }
}

function cleanerSettings(config: BrokerConfig): CleanerSettings {
  return {
    threads: config.get('log.cleaner.threads'),
    dedupeBufferBytes: config.get('log.cleaner.dedupe.buffer.size'),
    loadFactor: config.get('log.cleaner.io.buffer.load.factor'),
    ioBufferBytes: config.get('log.cleaner.io.buffer.size'),
    maxBytesPerSecond: config.get('log.cleaner.io.max.bytes.per.second'),
    backoffMs: config.get('log.cleaner.backoff.ms'),
  };
}
