import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { randomBytes } from 'node:crypto';
import { Random } from '../../../src/base/random.ts';
import { randomUuid } from '../../../src/base/uuid.ts';
import { levelOfRelease } from '../../../src/metadata/features/releases.ts';
import { THREAD_SETTINGS, THREADS_OFF } from '../system/threads.ts';
import { freePort, temporaryDirectory } from '../temporary.ts';
import { ClusterNode, type NodeSpec, type Roles } from './cluster-node.ts';
import { waitUntilBrokersVisible } from './membership.ts';
import { type FormatOptions, type NodeProgram, ODRADEK_NODE } from './node-program.ts';

/** How the voters of the metadata quorum are defined. */
export type Voters =
  /** All controllers, listed in every node's `controller.quorum.voters` (kraft.version 0). */
  | 'configured'
  /** All controllers, listed in `--initial-controllers` (kraft.version 1). */
  | 'initial'
  /** The first controller, formatted with `--standalone`; the others are observers (kraft.version 1). */
  | 'standalone';

export interface NodePlan {
  readonly id: number;
  readonly roles: Roles;
  readonly program: NodeProgram;
  /** Host of the node's listeners. Defaults to 127.0.0.1. */
  readonly host?: string;
  /** File that receives a copy of the node's output. */
  readonly logFile?: string;
  /** Overrides the cluster's settings for this node. */
  readonly settings?: Readonly<Record<string, string>>;
}

const PRINTED_LINES = 60;

/** Registers cleanup for the cluster. Usually a test context. */
export interface ClusterOwner {
  after(cleanup: () => Promise<void>): void;
  /** Set once the test has failed, in which case the cleanup prints the end of each node's log. */
  readonly error?: unknown;
}

export interface ClusterPlan {
  readonly nodes: readonly NodePlan[];
  readonly voters: Voters;
  /** Overrides the default settings on every node. */
  readonly settings?: Readonly<Record<string, string>>;
  /** Determines the initial feature levels. Defaults to the oldest release among the nodes' programs. */
  readonly releaseVersion?: string;
  /** Parent of the node directories, which are named by node ID. Defaults to a temporary directory. */
  readonly directory?: string;
}

const LOOPBACK = '127.0.0.1';

/**
 * Defaults for test clusters: little memory, internal topics that fit a single broker, no rebalance delay.
 */
const DEFAULT_SETTINGS = {
  // As in Apache Kafka, whatever the number of machines.
  'default.replication.factor': '1',
  'min.insync.replicas': '1',
  'log.cleaner.dedupe.buffer.size': '4194304',
  'offsets.topic.num.partitions': '3',
  'offsets.topic.replication.factor': '1',
  'transaction.state.log.num.partitions': '3',
  'transaction.state.log.replication.factor': '1',
  'transaction.state.log.min.isr': '1',
  'share.coordinator.state.topic.num.partitions': '3',
  'share.coordinator.state.topic.replication.factor': '1',
  'share.coordinator.state.topic.min.isr': '1',
  'group.initial.rebalance.delay.ms': '0',
  'group.streams.initial.rebalance.delay.ms': '0',
};

/** A cluster on the local machine, with one process per node. */
export class NodeCluster {
  readonly clusterId: string;
  readonly nodes: readonly ClusterNode[];
  readonly #formatOptions: readonly FormatOptions[];
  readonly #releaseVersion: string | undefined;

  private constructor(
    clusterId: string,
    nodes: readonly ClusterNode[],
    formatOptions: readonly FormatOptions[],
    releaseVersion: string | undefined,
  ) {
    this.clusterId = clusterId;
    this.nodes = nodes;
    this.#formatOptions = formatOptions;
    this.#releaseVersion = releaseVersion;
  }

  /** Prepares, formats and starts a cluster. */
  static async start(t: ClusterOwner, plan: ClusterPlan): Promise<NodeCluster> {
    const cluster = await NodeCluster.prepare(t, plan);
    await cluster.format();
    await cluster.start();
    return cluster;
  }

  /**
   * Allocates ports and writes the configurations. After the test, the nodes are killed and the temporary
   * directory is removed.
   */
  static async prepare(t: ClusterOwner, plan: ClusterPlan): Promise<NodeCluster> {
    const temporary = plan.directory === undefined ? temporaryDirectory('cluster') : null;
    const parent = plan.directory ?? (temporary?.path as string);
    const random = new Random(randomBytes(4).readUInt32BE(0));
    const layouts: Omit<NodeSpec, 'properties'>[] = [];
    for (const { id, roles, host = LOOPBACK, logFile } of plan.nodes) {
      const directory = join(parent, String(id));
      mkdirSync(directory, { recursive: true });
      layouts.push({
        id,
        roles,
        host,
        directory,
        ...(logFile === undefined ? {} : { logFile }),
        port: roles === 'controller' ? null : await freePort(),
        controllerPort: roles === 'broker' ? null : await freePort(),
      });
    }
    const nodes = plan.nodes.map(({ program, settings }, i) => {
      const spec = layouts[i] as NodeSpec;
      // Apache Kafka and earlier releases require at least one thread of each kind.
      const threads =
        THREAD_SETTINGS === THREADS_OFF && program.name !== ODRADEK_NODE.name ? {} : THREAD_SETTINGS;
      const properties = { ...threads, ...propertiesOf(spec, layouts, plan), ...settings };
      return new ClusterNode({ ...spec, properties }, program);
    });
    const cluster = new NodeCluster(
      randomUuid(random),
      nodes,
      formatOptionsFor(layouts, plan, random),
      plan.releaseVersion ?? oldestRelease(plan.nodes),
    );
    t.after(async () => {
      for (const { id, process } of t.error ? nodes : [])
        console.log([`--- output of node ${id}`, ...process.lines.slice(-PRINTED_LINES)].join('\n'));
      await cluster.kill();
      temporary?.remove();
    });
    return cluster;
  }

  /** Addresses of all brokers, for clients. */
  get bootstrap(): string {
    return this.#addresses(({ port }) => port);
  }

  /** Addresses of all controllers, for `--bootstrap-controller`. */
  get bootstrapControllers(): string {
    return this.#addresses(({ controllerPort }) => controllerPort);
  }

  node(id: number): ClusterNode {
    const node = this.nodes.find((candidate) => candidate.id === id);
    if (node === undefined) throw new Error(`the cluster has no node ${id}`);
    return node;
  }

  /** Formats the given nodes (by default all), skipping directories that are already formatted. */
  async format(ids: readonly number[] = this.nodes.map(({ id }) => id)): Promise<void> {
    await Promise.all(
      this.nodes.map(async (node, i) => {
        if (ids.includes(node.id))
          await node.format(this.clusterId, this.#formatOptions[i] as FormatOptions, this.#releaseVersion);
      }),
    );
  }

  /**
   * Starts the given nodes (by default all) concurrently, because controllers wait for each other. Resolves
   * when every node responds and the brokers among them list each other.
   */
  async start(ids: readonly number[] = this.nodes.map(({ id }) => id)): Promise<void> {
    const outcomes = await Promise.allSettled(ids.map((id) => this.node(id).process.start()));
    for (const outcome of outcomes) if (outcome.status === 'rejected') throw outcome.reason;
    await waitUntilBrokersVisible(ids.map((id) => this.node(id)).filter(({ spec }) => spec.port !== null));
  }

  /** Kills all running nodes. */
  async kill(): Promise<void> {
    await Promise.all(this.nodes.map(({ process }) => process.kill()));
  }

  #addresses(portOf: (spec: NodeSpec) => number | null): string {
    return this.nodes
      .filter(({ spec }) => portOf(spec) !== null)
      .map(({ spec }) => `${spec.host}:${portOf(spec)}`)
      .join(',');
  }
}

type NodeLayout = Omit<NodeSpec, 'properties'>;

function propertiesOf(
  spec: NodeLayout,
  layouts: readonly NodeLayout[],
  plan: ClusterPlan,
): Record<string, string> {
  const controllers = layouts.filter(({ controllerPort }) => controllerPort !== null);
  const addresses = controllers.map(({ host, controllerPort }) => `${host}:${controllerPort}`);
  const { id, roles, host, port, controllerPort } = spec;
  return {
    'process.roles': roles,
    'node.id': String(id),
    ...(plan.voters === 'configured'
      ? {
          'controller.quorum.voters': controllers
            .map((controller, i) => `${controller.id}@${addresses[i]}`)
            .join(','),
        }
      : { 'controller.quorum.bootstrap.servers': addresses.join(',') }),
    'controller.listener.names': 'CONTROLLER',
    listeners: [
      ...(port === null ? [] : [`PLAINTEXT://${host}:${port}`]),
      ...(controllerPort === null ? [] : [`CONTROLLER://${host}:${controllerPort}`]),
    ].join(','),
    'listener.security.protocol.map': 'CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT',
    'log.dirs': join(spec.directory, 'data'),
    ...DEFAULT_SETTINGS,
    ...plan.settings,
  };
}

function formatOptionsFor(layouts: readonly NodeLayout[], { voters }: ClusterPlan, random: Random) {
  const controllers = layouts.filter(({ controllerPort }) => controllerPort !== null);
  const initial = controllers
    .map(({ id, host, controllerPort }) => `${id}@${host}:${controllerPort}:${randomUuid(random)}`)
    .join(',');
  return layouts.map((spec): FormatOptions => {
    if (voters === 'configured') return { voters };
    if (!controllers.includes(spec)) return { voters: 'unknown' };
    if (voters === 'initial') return { voters: 'listed', initial };
    return { voters: spec === controllers[0] ? 'standalone' : 'unknown' };
  });
}

function oldestRelease(nodes: readonly NodePlan[]): string | undefined {
  const releases = nodes.flatMap(({ program }) => program.releaseVersion ?? []);
  return releases.sort((a, b) => (levelOfRelease(a) ?? 0) - (levelOfRelease(b) ?? 0))[0];
}
