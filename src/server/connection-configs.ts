import type { BrokerConfig } from '../config/broker-config.ts';
import { DynamicBrokerConfigs } from '../config/dynamic-broker-configs.ts';
import type { Network } from '../io/network.ts';
import { configInForce } from '../metadata/config-in-force.ts';
import type { ConfigurationsImage } from '../metadata/configurations-image.ts';
import type { MetadataDelta } from '../metadata/metadata-delta.ts';
import type { MetadataImage } from '../metadata/metadata-image.ts';
import type { MetadataPublisher } from '../metadata/metadata-publisher.ts';
import { AddressRates } from './address-rates.ts';
import type { ConnectionQuotaSettings, ListenerQuota } from './connection-quotas.ts';

export interface ConnectionConfigsOptions {
  readonly config: BrokerConfig;
  readonly network: Network;
  /** Called whenever the limits may have changed. */
  readonly changed: (settings: ConnectionQuotaSettings) => void;
}

/** Tracks the dynamic configs that limit connections. */
export class ConnectionConfigs implements MetadataPublisher {
  readonly #options: ConnectionConfigsOptions;
  /** Resolved addresses by host; null if unresolved. */
  readonly #addresses = new Map<string, string | null>();
  readonly #addressRates: AddressRates;
  readonly #configs: DynamicBrokerConfigs;
  #live: BrokerConfig;

  constructor(options: ConnectionConfigsOptions) {
    this.#options = options;
    this.#addressRates = new AddressRates((host, done) => options.network.addressOf(host, done));
    this.#configs = new DynamicBrokerConfigs(options.config);
    this.#live = options.config;
  }

  onMetadata(delta: MetadataDelta, image: MetadataImage): void {
    if (delta.configs !== null) this.follow(image.configs);
    this.#addressRates.follow(delta, image);
  }

  /**
   * Recomputes the limits from the dynamic configs. An override for a host name takes effect once the name
   * has been resolved.
   */
  follow(configs: ConfigurationsImage): void {
    this.#live = configInForce(this.#configs, configs);
    for (const host of this.#live.maxConnectionsPerIp.keys()) {
      if (this.#addresses.has(host)) continue;
      this.#addresses.set(host, null);
      this.#options.network.addressOf(host, (address) => {
        this.#addresses.set(host, address);
        this.#options.changed(this.settings);
      });
    }
    this.#options.changed(this.settings);
  }

  /** The current limits. */
  get settings(): ConnectionQuotaSettings {
    const live = this.#live;
    const maxConnections = live.get('max.connections');
    const maxRate = live.get('max.connection.creation.rate');
    const listeners = new Map<string, ListenerQuota>();
    for (const { listenerName } of this.#options.config.listeners.broker) {
      listeners.set(listenerName, {
        maxConnections: live.getForListener(listenerName, 'max.connections'),
        maxRate: live.getForListener(listenerName, 'max.connection.creation.rate'),
      });
    }
    const maxOfAddress = new Map<string, number>();
    for (const [host, limit] of live.maxConnectionsPerIp) {
      const address = this.#addresses.get(host);
      if (typeof address === 'string') maxOfAddress.set(address, limit);
    }
    return {
      maxConnections,
      maxRate,
      listeners,
      maxPerAddress: live.get('max.connections.per.ip'),
      maxOfAddress,
      addressRates: this.#addressRates,
    };
  }
}
