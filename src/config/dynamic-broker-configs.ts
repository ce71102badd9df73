/**
 * Broker configs that are set while brokers run: for all brokers, or for one. What comes of them is a
 * `BrokerConfig` like that of a start, so every check of a start holds for them too; the rules here are about
 * the change itself.
 */
import { BrokerError } from '../base/broker-error.ts';
import { printable } from '../base/printable.ts';
import type { BrokerConfig } from './broker-config.ts';
import { type BrokerConfigName, brokerConfigByName } from './broker-configs.ts';
import { readText, type ConfigDefinition } from './definition.ts';
import { FIXED_WHILE_RUNNING } from './effects.ts';
import type { Setting, Settings } from './settings.ts';
import { namesStoreFile, storeFileProblem } from './store-files.ts';

/** Names and values that are set for one resource. */
export interface ConfigTexts extends Iterable<readonly [string, string]> {
  /** The value of a name, undefined where it is not set. */
  get(name: string): string | undefined;
}

/** For whom a config is set: all brokers, or one. */
export type ConfigScope = 'all-brokers' | 'one-broker';

/** Returns why a running node cannot switch to a configuration, or null if it can. */
export type ConfigValidator = (next: BrokerConfig) => string | null;

/** Stores of keys and certificates change while a broker runs only for single listeners. */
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

/** Configs of a listener that may be the same on all brokers. */
const LISTENER_LIMITS: ReadonlySet<string> = new Set([
  'max.connections',
  'max.connection.creation.rate',
  'num.network.threads',
]);

/** Numbers of threads, which at most double or halve at a time. */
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

/** Configs that name Java classes, of which none can be loaded. */
const JAVA_CLASSES = [
  'metric.reporters',
  'principal.builder.class',
] as const satisfies readonly BrokerConfigName[];

/** How clients of a listener log in, also by one mechanism: all of it is read at the start. */
const LOGIN_CONFIG = /^(?:[^.]+\.)?sasl\./;

const LISTENER_CONFIG = /^listener\.name\.[^.]*\.(.*)$/s;

/** Longest value of a client that a message repeats. */
const MAX_SHOWN_LENGTH = 200;

const ORIGIN = 'set while the broker runs';

/** The effective configuration of one broker. Every dynamic config is read from the result of `inForce`. */
export class DynamicBrokerConfigs {
  /** What the broker was started with. */
  readonly atStart: BrokerConfig;
  #common: ConfigTexts = new Map<string, string>();
  #own: ConfigTexts = new Map<string, string>();
  #inForce: BrokerConfig;

  constructor(atStart: BrokerConfig) {
    this.atStart = atStart;
    this.#inForce = atStart;
  }

  /**
   * The configuration in force with what is set for all brokers and, above that, for this one. A value that
   * is not valid has no effect. The last answer is kept: maps that are the same are taken to be equal.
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
   * Why what is set in a scope cannot become `proposed`, for the client's eyes; null if it can.
   * @param stored what is set for all brokers, and for this one
   * @param validate checks the result against what is running, such as TLS listeners
   */
  problem(
    scope: ConfigScope,
    proposed: ConfigTexts,
    stored: Readonly<Record<'common' | 'own', ConfigTexts>>,
    validate: ConfigValidator = () => null,
  ): string | null {
    const { common, own } = stored;
    const before = scope === 'all-brokers' ? common : own;
    for (const [name, text] of proposed) {
      const problem = dynamicConfigProblem(scope, name, text);
      // What was stored when it was allowed does not stand in the way of other changes.
      if (problem !== null && before.get(name) !== text) return problem;
    }
    const settings = scope === 'all-brokers' ? overrides(proposed, own) : overrides(common, proposed);
    try {
      const next = this.atStart.with(settings);
      const current = this.inForce(common, own);
      return (
        changeProblem(current, next) ??
        storeProblem({ atStart: this.atStart, current, next }) ??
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
    // Values that do not fit together were let in by other rules or under another file: each that still fits
    // has its effect.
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

/** Why one config cannot be set while brokers run, whatever else is set; null if it can. */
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
  return `${name} cannot be changed while the broker runs: set it in its configuration and start it again`;
}

function valueProblem(name: string, definition: ConfigDefinition, text: string): string | null {
  if (definition.updateMode === 'read-only') return null;
  const { problem } = readText(definition, text);
  if (problem === null) return null;
  const shown = definition.type === 'PASSWORD' ? '[hidden]' : printable(text, MAX_SHOWN_LENGTH);
  return `Invalid value ${shown} for configuration ${name}; ${problem}`;
}

/**
 * What is set while brokers run, as settings over those of the start. Names that no broker knows have no
 * effect, nor has what is not valid.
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

/** Why a running broker cannot go from one configuration to the other. */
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

/** Why a listener cannot take the keys and certificates that the next configuration names for it. */
function storeProblem(
  configs: Readonly<Record<'atStart' | 'current' | 'next', BrokerConfig>>,
): string | null {
  for (const { listenerName } of configs.next.listeners.broker) {
    const problem = storeFileProblem(listenerName, configs);
    if (problem !== null) return problem;
  }
  return null;
}

/**
 * Errors about a store repeat its path, and a variable in the path can stand for any secret that a provider
 * can read. The client chooses the rest of the text, so masking the value would not be reliable.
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

/** What is kept here of a log with remote storage is part of what is kept at all. */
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
    if (local > all)
      return `Invalid value ${local} for ${localName}: it must not be more than ${name}, ${all}`;
  }
  return null;
}
