/** A cluster in virtual time, with default timeouts and no random faults. */
import assert from 'node:assert/strict';
import { ClusterMachines } from '../../../sim/cluster/cluster-machines.ts';
import { BROKER_PORT, hostOf } from '../../../sim/cluster/cluster-node.ts';
import type { ClusterFaults } from '../../../sim/cluster/cluster-scenario.ts';
import { World } from '../../../sim/core/world.ts';
import { Random } from '../../../src/base/random.ts';
import { CreateTopics } from './apis.ts';
import { TestClient } from './test-client.ts';
import { initProducer, type Producer, produce } from './transaction-requests.ts';

export const CONTROLLER = 9;
const NO_FAULTS: ClusterFaults = {
  stopEveryMs: 0,
  powerShare: 0,
  killShare: 0,
  downMs: [0],
  partitionEveryMs: 0,
  freezeEveryMs: 0,
  dropConnectionEveryMs: 0,
  disk: 'fast',
  diskFaultEveryMs: 0,
  diskFaults: [],
  changeVotersEveryMs: 0,
};

/** Brokers 1 and 2 with a dedicated controller. */
export class Cluster {
  readonly world = new World(new Random(1), {
    print: null,
    isIdempotent: () => true,
    hasRetention: () => false,
    checkInternals: true,
    checkers: [],
  });
  readonly machines: ClusterMachines;
  readonly #clients;

  constructor(settings: Readonly<Record<string, string>>) {
    const nodes = [1, 2, CONTROLLER].map((id) => ({
      id,
      isBroker: id !== CONTROLLER,
      isController: id === CONTROLLER,
    }));
    const plan = {
      nodes,
      hasDynamicVoters: false,
      faults: NO_FAULTS,
      settings: { 'transaction.state.log.num.partitions': '1', ...settings },
    };
    this.machines = new ClusterMachines(this.world, plan, []);
    this.#clients = this.machines.internet.host('client');
  }

  static async start(settings: Readonly<Record<string, string>> = {}): Promise<Cluster> {
    const cluster = new Cluster(settings);
    await cluster.machines.start();
    await cluster.machines.expectEventually(() => cluster.machines.findHealthProblem());
    return cluster;
  }

  get nowMs(): number {
    return this.world.clock.monotonicMs();
  }

  async wait<T>(promise: Promise<T>): Promise<T> {
    const result = await this.world.clock.drive(promise, 120_000);
    assert.equal(this.world.failure, null);
    return result;
  }

  advance(durationMs: number): Promise<void> {
    return this.wait(
      new Promise((resolve) => void this.world.clock.schedule(this.nowMs + durationMs, resolve)),
    );
  }

  async connect(brokerId: number): Promise<TestClient> {
    const client = new TestClient(this.#clients, { host: hostOf(brokerId), port: BROKER_PORT });
    await this.wait(client.open());
    return client;
  }

  async createTopic(client: TestClient, name: string, brokerIds: readonly number[]): Promise<void> {
    const topic = {
      name,
      numPartitions: -1,
      replicationFactor: -1,
      assignments: [{ partitionIndex: 0, brokerIds }],
      configs: [],
    };
    const { topics } = await this.wait(client.call(CreateTopics, 7, { topics: [topic] }));
    assert.equal(topics[0]?.errorCode, 0);
    await this.advance(600);
  }

  async init(client: TestClient, transactionalId: string): Promise<Producer> {
    const producer = await this.wait(initProducer(client, transactionalId));
    assert.equal(producer.error, 'NONE');
    return producer;
  }

  write(client: TestClient, producer: Producer, topic: string): Promise<string> {
    return this.wait(produce(client, 12, producer, [{ topic, sequence: 0 }]));
  }

  freeze(brokerId: number): void {
    this.machines.nodes.find(({ id }) => id === brokerId)?.machine.freeze();
  }
}
