/**
 * A secured two-node cluster in virtual time. Node 1 is a broker and the active controller; node 2 is a
 * broker that forwards to it.
 */
import assert from 'node:assert/strict';
import { VirtualClock } from '../../sim/virtual/clock.ts';
import { VirtualCompute } from '../../sim/virtual/compute.ts';
import { SSD_LATENCY, VirtualDisk } from '../../sim/virtual/disk.ts';
import { VirtualHttpServer } from '../../sim/virtual/http.ts';
import { VirtualInternet } from '../../sim/virtual/network.ts';
import { virtualSecurityPorts } from '../../sim/virtual/secrets.ts';
import { createLogger } from '../../src/base/logger.ts';
import { Random } from '../../src/base/random.ts';
import { STANDARD_AUTHORIZER } from '../../src/config/authorizer-config.ts';
import { developmentConfig } from '../../src/config/sources/development-profile.ts';
import { initialFeatureLevels } from '../../src/metadata/features/initial-features.ts';
import { MetadataImage } from '../../src/metadata/metadata-image.ts';
import { Broker } from '../../src/node/broker.ts';
import { formatNode } from '../../src/node/format/format-node.ts';
import { API_KEYS, type ApiDescription } from '../../src/protocol/api-keys.ts';
import type { UntypedMessage } from '../../src/protocol/schema.ts';
import { TestClient } from '../broker/helpers/test-client.ts';
import { reportOutputLine } from '../harness/error-guard.ts';

/** The combined broker and controller node. */
export const CONTROLLER_NODE = 1;
/** The broker-only node. */
export const BROKER_NODE = 2;
export const NODES: readonly number[] = [CONTROLLER_NODE, BROKER_NODE];
export const CLUSTER_ID = 'q1Sh-9_ISia_zwGINzRvyQ';
/** The log directories of each node. */
export const LOG_DIRECTORIES: readonly string[] = ['/data', '/more'];

/** `admin` is a super user; `nobody` has no ACLs. */
export type User = 'admin' | 'nobody';

/** CLIENT and ADMIN require SASL. ADMIN and CONTROLLER are controller listeners. */
const PORTS = { CLIENT: 9092, CONTROLLER: 9093, INTERNAL: 9094, ADMIN: 9095 } as const;
export type ListenerName = keyof typeof PORTS;

const VOTER = {
  nodeId: CONTROLLER_NODE,
  host: 'n1',
  port: PORTS.CONTROLLER,
  directoryId: 'dm90ZXItZGlyZWN0b3J5MQ',
};
const PASSWORD = 'secret';
const JAAS = `org.apache.kafka.common.security.plain.PlainLoginModule required user_admin="${PASSWORD}" user_nobody="${PASSWORD}";`;
const WAIT_LIMIT_MS = 120_000;

export interface LogLine {
  readonly node: number;
  readonly level: string;
  readonly message: string;
  readonly [field: string]: string | number;
}

/** Looks up an API by name, such as `CreateTopics`. */
export function apiByName(name: string): ApiDescription {
  const api = API_KEYS.find((candidate) => candidate.name === name);
  assert.ok(api !== undefined, `unknown API ${name}`);
  return api;
}

/** Runs both nodes on a shared virtual clock and network. */
export class VirtualCluster {
  readonly clock = new VirtualClock();
  readonly lines: LogLine[] = [];
  readonly #random: Random;
  readonly #internet: VirtualInternet;
  readonly #settings: Readonly<Record<string, string>>;
  readonly #disks = new Map<number, VirtualDisk>();
  readonly #images = new Map<number, MetadataImage>();
  readonly #running = new Map<number, { readonly broker: Broker; readonly stop: () => Promise<void> }>();

  private constructor(seed: number, settings: Readonly<Record<string, string>>) {
    this.#random = new Random(seed);
    this.#internet = new VirtualInternet({ clock: this.clock, random: this.#random.fork() });
    this.#internet.host('client');
    this.#settings = settings;
  }

  /** Formats and starts both nodes. */
  static async start(seed = 1, settings: Readonly<Record<string, string>> = {}): Promise<VirtualCluster> {
    const cluster = new VirtualCluster(seed, settings);
    for (const nodeId of NODES) {
      await cluster.#format(nodeId);
      await cluster.startNode(nodeId);
    }
    return cluster;
  }

  /** Starts a node from its disk. Host names that end in `.invalid` do not resolve on it. */
  async startNode(nodeId: number): Promise<void> {
    const ports = this.#ports(nodeId);
    const network = this.#internet.host(`n${nodeId}`);
    const resolve = network.resolveHost.bind(network);
    network.resolveHost = (host, done) =>
      resolve(host, (address) => done(host.endsWith('.invalid') ? null : address));
    const logger = createLogger({
      sink: (line) => {
        this.lines.push({ ...JSON.parse(line), node: nodeId });
        reportOutputLine(`node ${nodeId}`, line);
      },
      wallMs: () => this.clock.wallMs(),
      format: 'json',
    });
    const starting = Broker.start({
      config: this.#config(nodeId),
      ports: {
        ...ports,
        network,
        http: new VirtualHttpServer(ports.clock),
        ...virtualSecurityPorts(ports.clock, `n${nodeId}`),
      },
      logger,
      metadataObserver: { onMetadata: (_delta, image) => this.#images.set(nodeId, image) },
    });
    const broker = await this.wait(starting);
    const stop = async (): Promise<void> => {
      await broker.close();
      await new Promise<void>((done) => network.shutdown(done));
    };
    this.#running.set(nodeId, { broker, stop });
  }

  /** Shuts a node down cleanly. */
  async stopNode(nodeId: number): Promise<void> {
    const node = this.#running.get(nodeId);
    this.#running.delete(nodeId);
    if (node !== undefined) await this.wait(node.stop());
  }

  /** Abruptly isolates a node from the network. */
  isolate(nodeId: number): void {
    this.#internet.freeze(`n${nodeId}`);
  }

  /** Shuts both nodes down cleanly. */
  async stop(): Promise<void> {
    for (const nodeId of NODES.toReversed()) await this.stopNode(nodeId);
  }

  broker(nodeId: number): Broker {
    const node = this.#running.get(nodeId);
    assert.ok(node !== undefined, `node ${nodeId} is not running`);
    return node.broker;
  }

  /** Returns the log directory that holds a partition, such as `orders-0`, on a node. */
  directoryOf(nodeId: number, partition: string): string | undefined {
    return LOG_DIRECTORIES.find((path) => this.#disks.get(nodeId)?.exists(`${path}/${partition}`));
  }

  /** Returns the metadata image that a node has applied. */
  image(nodeId: number = CONTROLLER_NODE): MetadataImage {
    return this.#images.get(nodeId) ?? MetadataImage.EMPTY;
  }

  /** Log lines at level `error`, which include failed assertions in handlers. */
  get errors(): LogLine[] {
    return this.lines.filter(({ level }) => level === 'error');
  }

  /** Opens a connection and authenticates it if a user is given. */
  async connect(nodeId: number, user: User | null, listener: ListenerName = 'CLIENT'): Promise<TestClient> {
    const network = this.#internet.find('client');
    assert.ok(network);
    const client = new TestClient(network, { host: `n${nodeId}`, port: PORTS[listener] });
    await this.wait(client.open());
    if (user === null) return client;
    await this.call(client, 'SaslHandshake', 1, { mechanism: 'PLAIN' });
    const authBytes = Buffer.from(`\0${user}\0${PASSWORD}`);
    assert.equal((await this.call(client, 'SaslAuthenticate', 1, { authBytes }))['errorCode'], 0);
    return client;
  }

  /** Sends a request and advances time until the response arrives. */
  call(client: TestClient, api: string, version: number, body: UntypedMessage): Promise<UntypedMessage> {
    return this.wait(client.call(apiByName(api), version, body));
  }

  /** Advances time until the promise settles. */
  wait<T>(promise: Promise<T>): Promise<T> {
    return this.clock.drive(promise, WAIT_LIMIT_MS);
  }

  async advance(durationMs: number): Promise<void> {
    const endMs = this.clock.monotonicMs() + durationMs;
    await this.clock.driveUntilTrue(() => false, durationMs);
    this.clock.runUntil(endMs);
  }

  async #format(nodeId: number): Promise<void> {
    const { clock } = this;
    this.#disks.set(nodeId, new VirtualDisk({ clock, random: this.#random.fork(), latency: SSD_LATENCY }));
    const levels = initialFeatureLevels({ levels: new Map(), hasDynamicQuorum: true });
    const options = { ports: this.#ports(nodeId), config: this.#config(nodeId), clusterId: CLUSTER_ID };
    const quorum = nodeId === CONTROLLER_NODE ? { voters: [VOTER] } : {};
    await this.wait(formatNode({ ...options, ...quorum, levels, ignoreFormatted: false }));
  }

  #ports(nodeId: number) {
    const clock = this.clock.forHost();
    const disk = this.#disks.get(nodeId);
    assert.ok(disk !== undefined);
    return { clock, disk, compute: new VirtualCompute(clock), random: this.#random.fork() };
  }

  #config(nodeId: number) {
    const hostName = `n${nodeId}`;
    const isController = nodeId === CONTROLLER_NODE;
    const listeners: ListenerName[] = ['CLIENT', 'INTERNAL'];
    if (isController) listeners.push('CONTROLLER', 'ADMIN');
    const settings = {
      'node.id': String(nodeId),
      'process.roles': isController ? 'broker,controller' : 'broker',
      'log.dirs': LOG_DIRECTORIES.join(),
      listeners: listeners.map((name) => `${name}://${hostName}:${PORTS[name]}`).join(','),
      'listener.security.protocol.map':
        'CLIENT:SASL_PLAINTEXT,INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT,ADMIN:SASL_PLAINTEXT',
      'inter.broker.listener.name': 'INTERNAL',
      'controller.listener.names': 'CONTROLLER,ADMIN',
      'controller.quorum.bootstrap.servers': `${VOTER.host}:${VOTER.port}`,
      'odradek.auto.format': 'false',
      'sasl.enabled.mechanisms': 'PLAIN',
      'listener.name.client.plain.sasl.jaas.config': JAAS,
      'listener.name.admin.plain.sasl.jaas.config': JAAS,
      'authorizer.class.name': STANDARD_AUTHORIZER,
      'super.users': 'User:ANONYMOUS;User:admin',
      'delegation.token.secret.key': 'key',
      'group.initial.rebalance.delay.ms': '0',
      'group.consumer.max.session.timeout.ms': '3600000',
      'group.consumer.session.timeout.ms': '3600000',
      'offsets.topic.num.partitions': '1',
      'offsets.topic.replication.factor': '1',
      'transaction.state.log.num.partitions': '1',
      'transaction.state.log.replication.factor': '1',
      'transaction.state.log.min.isr': '1',
      ...this.#settings,
    };
    return developmentConfig(settings, { hostName, workingDirectory: '/' });
  }
}
