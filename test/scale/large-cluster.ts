/** A three-node cluster with many partitions, for `npm run scale` and the `scale` benchmark. */
import { join } from 'node:path';
import { Admin } from '../../src/client/admin/admin.ts';
import type { ClientPorts } from '../../src/client/cluster.ts';
import type { TopicPartition } from '../../src/client/consumer-protocol.ts';
import { OffsetSpec } from '../../src/client/list-offsets.ts';
import { Producer } from '../../src/client/producer/producer.ts';
import { realPorts } from '../harness/clients/real-ports.ts';
import type { ClusterNode } from '../harness/cluster/cluster-node.ts';
import { leaderOf } from '../harness/cluster/elections.ts';
import { NodeCluster } from '../harness/cluster/node-cluster.ts';
import type { NodeProgram } from '../harness/cluster/node-program.ts';
import { temporaryDirectory } from '../harness/temporary.ts';
import { eventually } from '../harness/wait.ts';

const NODES = 3;
const PARTITIONS_PER_TOPIC = 1_000;
/** Limit for each step, before scaling by `TIMEOUT_FACTOR`. */
const STEP_TIMEOUT_MS = 120_000;
const WAIT = { timeoutMs: STEP_TIMEOUT_MS, intervalMs: 100 };
/** Timeout of admin calls and deliveries. No step takes this long, so a failure is never a timeout. */
export const CLIENT_TIMEOUT_MS = 600_000;

export interface TopicPlan {
  readonly name: string;
  readonly numPartitions: number;
}

/** Every node is a broker and a controller with default timeouts, and holds a replica of every partition. */
export class LargeCluster {
  readonly nodes: readonly ClusterNode[];
  readonly bootstrap: readonly string[];
  readonly ports: ClientPorts;
  readonly #cluster: NodeCluster;
  readonly #topics: readonly TopicPlan[];

  private constructor(cluster: NodeCluster, ports: ClientPorts, partitionCount: number) {
    this.#cluster = cluster;
    this.nodes = cluster.nodes;
    this.bootstrap = cluster.bootstrap.split(',');
    this.ports = ports;
    this.#topics = planTopics(partitionCount);
  }

  /** Starts a cluster that has no topics yet, runs `use`, then kills the nodes and deletes their files. */
  static async run<T>(
    program: NodeProgram,
    partitionCount: number,
    use: (cluster: LargeCluster) => Promise<T>,
  ): Promise<T> {
    const directory = temporaryDirectory('scale');
    const cleanups: (() => Promise<void>)[] = [];
    const { ports, close } = realPorts();
    try {
      const nodes = Array.from({ length: NODES }, (_, i) => ({
        id: i + 1,
        roles: 'broker,controller' as const,
        program: { ...program, startTimeoutMs: STEP_TIMEOUT_MS },
        logFile: join(directory.path, `node-${i + 1}.log`),
      }));
      const cluster = await NodeCluster.start(
        { after: (cleanup) => void cleanups.push(cleanup) },
        { voters: 'configured', settings: { 'min.insync.replicas': '2' }, nodes, directory: directory.path },
      );
      return await use(new LargeCluster(cluster, ports, partitionCount));
    } finally {
      await close();
      for (const cleanup of cleanups) await cleanup();
      directory.remove();
    }
  }

  /** Returns the node that is the active controller. */
  async controller(): Promise<ClusterNode> {
    return await leaderOf(this.#cluster);
  }

  /** Returns `count` partitions that are spread evenly over all topics and include the last partition. */
  sample(count: number): TopicPartition[] {
    const all = this.#topics.flatMap(partitionsOf);
    const length = Math.min(count, all.length);
    return Array.from({ length }, (_, i) => all[Math.ceil(((i + 1) * all.length) / length) - 1]).filter(
      (partition) => partition !== undefined,
    );
  }

  /** Creates the topics, one per request, and waits until every partition is served by its leader. */
  async createTopics(): Promise<void> {
    await this.#withAdmin(this.bootstrap, async (admin) => {
      for (const topic of this.#topics) {
        const [result] = await admin.createTopics([{ ...topic, replicationFactor: NODES }]);
        if (result?.error) throw result.error;
      }
    });
    await this.waitUntilServed(this.nodes);
  }

  /** Waits until the leader of every partition responds to ListOffsets, which requires its log. */
  async waitUntilServed(liveNodes: readonly ClusterNode[]): Promise<void> {
    const bootstrap = liveNodes.map(({ process }) => process.bootstrap);
    await this.#withAdmin(bootstrap, async (admin) => {
      for (const topic of this.#topics) {
        const queries = partitionsOf(topic).map((target) => ({ ...target, timestampMs: OffsetSpec.LATEST }));
        await eventually(`${topic.name} is served`, () => admin.listOffsets(queries), WAIT);
      }
    });
  }

  /** Waits until a node that is not running has left every ISR. */
  async waitUntilOutOfIsrs(node: ClusterNode): Promise<void> {
    await this.#waitForIsrSize(NODES - 1, node);
  }

  /** Waits until every ISR has exactly `size` replicas, according to a node other than `subject`. */
  async #waitForIsrSize(size: number, subject: ClusterNode): Promise<void> {
    await this.#withAdmin([this.others(subject)[0].process.bootstrap], async (admin) => {
      for (const { name, numPartitions } of this.#topics) {
        const hasSize = async (): Promise<boolean> => {
          const partitions = (await admin.describeTopics([name]))[0]?.partitions ?? [];
          return partitions.length === numPartitions && partitions.every(({ isr }) => isr.length === size);
        };
        await eventually(`every ISR of ${name} has ${size} replicas`, hasSize, WAIT);
      }
    });
  }

  /** Writes one record to each partition with acks=all. */
  async writeTo(partitions: readonly TopicPartition[], liveNodes = this.nodes): Promise<void> {
    const bootstrap = liveNodes.map(({ process }) => process.bootstrap);
    const producer = new Producer(this.ports, { bootstrap, deliveryTimeoutMs: CLIENT_TIMEOUT_MS });
    try {
      await Promise.all(partitions.map((target) => producer.send({ ...target, value: Buffer.alloc(100) })));
    } finally {
      producer.close();
    }
  }

  /** Shuts a node down and waits until it has left every ISR. Throws unless it exits cleanly. */
  async stop(node: ClusterNode): Promise<void> {
    const { code, signal } = await node.process.stop(STEP_TIMEOUT_MS);
    // The JVM reports a handled SIGTERM as 143.
    if (code !== 0 && code !== 143) throw new Error(`node ${node.id} exited with ${signal ?? code}`);
    await this.waitUntilOutOfIsrs(node);
  }

  /** Starts a node that has left the ISRs, and waits until it is back in all of them. */
  async rejoin(node: ClusterNode): Promise<void> {
    await node.process.start();
    await this.#waitForIsrSize(NODES, node);
  }

  others(node: ClusterNode): [ClusterNode, ClusterNode] {
    return this.nodes.filter((other) => other !== node) as [ClusterNode, ClusterNode];
  }

  async #withAdmin(bootstrap: readonly string[], use: (admin: Admin) => Promise<void>): Promise<void> {
    const admin = new Admin(this.ports, { bootstrap, timeoutMs: CLIENT_TIMEOUT_MS });
    try {
      await use(admin);
    } finally {
      admin.close();
    }
  }
}

export function planTopics(partitionCount: number): TopicPlan[] {
  return Array.from({ length: Math.ceil(partitionCount / PARTITIONS_PER_TOPIC) }, (_, i) => ({
    name: `scale-${i}`,
    numPartitions: Math.min(PARTITIONS_PER_TOPIC, partitionCount - i * PARTITIONS_PER_TOPIC),
  }));
}

export function partitionsOf({ name, numPartitions }: TopicPlan): TopicPartition[] {
  return Array.from({ length: numPartitions }, (_, partition) => ({ topic: name, partition }));
}
