/** Where the value of a broker config comes from, and under which other names it may be set. */
import type { BrokerConfig } from './broker-config.ts';
import { brokerConfigByName } from './broker-configs.ts';
import type { ConfigDefinition } from './definition.ts';
import type { ConfigTexts } from './dynamic-broker-configs.ts';

/** Sources of config values, formats §30. */
export const ConfigSource = {
  TOPIC: 1,
  DYNAMIC_BROKER: 2,
  DYNAMIC_DEFAULT_BROKER: 3,
  STATIC_BROKER: 4,
  DEFAULT: 5,
  CLIENT_METRICS: 7,
  GROUP: 8,
} as const;

/** A value that a config has in one place. */
export interface ConfigSynonym {
  readonly name: string;
  /** Null for a secret, and for what may be one. */
  readonly value: string | null;
  /** One of `ConfigSource`. */
  readonly source: number;
}

/** Names of one config in several units, in order of precedence. */
const UNITS: readonly (readonly string[])[] = [
  ['log.roll.ms', 'log.roll.hours'],
  ['log.roll.jitter.ms', 'log.roll.jitter.hours'],
  ['log.retention.ms', 'log.retention.minutes', 'log.retention.hours'],
];

/** Configs of a listener whose names have a SASL mechanism before them. */
const MECHANISM_CONFIGS = [
  'sasl.jaas.config',
  'sasl.login.callback.handler.class',
  'sasl.login.class',
  'sasl.server.callback.handler.class',
  'connections.max.reauth.ms',
];

const LISTENER_CONFIG = /^listener\.name\.[^.]*\.(.*)$/s;

/**
 * Names under which a broker config may be set, its own among them; a listener's config falls back to the
 * broker's.
 */
export function synonymsOf(name: string): readonly string[] {
  const units = UNITS.find((names) => names.includes(name));
  if (units !== undefined) return units;
  if (name === 'log.flush.interval.ms') return [name, 'log.flush.scheduler.interval.ms'];
  const base = LISTENER_CONFIG.exec(name)?.[1];
  if (base === undefined) return [name];
  return [name, MECHANISM_CONFIGS.find((config) => base.endsWith(config)) ?? base];
}

/**
 * The definition of a broker config, with or without the prefix of a listener; undefined for a name that no
 * broker knows.
 */
export function brokerConfigDefinition(name: string): ConfigDefinition | undefined {
  for (const synonym of synonymsOf(name)) {
    const definition = brokerConfigByName(name) ?? brokerConfigByName(synonym);
    if (definition !== undefined) return definition;
  }
  return undefined;
}

/** The values that a broker's configs have, wherever they are set. */
export class BrokerSynonyms {
  readonly #atStart: BrokerConfig;
  readonly #common: ConfigTexts;
  readonly #own: ConfigTexts;

  /**
   * @param atStart what the broker was started with
   * @param common what is set for all brokers while they run
   * @param own what is set for this broker while it runs
   */
  constructor(atStart: BrokerConfig, common: ConfigTexts, own: ConfigTexts) {
    this.#atStart = atStart;
    this.#common = common;
    this.#own = own;
  }

  /** Names of all that is set anywhere, known or not. */
  names(): Set<string> {
    const dynamic = [...this.#common, ...this.#own].map(([name]) => name);
    return new Set([...this.#atStart.settingNames(), ...dynamic]);
  }

  /** True if a config is set anywhere. */
  isSet(name: string): boolean {
    return [this.#own.get(name), this.#common.get(name), this.#atStart.settingText(name)].some(
      (text) => text !== undefined,
    );
  }

  /**
   * Each value of a config with its source, the one in force first; empty where the config has none under its
   * own name.
   */
  of(name: string): ConfigSynonym[] {
    const definition = brokerConfigDefinition(name);
    const isSensitive = definition === undefined || definition.type === 'PASSWORD';
    const names = synonymsOf(name);
    const found: ConfigSynonym[] = [];
    const places: readonly (readonly [number, (synonym: string) => string | null | undefined])[] = [
      [ConfigSource.DYNAMIC_BROKER, (synonym) => this.#own.get(synonym)],
      [ConfigSource.DYNAMIC_DEFAULT_BROKER, (synonym) => this.#common.get(synonym)],
      [ConfigSource.STATIC_BROKER, (synonym) => this.#atStart.settingText(synonym)],
      [ConfigSource.DEFAULT, defaultText],
    ];
    for (const [source, textOf] of places) {
      for (const synonym of names) {
        const text = textOf(synonym) ?? null;
        if (text !== null) found.push({ name: synonym, value: isSensitive ? null : text, source });
      }
    }
    const first = found.findIndex((synonym) => synonym.name === name);
    return first < 0 ? [] : found.slice(first);
  }
}

function defaultText(name: string): string | null {
  const definition = brokerConfigByName(name);
  return definition === undefined || definition.updateMode === 'dynamic-only'
    ? null
    : (definition.defaultText ?? null);
}
