/**
 * Settings for a development cluster of several nodes on one machine. Each node uses the single-node
 * settings, except for those that must be unique.
 */
import type { BrokerConfig } from '../broker-config.ts';
import type { BrokerConfigName } from '../tables/broker.ts';
import { environmentSettings } from './environment.ts';
import { type Endpoint, formatAddress, formatEndpoint, parseEndpoint } from '../endpoints.ts';
import { RACK_AWARE_SELECTOR } from '../replica-selector.ts';
import { formatProblem, configError, DEVELOPMENT_ORIGIN, type Setting, type Settings } from '../settings.ts';
import { remoteStorageConfig } from '../remote-storage.ts';

export const MAX_LOCAL_NODES = 20;
/** Maximum number of nodes that also act as controllers. */
const MAX_CONTROLLERS = 5;
const MAX_PORT = 65_535;
const LOOPBACK = '127.0.0.1';
const CONTROLLER_LISTENER = 'CONTROLLER';

/** Settings that are assigned to each node and that the user must not set. */
const PER_NODE_SETTINGS: readonly BrokerConfigName[] = [
  'broker.id',
  'node.id',
  'process.roles',
  'controller.listener.names',
  'controller.quorum.voters',
  'controller.quorum.bootstrap.servers',
  'controller.quorum.auto.join.enable',
];
/** A local cluster has one gateway, which runs outside the nodes so that it survives the loss of any. */
const GATEWAY_SETTINGS: readonly BrokerConfigName[] = [
  'odradek.console.enable',
  'odradek.schema.registry.enable',
];
/** Settings whose per-node values are derived from the user's value. */
const DERIVED_SETTINGS: readonly BrokerConfigName[] = [
  'listeners',
  'advertised.listeners',
  'broker.rack',
  'log.dir',
  'log.dirs',
  'metadata.log.dir',
  'odradek.admin.port',
  'odradek.auto.format',
  'odradek.cluster.id',
  ...GATEWAY_SETTINGS,
];

/**
 * Shorter timeouts than Kafka's defaults, so that a killed node is detected quickly and can rejoin quickly.
 */
const LOCAL_TIMEOUTS: Readonly<Record<string, string>> = {
  'broker.heartbeat.interval.ms': '500',
  'broker.session.timeout.ms': '3000',
  'controller.quorum.election.timeout.ms': '200',
};

/** Default data directory. It differs from the single-node default to keep their data apart. */
const DEFAULT_DIRECTORY = 'odradek-cluster';

/** The default replication factor, if there are at least this many nodes. */
const REPLICATION_FACTOR = 3;

/**
 * Returns the default replication settings. With three or more nodes they tolerate the loss of any one: an
 * acks=all write reaches at least two of three replicas, and two replicas are enough to keep accepting
 * writes.
 */
function replicationSettings(nodeCount: number): Readonly<Record<string, string>> {
  const replicas = String(Math.min(nodeCount, REPLICATION_FACTOR));
  const minInSync = nodeCount < REPLICATION_FACTOR ? '1' : '2';
  return {
    'default.replication.factor': replicas,
    'min.insync.replicas': minInSync,
    'offsets.topic.replication.factor': replicas,
    'share.coordinator.state.topic.min.isr': minInSync,
    'share.coordinator.state.topic.replication.factor': replicas,
    'transaction.state.log.min.isr': minInSync,
    'transaction.state.log.replication.factor': replicas,
  };
}

/** Derives the settings shared by all nodes from those of a single node. */
export function developmentClusterSettings(settings: Settings, nodeCount: number): Settings {
  const shared = new Map(settings);
  for (const [name, text] of Object.entries({
    ...LOCAL_TIMEOUTS,
    ...replicationSettings(nodeCount),
    'log.dir': DEFAULT_DIRECTORY,
  })) {
    const setting = settings.get(name);
    if (setting === undefined || setting.origin === DEVELOPMENT_ORIGIN)
      shared.set(name, { text, origin: DEVELOPMENT_ORIGIN });
  }
  return shared;
}

export interface LocalClusterOptions {
  /** The result of `developmentClusterSettings`. */
  readonly settings: Settings;
  /** The parsed form of `settings`. */
  readonly config: BrokerConfig;
  /** From 1 to `MAX_LOCAL_NODES`. */
  readonly nodeCount: number;
  /** Unused ports; `freePortCount` returns how many are needed. */
  readonly freePorts: readonly number[];
  /** Racks, assigned to the nodes round-robin. If omitted, no racks are assigned. */
  readonly racks?: readonly string[];
  /** The flag or option that set the node count, for error messages. */
  readonly origin: string;
}

/** Returns the number of free ports that the nodes need. */
export function freePortCount({ listeners }: BrokerConfig, nodeCount: number): number {
  const ephemeralCount = listeners.broker.filter(({ port }) => port === 0).length;
  return nodeCount * ephemeralCount + (hasFixedPort(listeners.controller) ? 0 : controllerCount(nodeCount));
}

/**
 * Returns the settings of each node, starting with node 1. Node 1 uses the configured ports, and each further
 * node adds one to them. A listener with port 0 gets a port from `freePorts` instead. Data goes in `node1`,
 * `node2` and so on under the configured directories.
 * @throws BrokerError `CONFIG_INVALID` if a per-node setting is set, the racks are invalid or the ports
 * cannot be assigned
 */
export function localNodeSettings(options: LocalClusterOptions): Settings[] {
  const { settings, config, nodeCount, origin } = options;
  const { racks = [] } = options;
  const reserved = racks.length > 0 ? [...PER_NODE_SETTINGS, 'broker.rack' as const] : PER_NODE_SETTINGS;
  const problems = reserved.flatMap((name) => {
    const setting = settings.get(name);
    if (setting === undefined || setting.origin === DEVELOPMENT_ORIGIN) return [];
    return [formatProblem(name, setting, 'this setting is assigned per node in a local cluster')];
  });
  if (racks.some((rack) => rack.trim() === '')) problems.push('rack names must not be empty');
  if (racks.length > nodeCount)
    problems.push(
      `there are ${racks.length} racks for ${nodeCount} nodes; allowed: at most one rack per node`,
    );
  if (problems.length > 0) throw configError(problems);
  const freePorts = [...options.freePorts];
  const usedPorts = new Set<number>();
  const assignPort = (basePort: number, index: number): number => {
    const port = basePort === 0 ? (freePorts.shift() ?? 0) : basePort + index;
    if (port > MAX_PORT || usedPorts.has(port))
      throw configError([
        `cannot assign ports to ${nodeCount} nodes starting at listener port ${basePort}: ${port} is ` +
          `${port > MAX_PORT ? 'out of range' : 'used by another listener'}`,
      ]);
    usedPorts.add(port);
    return port;
  };
  const indexes = Array.from({ length: nodeCount }, (_, index) => index);
  const brokers = indexes.map((index) =>
    mapPorts(config.listeners.broker, (port) => assignPort(port, index)),
  );
  const [controller] = config.listeners.controller;
  const base = controller ?? { listenerName: CONTROLLER_LISTENER, host: LOOPBACK, port: 0 };
  const controllers = indexes
    .slice(0, controllerCount(nodeCount))
    .map((index) => ({ ...base, port: assignPort(base.port, index) }));
  const voters = controllers.map(({ host, port }, i) => {
    return `${i + 1}@${formatAddress({ host: host === '' ? LOOPBACK : host, port })}`;
  });
  return indexes.map((index) => {
    const controllerEndpoint = controllers[index];
    const values = {
      ...directorySettings(options, index),
      ...addressSettings(options, index),
      ...rackSettings(options, index),
      'node.id': String(index + 1),
      'process.roles': controllerEndpoint === undefined ? 'broker' : 'broker,controller',
      listeners: [
        ...(brokers[index] ?? []),
        ...(controllerEndpoint === undefined ? [] : [controllerEndpoint]),
      ]
        .map(formatEndpoint)
        .join(),
      'controller.quorum.voters': voters.join(),
      // The directories are formatted before the nodes start, so that all get the same cluster id.
      'odradek.auto.format': 'false',
    };
    return withValues(settings, values, origin);
  });
}

/** Returns the environment without the variables for settings that must differ between nodes. */
export function nodeEnvironment(
  variables: Readonly<Record<string, string | undefined>>,
): Record<string, string | undefined> {
  const perNode: ReadonlySet<string> = new Set([...PER_NODE_SETTINGS, ...DERIVED_SETTINGS]);
  const isShared = (variable: string): boolean => {
    const [name] = environmentSettings({ [variable]: variables[variable] }).keys();
    return name === undefined || !perNode.has(name);
  };
  return Object.fromEntries(Object.entries(variables).filter(([variable]) => isShared(variable)));
}

/**
 * Returns the number of nodes that act as controllers. It is always odd, because an even number of voters
 * needs a larger majority without tolerating more failures.
 */
function controllerCount(nodeCount: number): number {
  return Math.min(nodeCount % 2 === 0 ? nodeCount - 1 : nodeCount, MAX_CONTROLLERS);
}

function hasFixedPort([controller]: readonly Endpoint[]): boolean {
  return controller !== undefined && controller.port !== 0;
}

function mapPorts(endpoints: readonly Endpoint[], assignPort: (port: number) => number): Endpoint[] {
  return endpoints.map((endpoint) => ({ ...endpoint, port: assignPort(endpoint.port) }));
}

function directorySettings({ settings, config }: LocalClusterOptions, index: number): Record<string, string> {
  const nodeDirectoryIn = (path: string): string => `${path}/${nodeDirectoryName(index + 1)}`;
  const store = config.get('odradek.remote.storage') ? remoteStorageConfig(config)?.store : undefined;
  const values = {
    'log.dirs': config.logDirs.map(nodeDirectoryIn).join(),
    // A node can be started from its properties file in any working directory.
    ...(store?.kind === 'directory' && { 'odradek.remote.storage': store.root }),
  };
  return settings.has('metadata.log.dir')
    ? { ...values, 'metadata.log.dir': nodeDirectoryIn(config.metadataLogDir) }
    : values;
}

/**
 * Returns the name of a node's data directory. It has no hyphen, so it cannot be mistaken for a partition
 * directory.
 */
export function nodeDirectoryName(nodeId: number): string {
  return `node${nodeId}`;
}

function addressSettings({ settings, config }: LocalClusterOptions, index: number): Record<string, string> {
  const { admin } = config;
  const adminPort: Record<string, string> =
    admin === null ? {} : { 'odradek.admin.port': String(admin.port === 0 ? 0 : admin.port + index) };
  const configured = settings.get('advertised.listeners');
  if (configured === undefined) return adminPort;
  const endpoints = configured.text.split(',').flatMap((text) => parseEndpoint(text.trim()) ?? []);
  const shifted = mapPorts(endpoints, (port) => (port === 0 ? 0 : port + index));
  return { ...adminPort, 'advertised.listeners': shifted.map(formatEndpoint).join() };
}

/**
 * Assigns the node's rack, if there are racks. Also enables rack-aware fetching by default, since trying it
 * out is the reason to assign racks locally.
 */
function rackSettings({ settings, racks = [] }: LocalClusterOptions, index: number): Record<string, string> {
  const rack = racks[index % racks.length];
  if (rack === undefined) return {};
  const selector = settings.has('replica.selector.class')
    ? {}
    : { 'replica.selector.class': RACK_AWARE_SELECTOR };
  return { 'broker.rack': rack.trim(), ...selector };
}

function withValues(
  settings: Settings,
  values: Readonly<Record<string, string>>,
  origin: string,
): Map<string, Setting> {
  const merged = new Map<string, Setting>(settings);
  // The cluster id is already stored in the formatted directories, and `log.dirs` overrides `log.dir`.
  merged.delete('odradek.cluster.id');
  merged.delete('log.dir');
  for (const name of GATEWAY_SETTINGS) merged.delete(name);
  for (const [name, text] of Object.entries(values)) merged.set(name, { text, origin });
  return merged;
}
