/**
 * Dynamic broker configs, set cluster-wide or per broker. Applying them yields a new `BrokerConfig`, so all
 * startup validation applies to them too. This file adds the rules for the update itself.
 */
import { BrokerError } from '../base/broker-error.ts';
import { printable } from '../base/printable.ts';
import type { BrokerConfig } from './broker-config.ts';
import { type BrokerConfigName, brokerConfigByName } from './broker-configs.ts';
import { readText, type ConfigDefinition } from './definition.ts';
import { FIXED_WHILE_RUNNING } from './effects.ts';
import type { Setting, Settings } from './settings.ts';
import { namesStoreFile, storeFileProblem } from './store-files.ts';

/** The unparsed configs of one resource. */
export interface ConfigTexts extends Iterable<readonly [string, string]> {
  get(name: string): string | undefined;
}

/** The dynamic configs in the cluster metadata that apply to one broker. */
interface StoredConfigs {
  readonly common: ConfigTexts;
  readonly own: ConfigTexts;
}

export type ConfigScope = 'all-brokers' | 'one-broker';

/** Returns why a running node cannot switch to a configuration, or null if it can. */
export type ConfigValidator = (next: BrokerConfig) => string | null;

/** Keystore and truststore configs, which can be updated dynamically only with a listener prefix. */
const LISTENER_STORES: ReadonlySet<string> = new Set([
  'ssl.keystore.type',
  'ssl.keystore.location',
  'ssl.keystore.password',
  'ssl.key.password',
  'ssl.truststore.type',
  'ssl.truststore.location',
  'ssl.truststore.password',
  'ssl.keystore.certificate.chain',
  'ssl.keystore.key',
  'ssl.truststore.certificates',
]);

/** Listener configs that can also be set cluster-wide. */
const LISTENER_LIMITS: ReadonlySet<string> = new Set([
  'max.connections',
  'max.connection.creation.rate',
  'num.network.threads',
]);

/** Thread counts, which a single update can at most double or halve. */
const THREAD_COUNTS = [
  'background.threads',
  'log.cleaner.threads',
  'num.io.threads',
  'num.recovery.threads.per.data.dir',
  'num.replica.fetchers',
  'remote.log.manager.copier.thread.pool.size',
  'remote.log.manager.expiration.thread.pool.size',
  'remote.log.manager.follower.thread.pool.size',
  'remote.log.reader.threads',
] as const satisfies readonly BrokerConfigName[];

/** Configs that name Java classes, which Odradek cannot load. */
const JAVA_CLASSES = [
  'metric.reporters',
  'principal.builder.class',
] as const satisfies readonly BrokerConfigName[];

/** A listener's SASL configs, with or without a mechanism prefix. They are read only at startup. */
const LOGIN_CONFIG = /^(?:[^.]+\.)?sasl\./;

const LISTENER_CONFIG = /^listener\.name\.[^.]*\.(.*)$/s;

/** Maximum length of a client-supplied value quoted in an error message. */
const MAX_SHOWN_LENGTH = 200;

const ORIGIN = 'dynamic config';

/**
 * Computes the effective configuration of one broker. Dynamic configs must be read from the result of
 * `effectiveConfig`.
 */
export class DynamicBrokerConfigs {
  /** The configuration that the broker started with. */
  readonly atStart: BrokerConfig;
  #common: ConfigTexts = new Map<string, string>();
  #own: ConfigTexts = new Map<string, string>();
  #inForce: BrokerConfig;

  constructor(atStart: BrokerConfig) {
    this.atStart = atStart;
    this.#inForce = atStart;
  }

  /**
   * Returns the static configuration overlaid with the cluster-wide and then the per-broker configs. Invalid
   * values are ignored. The last result is cached by the identity of the two maps.
   */
  inForce(common: ConfigTexts, own: ConfigTexts): BrokerConfig {
    if (common !== this.#common || own !== this.#own) {
      this.#inForce = this.#resolve(common, own);
      this.#common = common;
      this.#own = own;
    }
    return this.#inForce;
  }

  /**
   * Checks whether the configs in `scope` can be replaced by `proposed`. Returns an error message for the
   * client, or null if the update is valid.
   * @param stored the current cluster-wide and per-broker configs
   * @param validate checks the result against running components, such as TLS listeners
   */
  problem(
    scope: ConfigScope,
    proposed: ConfigTexts,
    stored: StoredConfigs,
    validate: ConfigValidator = () => null,
  ): string | null {
    const { common, own } = stored;
    const before = scope === 'all-brokers' ? common : own;
    for (const [name, text] of proposed) {
      const problem = dynamicConfigProblem(scope, name, text);
      // A stored value that is no longer allowed must not block unrelated updates.
      if (problem !== null && before.get(name) !== text) return problem;
    }
    const settings = scope === 'all-brokers' ? overrides(proposed, own) : overrides(common, proposed);
    try {
      const next = this.atStart.with(settings);
      const current = this.inForce(common, own);
      return (
        changeProblem(current, next) ??
        storeProblem({ staticConfig: this.atStart, current, next }) ??
        withoutResolvedPaths(validate(next), settings)
      );
    } catch (error) {
      if (error instanceof BrokerError) return `Invalid dynamic configuration: ${error.message}`;
      throw error;
    }
  }

  #resolve(common: ConfigTexts, own: ConfigTexts): BrokerConfig {
    const settings = overrides(common, own);
    try {
      return this.atStart.with(settings);
    } catch (error) {
      if (!(error instanceof BrokerError)) throw error;
    }
    // The values conflict, so they were accepted under different rules or a different static configuration.
    // Apply them one by one and skip those that fail.
    let config = this.atStart;
    for (const setting of settings) {
      try {
        config = config.with(new Map([setting]));
      } catch (error) {
        if (!(error instanceof BrokerError)) throw error;
      }
    }
    return config;
  }
}

/** Validates a single dynamic config in isolation. Returns an error message, or null if it is valid. */
export function dynamicConfigProblem(scope: ConfigScope, name: string, text: string): string | null {
  const ofListener = LISTENER_CONFIG.exec(name)?.[1];
  const definition = brokerConfigByName(ofListener ?? name);
  if (ofListener === undefined) {
    if (definition?.updateMode === 'read-only') return `Cannot update these configs dynamically: ${name}`;
    if (FIXED_WHILE_RUNNING.has(name)) return fixed(name);
    if (LISTENER_STORES.has(name)) {
      return `These security configs can be dynamically updated only per-listener using the listener prefix: ${name}`;
    }
  }
  if (ofListener !== undefined && LOGIN_CONFIG.test(ofListener)) return fixed(name);
  const problem = definition === undefined ? null : valueProblem(name, definition, text);
  if (problem !== null) return problem;
  const isPerBroker =
    ofListener === undefined ? definition?.updateMode === 'per-broker' : !LISTENER_LIMITS.has(ofListener);
  return scope === 'all-brokers' && isPerBroker
    ? `Cannot update these configs at default cluster level, broker id must be specified: ${name}`
    : null;
}

function fixed(name: string): string {
  return `Cannot update ${name} dynamically: change the static configuration and restart the broker`;
}

function valueProblem(name: string, definition: ConfigDefinition, text: string): string | null {
  if (definition.updateMode === 'read-only') return null;
  const { problem } = readText(definition, text);
  if (problem === null) return null;
  const shown = definition.type === 'PASSWORD' ? '[hidden]' : printable(text, MAX_SHOWN_LENGTH);
  return `Invalid value ${shown} for configuration ${name}; ${problem}`;
}

/**
 * Converts dynamic configs to settings that override the static ones. Unknown names and invalid values are
 * dropped.
 */
function overrides(common: ConfigTexts, own: ConfigTexts): Settings {
  const settings = new Map<string, Setting>();
  for (const [scope, texts] of [
    ['all-brokers', common],
    ['one-broker', own],
  ] as const) {
    for (const [name, text] of texts) {
      const definition = brokerConfigByName(LISTENER_CONFIG.exec(name)?.[1] ?? name);
      if (definition === undefined || definition.updateMode === 'read-only') continue;
      if (dynamicConfigProblem(scope, name, text) === null)
        settings.set(name, { text, origin: ORIGIN, isDynamic: true });
    }
  }
  return settings;
}

/** Returns why a running broker cannot switch from `current` to `next`, or null if it can. */
function changeProblem(current: BrokerConfig, next: BrokerConfig): string | null {
  for (const name of THREAD_COUNTS) {
    const problem = threadProblem(name, current.get(name), next.get(name));
    if (problem !== null) return problem;
  }
  for (const name of JAVA_CLASSES) {
    const text = next.text(name) ?? '';
    if (text !== '' && text !== current.text(name) && text !== brokerConfigByName(name)?.defaultText) {
      return `${name} names the Java class ${printable(text, MAX_SHOWN_LENGTH)}, which cannot be loaded`;
    }
  }
  for (const { listenerName } of next.listeners.broker) {
    const problem = listenerProblem(listenerName, current, next);
    if (problem !== null) return problem;
  }
  const retention = localRetentionProblem(next);
  return retention !== null && localRetentionProblem(current) === null ? retention : null;
}

/** Returns why a listener cannot use the keystore or truststore named in `next`, or null if all can. */
function storeProblem(
  configs: Readonly<Record<'staticConfig' | 'current' | 'next', BrokerConfig>>,
): string | null {
  for (const { listenerName } of configs.next.listeners.broker) {
    const problem = storeFileProblem(listenerName, configs);
    if (problem !== null) return problem;
  }
  return null;
}

/**
 * Keystore errors quote the path, and a variable in the path can resolve to any secret that a provider can
 * read. The client controls the rest of the text, so masking the value would not be reliable.
 */
function withoutResolvedPaths(problem: string | null, settings: Settings): string | null {
  if (problem === null) return null;
  for (const [name, { text }] of settings)
    if (namesStoreFile(LISTENER_CONFIG.exec(name)?.[1] ?? name) && text.includes('${'))
      return `Invalid TLS configuration; details are hidden because ${printable(name, MAX_SHOWN_LENGTH)} contains a variable`;
  return problem;
}

function threadProblem(name: string, current: number, next: number): string | null {
  if (next === current) return null;
  const failure = `Dynamic thread count update validation failed for ${name}=${next}`;
  if (next < 1) return `${failure}, value should be at least 1`;
  if (next < Math.trunc(current / 2)) {
    return `${failure}, value should be at least half the current value ${current}`;
  }
  return next > current * 2
    ? `${failure}, value should not be greater than double the current value ${current}`
    : null;
}

function listenerProblem(listener: string, current: BrokerConfig, next: BrokerConfig): string | null {
  for (const name of ['max.connections', 'max.connection.creation.rate'] as const) {
    const limit = next.getForListener(listener, name);
    if (limit < 1 && limit !== current.getForListener(listener, name)) return `Invalid ${name} ${limit}`;
  }
  const threads = 'num.network.threads';
  return threadProblem(
    threads,
    current.getForListener(listener, threads),
    next.getForListener(listener, threads),
  );
}

/** With tiered storage, local retention must not exceed total retention. */
function localRetentionProblem(config: BrokerConfig): string | null {
  const limits = [
    [
      'log.local.retention.ms',
      config.get('log.local.retention.ms'),
      'log.retention.ms',
      config.logRetentionMs,
    ],
    [
      'log.local.retention.bytes',
      config.get('log.local.retention.bytes'),
      'log.retention.bytes',
      config.get('log.retention.bytes'),
    ],
  ] as const;
  for (const [localName, local, name, all] of limits) {
    if (all < 0 || local === -2) continue;
    if (local === -1) return `Invalid value -1 for ${localName}: ${name} is ${all}`;
    if (local > all) return `Invalid value ${local} for ${localName}: it must not exceed ${name} (${all})`;
  }
  return null;
}
