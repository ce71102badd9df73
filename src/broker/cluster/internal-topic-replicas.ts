import type { Logger } from '../../base/logger.ts';
import type { BrokerConfig } from '../../config/broker-config.ts';
import {
  INTERNAL_REPLICATION_FACTORS,
  type InternalReplicationFactor,
} from '../../metadata/internal-topics.ts';
import type { MetadataDelta } from '../../metadata/metadata-delta.ts';
import type { MetadataImage } from '../../metadata/metadata-image.ts';
import type { MetadataPublisher } from '../../metadata/metadata-publisher.ts';

/** Kafka's default for both internal topics. */
const CLUSTER_REPLICATION_FACTOR = 3;

/**
 * Warns once of each internal topic that has fewer replicas than configured although there are brokers for
 * them: it was made when the cluster was smaller, and is lost with a node. The leader of its first partition
 * warns.
 */
export class InternalTopicReplicas implements MetadataPublisher {
  readonly #config: BrokerConfig;
  readonly #logger: Logger;
  readonly #told = new Set<string>();

  constructor(config: BrokerConfig, logger: Logger) {
    this.#config = config;
    this.#logger = logger;
  }

  /** See `MetadataPublisher`. */
  onMetadata({ topics, cluster }: MetadataDelta, image: MetadataImage): void {
    if (topics === null && cluster === null) return;
    for (const [topic, setting] of INTERNAL_REPLICATION_FACTORS) this.#look(topic, setting, image);
  }

  #look(topic: string, setting: InternalReplicationFactor, image: MetadataImage): void {
    const first = image.topics.byName(topic)?.partition(0);
    if (first?.leader !== this.#config.nodeId || this.#told.has(topic)) return;
    // The only controller cannot tell at startup that brokers will join it.
    const isSingleNodeDefault = this.#config.isFromProfile(setting) && this.#config.get(setting) === 1;
    const configured = isSingleNodeDefault ? CLUSTER_REPLICATION_FACTOR : this.#config.get(setting);
    const replicas = first.replicas.length;
    if (replicas >= configured || replicas >= image.cluster.brokers.size) return;
    this.#told.add(topic);
    if (isSingleNodeDefault) {
      this.#logger.warn('Internal topic uses the single-node replication factor in a multi-node cluster', {
        event: 'topic.internal_single_node_default',
        topic,
        replicas,
        remedy: `set ${setting}, restart this broker, and run odradek topics reassign --internal`,
      });
      return;
    }
    this.#logger.warn('Internal topic has fewer replicas than configured', {
      event: 'topic.internal_under_replicated',
      topic,
      replicas,
      [setting]: configured,
      remedy: 'odradek topics reassign --internal',
    });
  }
}
