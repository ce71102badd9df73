import type { BrokerConfigName, BrokerConfigValue } from './tables/broker.ts';

/** Typed access to broker configs: the subset of `BrokerConfig` that validation needs. */
export interface ConfigReader {
  /** Returns the configured or default value. */
  get<K extends BrokerConfigName>(name: K): BrokerConfigValue<K>;
  /** Whether the config is set explicitly. */
  isSet(name: BrokerConfigName): boolean;
}

/** Reports a problem with the named config that prevents startup. */
export type ReportProblem = (name: BrokerConfigName, problem: string) => void;
