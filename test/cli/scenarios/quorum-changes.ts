import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { Cli, controllerCli } from '../../harness/clients/cli.ts';
import { NodeCluster } from '../../harness/cluster/node-cluster.ts';
import type { NodeProgram } from '../../harness/cluster/node-program.ts';
import { eventually, retryUntilPasses } from '../../harness/wait.ts';

const AUTO_JOIN = { 'controller.quorum.auto.join.enable': 'true' };

interface ClusterDescription {
  readonly controllerId: number;
  readonly nodes: readonly {
    readonly nodeId: number;
    readonly roles: readonly string[];
    readonly state: string;
  }[];
  readonly quorum: { readonly replicas: readonly { readonly nodeId: number; readonly role: string }[] };
}

/**
 * Reconfigures a three-controller quorum with `odradek cluster`, both through a broker and directly against
 * the controllers.
 */
export async function changeQuorum(t: TestContext, program: NodeProgram): Promise<void> {
  const cluster = await NodeCluster.start(t, {
    voters: 'standalone',
    nodes: [
      { id: 1, roles: 'controller', program },
      { id: 2, roles: 'controller', program },
      { id: 3, roles: 'controller', program },
      { id: 4, roles: 'broker', program },
    ],
  });
  const cli = new Cli(cluster.bootstrap);
  const controllers = controllerCli(cluster.bootstrapControllers);
  await addVoters(t, cli, controllers);
  await removeVoters(t, cluster, cli, controllers);
  await checkAutoJoin(t, cluster, cli);
  // Earlier releases of Apache Kafka cannot unregister controllers.
  if (program.releaseVersion === undefined) await unregisterController(t, cli);
  await unregisterBroker(t, cluster, controllers);
}

async function addVoters(t: TestContext, cli: Cli, controllers: Cli): Promise<void> {
  t.diagnostic('running controllers can be added by node ID alone');
  await waitForNodes(cli, [
    '1 controller active leader',
    '2 controller active observer',
    '3 controller active observer',
    '4 broker active observer',
  ]);
  const planned = await cli.text(['cluster', 'add-controller', '2', '--dry-run']);
  assert.match(planned, /^Would add controller 2 with directory \S{22}\.\nThe quorum has 1 voter: 1\.\n$/);
  assert.match(await cli.text(['cluster', 'add-controller', '2']), /^The quorum has 2 voters: 1, 2\.$/m);
  assert.match(
    await controllers.text(['cluster', 'add-controller', '3']),
    /^The quorum has 3 voters: 1, 2, 3\.$/m,
  );
  const broker = await cli.failure(['cluster', 'add-controller', '4']);
  assert.match(
    broker.stderr,
    /: node 4 is not registered as a controller; add "controller" to its process\.roles/,
  );
  await waitForNodes(controllers, [
    '1 controller active leader',
    '2 controller active follower',
    '3 controller active follower',
    // A controller does not report a broker's process roles, so that column is empty.
    '4  active observer',
  ]);
}

async function removeVoters(t: TestContext, cluster: NodeCluster, cli: Cli, controllers: Cli): Promise<void> {
  t.diagnostic('a voter needed for the majority cannot be removed, but a dead voter or the leader can');
  await cluster.node(3).process.kill();
  await eventually(
    'the dead controller is reported as silent',
    async () => {
      const nodes = await describeNodes(cli);
      return nodes.includes('3 controller silent follower');
    },
    { timeoutMs: 15_000, intervalMs: 500 },
  );
  const rejected = await cli.failure(['cluster', 'remove-controller', '2']);
  assert.match(
    rejected.stderr,
    /: removing controller 2 would leave only 1 of 2 voters running, .*; start or remove controller 3 first, /,
  );
  assert.match(await cli.text(['cluster', 'remove-controller', '3']), /^The quorum has 2 voters: 1, 2\.$/m);
  assert.match(
    await controllers.text(['cluster', 'remove-controller', '1']),
    /^The quorum has 1 voter: 2\.$/m,
  );
  await retryUntilPasses(async () => {
    const { controllerId } = (await cli.json(['cluster'])) as ClusterDescription;
    assert.equal(controllerId, 2);
  });
}

async function checkAutoJoin(t: TestContext, cluster: NodeCluster, cli: Cli): Promise<void> {
  t.diagnostic('a controller with auto-join enabled cannot be removed while it is running');
  await eventually(
    'the previous leader has become an observer',
    async () => (await describeNodes(cli)).includes('1 controller active observer'),
    { timeoutMs: 30_000, intervalMs: 500 },
  );
  // Re-add controller 1 so that the quorum keeps its majority when controller 3 stops below.
  assert.match(await cli.text(['cluster', 'add-controller', '1']), /^The quorum has 2 voters: 1, 2\.$/m);
  const node = cluster.node(3);
  node.configure(AUTO_JOIN);
  await node.process.start();
  await eventually(
    'the controller has joined the quorum',
    async () => (await describeNodes(cli)).includes('3 controller active follower'),
    {
      timeoutMs: 30_000,
      intervalMs: 500,
    },
  );
  const { stderr } = await cli.failure(['cluster', 'remove-controller', '3']);
  assert.match(stderr, /: controller 3 has controller\.quorum\.auto\.join\.enable=true and would rejoin/);
  await node.process.stop();
  assert.match(await cli.text(['cluster', 'remove-controller', '3']), /^The quorum has 2 voters: 1, 2\.$/m);
}

async function unregisterController(t: TestContext, cli: Cli): Promise<void> {
  t.diagnostic('a controller can be unregistered only after it has left the quorum');
  const voter = await cli.failure(['cluster', 'unregister-controller', '1']);
  assert.match(voter.stderr, /: controller 1 is a voter; run /);
  assert.equal(await cli.text(['cluster', 'unregister-controller', '3']), 'Unregistered controller 3.\n');
  const again = await cli.failure(['cluster', 'unregister-controller', '3']);
  assert.match(again.stderr, /CONTROLLER_ID_NOT_REGISTERED/);
}

async function unregisterBroker(t: TestContext, cluster: NodeCluster, controllers: Cli): Promise<void> {
  t.diagnostic('a broker can be unregistered only after it has stopped');
  const whileRunning = await controllers.failure(['cluster', 'unregister', '4']);
  assert.match(whileRunning.stderr, /: broker 4 is running and fetching metadata; stop it first, /);
  await cluster.node(4).process.stop();
  assert.equal(await controllers.text(['cluster', 'unregister', '4']), 'Unregistered broker 4.\n');
  const again = await controllers.failure(['cluster', 'unregister', '4']);
  assert.match(again.stderr, /BROKER_ID_NOT_REGISTERED/);
}

async function waitForNodes(cli: Cli, expected: readonly string[]): Promise<void> {
  await retryUntilPasses(async () => assert.deepEqual(await describeNodes(cli), expected));
}

/** Returns one line per node with its ID, process roles, state and quorum role. */
async function describeNodes(cli: Cli): Promise<string[]> {
  const { nodes, quorum } = (await cli.json(['cluster'])) as ClusterDescription;
  return nodes.map(({ nodeId, roles, state }) => {
    const replica = quorum.replicas.find((candidate) => candidate.nodeId === nodeId);
    return `${nodeId} ${roles.join(',')} ${state} ${replica?.role}`;
  });
}
