import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { Cli, controllerCli } from '../../harness/clients/cli.ts';
import { NodeCluster } from '../../harness/cluster/node-cluster.ts';
import { type NodeProgram, ODRADEK_NODE } from '../../harness/cluster/node-program.ts';
import { retryUntilPasses } from '../../harness/wait.ts';

/**
 * Unregisters stopped brokers through a controller that runs `program`. The check for a partition's only
 * complete replica must work both before and after the controller writes a metadata snapshot.
 */
export async function unregisterThroughControllers(t: TestContext, program: NodeProgram): Promise<void> {
  const cluster = await NodeCluster.start(t, {
    voters: 'standalone',
    nodes: [
      { id: 1, roles: 'controller', program },
      { id: 2, roles: 'broker', program: ODRADEK_NODE },
      { id: 3, roles: 'broker', program: ODRADEK_NODE },
    ],
    settings: { 'metadata.log.max.record.bytes.between.snapshots': '10000' },
  });
  const cli = new Cli(cluster.node(2).process.bootstrap);
  const controllers = controllerCli(cluster.bootstrapControllers);
  const hasSnapshot = (): boolean =>
    readdirSync(join(cluster.node(1).dataDirectory, '__cluster_metadata-0')).some((name) =>
      /^0*[1-9]\d*-\d+\.checkpoint$/.test(name),
    );
  const assertRejectedAsOnlyReplica = async (brokerId: string, partitions: string): Promise<void> => {
    const { code, stderr } = await controllers.failure(['cluster', 'unregister', brokerId]);
    assert.ok(
      stderr.includes(`broker ${brokerId} may have the only complete replica of ${partitions}; `),
      stderr,
    );
    assert.equal(code, 1);
  };
  await cli.text(['topics', 'create', 'shared', '-p', '1', '-r', '2', '-c', 'min.insync.replicas=2']);
  await cli.text(['topics', 'create', 'orders', '-p', '1', '-r', '1']);
  await cli.text(['topics', 'reassign', 'orders', '--brokers', '3']);
  await cluster.node(3).process.stop();
  await assertRejectedAsOnlyReplica('3', 'orders:0');

  // Write enough metadata to trigger a snapshot.
  await cli.text(['topics', 'create', 'filler', '-p', '120', '-r', '1']);
  await retryUntilPasses(async () => assert.ok(hasSnapshot()));
  await assertRejectedAsOnlyReplica('3', 'orders:0');

  await cli.text(['topics', 'delete', 'orders', 'filler', '--yes']);
  await cluster.node(2).process.stop();
  // Both stopped brokers are eligible leader replicas of `shared`, so only the second one to be unregistered
  // needs --force.
  assert.equal(await controllers.text(['cluster', 'unregister', '3']), 'Unregistered broker 3.\n');
  await assertRejectedAsOnlyReplica('2', 'shared:0');
  assert.equal(await controllers.text(['cluster', 'unregister', '2', '--force']), 'Unregistered broker 2.\n');
}
