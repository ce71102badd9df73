import { type Cli, controllerCli } from '../clients/cli.ts';
import { eventually } from '../wait.ts';
import type { ClusterNode } from './cluster-node.ts';
import type { NodeCluster } from './node-cluster.ts';
import type { NodeProgram } from './node-program.ts';

const WAIT = { timeoutMs: 20_000, intervalMs: 100 };
const MAX_ROUNDS = 5;

/** Long timeouts for controllers that must not win, so that the desired leader starts an election first. */
const SLOW_ELECTION = {
  'controller.quorum.election.timeout.ms': '4000',
  'controller.quorum.fetch.timeout.ms': '4000',
};

interface ClusterDescription {
  readonly controllerId: number;
  readonly nodes: readonly {
    readonly nodeId: number;
    readonly roles: readonly string[];
    readonly state: string;
  }[];
  readonly quorum: { readonly replicas: readonly { readonly nodeId: number; readonly lag: number }[] };
}

/** Returns the active controller, waiting for one to be elected if necessary. */
export async function leaderOf(cluster: NodeCluster): Promise<ClusterNode> {
  return await eventually(
    'there is an active controller',
    async () => cluster.node((await describeCluster(cluster)).controllerId),
    WAIT,
  );
}

/** Waits until the nodes are registered as brokers or controllers and replicate the metadata log. */
export async function waitUntilRegistered(cli: Cli, ids: readonly number[]): Promise<void> {
  await eventually(
    `nodes ${ids.join(', ')} are registered`,
    async () => {
      const { nodes, quorum } = (await cli.json(['cluster'])) as ClusterDescription;
      return ids.every(
        (id) =>
          nodes.some(({ nodeId, roles, state }) => nodeId === id && roles.length > 0 && state === 'active') &&
          quorum.replicas.some(({ nodeId }) => nodeId === id),
      );
    },
    WAIT,
  );
}

/**
 * Forces the election of a controller that runs `program`, and waits until all nodes follow it. All nodes
 * must be running.
 */
export async function elect(cluster: NodeCluster, program: NodeProgram): Promise<void> {
  // On a loaded machine another controller may still win, so retry.
  for (let round = 0; (await leaderOf(cluster)).program !== program; round++) {
    if (round === MAX_ROUNDS) throw new Error(`${program.name} was not elected in ${MAX_ROUNDS} rounds`);
    await replaceLeader(cluster, program);
  }
  await eventually(
    'all nodes follow the active controller',
    async () => {
      const { replicas } = (await describeCluster(cluster)).quorum;
      return cluster.nodes.every(({ id }) => replicas.some(({ nodeId }) => nodeId === id));
    },
    WAIT,
  );
}

/**
 * Kills every controller that does not run `program`, so that one that does (a candidate) wins the next
 * election. The leader is killed last, after the candidates have caught up. The other voters are then
 * restarted with long election timeouts. The old leader is restarted last, because it would immediately start
 * an election.
 */
async function replaceLeader(cluster: NodeCluster, program: NodeProgram): Promise<void> {
  const leader = await leaderOf(cluster);
  const controllers = cluster.nodes.filter(({ spec }) => spec.controllerPort !== null);
  const candidates = controllers.filter((node) => node.program === program).map(({ id }) => id);
  const otherVoters = controllers.filter((node) => node !== leader && !candidates.includes(node.id));
  await Promise.all(otherVoters.map(({ process }) => process.kill()));
  await eventually(
    `the ${program.name} controllers have caught up`,
    async () => {
      const { replicas } = (await describeCluster(cluster)).quorum;
      return replicas.every(({ nodeId, lag }) => !candidates.includes(nodeId) || lag === 0);
    },
    WAIT,
  );
  await leader.process.kill();
  for (const node of otherVoters) node.configure(SLOW_ELECTION);
  await cluster.start(otherVoters.map(({ id }) => id));
  await leaderOf(cluster);
  await leader.process.start();
}

/** Can fail on a controller that has just started: it has no metadata yet and reports an outdated version. */
async function describeCluster(cluster: NodeCluster): Promise<ClusterDescription> {
  return (await controllerCli(cluster.bootstrapControllers).json(['cluster'])) as ClusterDescription;
}
