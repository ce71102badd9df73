import type { ConfigReader } from './config-reader.ts';
import { parseConfigValue, type ValueOf } from './definition.ts';
import { dynamicGroupConfigs, type GroupConfigDefinition, type GroupConfigName } from './tables/group.ts';

type GroupConfigValue<K extends GroupConfigName> = ValueOf<(typeof dynamicGroupConfigs)[K]>;

/** The effective configs of one group: its overrides, and the broker's configs for the rest. */
export class GroupSettings {
  readonly #broker: ConfigReader;
  readonly #overrides: Pick<ReadonlyMap<string, string>, 'get'>;

  constructor(broker: ConfigReader, overrides: Pick<ReadonlyMap<string, string>, 'get'>) {
    this.#broker = broker;
    this.#overrides = overrides;
  }

  /** An override is clamped to the broker's bounds, which may have changed since it was validated. */
  get<K extends GroupConfigName>(name: K): GroupConfigValue<K> {
    const definition: GroupConfigDefinition = dynamicGroupConfigs[name];
    const { serverDefault, serverMin, serverMax } = definition;
    const text = this.#overrides.get(name);
    let value = text === undefined ? undefined : parseConfigValue(definition, text).typed?.value;
    if (value === undefined) {
      value = serverDefault === null ? definition.defaultValue : this.#broker.get(serverDefault);
    } else if (typeof value === 'number') {
      if (serverMin !== null) value = Math.max(value, this.#broker.get(serverMin) as number);
      if (serverMax !== null) value = Math.min(value, this.#broker.get(serverMax) as number);
    }
    return value as GroupConfigValue<K>;
  }
}
