import type { Logger } from '../../base/logger.ts';
import { brokerConfigDefinition } from '../../config/dynamic/config-synonyms.ts';
import { RESTART_REQUIRED_CONFIGS, ignoredReason } from '../../config/validation/ignored-configs.ts';
import { ConfigResourceType } from '../../metadata/configs/configurations-image.ts';
import type { MetadataDelta } from '../../metadata/metadata-delta.ts';
import type { MetadataImage } from '../../metadata/metadata-image.ts';
import type { MetadataPublisher } from '../../metadata/metadata-publisher.ts';

/** Prefix of a per-listener config. */
const LISTENER_PREFIX = /^listener\.name\.[^.]+\./;

/**
 * Warns once about each dynamic broker config that has no effect in Odradek. Such configs can be set by
 * clients or inherited from an Apache Kafka log directory. Values are not logged because they may be secret.
 */
export class IneffectiveConfigWarner implements MetadataPublisher {
  readonly #nodeId: number;
  readonly #logger: Logger;
  /** Configs already logged. Bounded by the number of configs and listeners. */
  readonly #warned = new Set<string>();

  constructor(nodeId: number, logger: Logger) {
    this.#nodeId = nodeId;
    this.#logger = logger;
  }

  onMetadata(delta: MetadataDelta, image: MetadataImage): void {
    if (delta.configs === null) return;
    // The empty resource name holds the cluster-wide defaults.
    for (const resource of ['', String(this.#nodeId)])
      for (const name of image.configs.of(ConfigResourceType.BROKER, resource).keys()) this.#check(name);
  }

  #check(name: string): void {
    if (this.#warned.has(name)) return;
    const baseName = name.replace(LISTENER_PREFIX, '');
    const reason = isStaticOnly(name)
      ? 'this config cannot be updated dynamically; change the static configuration and restart the broker'
      : ignoredReason('broker', baseName);
    if (reason === null) return;
    this.#warned.add(name);
    this.#logger.warn('Ignoring a dynamic broker config that is set in the cluster metadata', {
      event: 'config.dynamic_ignored',
      config: name,
      reason,
    });
  }
}

/** Whether the broker uses the static value even if the metadata has another. */
export function isStaticOnly(name: string): boolean {
  return (
    RESTART_REQUIRED_CONFIGS.has(name.replace(LISTENER_PREFIX, '')) ||
    brokerConfigDefinition(name)?.updateMode === 'read-only'
  );
}
