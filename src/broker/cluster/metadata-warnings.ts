import type { Logger } from '../../base/logger.ts';
import type { BrokerConfig } from '../../config/broker-config.ts';
import type { MetadataPublisher } from '../../metadata/metadata-publisher.ts';
import { IneffectiveConfigs } from './ineffective-configs.ts';
import { InternalTopicReplicas } from './internal-topic-replicas.ts';
import { OverriddenConfigs } from './overridden-configs.ts';

/** What warns of metadata that an operator should change. */
export function metadataWarnings(config: BrokerConfig, logger: Logger): MetadataPublisher[] {
  return [
    new IneffectiveConfigs(config.nodeId, logger),
    new InternalTopicReplicas(config, logger),
    new OverriddenConfigs(config, logger),
  ];
}
