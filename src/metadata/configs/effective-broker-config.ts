import type { BrokerConfig } from '../../config/broker-config.ts';
import type { DynamicBrokerConfigs } from '../../config/dynamic/dynamic-broker-configs.ts';
import { ConfigResourceType, type ConfigurationsImage } from './configurations-image.ts';

/** Returns the broker's static config overlaid with the cluster-wide and per-broker dynamic configs. */
export function effectiveBrokerConfig(
  dynamic: DynamicBrokerConfigs,
  configs: ConfigurationsImage,
): BrokerConfig {
  const clusterDefaults = configs.of(ConfigResourceType.BROKER, '');
  return dynamic.effectiveConfig(
    clusterDefaults,
    configs.of(ConfigResourceType.BROKER, String(dynamic.staticConfig.nodeId)),
  );
}
