import type { BrokerConfig } from '../config/broker-config.ts';
import type { DynamicBrokerConfigs } from '../config/dynamic-broker-configs.ts';
import { ConfigResourceType, type ConfigurationsImage } from './configurations-image.ts';

/** Returns the broker's static config overlaid with the cluster-wide and per-broker dynamic configs. */
export function configInForce(dynamic: DynamicBrokerConfigs, configs: ConfigurationsImage): BrokerConfig {
  const common = configs.of(ConfigResourceType.BROKER, '');
  return dynamic.inForce(common, configs.of(ConfigResourceType.BROKER, String(dynamic.atStart.nodeId)));
}
