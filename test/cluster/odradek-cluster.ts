import type { TestContext } from 'node:test';
import { Cli } from '../harness/clients/cli.ts';
import type { Roles } from '../harness/cluster/cluster-node.ts';
import { NodeCluster, type Voters } from '../harness/cluster/node-cluster.ts';
import { type NodeProgram, ODRADEK_NODE } from '../harness/cluster/node-program.ts';
import { fetchMetrics } from '../harness/metrics-page.ts';
import { eventually } from '../harness/wait.ts';

/** A killed broker can register again only after its session expires, so keep sessions short. */
const SHORT_SESSIONS = { 'broker.heartbeat.interval.ms': '500', 'broker.session.timeout.ms': '3000' };

/** Settings that tolerate the loss of any one of three nodes. */
export const REPLICATED: Readonly<Record<string, string>> = {
  'offsets.topic.replication.factor': '3',
  'min.insync.replicas': '2',
  'default.replication.factor': '3',
};
/** Long enough for a broker session to expire and a replica to catch up. */
export const CLUSTER_WAIT = { timeoutMs: 20_000, intervalMs: 100 };

/** Prepares unformatted Odradek nodes with IDs starting at 1. They are stopped when the test ends. */
export async function prepareCluster(
  t: TestContext,
  roles: readonly Roles[],
  settings: Readonly<Record<string, string>> = {},
  voters: Voters = 'configured',
): Promise<NodeCluster> {
  const nodes = roles.map((role, i) => ({ id: i + 1, roles: role, program: ODRADEK_NODE }));
  return await NodeCluster.prepare(t, { voters, settings: { ...SHORT_SESSIONS, ...settings }, nodes });
}

/** Returns a CLI that bootstraps from the given node. */
export function cliOf(cluster: NodeCluster, id: number): Cli {
  return new Cli(cluster.node(id).process.bootstrap);
}

/** A partition in the JSON output of `odradek topics describe`. */
export interface DescribedPartition {
  readonly partition: number;
  readonly leader: number | null;
  readonly replicas: readonly number[];
  readonly isr: readonly number[];
}

/** Describes a topic's partitions through the given node. */
export async function partitionsOf(
  cluster: NodeCluster,
  nodeId: number,
  topic: string,
): Promise<readonly DescribedPartition[]> {
  const [description] = (await cliOf(cluster, nodeId).json(['topics', 'describe', topic])) as {
    readonly partitions: readonly DescribedPartition[];
  }[];
  return description?.partitions ?? [];
}

/** Waits until every partition of the topic has `count` in-sync replicas. */
export async function waitForIsr(
  cluster: NodeCluster,
  nodeId: number,
  topic: string,
  count = 3,
): Promise<void> {
  await eventually(
    `${count} replicas of ${topic} are in sync`,
    async () => (await partitionsOf(cluster, nodeId, topic)).every(({ isr }) => isr.length === count),
    CLUSTER_WAIT,
  );
}

/**
 * Kills and restarts each of three nodes in turn, waiting for it to rejoin the topic's ISR before moving on.
 */
export async function rollingKill(cluster: NodeCluster, topic: string): Promise<void> {
  for (const id of [1, 2, 3]) {
    const other = (id % 3) + 1;
    await cluster.node(id).process.kill();
    // Fails unless every partition has a leader while the node is down.
    await cliOf(cluster, other).text(['topics', 'offsets', topic]);
    await cluster.start([id]);
    await waitForIsr(cluster, other, topic);
  }
}

/**
 * Returns the values of the node's metrics whose lines match `names`, keyed by name and labels without the
 * `odradek_` prefix. The node's admin port must be enabled.
 */
export async function metricsOf(
  cluster: NodeCluster,
  id: number,
  names: RegExp,
): Promise<Record<string, string>> {
  const page = await fetchMetrics(cluster.node(id).process);
  const lines = page.split('\n').filter((line) => !line.startsWith('#') && names.test(line));
  return Object.fromEntries(lines.map((line) => line.replace('odradek_', '').split(' ')));
}

/** Starts three nodes in racks a, b and c with fetching from followers enabled. */
export async function startInRacks(
  t: TestContext,
  settings: Readonly<Record<string, string>> = {},
  programs: readonly NodeProgram[] = [ODRADEK_NODE, ODRADEK_NODE, ODRADEK_NODE],
): Promise<NodeCluster> {
  return await NodeCluster.start(t, {
    voters: 'configured',
    settings: {
      ...SHORT_SESSIONS,
      ...REPLICATED,
      'replica.selector.class': 'org.apache.kafka.common.replica.RackAwareReplicaSelector',
      ...settings,
    },
    nodes: programs.map((program, i) => ({
      id: i + 1,
      roles: 'broker,controller',
      program,
      settings: { 'broker.rack': 'abc'.charAt(i) },
    })),
  });
}
