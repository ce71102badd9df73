/** Derives the settings of a node's workers. Worker 0 is the configured node, and the others are brokers. */
import { authorizerConfig } from '../authorizer-config.ts';
import type { BrokerConfig } from '../broker-config.ts';
import { addressesOverlap, type Endpoint, formatAddress, formatEndpoint } from '../endpoints.ts';
import { configError, overlay, type Settings, settingsFrom } from '../settings.ts';
import type { BrokerConfigName } from '../tables/broker.ts';
import { MAX_WORKERS } from '../tables/odradek.ts';
import { unauthenticatedListeners } from '../validation/unauthenticated-listeners.ts';
import { workerDirectory } from '../worker-directory.ts';

const ORIGIN = 'odradek.workers';
const MIB = 1 << 20;
const AUTO_BYTES_PER_WORKER = 1024 * MIB;
const MIN_BYTES_PER_WORKER = 128 * MIB;
const SUPERVISOR_BYTES = 64 * MIB;
const MAX_PORT = 65_535;
const MAX_ID = 2 ** 31 - 1;
const LOOPBACK = '127.0.0.1';
const FIRST_WORKER_ONLY: readonly BrokerConfigName[] = [
  'broker.id',
  'controller.quorum.auto.join.enable',
  'log.dir',
  // Worker 0 checks the ID, and formats the other workers' directories with it.
  'odradek.cluster.id',
];

export interface Machine {
  readonly cores: number;
  /** The container's limit, or the machine's memory. */
  readonly memoryBytes: number;
  /** The number of workers that have directories. */
  readonly existingWorkers: number;
}

export function resolveWorkerCount(config: BrokerConfig, machine: Machine): number {
  if (config.get('odradek.workers') !== 'auto' || !config.isBroker) return config.workerCount;
  const affordable = Math.floor(memoryLimit(config, machine.memoryBytes) / AUTO_BYTES_PER_WORKER);
  return Math.max(machine.existingWorkers, Math.min(machine.cores, affordable, MAX_WORKERS));
}

export interface WorkerOptions {
  readonly config: BrokerConfig;
  readonly count: number;
  readonly memoryBytes: number;
  /** Replaces port 0, so that a restarted worker keeps its address. */
  readonly freePort: () => Promise<number>;
}

/**
 * Returns each worker's settings. Pass the parsed results to `checkWorkers`.
 * @throws BrokerError `CONFIG_INVALID`
 */
export async function workerSettings(options: WorkerOptions): Promise<Settings[]> {
  const { config, count } = options;
  const { settings } = config;
  const memoryBytes = Math.floor((memoryLimit(config, options.memoryBytes) - SUPERVISOR_BYTES) / count);
  checkLimits(config, count, memoryBytes);
  const controller = await controllerListeners(options);
  const shared = {
    'odradek.workers': String(count),
    'odradek.memory.limit.bytes': String(memoryBytes),
    ...addedListenerSettings(config, controller),
  };
  const inherited = new Map(settings);
  for (const name of FIRST_WORKER_ONLY) inherited.delete(name);
  const workers: Settings[] = [];
  for (let index = 0; index < count; index++) {
    const broker = await withFreePorts(options, shifted(config, config.listeners.broker, index));
    const values = {
      ...shared,
      'odradek.worker.index': String(index),
      listeners: (index === 0 ? [...broker, ...controller] : broker).map(formatEndpoint).join(),
      ...(index > 0 && { ...brokerSettings(config, index), ...bootstrapSettings(config, controller) }),
    };
    workers.push(overlay(index === 0 ? settings : inherited, settingsFrom(values, ORIGIN)));
  }
  return workers;
}

/** @throws BrokerError `CONFIG_INVALID` if ports collide, or an added listener would bypass authentication */
export function checkWorkers(node: BrokerConfig, workers: readonly BrokerConfig[]): void {
  const labeled = (select: (worker: BrokerConfig) => readonly Endpoint[]): PortUser[] =>
    workers.flatMap((worker, index) =>
      select(worker).map((entry) => ({
        ...entry,
        user: `listener ${entry.listenerName} of worker ${index}`,
      })),
    );
  const bound = labeled(({ listeners }) => [...listeners.broker, ...listeners.controller]);
  // One node may advertise the same address for two listeners, which clients reach from different networks.
  const advertised = labeled(({ listeners }) => [
    ...new Map(
      [...listeners.advertised, ...listeners.advertisedController].map((entry) => [
        formatAddress(entry),
        entry,
      ]),
    ).values(),
  ]);
  const collision =
    findCollision([...httpServers(node), ...bound], 'use') ?? findCollision(advertised, 'advertise');
  if (collision !== null) reject(node, 'odradek.worker.port.step', collision);

  const [first = node] = workers;
  const open = unauthenticatedListeners(node).length;
  const isSecured = open < node.listeners.broker.length || authorizerConfig(node) !== null;
  if (isSecured && unauthenticatedListeners(first).length > open)
    reject(
      node,
      'listeners',
      'workers need a controller listener, and an unauthenticated one is not added to a secured node: add ' +
        `${first.controllerListenerNames[0]} to listeners`,
    );
}

function reject(config: BrokerConfig, name: BrokerConfigName, problem: string): never {
  throw configError([config.formatProblem(name, problem)]);
}

function memoryLimit(config: BrokerConfig, machineBytes: number): number {
  const configured = config.get('odradek.memory.limit.bytes');
  return configured > 0 ? configured : machineBytes;
}

function checkLimits(config: BrokerConfig, count: number, memoryBytes: number): void {
  if (!config.isBroker) reject(config, 'odradek.workers', 'a node without the broker role has one worker');
  if (memoryBytes < MIN_BYTES_PER_WORKER) {
    const neededMib = (SUPERVISOR_BYTES + count * MIN_BYTES_PER_WORKER) / MIB;
    reject(config, 'odradek.workers', `${count} workers need a memory limit of at least ${neededMib} MiB`);
  }
  const { broker, advertised } = config.listeners;
  for (let index = 1; index < count; index++) {
    const id = config.workerId(index);
    if (id > MAX_ID || config.quorumVoters.some(({ nodeId }) => nodeId === id)) {
      const problem = id > MAX_ID ? 'is out of range' : 'belongs to a controller';
      reject(config, 'odradek.worker.id.step', `worker ${index} would have ID ${id}, which ${problem}`);
    }
    for (const { port } of shifted(config, [...broker, ...advertised], index))
      if (port > MAX_PORT)
        reject(
          config,
          'odradek.worker.port.step',
          `worker ${index} would have port ${port}, which is out of range`,
        );
  }
}

function shifted(config: BrokerConfig, endpoints: readonly Endpoint[], index: number): Endpoint[] {
  const offset = index * config.get('odradek.worker.port.step');
  return endpoints.map((endpoint) => ({
    ...endpoint,
    port: endpoint.port === 0 ? 0 : endpoint.port + offset,
  }));
}

async function withFreePorts(
  { freePort }: WorkerOptions,
  endpoints: readonly Endpoint[],
): Promise<Endpoint[]> {
  return await Promise.all(
    endpoints.map(async (endpoint) => ({ ...endpoint, port: endpoint.port || (await freePort()) })),
  );
}

/** A sole voter may have no controller listener, but its workers need one. */
async function controllerListeners(options: WorkerOptions): Promise<Endpoint[]> {
  const { isController, listeners, controllerListenerNames } = options.config;
  const added = { listenerName: controllerListenerNames[0] ?? 'CONTROLLER', host: LOOPBACK, port: 0 };
  const needsListener = isController && listeners.controller.length === 0;
  return await withFreePorts(options, needsListener ? [added] : listeners.controller);
}

function addedListenerSettings(config: BrokerConfig, [added]: readonly Endpoint[]): Record<string, string> {
  if (added === undefined || config.listeners.controller.length > 0) return {};
  const { listenerName } = added;
  const protocols = config.get('listener.security.protocol.map');
  const isMapped = protocols
    .split(',')
    .some((entry) => entry.split(':')[0]?.trim().toUpperCase() === listenerName);
  return {
    'controller.listener.names': listenerName,
    ...(!isMapped && { 'listener.security.protocol.map': `${protocols},${listenerName}:PLAINTEXT` }),
  };
}

/** Points a worker at a controller on this machine whose address the configuration does not give. */
function bootstrapSettings(config: BrokerConfig, [bound]: readonly Endpoint[]): Record<string, string> {
  if (bound === undefined) return {};
  const [advertised] = config.listeners.advertisedController;
  const hasAddresses = config.quorumVoters.length > 0 || config.quorumServers.length > 0;
  if (hasAddresses && advertised !== undefined && advertised.port !== 0) return {};
  const address = formatAddress({
    host: advertised?.host ?? bound.host,
    port: advertised?.port || bound.port,
  });
  if (config.quorumVoters.length === 1) return { 'controller.quorum.voters': `${config.nodeId}@${address}` };
  return {
    'controller.quorum.bootstrap.servers': [address, ...config.quorumServers.map(formatAddress)].join(),
  };
}

function brokerSettings(config: BrokerConfig, index: number): Record<string, string> {
  const nested = (paths: readonly string[]): string =>
    paths.map((path) => workerDirectory(path, index)).join();
  return {
    'node.id': String(config.workerId(index)),
    'process.roles': 'broker',
    'advertised.listeners': shifted(config, config.listeners.advertised, index).map(formatEndpoint).join(),
    'log.dirs': nested(config.logDirs),
    'metadata.log.dir': nested([config.metadataLogDir]),
    ...(config.cordonedLogDirs.length > 0 && { 'cordoned.log.dirs': nested(config.cordonedLogDirs) }),
  };
}

interface PortUser {
  readonly user: string;
  readonly host: string;
  readonly port: number;
}

function httpServers(config: BrokerConfig): PortUser[] {
  const gateway = (['console', 'schema.registry'] as const)
    .filter((name) => config.get(`odradek.${name}.enable`))
    .map((name) => ({
      user: `odradek.${name}.port`,
      host: config.get(`odradek.${name}.host`),
      port: config.get(`odradek.${name}.port`),
    }));
  return config.admin === null ? gateway : [...gateway, { ...config.admin, user: 'odradek.admin.port' }];
}

function findCollision(users: readonly PortUser[], verb: string): string | null {
  for (const [index, { user, host, port }] of users.entries()) {
    const other = users
      .slice(0, index)
      .find((earlier) => earlier.port === port && addressesOverlap(earlier.host, host));
    if (port !== 0 && other !== undefined) return `${user} and ${other.user} would both ${verb} port ${port}`;
  }
  return null;
}
