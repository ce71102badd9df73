import assert from 'node:assert/strict';
import { VirtualClock } from '../../../sim/virtual/clock.ts';
import { VirtualCompute } from '../../../sim/virtual/compute.ts';
import { SSD_LATENCY, VirtualDisk } from '../../../sim/virtual/disk.ts';
import { VirtualHttpServer } from '../../../sim/virtual/http.ts';
import { VirtualInternet } from '../../../sim/virtual/network.ts';
import { virtualSecurityPorts } from '../../../sim/virtual/secrets.ts';
import { createLogger } from '../../../src/base/logger.ts';
import { Random } from '../../../src/base/random.ts';
import { Admin } from '../../../src/client/admin/admin.ts';
import type { ClientPorts } from '../../../src/client/cluster.ts';
import { Producer, type ProducerOptions } from '../../../src/client/producer/producer.ts';
import { developmentConfig } from '../../../src/config/sources/development-profile.ts';
import { initialFeatureLevels } from '../../../src/metadata/features/initial-features.ts';
import type { HttpResponse } from '../../../src/io/http.ts';
import { MetadataImage } from '../../../src/metadata/metadata-image.ts';
import type { PartitionRegistration } from '../../../src/metadata/topics/partition-registration.ts';
import { Broker } from '../../../src/node/broker.ts';
import { formatNode } from '../../../src/node/format/format-node.ts';
import { reportOutputLine } from '../error-guard.ts';

const CONTROLLER_ID = 9;
const BROKER_IDS = [1, 2, 3];
const CLUSTER_ID = 'q1Sh-9_ISia_zwGINzRvyQ';

/** The log directory of each broker. */
export const LOG_DIR = '/data';

type Settings = Readonly<Record<string, string>>;

/**
 * Brokers 1 to 3 and a dedicated controller in virtual time, with default timeouts. Each broker has a
 * separate metadata directory, so that faults can target only the partition logs.
 */
export class VirtualBrokers {
  readonly clock = new VirtualClock();
  /** JSON log lines of all nodes. */
  readonly lines: string[] = [];
  readonly admin: Admin;
  readonly clientPorts: ClientPorts;
  readonly clientOptions = { bootstrap: BROKER_IDS.map((id) => `n${id}:9092`) };
  /** The controller's metadata. */
  image = MetadataImage.EMPTY;
  readonly #random = new Random(1);
  readonly internet = new VirtualInternet({ clock: this.clock, random: this.#random.fork() });
  readonly #disks = new Map<number, VirtualDisk>();
  readonly #httpServers = new Map<number, VirtualHttpServer>();
  readonly #running = new Map<number, { readonly broker: Broker; readonly stop: () => Promise<void> }>();
  readonly #settings: Settings;

  private constructor(settings: Settings) {
    const { clock } = this;
    this.#settings = settings;
    const network = this.internet.host('client');
    this.clientPorts = { clock, network, compute: new VirtualCompute(clock), random: this.#random.fork() };
    this.admin = new Admin(this.clientPorts, this.clientOptions);
  }

  /**
   * Formats and starts all nodes.
   * @param features initial feature levels by feature name.
   */
  static async start(
    settings: Settings = {},
    features: Record<string, number> = {},
  ): Promise<VirtualBrokers> {
    const cluster = new VirtualBrokers(settings);
    const ids = [CONTROLLER_ID, ...BROKER_IDS];
    for (const id of ids) await cluster.#format(id, features);
    for (const id of ids) await cluster.startNode(id);
    return cluster;
  }

  disk(id: number): VirtualDisk {
    return this.#disks.get(id) ?? assert.fail(`node ${id} does not exist`);
  }

  broker(id: number): Broker {
    return this.#running.get(id)?.broker ?? assert.fail(`node ${id} is not running`);
  }

  /** Returns the metrics page of a node. Requires `odradek.admin.port`. */
  async metrics(id: number): Promise<string> {
    return (await this.get(id, '/metrics')).body;
  }

  /** Sends a request to a node's admin port. */
  async get(id: number, path: string): Promise<HttpResponse> {
    const port = this.broker(id).adminAddress?.port ?? assert.fail(`node ${id} has no admin port`);
    const response = new Promise<HttpResponse | null>((resolve) => {
      this.#httpServers.get(id)?.request(port, 'GET', path, resolve);
    });
    return (await this.wait(response)) ?? assert.fail(`node ${id} did not respond`);
  }

  /** The controller's view of a partition. */
  partition(topic: string, index = 0): PartitionRegistration {
    return (
      this.image.topics.byName(topic)?.partition(index) ??
      assert.fail(`partition ${topic}-${index} does not exist`)
    );
  }

  /** Creates a topic with one partition per entry of `replicas`. */
  async createTopic(name: string, replicas: readonly number[][], configs: Settings = {}): Promise<void> {
    const assignments = replicas.map((brokerIds, partitionIndex) => ({ partitionIndex, brokerIds }));
    const [outcome] = await this.wait(this.admin.createTopics([{ name, assignments, configs }]));
    assert.equal(outcome?.error, null);
  }

  producer(options: Partial<ProducerOptions> = {}): Producer {
    return new Producer(this.clientPorts, { ...this.clientOptions, ...options });
  }

  /** Runs the cluster until the promise settles. */
  wait<T>(promise: Promise<T>, limitMs = 120_000): Promise<T> {
    return this.clock.drive(promise, limitMs);
  }

  /** Runs the cluster until `condition` holds; fails if that takes more than `limitMs` of virtual time. */
  async waitUntil(description: string, condition: () => boolean, limitMs = 60_000): Promise<void> {
    assert.ok(
      await this.clock.driveUntilTrue(condition, limitMs),
      `timed out after ${limitMs} ms waiting until ${description}`,
    );
  }

  /** Runs the cluster for `durationMs` of virtual time. */
  async runFor(durationMs: number): Promise<void> {
    await this.clock.driveUntilTrue(() => false, durationMs);
  }

  async startNode(id: number): Promise<void> {
    const clock = this.clock.forHost();
    const network = this.internet.host(`n${id}`);
    const http = new VirtualHttpServer(clock);
    this.#httpServers.set(id, http);
    const startup = Broker.start({
      config: this.#config(id),
      ports: {
        clock,
        network,
        disk: this.disk(id),
        compute: new VirtualCompute(clock),
        http,
        ...virtualSecurityPorts(clock, `n${id}`),
        random: this.#random.fork(),
      },
      logger: createLogger({
        sink: (line) => {
          this.lines.push(line);
          reportOutputLine(`node ${id}`, line);
        },
        wallMs: () => clock.wallMs(),
        format: 'json',
      }).child({ node: id }),
      metadataObserver: {
        onMetadata: (_delta, image) => {
          if (id === CONTROLLER_ID) this.image = image;
        },
      },
    });
    const broker = await this.wait(startup);
    const stop = async (): Promise<void> => {
      await broker.close();
      await new Promise<void>((done) => network.shutdown(done));
      clock.stop();
    };
    this.#running.set(id, { broker, stop });
  }

  /** Shuts a node down gracefully. */
  async stopNode(id: number): Promise<void> {
    await this.wait(this.#running.get(id)?.stop() ?? assert.fail(`node ${id} is not running`), 600_000);
    this.#running.delete(id);
  }

  async #format(id: number, features: Record<string, number>): Promise<void> {
    const { clock } = this;
    const disk = new VirtualDisk({ clock, random: this.#random.fork(), latency: SSD_LATENCY });
    this.#disks.set(id, disk);
    const ports = { clock, disk, compute: new VirtualCompute(clock), random: this.#random.fork() };
    const levels = initialFeatureLevels({
      levels: new Map(Object.entries(features)),
      hasDynamicQuorum: false,
    });
    const config = this.#config(id);
    await this.wait(formatNode({ ports, config, clusterId: CLUSTER_ID, levels, ignoreFormatted: false }));
  }

  #config(id: number): ReturnType<typeof developmentConfig> {
    const isController = id === CONTROLLER_ID;
    const settings = {
      'node.id': String(id),
      'process.roles': isController ? 'controller' : 'broker',
      listeners: isController ? `CONTROLLER://n${id}:9093` : `PLAINTEXT://n${id}:9092`,
      'controller.listener.names': 'CONTROLLER',
      'controller.quorum.voters': `${CONTROLLER_ID}@n${CONTROLLER_ID}:9093`,
      'odradek.auto.format': 'false',
      'log.dirs': LOG_DIR,
      'metadata.log.dir': '/metadata',
      ...this.#settings,
    };
    return developmentConfig(settings, { hostName: `n${id}`, workingDirectory: '/' });
  }
}
