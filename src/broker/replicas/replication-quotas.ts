import type { BrokerConfig } from '../../config/broker-config.ts';
import type { BrokerConfigName } from '../../config/tables/broker.ts';
import { DynamicBrokerConfigs } from '../../config/dynamic/dynamic-broker-configs.ts';
import { effectiveBrokerConfig } from '../../metadata/configs/effective-broker-config.ts';
import {
  ConfigResourceType,
  type ConfigurationsImage,
  parseConfigResourceKey,
} from '../../metadata/configs/configurations-image.ts';
import type { MetadataDelta } from '../../metadata/metadata-delta.ts';
import type { MetadataImage } from '../../metadata/metadata-image.ts';
import type { MetadataPublisher } from '../../metadata/metadata-publisher.ts';
import { ReplicationQuota, throttledPartitions } from '../../replication/replication-quota.ts';

/** This broker's replication quotas, kept in sync with the effective configs. */
export class ReplicationQuotas implements MetadataPublisher {
  /** Limits what followers fetch from throttled replicas that this broker leads. */
  readonly leader: ReplicationQuota;
  /** Limits what this broker fetches for its throttled followers. */
  readonly follower: ReplicationQuota;
  /** Limits all moves between this broker's log directories. */
  readonly directories: ReplicationQuota;
  readonly #brokerId: number;
  readonly #configs: DynamicBrokerConfigs;

  constructor(config: BrokerConfig) {
    this.#brokerId = config.nodeId;
    this.#configs = new DynamicBrokerConfigs(config);
    const sampleCount = config.get('replication.quota.window.num');
    const sampleMs = config.get('replication.quota.window.size.seconds') * 1000;
    this.leader = new ReplicationQuota(sampleCount, sampleMs);
    this.follower = new ReplicationQuota(sampleCount, sampleMs);
    this.directories = new ReplicationQuota(
      config.get('alter.log.dirs.replication.quota.window.num'),
      config.get('alter.log.dirs.replication.quota.window.size.seconds') * 1000,
    );
  }

  onMetadata({ configs }: MetadataDelta, image: MetadataImage): void {
    if (configs === null) return;
    for (const key of configs.changedResources) {
      const { type, name } = parseConfigResourceKey(key);
      if (type === ConfigResourceType.TOPIC) this.#updateThrottledReplicas(name, image);
    }
    this.#updateRates(image.configs);
  }

  #updateThrottledReplicas(topic: string, image: MetadataImage): void {
    const entries = image.configs.of(ConfigResourceType.TOPIC, topic);
    const leaderReplicas = entries.get('leader.replication.throttled.replicas');
    const followerReplicas = entries.get('follower.replication.throttled.replicas');
    this.leader.setThrottledPartitions(topic, throttledPartitions(leaderReplicas, this.#brokerId));
    this.follower.setThrottledPartitions(topic, throttledPartitions(followerReplicas, this.#brokerId));
  }

  /** The rates apply only when set as dynamic configs, either per broker or cluster-wide. */
  #updateRates(configs: ConfigurationsImage): void {
    const config = effectiveBrokerConfig(this.#configs, configs);
    const rateOf = (name: BrokerConfigName): number =>
      config.isSet(name) ? Number(config.get(name)) : Number.POSITIVE_INFINITY;
    this.leader.setLimit(rateOf('leader.replication.throttled.rate'));
    this.follower.setLimit(rateOf('follower.replication.throttled.rate'));
    this.directories.setLimit(rateOf('replica.alter.log.dirs.io.max.bytes.per.second'));
  }
}
