import type { Logger } from '../../base/logger.ts';
import type { BrokerConfig } from '../../config/broker-config.ts';
import {
  INTERNAL_REPLICATION_FACTORS,
  type InternalReplicationFactor,
  REMOTE_METADATA_REPLICATION_FACTOR,
} from '../../protocol/internal-replication-factors.ts';
import type { MetadataDelta } from '../../metadata/metadata-delta.ts';
import type { MetadataImage } from '../../metadata/metadata-image.ts';
import type { MetadataPublisher } from '../../metadata/metadata-publisher.ts';
import { CLUSTER_REPLICATION_FACTOR } from '../../metadata/cluster/default-replication.ts';
import { machineCount } from '../../metadata/cluster/machines.ts';
import { remoteStorageConfig } from '../../config/remote-storage.ts';

interface ConfiguredFactor {
  readonly topic: string;
  readonly setting: string;
  /** 0 if this broker does not use the topic. */
  readonly value: number;
  readonly isFromProfile: boolean;
}

/**
 * Warns once about each internal topic that has fewer replicas than configured although more machines are
 * available. Such a topic was created when the cluster was smaller and may not survive the loss of a node.
 * Only the leader of its first partition logs the warning.
 */
export class InternalTopicReplicationWarner implements MetadataPublisher {
  readonly #config: BrokerConfig;
  readonly #logger: Logger;
  readonly #warned = new Set<string>();
  readonly #factors: readonly ConfiguredFactor[];

  constructor(config: BrokerConfig, logger: Logger) {
    this.#config = config;
    this.#logger = logger;
    this.#factors = [...INTERNAL_REPLICATION_FACTORS].map(([topic, name]) =>
      configuredFactor(config, topic, name),
    );
  }

  onMetadata({ topics, cluster }: MetadataDelta, image: MetadataImage): void {
    if (topics === null && cluster === null) return;
    for (const factor of this.#factors) this.#check(factor, image);
  }

  #check({ topic, setting, value, isFromProfile }: ConfiguredFactor, image: MetadataImage): void {
    const firstPartition = image.topics.byName(topic)?.partition(0);
    if (firstPartition?.leader !== this.#config.nodeId || this.#warned.has(topic)) return;
    // If this node is the only controller, it cannot know at startup whether more brokers will join, so the
    // config defaults to 1. In that case, compare the topic with the multi-node default instead.
    const isSingleNodeDefault = isFromProfile && value === 1;
    const configured = isSingleNodeDefault ? CLUSTER_REPLICATION_FACTOR : value;
    const replicas = firstPartition.replicas.length;
    if (replicas >= configured || replicas >= machineCount(image.cluster)) return;
    this.#warned.add(topic);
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

function configuredFactor(
  config: BrokerConfig,
  topic: string,
  name: InternalReplicationFactor,
): ConfiguredFactor {
  if (name !== REMOTE_METADATA_REPLICATION_FACTOR)
    return { topic, setting: name, value: config.get(name), isFromProfile: config.isFromProfile(name) };
  const setting = name.replace('rlmm.config.', config.get('remote.log.metadata.manager.impl.prefix'));
  return {
    topic,
    setting,
    value: remoteStorageConfig(config)?.metadataTopic.replicationFactor ?? 0,
    isFromProfile: !config.settings.has(setting) && config.isFromProfile('offsets.topic.replication.factor'),
  };
}
