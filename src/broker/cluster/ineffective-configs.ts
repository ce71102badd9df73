import type { Logger } from '../../base/logger.ts';
import { brokerConfigDefinition } from '../../config/config-synonyms.ts';
import { FIXED_WHILE_RUNNING, whyIneffective } from '../../config/effects.ts';
import { ConfigResourceType } from '../../metadata/configurations-image.ts';
import type { MetadataDelta } from '../../metadata/metadata-delta.ts';
import type { MetadataImage } from '../../metadata/metadata-image.ts';
import type { MetadataPublisher } from '../../metadata/metadata-publisher.ts';

/** Beginning of a setting of one listener. */
const LISTENER_PREFIX = /^listener\.name\.[^.]+\./;

/**
 * Warns once of each setting that the metadata has for this broker and that does nothing here: clients may
 * set it, and a directory of Apache Kafka may bring it along. Values are not told, they may be secret.
 */
export class IneffectiveConfigs implements MetadataPublisher {
  readonly #nodeId: number;
  readonly #logger: Logger;
  /** Names that were told; no more than there are settings and listeners. */
  readonly #told = new Set<string>();

  constructor(nodeId: number, logger: Logger) {
    this.#nodeId = nodeId;
    this.#logger = logger;
  }

  /** See `MetadataPublisher`. */
  onMetadata(delta: MetadataDelta, image: MetadataImage): void {
    if (delta.configs === null) return;
    for (const resource of ['', String(this.#nodeId)])
      for (const name of image.configs.of(ConfigResourceType.BROKER, resource).keys()) this.#look(name);
  }

  #look(name: string): void {
    if (this.#told.has(name)) return;
    const base = name.replace(LISTENER_PREFIX, '');
    const isStatic =
      FIXED_WHILE_RUNNING.has(base) || brokerConfigDefinition(name)?.updateMode === 'read-only';
    const why = isStatic ? 'it is taken from the configuration of this node' : whyIneffective('broker', base);
    if (why === null) return;
    this.#told.add(name);
    this.#logger.warn('Dynamic configuration in the cluster metadata has no effect', {
      event: 'config.dynamic_ignored',
      setting: name,
      why,
    });
  }
}
