/** Runs an Odradek cluster and an Apache Kafka cluster side by side. */
import { readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Admin, type NewTopic } from '../src/client/admin/admin.ts';
import type { ClientPorts } from '../src/client/cluster.ts';
import type { ClusterNode } from '../test/harness/cluster/cluster-node.ts';
import { leaderOf } from '../test/harness/cluster/elections.ts';
import { NodeCluster } from '../test/harness/cluster/node-cluster.ts';
import { kafkaProgram, type NodeProgram, ODRADEK_NODE } from '../test/harness/cluster/node-program.ts';
import { PRODUCTION_JVM_FLAGS } from '../test/harness/brokers/kafka-broker.ts';
import { realPorts } from '../test/harness/clients/real-ports.ts';
import { certificateFor, testCa } from '../test/harness/security/tls.ts';
import { freePort } from '../test/harness/temporary.ts';
import { eventually } from '../test/harness/wait.ts';
import { cpuSeconds } from './harness.ts';
import { provideKafka } from './kafka-peer.ts';
import { profilerArguments } from './profiling.ts';

export const BENCH_SETTINGS = {
  // Remove the files of a deleted topic promptly, not a minute later during another measurement.
  'log.segment.delete.delay.ms': '500',
  'log.initial.task.delay.ms': '500',
  // Avoid segment rolls: the fsync of a rolled segment would disturb the measurement.
  'log.segment.bytes': '2147483647',
};
const WAIT_OPTIONS = { timeoutMs: 60_000, intervalMs: 100 };

export interface ClusterOptions {
  /** Number of nodes, which is also the default replication factor. Defaults to 3. */
  readonly nodes?: number;
  readonly settings?: Readonly<Record<string, string>>;
  /** Adds a TLS listener for clients. Replication stays in plaintext. */
  readonly hasTlsListener?: boolean;
}

/** An Odradek or Kafka cluster, with the I/O ports (network, clock) that its clients use. */
export class BenchCluster {
  readonly name: string;
  readonly nodes: readonly ClusterNode[];
  readonly bootstrap: readonly string[];
  readonly ports: ClientPorts;
  /** The Java client settings for the TLS listener; empty if there is none. */
  readonly tlsClientSettings: Readonly<Record<string, string>>;
  readonly #cluster: NodeCluster;

  constructor(
    name: string,
    cluster: NodeCluster,
    ports: ClientPorts,
    tlsClientSettings: Readonly<Record<string, string>> = {},
  ) {
    this.tlsClientSettings = tlsClientSettings;
    this.name = name;
    this.#cluster = cluster;
    this.nodes = cluster.nodes;
    this.bootstrap = cluster.bootstrap.split(',');
    this.ports = ports;
  }

  get pids(): number[] {
    return this.nodes.map(({ process }) => process.pid);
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

  /** Deletes a topic and waits until every node has removed its files. */
  async deleteTopic(topic: string): Promise<void> {
    const admin = new Admin(this.ports, { bootstrap: this.bootstrap });
    try {
      const [result] = await admin.deleteTopics([topic]);
      if (result?.error) throw result.error;
    } finally {
      admin.close();
    }
    const hasFiles = ({ dataDirectory }: ClusterNode): boolean =>
      readdirSync(dataDirectory).some((name) => name.startsWith(`${topic}-`));
    await eventually(`the files of ${topic} are removed`, () => !this.nodes.some(hasFiles), WAIT_OPTIONS);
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
  const tools = await provideKafka();
  return await withCluster(ODRADEK_NODE, async (odradek) =>
    withCluster(kafkaProgram(tools, PRODUCTION_JVM_FLAGS), async (kafka) => await use(odradek, kafka)),
  );
}

/** Starts one cluster, runs `use`, then shuts it down. */
export async function withCluster<T>(
  program: NodeProgram,
  use: (cluster: BenchCluster) => Promise<T>,
  { nodes: nodeCount = 3, settings: overrides, hasTlsListener = false }: ClusterOptions = {},
): Promise<T> {
  const cleanups: (() => Promise<void>)[] = [];
  const { ports, close } = realPorts();
  try {
    const nodes = Array.from({ length: nodeCount }, (_, i) => ({
      id: i + 1,
      roles: 'broker,controller' as const,
      program,
    }));
    const settings = {
      ...BENCH_SETTINGS,
      'default.replication.factor': String(nodeCount),
      'min.insync.replicas': String(Math.min(2, nodeCount)),
      ...overrides,
    };
    const plan = { voters: 'configured', settings, nodes } as const;
    const cluster = await NodeCluster.prepare({ after: (cleanup) => void cleanups.push(cleanup) }, plan);
    const tlsClientSettings = hasTlsListener ? await addTlsListeners(cluster) : {};
    await cluster.format();
    await cluster.start();
    const result = await use(new BenchCluster(program.name, cluster, ports, tlsClientSettings));
    // V8 writes its profile only on a clean shutdown.
    if (profilerArguments().length > 0)
      await Promise.all(cluster.nodes.map(({ process }) => process.dispose()));
    return result;
  } finally {
    await close();
    for (const cleanup of cleanups) await cleanup();
  }
}

/** Adds a TLS listener to every node of a cluster that has not started, and returns the client settings. */
async function addTlsListeners(cluster: NodeCluster): Promise<Record<string, string>> {
  const { key, certificate } = certificateFor('node');
  const addresses: string[] = [];
  for (const node of cluster.nodes) {
    const { host, directory, properties } = node.spec;
    const address = `${host}:${await freePort()}`;
    addresses.push(address);
    writeFileSync(join(directory, 'node.pem'), key + certificate);
    node.configure({
      listeners: `${properties['listeners']},SSL://${address}`,
      'listener.security.protocol.map': `${properties['listener.security.protocol.map']},SSL:SSL`,
      'ssl.keystore.type': 'PEM',
      'ssl.keystore.location': join(directory, 'node.pem'),
    });
  }
  const truststore = join(cluster.node(1).spec.directory, 'ca.pem');
  writeFileSync(truststore, testCa.certificate);
  return {
    'bootstrap.servers': addresses.join(','),
    'security.protocol': 'SSL',
    'ssl.truststore.type': 'PEM',
    'ssl.truststore.location': truststore,
  };
}
