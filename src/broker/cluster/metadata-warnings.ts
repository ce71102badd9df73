import type { Logger } from '../../base/logger.ts';
import type { BrokerConfig } from '../../config/broker-config.ts';
import type { MetadataPublisher } from '../../metadata/metadata-publisher.ts';
import { IneffectiveConfigs } from './ineffective-configs.ts';
import { InternalTopicReplicas } from './internal-topic-replicas.ts';
import { OverriddenConfigs } from './overridden-configs.ts';

/** Creates the publishers that warn about metadata needing operator attention. */
export function metadataWarnings(config: BrokerConfig, logger: Logger): MetadataPublisher[] {
  return [
    new IneffectiveConfigs(config.nodeId, logger),
    new InternalTopicReplicas(config, logger),
    new OverriddenConfigs(config, logger),
  ];
}
