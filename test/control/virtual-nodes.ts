/**
 * Runs a cluster of real broker and controller code on simulated machines in virtual time, with the default
 * production timeouts.
 */
import assert from 'node:assert/strict';
import { VirtualClock } from '../../sim/virtual/clock.ts';
import { VirtualCompute } from '../../sim/virtual/compute.ts';
import { SSD_LATENCY, VirtualDisk } from '../../sim/virtual/disk.ts';
import { withTextBody } from '../../sim/virtual/http.ts';
import { MachineClock } from '../../sim/virtual/machine-clock.ts';
import { VirtualInternet } from '../../sim/virtual/network.ts';
import { virtualSecurityPorts } from '../../sim/virtual/secrets.ts';
import type { BrokerError } from '../../src/base/broker-error.ts';
import { ErrorCode } from '../../src/base/errors.ts';
import type { LogFields, Logger } from '../../src/base/logger.ts';
import { Random } from '../../src/base/random.ts';
import type { BrokerConfig } from '../../src/config/broker-config.ts';
import { developmentConfig } from '../../src/config/sources/development-profile.ts';
import type { HttpHandler, HttpResponse } from '../../src/io/http.ts';
import { MetadataImage } from '../../src/metadata/metadata-image.ts';
import { Broker } from '../../src/node/broker.ts';
import { formatNode } from '../../src/node/format/format-node.ts';
import { CreateTopics, DescribeQuorum, Produce } from '../broker/helpers/apis.ts';
import { batchOf } from '../broker/helpers/broker-harness.ts';
import { TestClient } from '../broker/helpers/test-client.ts';
import type { LoggedLine } from '../broker/helpers/test-env.ts';
import { reportLog } from '../harness/error-guard.ts';
import { eventOf } from '../harness/logged-events.ts';

const CLUSTER_ID = 'q1Sh-9_ISia_zwGINzRvyQ';

export const METADATA_LOG_DIRECTORY = '/data/__cluster_metadata-0';

/** The body of a DescribeQuorum request for the metadata log. */
export const DESCRIBE_QUORUM_REQUEST = {
  topics: [{ topicName: '__cluster_metadata', partitions: [{ partitionIndex: 0 }] }],
};

/** Node IDs by role. An ID in both lists is a combined node. */
export interface Topology {
  readonly brokers: readonly number[];
  readonly controllers: readonly number[];
  readonly settings?: Readonly<Record<string, string>>;
  /** Uses `controller.quorum.bootstrap.servers` and formats no node as a voter. */
  readonly hasNoVoters?: boolean;
  readonly seed?: number;
}

/** A node together with its simulated machine. */
export class VirtualNode {
  readonly id: number;
  readonly host: string;
  readonly disk: VirtualDisk;
  readonly lines: LoggedLine[] = [];
  /** Every metadata image that the node has applied. */
  readonly images: MetadataImage[] = [];
  /** The fatal storage error that the node reported, if any. */
  failure: BrokerError | null = null;
  broker: Broker | null = null;
  readonly #cluster: VirtualNodes;
  readonly #config: BrokerConfig;
  readonly #clock: MachineClock;
  #admin: HttpHandler | null = null;
  #crashProcess: () => void = () => undefined;

  constructor(cluster: VirtualNodes, id: number, topology: Topology) {
    this.id = id;
    this.host = `n${id}`;
    this.#cluster = cluster;
    this.#config = developmentConfig(settingsOf(id, topology), {
      hostName: this.host,
      workingDirectory: '/',
    });
    this.#clock = new MachineClock(cluster.clock);
    this.disk = new VirtualDisk({ clock: this.#clock, random: cluster.random.fork(), latency: SSD_LATENCY });
  }

  get image(): MetadataImage {
    return this.images.at(-1) ?? MetadataImage.EMPTY;
  }

  /** Formats the disk if necessary and starts the node. */
  async start(): Promise<void> {
    const { internet, random } = this.#cluster;
    const clock = this.#clock.forHost();
    const network = internet.host(this.host, { clock: this.#clock });
    const storage = { clock, disk: this.disk, compute: new VirtualCompute(clock), random: random.fork() };
    const config = this.#config;
    this.#crashProcess = () => {
      clock.stop();
      network.crash('process');
      this.disk.crash('process');
    };
    await formatNode({ ports: storage, config, clusterId: CLUSTER_ID, ignoreFormatted: true });
    this.broker = await Broker.start({
      config,
      ports: {
        ...storage,
        ...virtualSecurityPorts(clock, this.host),
        network,
        http: {
          listen: ({ host, port, handler }, done) => {
            this.#admin = handler;
            done(null, { host, port, close: (closed) => closed() });
          },
        },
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

  kill(): void {
    this.#crashProcess();
    this.broker = null;
  }

  /** Suspends the node as SIGSTOP would. Its connections stay open but unresponsive. */
  freeze(): void {
    this.#clock.freeze();
    this.#cluster.internet.freeze(this.host);
  }

  thaw(): void {
    this.#clock.thaw();
    this.#cluster.internet.thaw(this.host);
  }

  /** Sends a GET request to the admin server. */
  http(path: string): Promise<HttpResponse> {
    return new Promise((resolve) =>
      this.#admin?.({ method: 'GET', path }, (response) => resolve(withTextBody(response))),
    );
  }

  /** Returns the event codes logged at this level. */
  loggedEvents(level: string): unknown[] {
    return this.lines.filter((line) => line.level === level).map(eventOf);
  }

  #logger(): Logger {
    const logAt =
      (level: string) =>
      (message: string, fields: LogFields = {}): void => {
        if (level !== 'debug') this.lines.push({ level, message, fields });
        reportLog(level, message, fields);
      };
    const logger: Logger = {
      debug: logAt('debug'),
      info: logAt('info'),
      warn: logAt('warn'),
      error: logAt('error'),
      child: () => logger,
    };
    return logger;
  }
}

/** The nodes of a cluster, their network and a client host. */
export class VirtualNodes {
  readonly clock = new VirtualClock();
  readonly random: Random;
  readonly internet: VirtualInternet;
  readonly nodes: readonly VirtualNode[];
  readonly #topology: Topology;
  readonly #clientHost: ReturnType<VirtualInternet['host']>;

  constructor(topology: Topology) {
    this.#topology = topology;
    this.random = new Random(topology.seed ?? 1);
    this.internet = new VirtualInternet({ clock: this.clock, random: this.random.fork() });
    this.#clientHost = this.internet.host('client');
    const ids = new Set([...topology.brokers, ...topology.controllers]);
    this.nodes = [...ids].map((id) => new VirtualNode(this, id, topology));
  }

  /** Resolves once all nodes have started and see every broker as unfenced. */
  static async start(topology: Topology): Promise<VirtualNodes> {
    const cluster = new VirtualNodes(topology);
    await cluster.wait(Promise.all(cluster.nodes.map((node) => node.start())));
    await cluster.waitUntil(() =>
      cluster.nodes.every(({ image }) => topology.brokers.every((id) => image.cluster.isUnfenced(id))),
    );
    return cluster;
  }

  node(id: number): VirtualNode {
    const node = this.nodes.find((candidate) => candidate.id === id);
    assert.ok(node);
    return node;
  }

  wait<T>(promise: Promise<T>): Promise<T> {
    return this.clock.drive(promise, 400_000);
  }

  /** Waits for the promise and returns the elapsed virtual time in milliseconds. */
  async timed(promise: Promise<unknown>): Promise<number> {
    const startMs = this.clock.monotonicMs();
    await this.wait(promise);
    return this.clock.monotonicMs() - startMs;
  }

  /** Waits for the condition and returns the elapsed virtual time in milliseconds. */
  async waitUntil(condition: () => boolean, limitMs = 60_000): Promise<number> {
    const startMs = this.clock.monotonicMs();
    assert.ok(
      await this.clock.driveUntilTrue(condition, limitMs),
      `timed out waiting for ${String(condition)}`,
    );
    return this.clock.monotonicMs() - startMs;
  }

  async advance(durationMs: number): Promise<void> {
    await this.wait(
      new Promise<void>((resolve) => this.clock.schedule(this.clock.monotonicMs() + durationMs, resolve)),
    );
  }

  async connect(id: number, port = 9092): Promise<TestClient> {
    const client = new TestClient(this.#clientHost, { host: this.node(id).host, port });
    await this.wait(client.open());
    return client;
  }

  async activeController(): Promise<VirtualNode> {
    const client = await this.connect(this.#topology.brokers[0] ?? -1);
    const { topics } = await this.wait(client.call(DescribeQuorum, 2, DESCRIBE_QUORUM_REQUEST));
    client.close();
    return this.node(topics[0]?.partitions[0]?.leaderId ?? -1);
  }

  /** Creates a single-partition topic by sending the request to its first replica. */
  async createTopic(name: string, replicas: readonly number[]): Promise<void> {
    const client = await this.connect(replicas[0] ?? -1);
    const { topics } = await this.wait(client.call(CreateTopics, 7, createTopicsRequest(name, replicas)));
    client.close();
    assert.equal(topics[0]?.errorCode, ErrorCode.NONE);
  }
}

/** Builds a CreateTopics request for a single-partition topic. */
export function createTopicsRequest(name: string, replicas: readonly number[], timeoutMs = 30_000) {
  const assignments = [{ partitionIndex: 0, brokerIds: [...replicas] }];
  return {
    topics: [{ name, numPartitions: -1, replicationFactor: -1, assignments, configs: [] }],
    timeoutMs,
  };
}

/** Produces one record to partition 0 and returns the error code, or NETWORK_EXCEPTION on a disconnect. */
export async function produce(client: TestClient, topic: string, acks = -1): Promise<number> {
  const topicData = [{ name: topic, partitionData: [{ index: 0, records: batchOf(['value']) }] }];
  const response = await client.call(Produce, 12, { acks, timeoutMs: 30_000, topicData }).catch(() => null);
  return response?.responses[0]?.partitionResponses[0]?.errorCode ?? ErrorCode.NETWORK_EXCEPTION;
}

function settingsOf(id: number, topology: Topology): Record<string, string> {
  const { brokers, controllers, settings, hasNoVoters = false } = topology;
  const roles = [
    ...(brokers.includes(id) ? [{ role: 'broker', listener: `PLAINTEXT://n${id}:9092` }] : []),
    ...(controllers.includes(id) ? [{ role: 'controller', listener: `CONTROLLER://n${id}:9093` }] : []),
  ];
  return {
    'node.id': String(id),
    'process.roles': roles.map(({ role }) => role).join(','),
    listeners: roles.map(({ listener }) => listener).join(','),
    'controller.listener.names': 'CONTROLLER',
    ...(hasNoVoters
      ? { 'controller.quorum.bootstrap.servers': controllers.map((voter) => `n${voter}:9093`).join(',') }
      : { 'controller.quorum.voters': controllers.map((voter) => `${voter}@n${voter}:9093`).join(',') }),
    'odradek.auto.format': 'false',
    'odradek.admin.port': '9644',
    'log.dir': '/data',
    ...settings,
  };
}
