/** Runs a cluster of unmodified nodes on simulated machines in virtual time, with default timeouts. */
import assert from 'node:assert/strict';
import { VirtualClock } from '../../../sim/virtual/clock.ts';
import { VirtualCompute } from '../../../sim/virtual/compute.ts';
import type { VirtualDisk } from '../../../sim/virtual/disk.ts';
import { VirtualInternet } from '../../../sim/virtual/network.ts';
import { VirtualObjectStore } from '../../../sim/virtual/object-store.ts';
import { Random } from '../../../src/base/random.ts';
import { Admin } from '../../../src/client/admin/admin.ts';
import { describeQuorum } from '../../../src/client/admin/quorum-admin.ts';
import type { ClientPorts } from '../../../src/client/cluster.ts';
import { Producer, type ProducerOptions } from '../../../src/client/producer/producer.ts';
import type { HttpResponse } from '../../../src/io/http.ts';
import type { MetadataImage } from '../../../src/metadata/metadata-image.ts';
import type { PartitionRegistration } from '../../../src/metadata/topics/partition-registration.ts';
import type { Broker } from '../../../src/node/broker.ts';
import { TestClient } from '../../broker/helpers/test-client.ts';
import { type LogEntry, type Settings, type Topology, VirtualNode } from './virtual-node.ts';

export { LOG_DIR } from './virtual-node.ts';

/** Longer than a controlled shutdown can take. */
const SHUTDOWN_LIMIT_MS = 600_000;

export class VirtualBrokers {
  readonly clock: VirtualClock;
  readonly random: Random;
  readonly internet: VirtualInternet;
  /** The store of every node that enables tiered storage, wherever its settings point. */
  readonly objectStore: VirtualObjectStore;
  readonly nodes: readonly VirtualNode[];
  /** JSON log lines of all nodes. */
  readonly lines: string[] = [];
  readonly clientPorts: ClientPorts;
  readonly clientOptions: { bootstrap: string[] };
  readonly #topology: Topology;
  #admin: Admin | null = null;

  /**
   * Creates the machines without starting their nodes.
   * @param neighbor a cluster with other node IDs, whose clock, network and object store this one shares
   */
  constructor(topology: Topology, neighbor?: VirtualBrokers) {
    this.clock = neighbor?.clock ?? new VirtualClock();
    const { clock } = this;
    this.#topology = topology;
    this.random = new Random(topology.seed ?? 1);
    this.internet = neighbor?.internet ?? new VirtualInternet({ clock, random: this.random.fork() });
    this.objectStore =
      neighbor?.objectStore ?? new VirtualObjectStore({ clock, random: new Random(topology.seed ?? 1) });
    const network = neighbor?.clientPorts.network ?? this.internet.host('client');
    this.clientPorts = { clock, network, compute: new VirtualCompute(clock), random: this.random.fork() };
    this.clientOptions = { bootstrap: topology.brokers.map((id) => `n${id}:9092`) };
    const ids = new Set([...topology.brokers, ...topology.controllers]);
    this.nodes = [...ids].map((id) => new VirtualNode(this, id, topology));
  }

  /**
   * Starts brokers 1 to 3 and the dedicated controller 9. Each has a separate metadata directory, so that
   * faults can target only the partition logs.
   */
  static start(settings: Settings = {}, features: Record<string, number> = {}): Promise<VirtualBrokers> {
    return VirtualBrokers.startWith({
      brokers: [1, 2, 3],
      controllers: [9],
      settings: { 'metadata.log.dir': '/metadata', ...settings },
      features,
    });
  }

  static startWith(topology: Topology): Promise<VirtualBrokers> {
    return new VirtualBrokers(topology).startAll();
  }

  get admin(): Admin {
    return (this.#admin ??= new Admin(this.clientPorts, this.clientOptions));
  }

  /** The newest metadata that a controller has applied. */
  get image(): MetadataImage {
    return this.#topology.controllers
      .map((id) => this.node(id).image)
      .reduce((a, b) => (b.provenance.offset > a.provenance.offset ? b : a));
  }

  /** Log lines at level `error`, which include failed assertions in handlers. */
  get errors(): LogEntry[] {
    return this.nodes.flatMap(({ log }) => log.filter(({ level }) => level === 'error'));
  }

  get nowMs(): number {
    return this.clock.monotonicMs();
  }

  node(id: number): VirtualNode {
    return this.nodes.find((node) => node.id === id) ?? assert.fail(`node ${id} does not exist`);
  }

  disk(id: number): VirtualDisk {
    return this.node(id).disk;
  }

  broker(id: number): Broker {
    return this.node(id).broker ?? assert.fail(`node ${id} is not running`);
  }

  async activeController(): Promise<VirtualNode> {
    return this.node((await this.wait(describeQuorum(this.admin))).leaderId);
  }

  /** Returns the metrics page of a node. */
  async metrics(id: number): Promise<string> {
    return (await this.get(id, '/metrics')).body;
  }

  /** Sends a request to a node's admin port. */
  get(id: number, path: string): Promise<HttpResponse> {
    return this.node(id).http(path);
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

  async connect(id: number, port = 9092): Promise<TestClient> {
    const client = new TestClient(this.clientPorts.network, { host: this.node(id).host, port });
    await this.wait(client.open());
    return client;
  }

  /** Runs the cluster until the promise settles. */
  wait<T>(promise: Promise<T>, limitMs = 120_000): Promise<T> {
    return this.clock.drive(promise, limitMs);
  }

  /** Like `wait`, but returns the elapsed virtual time in milliseconds. */
  async timed(promise: Promise<unknown>): Promise<number> {
    const startMs = this.nowMs;
    await this.wait(promise, SHUTDOWN_LIMIT_MS);
    return this.nowMs - startMs;
  }

  /** Runs the cluster until `condition` holds; fails if that takes more than `limitMs` of virtual time. */
  async waitUntil(description: string, condition: () => boolean, limitMs = 60_000): Promise<void> {
    assert.ok(
      await this.clock.driveUntilTrue(condition, limitMs),
      `timed out after ${limitMs} ms waiting until ${description}`,
    );
  }

  /** Runs the cluster for `durationMs` of virtual time. */
  runFor(durationMs: number): Promise<void> {
    const elapsed = new Promise<void>((resolve) => this.clock.schedule(this.nowMs + durationMs, resolve));
    return this.wait(elapsed, durationMs + 1);
  }

  startNode(id: number): Promise<void> {
    return this.wait(this.node(id).start());
  }

  /** Shuts a node down gracefully. */
  stopNode(id: number): Promise<void> {
    return this.wait(this.node(id).stop(), SHUTDOWN_LIMIT_MS);
  }

  /** Resolves once all nodes have started and see every broker as unfenced. */
  async startAll(): Promise<this> {
    await this.wait(Promise.all(this.nodes.map((node) => node.start())));
    await this.waitUntil('every broker is unfenced', () =>
      this.nodes.every(({ image }) => this.#topology.brokers.every((id) => image.cluster.isUnfenced(id))),
    );
    return this;
  }

  /** Shuts the running nodes down gracefully, the controllers last. */
  async stop(): Promise<void> {
    const { brokers, controllers } = this.#topology;
    for (const id of [...brokers.filter((broker) => !controllers.includes(broker)), ...controllers])
      if (this.node(id).broker !== null) await this.stopNode(id);
  }
}
