/**
 * Dynamic broker configs, set cluster-wide or per broker. Applying them yields a new `BrokerConfig`, so all
 * startup validation applies to them too. This file adds the rules for the update itself.
 */
import { BrokerError } from '../../base/broker-error.ts';
import { printable } from '../../base/printable.ts';
import type { BrokerConfig } from '../broker-config.ts';
import { type BrokerConfigName, brokerConfigByName } from '../tables/broker.ts';
import { parseConfigValue, type ConfigDefinition } from '../definition.ts';
import { type IoThreadConfigName, isIoThreadConfig, KAFKA_THREAD_COUNTS } from '../thread-counts.ts';
import { RESTART_REQUIRED_CONFIGS } from '../validation/ignored-configs.ts';
import { truststoreProblems } from '../validation/client-certificates.ts';
import { redactText } from '../redaction.ts';
import type { Setting, Settings } from '../settings.ts';
import { isStoreLocationConfig, storePathProblem } from './keystore-paths.ts';
import { defaultRetentionProblem } from '../remote/retention-rules.ts';
import { balancerConfigs } from '../tables/balancer.ts';

/** The unparsed configs of one resource. */
export interface RawConfigs extends Iterable<readonly [string, string]> {
  get(name: string): string | undefined;
}

/** The dynamic configs in the cluster metadata that apply to one broker. */
interface StoredConfigs {
  readonly clusterConfigs: RawConfigs;
  readonly perBrokerConfigs: RawConfigs;
}

export type ConfigScope = 'all-brokers' | 'one-broker';

/** Returns why a running node cannot switch to a configuration, or null if it can. */
export type ConfigValidator = (next: BrokerConfig) => string | null;

/** Keystore and truststore configs, which can be updated dynamically only with a listener prefix. */
const KEYSTORE_CONFIGS: ReadonlySet<string> = new Set([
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
const CLUSTER_WIDE_LISTENER_CONFIGS: ReadonlySet<string> = new Set([
  'max.connections',
  'max.connection.creation.rate',
  'num.network.threads',
]);

/** Thread counts, which a single update can at most double or halve. */
const THREAD_COUNTS = [
  'background.threads',
  'log.cleaner.threads',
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
const SASL_CONFIG = /^(?:[^.]+\.)?sasl\./;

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
  readonly staticConfig: BrokerConfig;
  #clusterConfigs: RawConfigs = new Map<string, string>();
  #perBrokerConfigs: RawConfigs = new Map<string, string>();
  #effectiveConfig: BrokerConfig;

  constructor(staticConfig: BrokerConfig) {
    this.staticConfig = staticConfig;
    this.#effectiveConfig = staticConfig;
  }

  /**
   * Returns the static configuration overlaid with the cluster-wide and then the per-broker configs. Invalid
   * values are ignored. The last result is cached by the identity of the two maps.
   */
  effectiveConfig(clusterConfigs: RawConfigs, perBrokerConfigs: RawConfigs): BrokerConfig {
    if (clusterConfigs !== this.#clusterConfigs || perBrokerConfigs !== this.#perBrokerConfigs) {
      this.#effectiveConfig = this.#resolve(clusterConfigs, perBrokerConfigs);
      this.#clusterConfigs = clusterConfigs;
      this.#perBrokerConfigs = perBrokerConfigs;
    }
    return this.#effectiveConfig;
  }

  /**
   * Checks whether the configs in `scope` can be replaced by `proposed`. Returns an error message for the
   * client, or null if the update is valid.
   * @param stored the current cluster-wide and per-broker configs
   * @param validate checks the result against running components, such as TLS listeners
   */
  validateUpdate(
    scope: ConfigScope,
    proposed: RawConfigs,
    stored: StoredConfigs,
    validate: ConfigValidator = () => null,
  ): string | null {
    const { clusterConfigs, perBrokerConfigs } = stored;
    const previous = scope === 'all-brokers' ? clusterConfigs : perBrokerConfigs;
    for (const [name, text] of proposed) {
      const problem = dynamicConfigProblem(scope, name, text);
      // A stored value that is no longer allowed must not block unrelated updates.
      if (problem !== null && previous.get(name) !== text) return problem;
    }
    const settings =
      scope === 'all-brokers'
        ? toOverrides(proposed, perBrokerConfigs)
        : toOverrides(clusterConfigs, proposed);
    try {
      const next = this.staticConfig.withOverrides(settings);
      const current = this.effectiveConfig(clusterConfigs, perBrokerConfigs);
      return (
        transitionProblem(current, next) ??
        keystorePathProblem({ staticConfig: this.staticConfig, current, next }) ??
        withoutResolvedPaths(validate(next), settings)
      );
    } catch (error) {
      if (error instanceof BrokerError) return `Invalid dynamic configuration: ${error.message}`;
      throw error;
    }
  }

  #resolve(clusterConfigs: RawConfigs, perBrokerConfigs: RawConfigs): BrokerConfig {
    const settings = toOverrides(clusterConfigs, perBrokerConfigs);
    try {
      return this.staticConfig.withOverrides(settings);
    } catch (error) {
      if (!(error instanceof BrokerError)) throw error;
    }
    // The values conflict, which can happen if they were accepted by another version or under a different
    // static configuration. Apply them one by one and skip those that fail.
    let config = this.staticConfig;
    for (const setting of settings) {
      try {
        config = config.withOverrides(new Map([setting]));
      } catch (error) {
        if (!(error instanceof BrokerError)) throw error;
      }
    }
    return config;
  }
}

/** Validates a single dynamic config in isolation. Returns an error message, or null if it is valid. */
export function dynamicConfigProblem(scope: ConfigScope, name: string, text: string): string | null {
  const baseName = LISTENER_CONFIG.exec(name)?.[1];
  const definition = brokerConfigByName(baseName ?? name);
  if (baseName === undefined) {
    if (definition?.updateMode === 'read-only') return `Cannot update these configs dynamically: ${name}`;
    if (RESTART_REQUIRED_CONFIGS.has(name)) return restartRequiredMessage(name);
    if (scope === 'one-broker' && Object.hasOwn(balancerConfigs, name))
      return `${name} can be set only as a cluster default`;
    if (KEYSTORE_CONFIGS.has(name)) {
      return `These security configs can be dynamically updated only per-listener using the listener prefix: ${name}`;
    }
  }
  if (baseName !== undefined && SASL_CONFIG.test(baseName)) return restartRequiredMessage(name);
  const problem = definition === undefined ? null : valueProblem(name, definition, text);
  if (problem !== null) return problem;
  const isPerBroker =
    baseName === undefined
      ? definition?.updateMode === 'per-broker'
      : !CLUSTER_WIDE_LISTENER_CONFIGS.has(baseName);
  return scope === 'all-brokers' && isPerBroker
    ? `Cannot update these configs at default cluster level, broker id must be specified: ${name}`
    : null;
}

function restartRequiredMessage(name: string): string {
  return `Cannot update ${name} dynamically: change the static configuration and restart the broker`;
}

function valueProblem(name: string, definition: ConfigDefinition, text: string): string | null {
  // Only a listener-prefixed name gets here with a read-only config. `toOverrides` drops its value.
  if (definition.updateMode === 'read-only') return null;
  const parsed = parseConfigValue(definition, text);
  // Apache Kafka and earlier releases in the same cluster could not apply a count of 0.
  const isZeroThreads =
    parsed.typed?.value === 0 && isIoThreadConfig(LISTENER_CONFIG.exec(name)?.[1] ?? name);
  const problem = isZeroThreads ? 'a dynamic value should be at least 1' : parsed.problem;
  if (problem === null) return null;
  const printed = definition.type === 'PASSWORD' ? '[hidden]' : printable(redactText(text), MAX_SHOWN_LENGTH);
  return `Invalid value ${printed} for configuration ${name}; ${problem}`;
}

/**
 * Converts dynamic configs to settings that override the static ones. Unknown names, invalid values and
 * configs that cannot be updated in their scope are dropped.
 */
function toOverrides(clusterConfigs: RawConfigs, perBrokerConfigs: RawConfigs): Settings {
  const settings = new Map<string, Setting>();
  for (const [scope, rawConfigs] of [
    ['all-brokers', clusterConfigs],
    ['one-broker', perBrokerConfigs],
  ] as const) {
    for (const [name, text] of rawConfigs) {
      const definition = brokerConfigByName(LISTENER_CONFIG.exec(name)?.[1] ?? name);
      if (definition === undefined || definition.updateMode === 'read-only') continue;
      if (dynamicConfigProblem(scope, name, text) === null)
        settings.set(name, { text, origin: ORIGIN, isDynamic: true });
    }
  }
  return settings;
}

/** Returns why a running broker cannot switch from `current` to `next`, or null if it can. */
function transitionProblem(current: BrokerConfig, next: BrokerConfig): string | null {
  for (const name of THREAD_COUNTS) {
    const problem = threadCountProblem(name, current.get(name), next.get(name));
    if (problem !== null) return problem;
  }
  const ioThreads = ioThreadProblem('num.io.threads', null, current, next);
  if (ioThreads !== null) return ioThreads;
  for (const name of JAVA_CLASSES) {
    const text = next.text(name) ?? '';
    if (text !== '' && text !== current.text(name) && text !== brokerConfigByName(name)?.defaultText) {
      return `${name} names the Java class ${printable(text, MAX_SHOWN_LENGTH)}, which cannot be loaded`;
    }
  }
  for (const { listenerName } of next.listeners.broker) {
    const problem = listenerLimitsProblem(listenerName, current, next);
    if (problem !== null) return problem;
  }
  const knownDirs = [...next.logDirs, ...current.cordonedLogDirs];
  if (next.cordonedLogDirs.some((path) => !knownDirs.includes(path)))
    return `Invalid value for cordoned.log.dirs; allowed: * or directories in log.dirs (${next.logDirs.join(', ')})`;
  const knownProblems = truststoreProblems(current);
  const truststoreProblem = truststoreProblems(next).find((problem) => !knownProblems.includes(problem));
  if (truststoreProblem !== undefined) return truststoreProblem;
  // A retention conflict that already exists must not block unrelated updates.
  const retention = defaultRetentionProblem(next);
  return retention !== null && defaultRetentionProblem(current) === null ? retention : null;
}

/**
 * Returns an error message if `next` points a listener to a keystore or truststore outside the allowed
 * directories, or null otherwise.
 */
function keystorePathProblem(
  configs: Readonly<Record<'staticConfig' | 'current' | 'next', BrokerConfig>>,
): string | null {
  for (const { listenerName } of configs.next.listeners.broker) {
    const problem = storePathProblem(listenerName, configs);
    if (problem !== null) return problem;
  }
  return null;
}

/**
 * Replaces `problem` with a generic message if a keystore or truststore path contains a variable. Keystore
 * errors quote the path, and the variable can resolve to any secret that a provider can read. The client
 * controls the rest of the path, so masking only the value would not be reliable.
 */
function withoutResolvedPaths(problem: string | null, settings: Settings): string | null {
  if (problem === null) return null;
  for (const [name, { text }] of settings)
    if (isStoreLocationConfig(LISTENER_CONFIG.exec(name)?.[1] ?? name) && text.includes('${'))
      return `Invalid TLS configuration; details are hidden because ${printable(name, MAX_SHOWN_LENGTH)} contains a variable`;
  return problem;
}

function threadCountProblem(name: string, current: number, next: number): string | null {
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

function listenerLimitsProblem(listener: string, current: BrokerConfig, next: BrokerConfig): string | null {
  for (const name of ['max.connections', 'max.connection.creation.rate'] as const) {
    const limit = next.getForListener(listener, name);
    if (limit < 1 && limit !== current.getForListener(listener, name)) return `Invalid ${name} ${limit}`;
  }
  return ioThreadProblem('num.network.threads', listener, current, next);
}

/**
 * The default of these counts differs between hosts. An update that Apache Kafka accepts given its own
 * default is therefore accepted too, and so is any return to the default.
 */
function ioThreadProblem(
  name: IoThreadConfigName,
  listener: string | null,
  current: BrokerConfig,
  next: BrokerConfig,
): string | null {
  const countOf = (config: BrokerConfig): number =>
    listener === null ? config.get(name) : config.getForListener(listener, name);
  const isSet = (config: BrokerConfig): boolean =>
    config.isSet(name) || (listener !== null && config.isSetForListener(listener, name));
  const count = countOf(next);
  // Only the static configuration can supply 0.
  if (!isSet(next) || count === 0) return null;
  // Doubling zero would never enable the threads.
  const problem = threadCountProblem(name, countOf(current) || 1, count);
  if (problem === null || isSet(current)) return problem;
  const kafkaProblem = threadCountProblem(name, KAFKA_THREAD_COUNTS[name], count);
  return kafkaProblem === null
    ? null
    : `${kafkaProblem} (Apache Kafka's default; this broker's is ${countOf(current)})`;
}
