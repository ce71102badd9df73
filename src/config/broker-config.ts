import { posix } from 'node:path';
import { type BrokerConfigName, type BrokerConfigValue, brokerConfigs } from './broker-configs.ts';
import { parseConnectionLimits } from './connection-limits.ts';
import type { ConfigReader, ReportProblem } from './config-reader.ts';
import { type ConfigDefinition, defaultOf } from './definition.ts';
import { isForFormat } from './environment.ts';
import type { JaasFile } from './jaas-file.ts';
import { deriveListeners, type NodeListeners } from './listener-config.ts';
import { unknownListenerWarnings } from './mistakes.ts';
import { missingPlugins } from './plugins.ts';
import { type ProviderSources, resolveDynamicVariables } from './providers.ts';
import { type ReadSettings, readSettings, suggests } from './read-settings.ts';
import { checkRelations } from './relations.ts';
import { parseServers, parseVoters, type QuorumServer, type QuorumVoter } from './quorum-voters.ts';
import { complaint, configError, DEVELOPMENT_ORIGIN, type Settings, withoutSecrets } from './settings.ts';
import { findUnsupported } from './support.ts';
import { NO_VALUE, Password, type TypedValue } from './values.ts';

/** What a configuration takes from the machine. */
export interface HostInfo {
  /** This machine's name, advertised for listeners on every interface. */
  readonly hostName: string;
  /** Absolute; relative directories are below it. */
  readonly workingDirectory: string;
  /** What `config.providers` read for dynamic configs; without it their variables stay unresolved. */
  readonly providers?: ProviderSources | undefined;
  /** The file that `KAFKA_OPTS` names, for listeners without `sasl.jaas.config`. */
  readonly jaasFile?: JaasFile | null;
}

const HOUR_MS = 3_600_000;
const MINUTE_MS = 60_000;

/**
 * The configuration of one node, checked as a whole when it is made: every value has its type, is in its
 * range, and the values fit together.
 */
export class BrokerConfig implements ConfigReader {
  /** Lines for the log: settings that have no effect. */
  readonly warnings: readonly string[];
  /**
   * One line for each Java class that enforces something in Kafka and is not loaded here; `--check` fails on
   * them.
   */
  readonly pluginProblems: readonly string[];
  readonly listeners: NodeListeners;
  /** Absolute paths of the data directories, at least one, all different. */
  readonly logDirs: readonly string[];
  /** Absolute path of the directory of the metadata log; need not be one of `logDirs`. */
  readonly metadataLogDir: string;
  /** Fixed voters; empty where none are named. */
  readonly quorumVoters: readonly QuorumVoter[];
  /** `controller.quorum.bootstrap.servers`. */
  readonly quorumServers: readonly QuorumServer[];
  /** This machine's name, as it was given. */
  readonly hostName: string;

  /**
   * Most connections at a time of single addresses, by host or address; `max.connections.per.ip` holds for
   * all others.
   */
  readonly maxConnectionsPerIp: ReadonlyMap<string, number>;

  readonly #settings: Settings;
  readonly #hostInfo: HostInfo;
  readonly #values: ReadonlyMap<string, TypedValue>;

  /**
   * @throws BrokerError `CONFIG_INVALID`, with one line per problem: name, value, origin and what is allowed.
   */
  constructor(settings: Settings, hostInfo: HostInfo) {
    const hide = (line: string) => withoutSecrets(settings, line);
    const read = readSettings(settings);
    const values = withSynonyms(read.values);
    const problems = [...read.problems, ...missing(settings, values, read)];
    if (problems.length > 0) throw configError(problems.map(hide));
    this.#settings = settings;
    this.#hostInfo = hostInfo;
    this.#values = values;
    this.hostName = hostInfo.hostName;

    const report: ReportProblem = (name, problem) => {
      const line = this.complaint(name, problem);
      if (!problems.includes(line)) problems.push(line);
    };
    this.listeners = this.#deriveListeners(hostInfo, report);
    const dirs = this.get('log.dirs') ?? this.get('log.dir');
    this.logDirs = dirs.map((dir) => posix.resolve(hostInfo.workingDirectory, dir));
    if (new Set(this.logDirs).size < this.logDirs.length) report('log.dirs', 'a directory is there twice');
    this.metadataLogDir = posix.resolve(
      hostInfo.workingDirectory,
      this.get('metadata.log.dir') ?? this.logDirs[0] ?? '',
    );
    this.quorumVoters = parseVoters(this.get('controller.quorum.voters'), (problem) =>
      report('controller.quorum.voters', problem),
    );
    this.quorumServers = parseServers(this.get('controller.quorum.bootstrap.servers'), (problem) =>
      report('controller.quorum.bootstrap.servers', problem),
    );
    this.maxConnectionsPerIp = parseConnectionLimits(
      this.get('max.connections.per.ip.overrides'),
      (problem) => report('max.connections.per.ip.overrides', problem),
    );
    checkRelations(this, report);
    const support = findUnsupported(this, this.listeners, this.quorumVoters);

    for (const [name, problem] of support) report(name, problem);
    const plugins = missingPlugins(this, settings, this.get('odradek.ignored.plugins'));
    problems.push(...plugins.filter(({ isFatal }) => isFatal).map(({ line }) => line));
    this.pluginProblems = plugins.map(({ line }) => hide(line));
    if (problems.length > 0) throw configError(problems.map(hide));
    this.warnings = [...read.warnings, ...unknownListenerWarnings(this, settings)].map(hide);
  }

  /** This configuration with dynamic configs over its own settings. @throws BrokerError as the constructor */
  with(overrides: Settings): BrokerConfig {
    if (overrides.size === 0) return this;
    const { providers } = this.#hostInfo;
    const resolved =
      providers === undefined ? overrides : resolveDynamicVariables(overrides, this.#settings, providers);
    return new BrokerConfig(new Map([...this.#settings, ...resolved]), this.#hostInfo);
  }

  /** Names of all settings, known or not. */
  settingNames(): Iterable<string> {
    return this.#settings.keys();
  }

  /**
   * The text that a setting was given, undefined where it was not; `broker.id` and `node.id` stand for one
   * another.
   */
  settingText(name: string): string | undefined {
    const synonym = name === 'broker.id' ? 'node.id' : name === 'node.id' ? 'broker.id' : name;
    return (this.#settings.get(name) ?? this.#settings.get(synonym))?.text;
  }

  /** The value of a config, set or default. A LONG past 2^53 is the nearest number. */
  get<K extends BrokerConfigName>(name: K): BrokerConfigValue<K> {
    return this.typed(name).value as BrokerConfigValue<K>;
  }

  /**
   * The value in Kafka's spelling, exact also for a LONG past 2^53; null if there is none, `[hidden]` for a
   * password.
   */
  text(name: BrokerConfigName): string | null {
    return this.typed(name).text;
  }

  /** Both forms of the value. */
  typed(name: BrokerConfigName): TypedValue {
    const definition: ConfigDefinition = brokerConfigs[name];
    return this.#values.get(name) ?? defaultOf(definition) ?? NO_VALUE;
  }

  /** True if a setting gives the value and not the default. */
  isSet(name: BrokerConfigName): boolean {
    return this.#values.has(name);
  }

  /** True if the value comes from the development profile and not from the user. */
  isFromProfile(name: BrokerConfigName): boolean {
    return this.#settings.get(name)?.origin === DEVELOPMENT_ORIGIN;
  }

  /** The value for one listener: what `listener.name.{listener}.{name}` sets goes before `name`. */
  getForListener<K extends BrokerConfigName>(listenerName: string, name: K): BrokerConfigValue<K> {
    const own = this.#values.get(`listener.name.${listenerName.toLowerCase()}.${name}`);
    return own === undefined ? this.get(name) : (own.value as BrokerConfigValue<K>);
  }

  /** True if `listener.name.{listener}.{name}` is set. */
  isSetForListener(listenerName: string, name: BrokerConfigName): boolean {
    return this.#values.has(`listener.name.${listenerName.toLowerCase()}.${name}`);
  }

  /** `node.id`, or `broker.id` where only that is set. */
  get nodeId(): number {
    return this.get('node.id');
  }

  /** `odradek.cluster.id`, and whether existing directories must have it. */
  get clusterId(): { readonly id: string | null; readonly isRequired: boolean } {
    const setting = this.#settings.get('odradek.cluster.id');
    return {
      id: this.get('odradek.cluster.id'),
      isRequired: setting !== undefined && !isForFormat(setting),
    };
  }

  /** See `HostInfo`. */
  get jaasFile(): JaasFile | null {
    return this.#hostInfo.jaasFile ?? null;
  }

  /** `broker.rack`. */
  get rack(): string | null {
    return this.get('broker.rack');
  }

  /** True if `process.roles` has broker. */
  get isBroker(): boolean {
    return this.get('process.roles').includes('broker');
  }

  /** True if `process.roles` has controller. */
  get isController(): boolean {
    return this.get('process.roles').includes('controller');
  }

  /** `controller.listener.names` in capitals. */
  get controllerListenerNames(): readonly string[] {
    return this.get('controller.listener.names').map((name) => name.toUpperCase());
  }

  /**
   * How long records are kept: the first that is set of `log.retention.ms`, `.minutes`, `.hours`; -1 for
   * ever.
   */
  get logRetentionMs(): number {
    const minutes = this.get('log.retention.minutes');
    const coarse = minutes === null ? this.get('log.retention.hours') * HOUR_MS : minutes * MINUTE_MS;
    return Math.max(-1, this.get('log.retention.ms') ?? coarse);
  }

  /** Age at which a segment rolls: `log.roll.ms`, else `log.roll.hours`. */
  get logRollMs(): number {
    return this.get('log.roll.ms') ?? this.get('log.roll.hours') * HOUR_MS;
  }

  /** Random part of it: `log.roll.jitter.ms`, else `log.roll.jitter.hours`. */
  get logRollJitterMs(): number {
    return this.get('log.roll.jitter.ms') ?? this.get('log.roll.jitter.hours') * HOUR_MS;
  }

  /** Longest time without a flush: `log.flush.interval.ms`, else `log.flush.scheduler.interval.ms`. */
  get logFlushIntervalMs(): number {
    return this.get('log.flush.interval.ms') ?? this.get('log.flush.scheduler.interval.ms');
  }

  /** Address of the admin port; null if there is none. Port 0 takes any free one. */
  get admin(): { readonly host: string; readonly port: number } | null {
    const port = this.get('odradek.admin.port');
    return port < 0 ? null : { host: this.get('odradek.admin.host'), port };
  }

  /**
   * What was set, sorted by name, as messages may show it: no passwords, and variables in place of what they
   * stand for.
   */
  get given(): { readonly name: string; readonly text: string; readonly origin: string }[] {
    return [...this.#settings]
      .filter(([name]) => this.#values.has(name))
      .sort(([a], [b]) => (a < b ? -1 : 1))
      .map(([name, setting]) => {
        const { value, text } = this.#values.get(name) ?? NO_VALUE;
        // A secret may be written beside a variable.
        const written = value instanceof Password ? undefined : setting.written;
        return { name, text: written ?? text ?? '', origin: setting.origin };
      });
  }

  /** A line that tells a problem of a config, with the value it has and where that was set. */
  complaint(name: BrokerConfigName, problem: string): string {
    const setting = this.#settings.get(name);
    if (setting !== undefined) return withoutSecrets(this.#settings, complaint(name, setting, problem));
    const text = this.text(name) ?? '';
    return text === ''
      ? `${name} is not set; ${problem}`
      : complaint(name, { text, origin: 'default' }, problem);
  }

  #deriveListeners(hostInfo: HostInfo, report: ReportProblem): NodeListeners {
    return deriveListeners(
      {
        listeners: this.get('listeners'),
        advertised: this.get('advertised.listeners'),
        protocolMap: this.get('listener.security.protocol.map'),
        protocolMapIsSet: this.isSet('listener.security.protocol.map'),
        controllerListenerNames: this.controllerListenerNames,
        interBrokerListenerName: this.get('inter.broker.listener.name'),
        interBrokerProtocol: this.get('security.inter.broker.protocol'),
        interBrokerProtocolIsSet: this.isSet('security.inter.broker.protocol'),
        isBroker: this.isBroker,
        hostName: hostInfo.hostName,
      },
      report,
    );
  }
}

/** `broker.id` and `node.id` are the same; either gives the other. */
function withSynonyms(values: ReadonlyMap<string, TypedValue>): ReadonlyMap<string, TypedValue> {
  const id = values.get('node.id') ?? values.get('broker.id');
  return id === undefined ? values : new Map([['node.id', id], ['broker.id', id], ...values]);
}

/** Configs without a default that nobody set; not those that were set to something bad. */
function missing(
  settings: Settings,
  values: ReadonlyMap<string, TypedValue>,
  { problems, warnings }: ReadSettings,
): string[] {
  const absent: string[] = [];
  for (const [name, definition] of Object.entries<ConfigDefinition>(brokerConfigs)) {
    if (definition.defaultText !== undefined || values.has(name)) continue;
    if (problems.some((problem) => problem.startsWith(`${name} = `))) continue;
    absent.push(`${name} must be set: ${definition.doc}`);
    absent.push(...warnings.filter((warning) => suggests(warning, name)));
  }
  if (absent.length > 0 && settings.has('zookeeper.connect'))
    absent.push('These settings are for a cluster with ZooKeeper, which there is none of since Kafka 4');
  return absent;
}
