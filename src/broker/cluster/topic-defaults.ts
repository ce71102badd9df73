import type { BrokerConfig } from '../../config/broker-config.ts';
import { MAX_REPLICATION_FACTOR } from '../../metadata/cluster/default-replication.ts';
import { ConfigResourceType, type ConfigurationsImage } from '../../metadata/configs/configurations-image.ts';
import type { CreateTopicsRequest } from '../../protocol/messages/create-topics.ts';
import { USE_BROKER_DEFAULT } from './topic-creation.ts';

type NewTopic = CreateTopicsRequest['topics'][number];

const MIN_INSYNC_REPLICAS = 'min.insync.replicas';

/**
 * Fills in the defaults that a broker's file sets, because the controller knows only its own file. What the
 * broker does not set is left to the controller.
 */
export function withTopicDefaults(
  request: CreateTopicsRequest,
  config: BrokerConfig,
  configs: ConfigurationsImage,
): CreateTopicsRequest {
  const resolve = (value: number, name: 'num.partitions' | 'default.replication.factor'): number =>
    value === USE_BROKER_DEFAULT && config.isSet(name) ? config.get(name) : value;
  const withCounts = (topic: NewTopic): NewTopic => ({
    ...topic,
    numPartitions: resolve(topic.numPartitions, 'num.partitions'),
    replicationFactor: Math.min(
      resolve(topic.replicationFactor, 'default.replication.factor'),
      MAX_REPLICATION_FACTOR,
    ),
  });
  const minIsr = overriddenMinIsr(config, configs);
  const topics = request.topics
    .map((topic) => (topic.assignments.length > 0 ? topic : withCounts(topic)))
    .map((topic) => (minIsr === null ? topic : withMinIsr(topic, minIsr)));
  return { ...request, topics };
}

/**
 * A new cluster stores the controller's `min.insync.replicas`, which then overrides the file of every broker.
 * Returns the value in the file of a broker-only node if the stored one is lower.
 */
function overriddenMinIsr(config: BrokerConfig, configs: ConfigurationsImage): number | null {
  if (config.isController) return null;
  const stored = configs.of(ConfigResourceType.BROKER, '').get(MIN_INSYNC_REPLICAS);
  const configured = config.get(MIN_INSYNC_REPLICAS);
  return stored !== undefined && Number(stored) < configured ? configured : null;
}

function withMinIsr(topic: NewTopic, minIsr: number): NewTopic {
  const replicas = topic.assignments[0]?.brokerIds.length ?? topic.replicationFactor;
  const hasTooFewReplicas = replicas !== USE_BROKER_DEFAULT && replicas < minIsr;
  if (hasTooFewReplicas || topic.configs.some(({ name }) => name === MIN_INSYNC_REPLICAS)) return topic;
  return { ...topic, configs: [...topic.configs, { name: MIN_INSYNC_REPLICAS, value: String(minIsr) }] };
}
