/** Starts the clusters of the mirroring tests, and observes them with kcat. */
import type { TestContext } from 'node:test';
import { Cli } from '../../harness/clients/cli.ts';
import { NodeCluster } from '../../harness/cluster/node-cluster.ts';
import { ODRADEK_NODE } from '../../harness/cluster/node-program.ts';
import { run } from '../../harness/run.ts';
import { eventually } from '../../harness/wait.ts';

export const WAIT = { timeoutMs: 30_000, intervalMs: 250 };

/** A cluster, or one of its brokers. */
export interface Reachable {
  readonly bootstrap: string;
}

interface KcatMetadata {
  readonly brokers: readonly { readonly id: number }[];
  readonly topics: readonly {
    readonly partitions: readonly {
      readonly replicas: readonly unknown[];
      readonly isrs: readonly unknown[];
    }[];
  }[];
}

export function clusterSettings(brokerCount: number): Record<string, string> {
  return {
    'auto.create.topics.enable': 'false',
    'broker.heartbeat.interval.ms': '500',
    'log.cleaner.backoff.ms': '200',
    'offsets.topic.replication.factor': String(brokerCount),
    'transaction.state.log.replication.factor': String(brokerCount),
  };
}

export function startOdradek(
  t: TestContext,
  ids: readonly number[] = [1],
  settings: Readonly<Record<string, string>> = {},
): Promise<NodeCluster> {
  return NodeCluster.start(t, {
    voters: 'configured',
    nodes: ids.map((id) => ({ id, roles: 'broker,controller', program: ODRADEK_NODE })),
    settings: { ...clusterSettings(ids.length), ...settings },
  });
}

/** Runs a CLI command whose arguments contain no spaces, and returns its output. */
export function odradek({ bootstrap }: Reachable, command: string): Promise<string> {
  return new Cli(bootstrap).text(command.split(' '));
}

export async function catchUp(destination: Reachable): Promise<void> {
  await odradek(destination, 'mirror status prod --wait --timeout 2m');
}

/** Writes `KEY:VALUE` lines to a partition. */
export async function produce(
  { bootstrap }: Reachable,
  topic: string,
  lines: readonly string[],
  partition = 0,
): Promise<void> {
  const args = ['-b', bootstrap, '-P', '-t', topic, '-p', String(partition), '-K:'];
  await run('kcat', args, { ...WAIT, input: `${lines.join('\n')}\n` });
}

export interface ReadRecord {
  readonly partition: number;
  readonly offset: number;
  readonly key: string | null;
  readonly payload: string | null;
}

/** Reads a topic and verifies its checksums. The records include their timestamps and headers. */
export async function readTopic(
  { bootstrap }: Reachable,
  topic: string,
  isolation = 'read_committed',
): Promise<ReadRecord[]> {
  const properties = [`-Xisolation.level=${isolation}`, '-Xcheck.crcs=true', '-Xfetch.wait.max.ms=10'];
  const { stdout } = await run('kcat', ['-b', bootstrap, '-CeqJ', '-t', topic, ...properties], WAIT);
  return stdout
    .split('\n')
    .slice(0, -1)
    .map((line) => ({ ...(JSON.parse(line) as ReadRecord), broker: null }))
    .sort((a, b) => a.partition - b.partition || a.offset - b.offset);
}

export async function metadataOf({ bootstrap }: Reachable): Promise<KcatMetadata> {
  return JSON.parse((await run('kcat', ['-b', bootstrap, '-LJ'], WAIT)).stdout) as KcatMetadata;
}

/** Kills a broker, and restarts it once the others have taken over, unless it is their only controller. */
export async function crash(cluster: NodeCluster, id: number): Promise<void> {
  const node = cluster.node(id);
  await node.process.kill();
  const controllers = cluster.nodes.filter(({ spec }) => spec.controllerPort !== null);
  if (controllers.length !== 1 || controllers[0] !== node) {
    const isFenced = async () => (await metadataOf(cluster)).brokers.every((broker) => broker.id !== id);
    await eventually(`broker ${id} is fenced`, isFenced, WAIT);
  }
  await cluster.start([id]);
  const isInSync = async () =>
    (await metadataOf(node.process)).topics
      .flatMap(({ partitions }) => partitions)
      .every(({ replicas, isrs }) => isrs.length === replicas.length);
  await eventually(`broker ${id} is in sync`, isInSync, WAIT);
}
