/**
 * Measures how long partitions reject or stall acks=all writes. The probes query every broker for the leader
 * and use one connection per partition, so that client timeouts and retry policies do not affect the result.
 */
import { FastCompute } from '../../../sim/virtual/compute.ts';
import type { Network } from '../../../src/io/network.ts';
import { buildBatch } from '../../../src/records/builder.ts';
import { Metadata, Produce } from '../../broker/helpers/apis.ts';
import { TestClient } from '../../broker/helpers/test-client.ts';
import { realPorts } from '../../harness/clients/real-ports.ts';
import type { Testbed } from '../testbed.ts';

const TICK_MS = 200;
/** A request without a response after this time is abandoned, and the next request uses a new connection. */
const REQUEST_TIMEOUT_MS = 1_000;
const compute = new FastCompute();

/** Write outage statistics of one partition. */
export interface Outage {
  readonly name: string;
  readonly replicas: readonly number[];
  readonly longestMs: number;
  /** Time since the last accepted write. */
  readonly currentMs: number;
}

interface ProbedPartition extends Outage {
  readonly topic: string;
  readonly index: number;
  readonly connections: Map<number, ProbeConnection>;
  leader: number;
  leaderEpoch: number;
  longestMs: number;
  currentMs: number;
}

/**
 * A connection to one broker with at most one request in flight. Failures are ignored; only accepted writes
 * matter.
 */
class ProbeConnection {
  readonly #createClient: () => TestClient;
  #client: TestClient | null = null;
  #sentMs: number | null = null;

  constructor(network: Network, address: { readonly host: string; readonly port: number }) {
    this.#createClient = () => new TestClient(network, address);
  }

  send(request: (client: TestClient) => Promise<void>): void {
    if (this.#sentMs !== null && performance.now() - this.#sentMs < REQUEST_TIMEOUT_MS) return;
    // Discard a connection that has timed out or been closed.
    if (this.#sentMs !== null || this.#client?.closeReason !== null) this.close();
    const client = (this.#client ??= this.#createClient());
    this.#sentMs = performance.now();
    void client
      .open()
      .then(() => (client.closeReason === null ? request(client) : undefined))
      .catch(() => undefined)
      .finally(() => {
        if (this.#client === client) this.#sentMs = null;
      });
  }

  close(): void {
    if (this.#client?.closeReason === null) this.#client.close();
    this.#client = null;
  }
}

/**
 * Writes to probe partitions. Each broker is the preferred leader of one partition with the full replication
 * factor and, if that factor is above 2, of one that is replicated only to the next broker.
 */
export class WriteProbes {
  readonly #ports = realPorts();
  readonly #partitions: readonly ProbedPartition[];
  readonly #metadataConnections: ReadonlyMap<number, ProbeConnection>;
  readonly #timer: NodeJS.Timeout;
  #lastTickMs = performance.now();

  private constructor(testbed: Testbed, topics: ReadonlyMap<string, readonly (readonly number[])[]>) {
    // Returns one new connection per broker.
    const connect = (ids: readonly number[]): Map<number, ProbeConnection> =>
      new Map(ids.map((id) => [id, new ProbeConnection(this.#ports.ports.network, testbed.listenerOf(id))]));
    this.#metadataConnections = connect(testbed.workerIds);
    this.#partitions = [...topics].flatMap(([topic, assignments]) =>
      assignments.map((replicas, index) => {
        const state = { leader: -1, leaderEpoch: -1, longestMs: 0, currentMs: 0 };
        return {
          topic,
          index,
          name: `${topic}-${index}`,
          replicas,
          connections: connect(replicas),
          ...state,
        };
      }),
    );
    this.#timer = setInterval(() => this.#tick([...topics.keys()]), TICK_MS);
  }

  /** Creates the topics and starts writing. */
  static async start(testbed: Testbed): Promise<WriteProbes> {
    const { workerIds, plan } = testbed;
    // One assignment per broker: that broker, followed by the next `size - 1` brokers.
    const ring = (size: number): number[][] =>
      workerIds.map((_, first) => [...workerIds, ...workerIds].slice(first, first + size));
    const topics = new Map([['probes', ring(plan.replicationFactor)]]);
    if (plan.replicationFactor > 2) topics.set('probes-of-two', ring(2));
    await testbed.createTopics(
      [...topics].map(([name, assignments]) => ({
        name,
        assignments: assignments.map((ids, partitionIndex) => ({ partitionIndex, brokerIds: ids })),
        // Allows writes to continue with one replica out of the ISR.
        configs: { 'min.insync.replicas': String(Math.max(1, (assignments[0]?.length ?? 0) - 1)) },
      })),
    );
    return new WriteProbes(testbed, topics);
  }

  /** Per-partition outages since the last `reset`. */
  get outages(): readonly Outage[] {
    return this.#partitions;
  }

  /** Whether every partition has accepted a write within the last two ticks. */
  get areWritable(): boolean {
    return this.#partitions.every(({ leader, currentMs }) => leader >= 0 && currentMs <= 2 * TICK_MS);
  }

  reset(): void {
    for (const partition of this.#partitions) partition.longestMs = 0;
  }

  async close(): Promise<void> {
    clearInterval(this.#timer);
    for (const connections of [
      this.#metadataConnections,
      ...this.#partitions.map((partition) => partition.connections),
    ])
      for (const connection of connections.values()) connection.close();
    await this.#ports.close();
  }

  #tick(topics: readonly string[]): void {
    // Cap the elapsed time so that a stall of this process is not counted as a cluster outage.
    const elapsedMs = Math.min(performance.now() - this.#lastTickMs, 2 * TICK_MS);
    this.#lastTickMs = performance.now();
    for (const connection of this.#metadataConnections.values())
      connection.send((client) => this.#findLeaders(client, topics));
    for (const partition of this.#partitions) {
      partition.currentMs += elapsedMs;
      partition.longestMs = Math.max(partition.longestMs, partition.currentMs);
      partition.connections.get(partition.leader)?.send((client) => write(client, partition));
    }
  }

  async #findLeaders(client: TestClient, names: readonly string[]): Promise<void> {
    const request = { topics: names.map((name) => ({ name })), allowAutoTopicCreation: false };
    for (const { name, partitions } of (await client.call(Metadata, 9, request)).topics)
      for (const { partitionIndex, leaderId, leaderEpoch } of partitions) {
        const probed = this.#partitions.find(
          ({ topic, index }) => topic === name && index === partitionIndex,
        );
        // A broker that is partitioned away may report a stale leader, so keep the highest epoch.
        if (probed === undefined || leaderId < 0 || leaderEpoch < probed.leaderEpoch) continue;
        probed.leader = leaderId;
        probed.leaderEpoch = leaderEpoch;
      }
  }
}

async function write(client: TestClient, partition: ProbedPartition): Promise<void> {
  const record = { key: null, value: Buffer.alloc(1_000), timestampMs: Date.now() };
  const partitionData = [{ index: partition.index, records: buildBatch({ records: [record] }, compute) }];
  const { responses } = await client.call(Produce, 9, {
    transactionalId: null,
    acks: -1,
    timeoutMs: REQUEST_TIMEOUT_MS,
    topicData: [{ name: partition.topic, partitionData }],
  });
  if (responses[0]?.partitionResponses[0]?.errorCode === 0) partition.currentMs = 0;
}
