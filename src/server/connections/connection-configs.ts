import type { BrokerConfig } from '../../config/broker-config.ts';
import { DynamicBrokerConfigs } from '../../config/dynamic/dynamic-broker-configs.ts';
import type { Network } from '../../io/network.ts';
import { effectiveBrokerConfig } from '../../metadata/configs/effective-broker-config.ts';
import type { ConfigurationsImage } from '../../metadata/configs/configurations-image.ts';
import type { MetadataDelta } from '../../metadata/metadata-delta.ts';
import type { MetadataImage } from '../../metadata/metadata-image.ts';
import type { MetadataPublisher } from '../../metadata/metadata-publisher.ts';
import { IpConnectionRates } from './ip-connection-rates.ts';
import type { ConnectionQuotaSettings, ListenerQuota } from './connection-quotas.ts';

export interface ConnectionConfigsOptions {
  readonly config: BrokerConfig;
  readonly network: Network;
  /** Called whenever the limits may have changed. */
  readonly onChange: (settings: ConnectionQuotaSettings) => void;
}

/** Tracks the dynamic configs and IP quotas that limit connections. */
export class ConnectionConfigs implements MetadataPublisher {
  readonly #options: ConnectionConfigsOptions;
  /** Resolved addresses by host; null if unresolved. */
  readonly #addresses = new Map<string, string | null>();
  readonly #addressRates: IpConnectionRates;
  readonly #configs: DynamicBrokerConfigs;
  #effective: BrokerConfig;

  constructor(options: ConnectionConfigsOptions) {
    this.#options = options;
    this.#addressRates = new IpConnectionRates((host, done) => options.network.resolveHost(host, done));
    this.#configs = new DynamicBrokerConfigs(options.config);
    this.#effective = options.config;
  }

  onMetadata(delta: MetadataDelta, image: MetadataImage): void {
    if (delta.configs !== null) this.applyConfigs(image.configs);
    this.#addressRates.applyDelta(delta, image);
  }

  /**
   * Recomputes the limits from the dynamic configs. An override for a host name takes effect once the name
   * has been resolved.
   */
  applyConfigs(configs: ConfigurationsImage): void {
    this.#effective = effectiveBrokerConfig(this.#configs, configs);
    for (const host of this.#effective.maxConnectionsPerIp.keys()) {
      if (this.#addresses.has(host)) continue;
      this.#addresses.set(host, null);
      this.#options.network.resolveHost(host, (address) => {
        this.#addresses.set(host, address);
        this.#options.onChange(this.settings);
      });
    }
    this.#options.onChange(this.settings);
  }

  /** The current limits. */
  get settings(): ConnectionQuotaSettings {
    const effective = this.#effective;
    const maxConnections = effective.get('max.connections');
    const maxRate = effective.get('max.connection.creation.rate');
    const listeners = new Map<string, ListenerQuota>();
    for (const { listenerName } of this.#options.config.listeners.broker) {
      listeners.set(listenerName, {
        maxConnections: effective.getForListener(listenerName, 'max.connections'),
        maxRate: effective.getForListener(listenerName, 'max.connection.creation.rate'),
      });
    }
    const maxPerAddressOverrides = new Map<string, number>();
    for (const [host, limit] of effective.maxConnectionsPerIp) {
      const address = this.#addresses.get(host);
      if (typeof address === 'string') maxPerAddressOverrides.set(address, limit);
    }
    return {
      maxConnections,
      maxRate,
      listeners,
      maxPerAddress: effective.get('max.connections.per.ip'),
      maxPerAddressOverrides,
      addressRates: this.#addressRates,
    };
  }
}
