import type { ConfigDefinition, ValueOf } from '../definition.ts';
import { policyConfigDefinition } from '../policy/policy-configs.ts';
import { groupCoordinatorConfigs } from './group-coordinator.ts';
import { kraftConfigs } from './kraft.ts';
import { logConfigs } from './log.ts';
import { networkConfigs } from './network.ts';
import { odradekConfigs } from './odradek.ts';
import { remoteStorageConfigs } from './remote-storage.ts';
import { replicationConfigs } from './replication.ts';
import { securityConfigs } from './security.ts';
import { serverConfigs } from './server.ts';
import { shareGroupConfigs } from './share-groups.ts';
import { transactionConfigs } from './transactions.ts';
import { balancerConfigs } from './balancer.ts';

/** All broker configs of Kafka 4.4, and those that it has removed since 4.2, by name. */
export const kafkaBrokerConfigs = {
  ...serverConfigs,
  ...networkConfigs,
  ...securityConfigs,
  ...logConfigs,
  ...kraftConfigs,
  ...replicationConfigs,
  ...groupCoordinatorConfigs,
  ...shareGroupConfigs,
  ...transactionConfigs,
  ...remoteStorageConfigs,
};

/** All broker configs: Kafka's plus the Odradek-specific ones. */
export const brokerConfigs = { ...kafkaBrokerConfigs, ...odradekConfigs, ...balancerConfigs };

export type BrokerConfigName = keyof typeof brokerConfigs;

export type BrokerConfigValue<K extends BrokerConfigName> = ValueOf<(typeof brokerConfigs)[K]>;

const byName: ReadonlyMap<string, ConfigDefinition> = new Map(Object.entries(brokerConfigs));

/** Returns the definition of a broker config, or undefined for an unknown name. */
export function brokerConfigByName(name: string): ConfigDefinition | undefined {
  return byName.get(name) ?? policyConfigDefinition(name);
}

/** Returns the names of all broker configs, in alphabetical order within each table. */
export function brokerConfigNames(): Iterable<string> {
  return byName.keys();
}
