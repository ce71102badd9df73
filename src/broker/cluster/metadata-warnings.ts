import type { Logger } from '../../base/logger.ts';
import type { BrokerConfig } from '../../config/broker-config.ts';
import type { MetadataPublisher } from '../../metadata/metadata-publisher.ts';
import { IneffectiveConfigWarner } from './ineffective-configs.ts';
import { InternalTopicReplicationWarner } from './internal-topic-replicas.ts';
import { OverriddenConfigWarner } from './overridden-configs.ts';

/** Creates the publishers that warn about metadata needing operator attention. */
export function metadataWarnings(config: BrokerConfig, logger: Logger): MetadataPublisher[] {
  return [
    new IneffectiveConfigWarner(config.nodeId, logger),
    new InternalTopicReplicationWarner(config, logger),
    new OverriddenConfigWarner(config, logger),
  ];
}
