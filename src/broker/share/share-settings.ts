import type { BrokerConfig } from '../../config/broker-config.ts';
import { DynamicBrokerConfigs } from '../../config/dynamic/dynamic-broker-configs.ts';
import { GroupSettings } from '../../config/group-settings.ts';
import type { DeliveryLimits } from '../../coordinator/share/acquisition.ts';
import { ConfigResourceType } from '../../metadata/configs/configurations-image.ts';
import { effectiveBrokerConfig } from '../../metadata/configs/effective-broker-config.ts';
import type { MetadataImage } from '../../metadata/metadata-image.ts';
import type { MetadataCache } from '../cluster/metadata-cache.ts';

/** The effective configs of a share group, as its partition leaders need them. */
export interface ShareSettings extends DeliveryLimits {
  readonly lockDurationMs: number;
  readonly isReadCommitted: boolean;
  readonly autoOffsetReset: string;
  readonly deadLetterTopic: string;
  readonly copiesDeadLetters: boolean;
}

/** The `share.version` level that enables dead-letter topics. */
const DEAD_LETTER_LEVEL = 2;
const MAX_CACHED_GROUPS = 10_000;

/** Resolves the settings of share groups, and caches them until the configs or features change. */
export class ShareSettingsCache {
  readonly #metadataCache: MetadataCache;
  readonly #configs: DynamicBrokerConfigs;
  readonly #byGroup = new Map<string, ShareSettings>();
  #resolvedFrom: Pick<MetadataImage, 'configs' | 'features'> | null = null;

  constructor(config: BrokerConfig, metadataCache: MetadataCache) {
    this.#metadataCache = metadataCache;
    this.#configs = new DynamicBrokerConfigs(config);
  }

  get isEnabled(): boolean {
    return this.#metadataCache.image.features.level('share.version') >= 1;
  }

  get broker(): BrokerConfig {
    return effectiveBrokerConfig(this.#configs, this.#metadataCache.image.configs);
  }

  of(groupId: string): ShareSettings {
    const { configs, features } = this.#metadataCache.image;
    if (
      configs !== this.#resolvedFrom?.configs ||
      features !== this.#resolvedFrom.features ||
      this.#byGroup.size >= MAX_CACHED_GROUPS
    ) {
      this.#byGroup.clear();
      this.#resolvedFrom = { configs, features };
    }
    const cached = this.#byGroup.get(groupId);
    if (cached !== undefined) return cached;
    const group = new GroupSettings(this.broker, configs.of(ConfigResourceType.GROUP, groupId));
    const deadLetterTopic = group.get('errors.deadletterqueue.topic.name');
    const settings: ShareSettings = {
      maxDeliveryCount: group.get('share.delivery.count.limit'),
      maxInFlight: group.get('share.partition.max.record.locks'),
      isRenewEnabled: group.get('share.renew.acknowledge.enable'),
      lockDurationMs: group.get('share.record.lock.duration.ms'),
      isReadCommitted: group.get('share.isolation.level') === 'read_committed',
      autoOffsetReset: group.get('share.auto.offset.reset'),
      hasDeadLetterTopic: deadLetterTopic !== '' && features.level('share.version') >= DEAD_LETTER_LEVEL,
      deadLetterTopic,
      copiesDeadLetters: group.get('errors.deadletterqueue.copy.record.enable'),
    };
    this.#byGroup.set(groupId, settings);
    return settings;
  }
}
