/** Resolves the source of a broker config's value and the synonyms under which it can be set. */
import { redactUrls } from '../redaction.ts';
import type { BrokerConfig } from '../broker-config.ts';
import { brokerConfigByName } from '../tables/broker.ts';
import type { ConfigDefinition } from '../definition.ts';
import type { RawConfigs } from './dynamic-broker-configs.ts';

/** Config source ids, as returned by DescribeConfigs. */
export const ConfigSource = {
  TOPIC: 1,
  DYNAMIC_BROKER: 2,
  DYNAMIC_DEFAULT_BROKER: 3,
  STATIC_BROKER: 4,
  DEFAULT: 5,
  DYNAMIC_BROKER_LOGGER: 6,
  CLIENT_METRICS: 7,
  GROUP: 8,
} as const;

/** The value of a config from one source. */
export interface ConfigSynonym {
  readonly name: string;
  /** Null if the value is, or might be, sensitive. */
  readonly value: string | null;
  /** One of `ConfigSource`. */
  readonly source: number;
}

/** Configs that express the same value in different units, in order of precedence. */
const UNIT_SYNONYMS: readonly (readonly string[])[] = [
  ['log.roll.ms', 'log.roll.hours'],
  ['log.roll.jitter.ms', 'log.roll.jitter.hours'],
  ['log.retention.ms', 'log.retention.minutes', 'log.retention.hours'],
];

/** Listener configs whose names are prefixed with a SASL mechanism. */
const MECHANISM_CONFIGS = [
  'sasl.jaas.config',
  'sasl.login.callback.handler.class',
  'sasl.login.class',
  'sasl.server.callback.handler.class',
  'connections.max.reauth.ms',
];

const LISTENER_CONFIG = /^listener\.name\.[^.]*\.(.*)$/s;

/**
 * Returns `name` and its synonyms in order of precedence. A listener config falls back to the broker-wide
 * config.
 */
export function synonymsOf(name: string): readonly string[] {
  const units = UNIT_SYNONYMS.find((names) => names.includes(name));
  if (units !== undefined) return units;
  if (name === 'log.flush.interval.ms') return [name, 'log.flush.scheduler.interval.ms'];
  const base = LISTENER_CONFIG.exec(name)?.[1];
  if (base === undefined) return [name];
  return [name, MECHANISM_CONFIGS.find((config) => base.endsWith(config)) ?? base];
}

/**
 * Returns the definition of a broker config, with or without a listener prefix, or undefined for an unknown
 * name.
 */
export function brokerConfigDefinition(name: string): ConfigDefinition | undefined {
  for (const synonym of synonymsOf(name)) {
    const definition = brokerConfigByName(name) ?? brokerConfigByName(synonym);
    if (definition !== undefined) return definition;
  }
  return undefined;
}

/** Looks up a broker's config values in all sources: dynamic, static and default. */
export class BrokerSynonyms {
  readonly #staticConfig: BrokerConfig;
  readonly #clusterConfigs: RawConfigs;
  readonly #perBrokerConfigs: RawConfigs;

  /**
   * @param staticConfig the configuration that the broker started with
   * @param clusterConfigs cluster-wide dynamic configs
   * @param perBrokerConfigs dynamic configs of this broker
   */
  constructor(staticConfig: BrokerConfig, clusterConfigs: RawConfigs, perBrokerConfigs: RawConfigs) {
    this.#staticConfig = staticConfig;
    this.#clusterConfigs = clusterConfigs;
    this.#perBrokerConfigs = perBrokerConfigs;
  }

  /** Returns the names set in any source, including unknown ones. */
  names(): Set<string> {
    const dynamic = [...this.#clusterConfigs, ...this.#perBrokerConfigs].map(([name]) => name);
    return new Set([...this.#staticConfig.settingNames(), ...dynamic]);
  }

  /** Whether the config is set statically or dynamically. */
  isSet(name: string): boolean {
    return [
      this.#perBrokerConfigs.get(name),
      this.#clusterConfigs.get(name),
      this.#staticConfig.settingText(name),
    ].some((text) => text !== undefined);
  }

  /**
   * Returns the values of a config with their sources, effective value first. Empty if the config has no
   * value under its own name.
   */
  of(name: string): ConfigSynonym[] {
    const definition = brokerConfigDefinition(name);
    const isSensitive = definition === undefined || definition.type === 'PASSWORD';
    const names = synonymsOf(name);
    const synonyms: ConfigSynonym[] = [];
    const sources: readonly (readonly [number, (synonym: string) => string | null | undefined])[] = [
      [ConfigSource.DYNAMIC_BROKER, (synonym) => this.#perBrokerConfigs.get(synonym)],
      [ConfigSource.DYNAMIC_DEFAULT_BROKER, (synonym) => this.#clusterConfigs.get(synonym)],
      [ConfigSource.STATIC_BROKER, (synonym) => this.#staticConfig.settingText(synonym)],
      [
        ConfigSource.DEFAULT,
        (synonym) => this.#staticConfig.hostDefault(synonym)?.text ?? defaultText(synonym),
      ],
    ];
    for (const [source, textOf] of sources) {
      for (const synonym of names) {
        const text = textOf(synonym) ?? null;
        if (text !== null)
          synonyms.push({ name: synonym, value: isSensitive ? null : redactUrls(text), source });
      }
    }
    // As in Kafka, the list starts at the first value that is set under the requested name.
    const first = synonyms.findIndex((synonym) => synonym.name === name);
    return first < 0 ? [] : synonyms.slice(first);
  }
}

function defaultText(name: string): string | null {
  const definition = brokerConfigByName(name);
  return definition === undefined || definition.updateMode === 'dynamic-only'
    ? null
    : (definition.defaultText ?? null);
}
