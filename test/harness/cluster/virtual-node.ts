/** One node of a cluster in virtual time, together with its simulated machine. */
import assert from 'node:assert/strict';
import type { VirtualClock } from '../../../sim/virtual/clock.ts';
import { VirtualCompute } from '../../../sim/virtual/compute.ts';
import { SSD_LATENCY, VirtualDisk } from '../../../sim/virtual/disk.ts';
import { VirtualHttpServer } from '../../../sim/virtual/http.ts';
import { MachineClock } from '../../../sim/virtual/machine-clock.ts';
import type { VirtualInternet } from '../../../sim/virtual/network.ts';
import type { VirtualObjectStore } from '../../../sim/virtual/object-store.ts';
import { virtualSecurityPorts } from '../../../sim/virtual/secrets.ts';
import type { MemoryLimits } from '../../../src/base/memory-budget.ts';
import type { BrokerError } from '../../../src/base/broker-error.ts';
import { createLogger, type Logger } from '../../../src/base/logger.ts';
import type { Random } from '../../../src/base/random.ts';
import { developmentConfig } from '../../../src/config/sources/development-profile.ts';
import type { HttpResponse } from '../../../src/io/http.ts';
import { initialFeatureLevels } from '../../../src/metadata/features/initial-features.ts';
import { MetadataImage } from '../../../src/metadata/metadata-image.ts';
import { Broker } from '../../../src/node/broker.ts';
import { formatNode } from '../../../src/node/format/format-node.ts';
import type { InitialVoter } from '../../../src/node/format/initial-voters.ts';
import { reportOutputLine } from '../error-guard.ts';
import { IS_FULL } from '../rounds.ts';

export const CLUSTER_ID = 'q1Sh-9_ISia_zwGINzRvyQ';
/** The default log directory of each node. */
export const LOG_DIR = '/data';
/** The default, for a test that needs the metadata log to be written while the cluster is idle. */
export const FREQUENT_NO_OPS = { 'metadata.max.idle.interval.ms': '500' };
/** Replicating no-op records is much of an idle cluster's work, so a quick run has fewer. */
const IDLE_SETTINGS = IS_FULL ? {} : { 'metadata.max.idle.interval.ms': '5000' };

export type Settings = Readonly<Record<string, string>>;
type CrashKind = 'process' | 'power';

/** Node IDs by role. An ID in both lists is a combined node. */
export interface Topology {
  readonly brokers: readonly number[];
  readonly controllers: readonly number[];
  readonly settings?: Settings;
  /** Overrides `settings` for a node. */
  readonly nodeSettings?: (id: number) => Settings;
  /** Initial feature levels by feature name. */
  readonly features?: Readonly<Record<string, number>>;
  /** Uses `controller.quorum.bootstrap.servers`, and formats only these nodes as voters. */
  readonly initialVoters?: readonly InitialVoter[];
  readonly seed?: number;
  readonly clusterId?: string;
  /** Unlimited by default. */
  readonly memoryLimits?: Partial<MemoryLimits>;
}

/** A parsed log line. */
export interface LogEntry {
  readonly node: number;
  readonly level: string;
  readonly message: string;
  readonly [field: string]: string | number;
}

/** What the nodes of a cluster share. */
interface Environment {
  readonly clock: VirtualClock;
  readonly internet: VirtualInternet;
  readonly objectStore: VirtualObjectStore;
  readonly random: Random;
  readonly lines: string[];
}

export class VirtualNode {
  readonly id: number;
  readonly host: string;
  readonly disk: VirtualDisk;
  /** Changes take effect at the next startup. */
  readonly settings: Record<string, string>;
  readonly log: LogEntry[] = [];
  /** Every metadata image that the node has applied. */
  readonly images: MetadataImage[] = [];
  /** The fatal storage error that the node reported, if any. */
  failure: BrokerError | null = null;
  broker: Broker | null = null;
  readonly #environment: Environment;
  readonly #topology: Topology;
  readonly #clock: MachineClock;
  #http: VirtualHttpServer | null = null;
  #endProcess: ((kind: CrashKind) => void) | null = null;

  constructor(environment: Environment, id: number, topology: Topology) {
    this.id = id;
    this.host = `n${id}`;
    this.settings = settingsOf(id, topology);
    this.#environment = environment;
    this.#topology = topology;
    this.#clock = new MachineClock(environment.clock);
    this.disk = new VirtualDisk({
      clock: this.#clock,
      random: environment.random.fork(),
      latency: SSD_LATENCY,
    });
  }

  get image(): MetadataImage {
    return this.images.at(-1) ?? MetadataImage.EMPTY;
  }

  /** Formats the directories that are not formatted yet. */
  async format(): Promise<void> {
    const { features = {}, initialVoters: voters = [] } = this.#topology;
    const levels = initialFeatureLevels({
      levels: new Map(Object.entries(features)),
      hasDynamicQuorum: voters.length > 0,
    });
    await formatNode({
      ports: this.#storagePorts(),
      config: this.#config(),
      clusterId: this.#topology.clusterId ?? CLUSTER_ID,
      levels,
      ignoreFormatted: true,
      ...(voters.some(({ nodeId }) => nodeId === this.id) ? { voters } : {}),
    });
  }

  /** Starts the node, which is formatted the first time. Host names that end in `.invalid` do not resolve. */
  async start(): Promise<void> {
    if (this.#endProcess === null) await this.format();
    const storage = this.#storagePorts();
    const network = this.#environment.internet.host(this.host, { clock: this.#clock });
    const resolve = network.resolveHost.bind(network);
    network.resolveHost = (host, done) =>
      resolve(host, (address) => done(host.endsWith('.invalid') ? null : address));
    this.#http = new VirtualHttpServer(storage.clock);
    this.#endProcess = (kind) => {
      storage.clock.stop();
      network.crash(kind);
      this.disk.crash(kind);
    };
    this.failure = null;
    const memoryLimits = {
      processBytes: Number.POSITIVE_INFINITY,
      heapBytes: () => Number.POSITIVE_INFINITY,
      ...this.#topology.memoryLimits,
    };
    this.broker = await Broker.start({
      config: this.#config(),
      ports: {
        ...storage,
        ...virtualSecurityPorts(storage.clock, this.host),
        network,
        http: this.#http,
        memoryLimits,
        openObjectStore: () => this.#environment.objectStore.client({ ...storage, name: this.host }),
      },
      logger: this.#logger(),
      metadataObserver: { onMetadata: (_delta, image) => void this.images.push(image) },
      onStorageLost: (error) => {
        this.failure = error;
      },
    });
  }

  /** Shuts down gracefully, as on SIGTERM. */
  async stop(): Promise<void> {
    await this.broker?.close();
    this.kill();
  }

  /** Kills the process, which preserves the page cache, or cuts the power. */
  kill(kind: CrashKind = 'process'): void {
    this.#endProcess?.(kind);
    this.broker = null;
  }

  /** Suspends the node as SIGSTOP would. Its connections stay open but unresponsive. */
  freeze(): void {
    this.#clock.freeze();
    this.#environment.internet.freeze(this.host);
  }

  thaw(): void {
    this.#clock.thaw();
    this.#environment.internet.thaw(this.host);
  }

  /** Sends a GET request to the admin port, and runs the cluster until it responds. */
  async http(path: string): Promise<HttpResponse> {
    const port = this.broker?.adminAddress?.port ?? Number(this.settings['odradek.admin.port']);
    const response = new Promise<HttpResponse | null>((done) => this.#http?.request(port, 'GET', path, done));
    return (await this.#environment.clock.drive(response)) ?? assert.fail(`node ${this.id} did not respond`);
  }

  /** Returns the event codes logged at this level. */
  loggedEvents(level: string): unknown[] {
    return this.log.filter((entry) => entry.level === level).map(({ event }) => event);
  }

  #storagePorts() {
    const clock = this.#clock.forHost();
    const random = this.#environment.random.fork();
    return { clock, disk: this.disk, compute: new VirtualCompute(clock), random };
  }

  #config() {
    return developmentConfig(this.settings, { hostName: this.host, workingDirectory: '/' });
  }

  #logger(): Logger {
    const sink = (line: string): void => {
      this.#environment.lines.push(line);
      this.log.push({ ...JSON.parse(line), node: this.id });
      reportOutputLine(`node ${this.id}`, line);
    };
    return createLogger({ sink, wallMs: () => this.#clock.wallMs(), format: 'json' }).child({
      node: this.id,
    });
  }
}

function settingsOf(id: number, topology: Topology): Record<string, string> {
  const { brokers, controllers, initialVoters } = topology;
  const roles = [
    ...(brokers.includes(id) ? [{ role: 'broker', listener: `PLAINTEXT://n${id}:9092` }] : []),
    ...(controllers.includes(id) ? [{ role: 'controller', listener: `CONTROLLER://n${id}:9093` }] : []),
  ];
  return {
    'node.id': String(id),
    'process.roles': roles.map(({ role }) => role).join(','),
    listeners: roles.map(({ listener }) => listener).join(','),
    'controller.listener.names': 'CONTROLLER',
    ...(initialVoters === undefined
      ? { 'controller.quorum.voters': controllers.map((voter) => `${voter}@n${voter}:9093`).join(',') }
      : { 'controller.quorum.bootstrap.servers': controllers.map((voter) => `n${voter}:9093`).join(',') }),
    'odradek.auto.format': 'false',
    'odradek.admin.port': '9644',
    'log.dirs': LOG_DIR,
    // As in Apache Kafka, whatever the number of machines.
    'default.replication.factor': '1',
    'min.insync.replicas': '1',
    ...IDLE_SETTINGS,
    ...topology.settings,
    ...topology.nodeSettings?.(id),
  };
}
