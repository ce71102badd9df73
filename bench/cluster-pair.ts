/** Runs a three-node Odradek cluster and a three-node Apache Kafka cluster side by side. */
import { Admin, type NewTopic } from '../src/client/admin/admin.ts';
import type { ClientPorts } from '../src/client/cluster.ts';
import type { ClusterNode } from '../test/harness/cluster/cluster-node.ts';
import { leaderOf } from '../test/harness/cluster/elections.ts';
import { NodeCluster } from '../test/harness/cluster/node-cluster.ts';
import { kafkaProgram, type NodeProgram, ODRADEK_NODE } from '../test/harness/cluster/node-program.ts';
import { PRODUCTION_JVM_FLAGS } from '../test/harness/brokers/kafka-broker.ts';
import { KafkaTools } from '../test/harness/brokers/kafka-tools.ts';
import { realPorts } from '../test/harness/clients/real-ports.ts';
import { eventually } from '../test/harness/wait.ts';
import { cpuSeconds } from './harness.ts';

const NODES = 3;
const SETTINGS = {
  'default.replication.factor': String(NODES),
  'min.insync.replicas': '2',
  // Avoid segment rolls: the fsync of a rolled segment would disturb the measurement.
  'log.segment.bytes': '2147483647',
};
const WAIT_OPTIONS = { timeoutMs: 60_000, intervalMs: 100 };

/** A three-node Odradek or Kafka cluster, with the I/O ports (network, clock) that its clients use. */
export class BenchCluster {
  readonly name: string;
  readonly nodes: readonly ClusterNode[];
  readonly bootstrap: readonly string[];
  readonly ports: ClientPorts;
  readonly #cluster: NodeCluster;

  constructor(name: string, cluster: NodeCluster, ports: ClientPorts) {
    this.name = name;
    this.#cluster = cluster;
    this.nodes = cluster.nodes;
    this.bootstrap = cluster.bootstrap.split(',');
    this.ports = ports;
  }

  /** Total CPU seconds used by all nodes. */
  get cpuSeconds(): number {
    return this.nodes.reduce((sum, { process }) => sum + cpuSeconds(process.pid), 0);
  }

  /** Returns the node that is the active controller. */
  async controller(): Promise<ClusterNode> {
    return await leaderOf(this.#cluster);
  }

  /** Creates a topic and waits until every partition has a full ISR. */
  async createTopic(topic: NewTopic): Promise<void> {
    const admin = new Admin(this.ports, { bootstrap: this.bootstrap });
    try {
      const [result] = await admin.createTopics([topic]);
      if (result === undefined || result.error !== null)
        throw result?.error ?? new Error('the CreateTopics response does not include the topic');
    } finally {
      admin.close();
    }
    await eventually(`${topic.name} is in sync`, async () => await this.#isInSync(topic.name), WAIT_OPTIONS);
  }

  /** Returns the topic's partitions, grouped by leader. */
  async leaders(topic: string): Promise<ReadonlyMap<ClusterNode, readonly number[]>> {
    const partitions = await this.#partitionsOf(topic);
    return new Map(
      this.nodes.map((node) => [
        node,
        partitions.filter(({ leader }) => leader === node.id).map(({ partition }) => partition),
      ]),
    );
  }

  /** Queries every node, because each applies metadata updates independently. */
  async #isInSync(topic: string): Promise<boolean> {
    for (const address of this.bootstrap) {
      const partitions = await this.#partitionsOf(topic, [address]);
      if (partitions.length === 0) return false;
      if (partitions.some(({ isr, replicas }) => isr.length < replicas.length)) return false;
    }
    return true;
  }

  async #partitionsOf(topic: string, bootstrap = this.bootstrap) {
    const admin = new Admin(this.ports, { bootstrap });
    try {
      return (await admin.describeTopics([topic]))[0]?.partitions ?? [];
    } finally {
      admin.close();
    }
  }
}

/** Starts both clusters, runs `use`, then shuts them down. */
export async function withClusters<T>(
  use: (odradek: BenchCluster, kafka: BenchCluster) => Promise<T>,
): Promise<T> {
  const tools = await KafkaTools.provide();
  return await withCluster(ODRADEK_NODE, async (odradek) =>
    withCluster(kafkaProgram(tools, PRODUCTION_JVM_FLAGS), async (kafka) => await use(odradek, kafka)),
  );
}

/** Starts one cluster, runs `use`, then shuts it down. */
export async function withCluster<T>(
  program: NodeProgram,
  use: (cluster: BenchCluster) => Promise<T>,
): Promise<T> {
  const cleanups: (() => Promise<void>)[] = [];
  const { ports, close } = realPorts();
  try {
    const nodes = Array.from({ length: NODES }, (_, i) => ({
      id: i + 1,
      roles: 'broker,controller' as const,
      program,
    }));
    const plan = { voters: 'configured', settings: SETTINGS, nodes } as const;
    const cluster = await NodeCluster.start({ after: (cleanup) => void cleanups.push(cleanup) }, plan);
    return await use(new BenchCluster(program.name, cluster, ports));
  } finally {
    await close();
    for (const cleanup of cleanups) await cleanup();
  }
}
