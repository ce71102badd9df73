import type { Logger } from '../../base/logger.ts';
import type { BrokerConfig } from '../../config/broker-config.ts';
import { brokerConfigDefinition, synonymsOf } from '../../config/dynamic/config-synonyms.ts';
import { parseConfigValue } from '../../config/definition.ts';
import { topicConfigValue } from '../../config/topic-config.ts';
import { ConfigResourceType } from '../../metadata/configs/configurations-image.ts';
import { TRANSACTION_STATE_TOPIC } from '../../metadata/topics/internal-topics.ts';
import type { MetadataDelta } from '../../metadata/metadata-delta.ts';
import type { MetadataImage } from '../../metadata/metadata-image.ts';
import type { MetadataPublisher } from '../../metadata/metadata-publisher.ts';

const TRANSACTION_MIN_ISR = 'transaction.state.log.min.isr';

/**
 * Warns once about each static config that is overridden by a different value in the metadata. The controller
 * stores `min.insync.replicas` automatically, so without a warning a later edit of the config file would be
 * silently ignored.
 */
export class OverriddenConfigWarner implements MetadataPublisher {
  readonly #config: BrokerConfig;
  readonly #logger: Logger;
  readonly #warned = new Set<string>();

  constructor(config: BrokerConfig, logger: Logger) {
    this.#config = config;
    this.#logger = logger;
  }

  onMetadata(delta: MetadataDelta, image: MetadataImage): void {
    if (delta.configs !== null) this.#checkBrokerConfigs(image);
    if (delta.configs !== null || delta.topics !== null) this.#checkTransactionLog(image);
  }

  #checkBrokerConfigs({ configs }: MetadataImage): void {
    const id = String(this.#config.nodeId);
    const perBroker = configs.of(ConfigResourceType.BROKER, id);
    for (const [name, text] of perBroker) this.#checkBrokerConfig(name, text, id);
    for (const [name, text] of configs.of(ConfigResourceType.BROKER, ''))
      if (!perBroker.has(name)) this.#checkBrokerConfig(name, text, 'default');
  }

  #checkBrokerConfig(name: string, stored: string, resource: string): void {
    const definition = brokerConfigDefinition(name);
    const setting = synonymsOf(name).find((synonym) => this.#config.settingText(synonym) !== undefined);
    if (definition === undefined || setting === undefined) return;
    // All passwords render as the same placeholder, so they are never compared or logged.
    const effective = parseConfigValue(definition, stored).typed?.text;
    const configured = parseConfigValue(definition, this.#config.settingText(setting) ?? '').typed?.text;
    if (effective === undefined || effective === configured) return;
    this.#warn(setting, configured, effective, `odradek configs alter broker ${resource} -c ${name}=VALUE`);
  }

  /**
   * Warns if `transaction.state.log.min.isr` is higher than the `min.insync.replicas` stored for the
   * transaction log, and the topic has enough replicas for the higher value. The topic keeps the value that
   * it was created with.
   */
  #checkTransactionLog({ topics, configs }: MetadataImage): void {
    const configured = this.#config.get(TRANSACTION_MIN_ISR);
    const firstPartition = topics.byName(TRANSACTION_STATE_TOPIC)?.partition(0);
    if (firstPartition === undefined || firstPartition.replicas.length < configured) return;
    const stored = configs.of(ConfigResourceType.TOPIC, TRANSACTION_STATE_TOPIC);
    if (!stored.has('min.insync.replicas')) return;
    const { value, text } = topicConfigValue(this.#config, stored, 'min.insync.replicas');
    if (Number(value) >= configured) return;
    const remedy = `odradek configs alter topic ${TRANSACTION_STATE_TOPIC} -c min.insync.replicas=${configured}`;
    this.#warn(TRANSACTION_MIN_ISR, String(configured), text, remedy);
  }

  #warn(
    setting: string,
    staticValue: string | null | undefined,
    effectiveValue: string | null,
    remedy: string,
  ): void {
    if (this.#warned.has(setting)) return;
    this.#warned.add(setting);
    this.#logger.warn('Dynamic configuration in the cluster metadata overrides the static configuration', {
      event: 'config.static_overridden',
      config: setting,
      staticValue,
      effectiveValue,
      remedy,
    });
  }
}
