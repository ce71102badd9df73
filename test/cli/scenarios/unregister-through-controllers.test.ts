// Tests that `cluster unregister --bootstrap-controller` checks partitions against the metadata log.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { STANDARD_AUTHORIZER } from '../../../src/config/authorizer-config.ts';
import { Cli, controllerCli } from '../../harness/clients/cli.ts';
import { NodeCluster } from '../../harness/cluster/node-cluster.ts';
import { ODRADEK_NODE } from '../../harness/cluster/node-program.ts';
import { unregisterThroughControllers } from './unregister-through-controllers.ts';

test("unregistering the last replica's broker through a controller requires --force", (t) =>
  unregisterThroughControllers(t, ODRADEK_NODE));

test('a principal with only Alter needs --force, because the check cannot run', async (t) => {
  const cluster = await NodeCluster.start(t, {
    voters: 'standalone',
    nodes: [
      { id: 1, roles: 'broker,controller', program: ODRADEK_NODE },
      { id: 2, roles: 'broker', program: ODRADEK_NODE },
    ],
    settings: { 'authorizer.class.name': STANDARD_AUTHORIZER, 'allow.everyone.if.no.acl.found': 'true' },
  });
  await cluster.node(2).process.stop();
  const cli = new Cli(cluster.node(1).process.bootstrap);
  await cli.text(['acls', 'add', 'cluster', '--user', 'ANONYMOUS', '--operation', 'alter']);
  const controllers = controllerCli(cluster.bootstrapControllers);
  const { code, stderr } = await controllers.failure(['cluster', 'unregister', '2']);
  assert.match(`${code} ${stderr}`, /^1 .*cannot check whether broker 2 .*AUTHORIZATION_FAILED.*--force/);
  assert.equal(await controllers.text(['cluster', 'unregister', '2', '--force']), 'Unregistered broker 2.\n');
});
