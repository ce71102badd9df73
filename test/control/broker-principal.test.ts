// Tests a broker whose principal has only the ClusterAction permission.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../src/base/errors.ts';
import { AclOperation, CLUSTER_RESOURCE, ResourceType } from '../../src/security/authorizer.ts';
import { CreateTopics, DescribeQuorum, FindCoordinator } from '../broker/helpers/apis.ts';
import { BROKER_NODE, CONTROLLER_NODE, NODES, VirtualCluster } from '../requests/virtual-cluster.ts';
import { DESCRIBE_QUORUM_REQUEST, createTopicsRequest } from './virtual-nodes.ts';

const LITERAL = 3;
const ALLOW = 3;
const KEY_TYPE_GROUP = 0;

async function startWithClusterAction(): Promise<VirtualCluster> {
  const settings: Record<string, string> = {};
  const cluster = await VirtualCluster.start(1, settings);
  const acl = {
    resourceType: ResourceType.CLUSTER,
    resourceName: CLUSTER_RESOURCE,
    resourcePatternType: LITERAL,
    principal: 'User:ANONYMOUS',
    host: '*',
    operation: AclOperation.CLUSTER_ACTION,
    permissionType: ALLOW,
  };
  await cluster.call(await cluster.connect(CONTROLLER_NODE, 'admin'), 'CreateAcls', 3, { creations: [acl] });
  await cluster.stop();
  // The cluster rereads this object when a node starts. From here on, ANONYMOUS is no longer a super user.
  settings['super.users'] = 'User:admin';
  for (const nodeId of NODES) await cluster.startNode(nodeId);
  return cluster;
}

test("DescribeQuorum is authorized against the client's principal, not the forwarding broker's", async () => {
  const cluster = await startWithClusterAction();
  const expected = { admin: ErrorCode.NONE, nobody: ErrorCode.CLUSTER_AUTHORIZATION_FAILED };
  for (const user of ['admin', 'nobody'] as const) {
    const client = await cluster.connect(BROKER_NODE, user);
    const { errorCode } = await cluster.wait(client.call(DescribeQuorum, 2, DESCRIBE_QUORUM_REQUEST));
    assert.equal(errorCode, expected[user]);
  }
});

test('ClusterAction allows a broker to create only internal topics', async () => {
  const cluster = await startWithClusterAction();
  const client = await cluster.connect(BROKER_NODE, 'admin');
  await cluster.wait(client.call(FindCoordinator, 3, { key: 'g', keyType: KEY_TYPE_GROUP }));
  await cluster.advance(500);
  assert.ok(cluster.image().topics.byName('__consumer_offsets'));
  const asBroker = await cluster.connect(CONTROLLER_NODE, null, 'CONTROLLER');
  const { topics } = await cluster.wait(
    asBroker.call(CreateTopics, 7, createTopicsRequest('t', [BROKER_NODE])),
  );
  assert.equal(topics[0]?.errorCode, ErrorCode.TOPIC_AUTHORIZATION_FAILED);
});
