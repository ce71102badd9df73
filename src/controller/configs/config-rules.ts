import { ErrorCode } from '../../base/errors.ts';
import {
  type ConfigEntries,
  ConfigResourceType,
  type ConfigurationsImage,
} from '../../metadata/configs/configurations-image.ts';
import { effectiveBrokerConfig } from '../../metadata/configs/effective-broker-config.ts';
import type { BrokerConfig } from '../../config/broker-config.ts';
import { clientMetricsProblem } from '../../config/validation/client-metrics-config.ts';
import {
  DynamicBrokerConfigs,
  dynamicConfigProblem,
  type RawConfigs,
} from '../../config/dynamic/dynamic-broker-configs.ts';
import { parsePolicies, type TopicPolicy } from '../../config/policy/topic-policies.ts';
import { odradekConfigs } from '../../config/tables/odradek.ts';
import { validateGroupConfigs } from '../../config/validation/group-config.ts';
import { type TopicConfigDefinition, topicConfigs } from '../../config/tables/topic.ts';
import {
  isTopicConfig,
  type TopicConfigName,
  type TopicConfigValue,
  type TopicOverrides,
  topicConfigValue,
  validateTopicConfigs,
} from '../../config/topic-config.ts';
import { type ApiError, apiError } from '../controller-request.ts';
import type { BalancerMode } from '../../placement/balancer-status.ts';
import type { BalanceLimits } from '../../placement/placement.ts';

/** Protocol codes for the source of a config value. */
const ConfigSource = {
  TOPIC: 1,
  DYNAMIC_BROKER: 2,
  DYNAMIC_DEFAULT_BROKER: 3,
  STATIC_BROKER: 4,
  DEFAULT: 5,
} as const;

/** An effective config value, as reported in responses. */
export interface DescribedConfig {
  readonly name: string;
  readonly value: string | null;
  /** A `ConfigSource` value. */
  readonly configSource: number;
  readonly readOnly: boolean;
  readonly isSensitive: boolean;
}

/** The `odradek.balancer.*` settings. */
export interface BalancerSettings {
  readonly mode: BalancerMode;
  readonly intervalMs: number;
  readonly healDelayMs: number;
  readonly settleDelayMs: number;
  readonly maxMovesPerBroker: number;
  /** Null for no throttle. */
  readonly bytesPerSecond: number | null;
  readonly limits: BalanceLimits;
}

export const MIN_INSYNC_REPLICAS = 'min.insync.replicas';

/**
 * Validates and resolves configs for the controller. Dynamic values from the image passed to each call
 * override this node's static values.
 */
export class ConfigRules {
  readonly #brokerConfig: BrokerConfig;
  readonly #dynamic: DynamicBrokerConfigs;
  readonly #dynamicByOverrides = new WeakMap<RawConfigs, DynamicBrokerConfigs>();
  readonly #policies = new WeakMap<RawConfigs, readonly TopicPolicy[]>();

  constructor(broker: BrokerConfig) {
    this.#brokerConfig = broker;
    this.#dynamic = new DynamicBrokerConfigs(broker);
  }

  get nodeId(): number {
    return this.#brokerConfig.nodeId;
  }

  /** The ids in `controller.quorum.voters`. */
  get staticVoterIds(): number[] {
    return this.#brokerConfig.quorumVoters.map(({ nodeId }) => nodeId);
  }

  get defaultPartitionCount(): number {
    return this.#brokerConfig.get('num.partitions');
  }

  /** Whether this controller is also a broker. */
  get isBroker(): boolean {
    return this.#brokerConfig.isBroker;
  }

  /** Null if `default.replication.factor` is not set. */
  get staticReplicationFactor(): number | null {
    const name = 'default.replication.factor';
    return this.#brokerConfig.isSet(name) ? this.#brokerConfig.get(name) : null;
  }

  get hasStaticMinInsyncReplicas(): boolean {
    return this.#brokerConfig.isSet(MIN_INSYNC_REPLICAS);
  }

  get staticMinInsyncReplicas(): number {
    return this.#brokerConfig.get(MIN_INSYNC_REPLICAS);
  }

  get brokerSessionTimeoutMs(): number {
    return this.#brokerConfig.get('broker.session.timeout.ms');
  }

  /**
   * How long a broker's session survives after its connection is lost. A live broker reconnects with its next
   * heartbeat, so this allows one heartbeat interval plus a 50% margin.
   */
  get brokerDisconnectTimeoutMs(): number {
    return 1.5 * this.#brokerConfig.get('broker.heartbeat.interval.ms');
  }

  get uncleanElectionIntervalMs(): number {
    return this.#brokerConfig.get('unclean.leader.election.interval.ms');
  }

  /** Null if automatic leader rebalancing is disabled. */
  get leaderImbalanceIntervalMs(): number | null {
    if (!this.#brokerConfig.get('auto.leader.rebalance.enable')) return null;
    return this.#brokerConfig.get('leader.imbalance.check.interval.seconds') * 1000;
  }

  balancer(configs: ConfigurationsImage): BalancerSettings {
    const config = effectiveBrokerConfig(this.#dynamic, configs);
    const bytesPerSecond = config.get('odradek.balancer.throttle.bytes.per.second');
    return {
      mode: config.get('odradek.balancer.mode') as BalancerMode,
      intervalMs: config.get('odradek.balancer.interval.ms'),
      healDelayMs: config.get('odradek.balancer.heal.delay.ms'),
      settleDelayMs: config.get('odradek.balancer.settle.delay.ms'),
      maxMovesPerBroker: config.get('odradek.balancer.max.moves.per.broker'),
      bytesPerSecond: bytesPerSecond < 0 ? null : Math.min(bytesPerSecond, Number.MAX_SAFE_INTEGER),
      limits: {
        toleranceShare: config.get('odradek.balancer.tolerance.percent') / 100,
        toleranceBytes: config.get('odradek.balancer.tolerance.bytes'),
        maxDiskShare: config.get('odradek.balancer.disk.max.percent') / 100,
      },
    };
  }

  get isRemoteStorageEnabled(): boolean {
    return this.#brokerConfig.get('remote.log.storage.system.enable');
  }

  get staticCleanupPolicy(): string {
    return this.#brokerConfig.get('log.cleanup.policy').join();
  }

  get deleteTopicEnable(): boolean {
    return this.#brokerConfig.get('delete.topic.enable');
  }

  /** The default name always counts, because other registries use it too. */
  isSchemasTopic(topic: string): boolean {
    const setting = 'odradek.schema.registry.topic';
    return topic === this.#brokerConfig.get(setting) || topic === odradekConfigs[setting].defaultValue;
  }

  /** The result is cached by the identity of `clusterConfigs`. */
  policies(clusterConfigs: RawConfigs): readonly TopicPolicy[] {
    const policies = this.#policies.get(clusterConfigs) ?? parsePolicies(clusterConfigs);
    this.#policies.set(clusterConfigs, policies);
    return policies;
  }

  /** Returns the config of a broker that has these dynamic configs and this node's static ones. */
  brokerConfigWith(clusterConfigs: RawConfigs, overrides: RawConfigs): BrokerConfig {
    const dynamic = this.#dynamicByOverrides.get(overrides) ?? new DynamicBrokerConfigs(this.#brokerConfig);
    this.#dynamicByOverrides.set(overrides, dynamic);
    return dynamic.effectiveConfig(clusterConfigs, overrides);
  }

  /**
   * Validates a resource's dynamic configs as a whole and returns null if they are valid. Broker configs are
   * validated individually, because only the broker knows its full configuration.
   */
  validate(type: number, name: string, entries: ReadonlyMap<string, string>): ApiError | null {
    switch (type) {
      case ConfigResourceType.TOPIC:
        return invalidConfig(validateTopicConfigs(this.#brokerConfig, entries));
      case ConfigResourceType.GROUP:
        return invalidConfig(validateGroupConfigs(this.#brokerConfig, entries));
      case ConfigResourceType.CLIENT_METRICS: {
        const problem = clientMetricsProblem(entries);
        if (problem === null) return null;
        return apiError(
          problem.isInvalidRequest ? ErrorCode.INVALID_REQUEST : ErrorCode.INVALID_CONFIG,
          problem.message,
        );
      }
      default:
        for (const [config, rawValue] of entries) {
          const problem = dynamicConfigProblem(name === '' ? 'all-brokers' : 'one-broker', config, rawValue);
          if (problem !== null) return apiError(ErrorCode.INVALID_REQUEST, problem);
        }
        return null;
    }
  }

  /**
   * Returns the value and source of every topic config. Internal configs are included only if the topic sets
   * them.
   */
  describeTopic(configs: ConfigurationsImage, overrides: ConfigEntries): DescribedConfig[] {
    const described: DescribedConfig[] = [];
    const broker = effectiveBrokerConfig(this.#dynamic, configs);
    for (const [name, definition] of Object.entries<TopicConfigDefinition>(topicConfigs)) {
      if (!isTopicConfig(name) || (definition.internal && !overrides.has(name))) continue;
      described.push({
        name,
        value: overrides.get(name) ?? topicConfigValue(broker, overrides, name).text,
        configSource: this.#sourceOf(configs, overrides, name),
        readOnly: false,
        isSensitive: definition.type === 'PASSWORD',
      });
    }
    return described.sort((a, b) => (a.name < b.name ? -1 : 1));
  }

  /** Returns the effective value of a topic config. */
  topicValue<K extends TopicConfigName>(
    configs: ConfigurationsImage,
    topic: string,
    name: K,
  ): TopicConfigValue<K> {
    return this.valueWith(configs, configs.of(ConfigResourceType.TOPIC, topic), name);
  }

  /** Returns the value that a config would have for a topic with these overrides. */
  valueWith<K extends TopicConfigName>(
    configs: ConfigurationsImage,
    overrides: TopicOverrides,
    name: K,
  ): TopicConfigValue<K> {
    return topicConfigValue(effectiveBrokerConfig(this.#dynamic, configs), overrides, name)
      .value as TopicConfigValue<K>;
  }

  /**
   * Precedence: topic override, dynamic broker config, dynamic cluster default, static broker config,
   * default.
   */
  #sourceOf(configs: ConfigurationsImage, overrides: ConfigEntries, name: TopicConfigName): number {
    if (overrides.has(name)) return ConfigSource.TOPIC;
    const { serverDefaults }: TopicConfigDefinition = topicConfigs[name];
    for (const [resource, source] of [
      [String(this.#brokerConfig.nodeId), ConfigSource.DYNAMIC_BROKER],
      ['', ConfigSource.DYNAMIC_DEFAULT_BROKER],
    ] as const) {
      const dynamic = configs.of(ConfigResourceType.BROKER, resource);
      if (serverDefaults.some((serverDefault) => dynamic.has(serverDefault))) return source;
    }
    const isSet = serverDefaults.some((serverDefault) => this.#brokerConfig.isSet(serverDefault));
    return isSet ? ConfigSource.STATIC_BROKER : ConfigSource.DEFAULT;
  }
}

function invalidConfig(problem: string | null): ApiError | null {
  return problem === null ? null : apiError(ErrorCode.INVALID_CONFIG, problem);
}
