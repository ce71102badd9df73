import { existsSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { ErrorCode } from '../../src/base/errors.ts';
import { Admin } from '../../src/client/admin/admin.ts';
import { electLeaders } from '../../src/client/admin/elections.ts';
import { describeQuorum } from '../../src/client/admin/quorum-admin.ts';
import { waitUntilTopicsVisible } from '../harness/cluster/membership.ts';
import { NodeCluster, type NodePlan, type Voters } from '../harness/cluster/node-cluster.ts';
import {
  type NodeProgram,
  kafkaProgram,
  ODRADEK_NODE,
  smallJvmFlags,
} from '../harness/cluster/node-program.ts';
import { addSaslListeners } from '../harness/cluster/sasl-listeners.ts';
import { KafkaTools } from '../harness/brokers/kafka-tools.ts';
import { workerPid } from '../harness/brokers/worker-processes.ts';
import { realPorts } from '../harness/clients/real-ports.ts';
import { eventually, TIMEOUT_FACTOR } from '../harness/wait.ts';
import { NodeDisk } from './node-disk.ts';
import { NodeNetwork } from './node-network.ts';
import { LOG_DIRECTORY } from './sandbox.ts';

/** Large enough for Kafka nodes to receive 1 MB batches from several producers. */
const KAFKA_HEAP_MEGABYTES = 400;
/** Timeout of a single admin operation. */
const ADMIN_TIMEOUT_MS = 10_000;
const STOP_TIMEOUT_MS = 5_000;
/**
 * Lag in records that still counts as caught up, because the leader may append while the quorum is described.
 */
const MAX_QUORUM_LAG = 2;
const WORKER_ID_STEP = 10_000;
const WORKER_PORT_STEP = 100;

/** Short timeouts detect dead nodes within seconds, and small segments make logs roll. */
const SETTINGS = {
  'broker.heartbeat.interval.ms': '500',
  'broker.session.timeout.ms': '3000',
  'replica.lag.time.max.ms': '5000',
  'auto.create.topics.enable': 'false',
  'log.segment.bytes': '16000000',
  'log.retention.ms': '-1',
  'offsets.topic.num.partitions': '3',
};

/** Describes the cluster of a chaos run. */
export interface TestbedPlan {
  /** Number of brokers. They are also the controllers unless `controllers` is set. */
  readonly nodes: number;
  /** Number of dedicated controllers. They get the highest ids. */
  readonly controllers?: number;
  /** Broker processes on each of the `nodes`. */
  readonly workers?: number;
  /** Nodes authenticate to each other, and brokers have a second listener with SASL and ACLs. */
  readonly sasl?: boolean;
  /** Isolated nodes address each other by host name instead of by IP address. */
  readonly usesHostNames?: boolean;
  /** Selects the default program. Chaos runs also adapt their checks and repairs to it. */
  readonly target: 'odradek' | 'kafka';
  /** Program that the nodes initially run. Defaults to that of `target`. */
  readonly program?: NodeProgram;
  readonly replicationFactor: number;
  readonly minInsyncReplicas: number;
  readonly directory: string;
  /** Runs nodes in separate namespaces, so that the network can be partitioned and disks filled. */
  readonly isolated: boolean;
  /** Setting overrides for every node. */
  readonly settings?: Readonly<Record<string, string>>;
  /** How the voters are defined. Defaults to the static config. */
  readonly voters?: Voters;
  /**
   * Programs of spare nodes, which are formatted but not started. Their ids follow the other brokers' ids.
   */
  readonly spares?: readonly NodeProgram[];
}

/** The cluster under test, with handles for injecting faults and for checking replica state. */
export class Testbed {
  readonly plan: TestbedPlan;
  readonly cluster: NodeCluster;
  readonly network: NodeNetwork | null;
  /** Addresses of the SASL listeners; empty without them. */
  saslBootstrap: readonly string[] = [];
  readonly #disks: ReadonlyMap<number, NodeDisk>;
  readonly #ports = realPorts();
  readonly #cleanup: () => Promise<void>;

  private constructor(
    plan: TestbedPlan,
    cluster: NodeCluster,
    network: NodeNetwork | null,
    disks: ReadonlyMap<number, NodeDisk>,
    cleanup: () => Promise<void>,
  ) {
    this.plan = plan;
    this.cluster = cluster;
    this.network = network;
    this.#disks = disks;
    this.#cleanup = cleanup;
  }

  /** Starts all nodes and waits until every broker is registered. */
  static async start(plan: TestbedPlan): Promise<Testbed> {
    const { spares = [], voters = 'configured', controllers = 0 } = plan;
    const brokerCount = plan.nodes + spares.length;
    const ids = Array.from({ length: brokerCount + controllers }, (_, i) => i + 1);
    const network = plan.isolated ? NodeNetwork.create(ids, plan.directory) : null;
    const disks = new Map<number, NodeDisk>();
    if (plan.isolated)
      for (const id of ids.slice(0, brokerCount))
        disks.set(id, NodeDisk.create(join(plan.directory, String(id), 'disk')));
    const program = plan.program ?? (await programOf(plan.target));
    mkdirSync(join(plan.directory, LOG_DIRECTORY), { recursive: true });
    const cleanups: (() => Promise<void>)[] = [];
    const cluster = await NodeCluster.prepare(
      { after: (cleanup) => void cleanups.push(cleanup) },
      {
        voters,
        directory: plan.directory,
        settings: { ...SETTINGS, ...replicationSettings(plan), ...plan.settings },
        nodes: ids.map((id) => plannedNode(plan, id, spares[id - plan.nodes - 1] ?? program, network)),
      },
    );
    const testbed = new Testbed(plan, cluster, network, disks, async () => {
      for (const cleanup of cleanups) await cleanup();
    });
    try {
      if (plan.sasl) testbed.saslBootstrap = await addSaslListeners(cluster);
      await cluster.format();
      await cluster.start(ids.filter((id) => id <= plan.nodes || id > brokerCount));
      await eventually(
        'all brokers are registered',
        async () =>
          (await testbed.withAdmin((admin) => admin.describeCluster())).brokers.length ===
          testbed.#brokerCount,
        { timeoutMs: 60_000, intervalMs: 200 },
      );
    } catch (error) {
      await testbed.close();
      throw error;
    }
    return testbed;
  }

  get ids(): readonly number[] {
    return this.cluster.nodes.map(({ id }) => id);
  }

  get brokerIds(): readonly number[] {
    return this.cluster.nodes.filter(({ spec }) => spec.port !== null).map(({ id }) => id);
  }

  /** The broker IDs of all workers. Neighbors are on different nodes. */
  get workerIds(): readonly number[] {
    return this.brokerIds.flatMap((id) => this.workerIdsOf(id)).sort((a, b) => a - b);
  }

  workerIdsOf(id: number): number[] {
    const length = this.brokerIds.includes(id) ? (this.plan.workers ?? 1) : 1;
    return Array.from({ length }, (_, index) => id + index * WORKER_ID_STEP);
  }

  get #brokerCount(): number {
    return this.plan.nodes * (this.plan.workers ?? 1);
  }

  /** Returns the PID of the node or, if it has a supervisor, waits for that of a worker. */
  async pidOf(id: number, worker = 0): Promise<number> {
    const { process } = this.cluster.node(id);
    if (this.workerIdsOf(id).length === 1) return process.pid;
    return await eventually(
      `worker ${worker} of node ${id} is running`,
      () => workerPid(process.pid, worker),
      { timeoutMs: 45_000 },
    );
  }

  get controllerIds(): readonly number[] {
    return this.cluster.nodes.filter(({ spec }) => spec.controllerPort !== null).map(({ id }) => id);
  }

  /** Returns the plaintext listener of a broker. */
  listenerOf(brokerId: number): { readonly host: string; readonly port: number } {
    const { id, worker } = locate(brokerId);
    const { host, port } = this.cluster.node(id).spec;
    if (port === null) throw new Error(`node ${id} is not a broker`);
    return { host: this.network?.addressOf(id) ?? host, port: port + worker * WORKER_PORT_STEP };
  }

  /** Returns the node's dedicated disk, or null if it has none. */
  diskOf(id: number): NodeDisk | null {
    return this.#disks.get(id) ?? null;
  }

  /** Returns a broker's log directory. The metadata log is stored separately. */
  dataDirectoryOf(brokerId: number): string {
    const { id, worker } = locate(brokerId);
    return join(dataDirectory(this.plan, id), worker === 0 ? '' : `worker${worker}`);
  }

  metadataDirectoryOf(id: number): string {
    return metadataDirectory(this.plan, id);
  }

  /** Returns the file that collects the node's output across restarts. */
  logFileOf(id: number): string {
    return logFile(this.plan, id);
  }

  /** Whether a broker has a directory for a partition such as `orders-0`. */
  hasReplica(id: number, partition: string): boolean {
    return existsSync(join(this.dataDirectoryOf(id), partition));
  }

  /** Wraps a program so that it runs in the node's network namespace. */
  inNamespaceOf(program: NodeProgram, id: number): NodeProgram {
    return inNamespace(program, this.network, id);
  }

  /** Runs `operation` with a new admin client. */
  async withAdmin<T>(
    operation: (admin: Admin) => Promise<T>,
    bootstrap = this.cluster.bootstrap.split(','),
  ): Promise<T> {
    const admin = new Admin(this.#ports.ports, {
      bootstrap,
      timeoutMs: ADMIN_TIMEOUT_MS,
      requestTimeoutMs: ADMIN_TIMEOUT_MS / 2,
    });
    try {
      return await operation(admin);
    } finally {
      admin.close();
    }
  }

  /**
   * Creates topics and waits until every broker knows them. TOPIC_ALREADY_EXISTS is ignored, because an
   * attempt that timed out may have succeeded.
   * @throws ClientError, or DeadlineError if a broker does not learn of the topics
   */
  async createTopics(topics: Parameters<Admin['createTopics']>[0]): Promise<void> {
    const names = topics.map(({ name }) => name);
    await this.withAdmin(async (admin) => {
      for (const { error } of await admin.createTopics(topics))
        if (error !== null && error.errorCode !== ErrorCode.TOPIC_ALREADY_EXISTS) throw error;
      await waitUntilTopicsVisible(admin, names);
    });
  }

  /**
   * Describes missing brokers and leaderless or under-replicated partitions, or returns null if a broker does
   * not respond. Queries every broker, because a broker that was cut off from the others may still have stale
   * metadata.
   */
  async #unhealthyPartitions(addresses: readonly string[]): Promise<string[] | null> {
    const reports = await Promise.all(addresses.map((address) => this.#unhealthyPartitionsAt(address)));
    return reports.includes(null) ? null : [...new Set(reports.flatMap((report) => report ?? []))];
  }

  async #unhealthyPartitionsAt(address: string): Promise<string[] | null> {
    try {
      const { brokers } = await this.withAdmin((admin) => admin.describeCluster(), [address]);
      const topics = await this.withAdmin((admin) => admin.describeTopics(null), [address]);
      if (brokers.length < this.#brokerCount)
        return [`${this.#brokerCount - brokers.length} brokers are missing`];
      return topics.flatMap(({ name, partitions }) =>
        partitions
          .filter(({ leader, isr, replicas }) => leader < 0 || isr.length < replicas.length)
          .map(
            ({ partition, leader, isr, replicas }) =>
              `${name}-${partition} (leader ${leader}, ISR ${isr.join(' ')}, replicas ` +
              `${replicas.join(' ')})`,
          ),
      );
    } catch {
      return null;
    }
  }

  /**
   * Waits until all brokers are present and every ISR is full.
   * @param addresses the brokers that must respond; all of them by default
   * @throws Error listing the unhealthy partitions on timeout
   */
  async waitUntilInSync(timeoutMs: number, addresses = this.cluster.bootstrap.split(',')): Promise<void> {
    let last: string[] | null = null;
    const isInSync = async (): Promise<boolean> =>
      (last = await this.#unhealthyPartitions(addresses))?.length === 0;
    await eventually('all replicas are in sync', isInSync, { timeoutMs, intervalMs: 250 }).catch(() => {
      const details = (last as string[] | null)?.slice(0, 20).join(', ') ?? 'a broker does not respond';
      const seconds = (timeoutMs * TIMEOUT_FACTOR) / 1000;
      throw new Error(`Replicas are still out of sync after ${seconds} s without faults: ${details}`);
    });
  }

  /**
   * Waits until every node, including dedicated controllers, has fetched up to the end of the metadata log.
   */
  async waitUntilQuorumInSync(timeoutMs: number): Promise<void> {
    const sinceMs = Date.now();
    const isInSync = async (): Promise<boolean> => {
      const { replicas } = await this.withAdmin(describeQuorum);
      const current = replicas.filter(
        ({ role, lag, lastFetchMs }) =>
          role === 'leader' || (lag <= MAX_QUORUM_LAG && (lastFetchMs ?? 0) >= sinceMs),
      );
      return [...this.ids, ...this.workerIds].every((id) => current.some(({ nodeId }) => nodeId === id));
    };
    await eventually('all nodes have caught up with the metadata log', isInSync, {
      timeoutMs,
      intervalMs: 250,
    });
  }

  /** Moves leadership of every partition to its preferred replica. */
  async electPreferredLeaders(): Promise<void> {
    const arePreferred = async (admin: Admin): Promise<boolean> => {
      await electLeaders(admin, 'preferred', null);
      const topics = await admin.describeTopics(null);
      return topics.every(({ partitions }) =>
        partitions.every(({ leader, replicas }) => leader === replicas[0]),
      );
    };
    await eventually('all preferred replicas are leaders', () => this.withAdmin(arePreferred), {
      timeoutMs: 60_000,
      intervalMs: 250,
    });
  }

  /** Shuts down the brokers. A broker that hangs because the quorum is already gone is killed. */
  async stop(): Promise<void> {
    const brokers = this.brokerIds.map((id) => this.cluster.node(id).process);
    await Promise.all(brokers.map((broker) => broker.stop(STOP_TIMEOUT_MS).catch(() => undefined)));
  }

  /** Terminates all nodes. */
  async close(): Promise<void> {
    await this.#cleanup();
    await this.#ports.close();
  }
}

function locate(brokerId: number): { readonly id: number; readonly worker: number } {
  return { id: brokerId % WORKER_ID_STEP, worker: Math.floor(brokerId / WORKER_ID_STEP) };
}

function dataDirectory({ directory }: TestbedPlan, id: number): string {
  return join(directory, String(id), 'disk', 'data');
}

function metadataDirectory({ directory }: TestbedPlan, id: number): string {
  return join(directory, String(id), 'metadata');
}

function logFile({ directory }: TestbedPlan, id: number): string {
  return join(directory, LOG_DIRECTORY, `node-${id}.log`);
}

function plannedNode(
  plan: TestbedPlan,
  id: number,
  program: NodeProgram,
  network: NodeNetwork | null,
): NodePlan {
  const { nodes, spares = [], controllers = 0, workers = 1, usesHostNames = false } = plan;
  const dedicatedRole = id > nodes + spares.length ? 'controller' : 'broker';
  return {
    id,
    roles: controllers === 0 ? 'broker,controller' : dedicatedRole,
    program: inNamespace(program, network, id),
    ...(network === null ? {} : { host: usesHostNames ? network.hostNameOf(id) : network.addressOf(id) }),
    logFile: logFile(plan, id),
    settings: {
      'log.dirs': dataDirectory(plan, id),
      'metadata.log.dir': metadataDirectory(plan, id),
      ...(workers > 1 && dedicatedRole === 'broker' && { 'odradek.workers': String(workers) }),
    },
  };
}

async function programOf(target: TestbedPlan['target']): Promise<NodeProgram> {
  return target === 'odradek'
    ? ODRADEK_NODE
    : kafkaProgram(await KafkaTools.provide(), smallJvmFlags(KAFKA_HEAP_MEGABYTES));
}

function inNamespace(program: NodeProgram, network: NodeNetwork | null, id: number): NodeProgram {
  if (network === null) return program;
  return {
    ...program,
    command: (propertiesFile) => {
      const { command, args } = program.command(propertiesFile);
      return network.commandOn(id, command, args);
    },
  };
}

function replicationSettings({ replicationFactor, minInsyncReplicas }: TestbedPlan): Record<string, string> {
  const factor = String(replicationFactor);
  const minIsr = String(minInsyncReplicas);
  return {
    'default.replication.factor': factor,
    'min.insync.replicas': minIsr,
    'offsets.topic.replication.factor': factor,
    'transaction.state.log.replication.factor': factor,
    'transaction.state.log.min.isr': minIsr,
  };
}
