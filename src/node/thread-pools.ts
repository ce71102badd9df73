import type { BrokerConfig } from '../config/broker-config.ts';
import type { DynamicBrokerConfigs } from '../config/dynamic/dynamic-broker-configs.ts';
import { effectiveBrokerConfig } from '../metadata/configs/effective-broker-config.ts';
import type { MetadataDelta } from '../metadata/metadata-delta.ts';
import type { MetadataImage } from '../metadata/metadata-image.ts';
import type { MetadataPublisher } from '../metadata/metadata-publisher.ts';
import type { BrokerPorts } from './broker-ports.ts';

/** Applies `num.network.threads` and `num.io.threads` to the ports, initially and after dynamic updates. */
export class ThreadPools implements MetadataPublisher {
  readonly #ports: Pick<BrokerPorts, 'network' | 'compute' | 'disk'>;
  readonly #dynamicConfigs: DynamicBrokerConfigs;
  #config: BrokerConfig;

  constructor(
    ports: Pick<BrokerPorts, 'network' | 'compute' | 'disk'>,
    dynamicConfigs: DynamicBrokerConfigs,
  ) {
    this.#ports = ports;
    this.#dynamicConfigs = dynamicConfigs;
    this.#config = dynamicConfigs.staticConfig;
    this.#resize();
  }

  onMetadata(_delta: MetadataDelta, image: MetadataImage): void {
    const config = effectiveBrokerConfig(this.#dynamicConfigs, image.configs);
    if (config === this.#config) return;
    this.#config = config;
    this.#resize();
  }

  #resize(): void {
    const config = this.#config;
    // All listeners share the network threads, so the largest count applies.
    const { broker, controller } = config.listeners;
    const networkThreads = (broker.length > 0 ? broker : controller).map(({ listenerName }) =>
      config.getForListener(listenerName, 'num.network.threads'),
    );
    this.#ports.network.setThreads?.(Math.max(0, ...networkThreads));
    const ioThreads = config.get('num.io.threads');
    this.#ports.compute.setThreads?.(ioThreads);
    this.#ports.disk.setThreads?.(ioThreads);
  }
}
