import { type MutableMap, PersistentMap } from '../../base/timeline/persistent-map.ts';
import type { ConfigRecord } from '../../protocol/records/config-record.ts';
import { type MetadataRecord, metadataRecord } from '../metadata-record.ts';

/** Protocol codes for config resource types. */
export const ConfigResourceType = {
  TOPIC: 2,
  BROKER: 4,
  BROKER_LOGGER: 8,
  CLIENT_METRICS: 16,
  GROUP: 32,
} as const;

/**
 * A topic, broker, group or client metrics subscription. The broker name '' selects the cluster-wide
 * defaults.
 */
export interface ConfigResource {
  readonly type: number;
  readonly name: string;
}

/** The dynamic configs of one resource. */
export type ConfigEntries = PersistentMap<string, string>;

const NO_ENTRIES: ConfigEntries = PersistentMap.empty();

/** Immutable view of all dynamic configs. */
export class ConfigurationsImage {
  static readonly EMPTY = new ConfigurationsImage(PersistentMap.empty());

  /** Keyed by `configResourceKey`. Resources without dynamic configs are omitted. */
  readonly resources: PersistentMap<string, ConfigEntries>;

  constructor(resources: PersistentMap<string, ConfigEntries>) {
    this.resources = resources;
  }

  /** Returns a resource's dynamic configs, which may be empty. */
  of(type: number, name: string): ConfigEntries {
    return this.resources.get(configResourceKey(type, name)) ?? NO_ENTRIES;
  }

  *toRecords(): IterableIterator<MetadataRecord> {
    for (const [key, entries] of this.resources) {
      const { type, name } = parseConfigResourceKey(key);
      for (const config of [...entries.keys()].sort()) {
        yield metadataRecord('ConfigRecord', {
          resourceType: type,
          resourceName: name,
          name: config,
          value: entries.get(config) as string,
        });
      }
    }
  }
}

export class ConfigurationsDelta {
  /** Keys (`configResourceKey`) of the resources that changed. */
  readonly changedResources = new Set<string>();
  readonly #resources: MutableMap<string, ConfigEntries>;

  constructor(image: ConfigurationsImage) {
    this.#resources = image.resources.toMutable();
  }

  /** Sets a config, or deletes it if the value is null. */
  replay(record: Readonly<ConfigRecord>): void {
    const key = configResourceKey(record.resourceType, record.resourceName);
    const before = this.#resources.get(key) ?? NO_ENTRIES;
    const entries =
      record.value === null ? before.delete(record.name) : before.set(record.name, record.value);
    if (entries.size === 0) this.#resources.delete(key);
    else this.#resources.set(key, entries);
    this.changedResources.add(key);
  }

  /** Removes the configs of a deleted topic. */
  removeTopic(name: string): void {
    const key = configResourceKey(ConfigResourceType.TOPIC, name);
    if (this.#resources.delete(key)) this.changedResources.add(key);
  }

  apply(): ConfigurationsImage {
    return new ConfigurationsImage(this.#resources.freeze());
  }
}

/** Returns a map key such as `2:orders`. */
function configResourceKey(type: number, name: string): string {
  return `${type}:${name}`;
}

/** Inverse of `configResourceKey`. */
export function parseConfigResourceKey(key: string): ConfigResource {
  const colon = key.indexOf(':');
  return { type: Number(key.slice(0, colon)), name: key.slice(colon + 1) };
}
