// Tests a broker whose principal has only the ClusterAction permission.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../src/base/errors.ts';
import { AclOperation, CLUSTER_RESOURCE, ResourceType } from '../../src/security/authorizer.ts';
import { CreateTopics, DescribeQuorum, FindCoordinator, ListOffsets } from '../broker/helpers/apis.ts';
import { BROKER_NODE, CONTROLLER_NODE, NODES, AclCluster } from '../requests/acl-cluster.ts';
import { DESCRIBE_QUORUM_REQUEST, createTopicsRequest } from './requests.ts';

const LITERAL = 3;
const ALLOW = 3;
const KEY_TYPE_GROUP = 0;

async function startWithClusterAction(): Promise<AclCluster> {
  const cluster = await AclCluster.start();
  const acl = {
    resourceType: ResourceType.CLUSTER,
    resourceName: CLUSTER_RESOURCE,
    resourcePatternType: LITERAL,
    principal: 'User:ANONYMOUS',
    host: '*',
    operation: AclOperation.CLUSTER_ACTION,
    permissionType: ALLOW,
  };
  await cluster.call(await cluster.connectAs(CONTROLLER_NODE, 'admin'), 'CreateAcls', 3, {
    creations: [acl],
  });
  await cluster.stop();
  // From here on, ANONYMOUS is no longer a super user.
  for (const { settings } of cluster.nodes) settings['super.users'] = 'User:admin';
  for (const nodeId of NODES) await cluster.startNode(nodeId);
  return cluster;
}

test("DescribeQuorum is authorized against the client's principal, not the forwarding broker's", async () => {
  const cluster = await startWithClusterAction();
  const expected = { admin: ErrorCode.NONE, nobody: ErrorCode.CLUSTER_AUTHORIZATION_FAILED };
  for (const user of ['admin', 'nobody'] as const) {
    const client = await cluster.connectAs(BROKER_NODE, user);
    const { errorCode } = await cluster.wait(client.call(DescribeQuorum, 2, DESCRIBE_QUORUM_REQUEST));
    assert.equal(errorCode, expected[user]);
  }
});

test('ListOffsets needs Describe as a consumer, Read for the log end offset, and ClusterAction as a follower', async () => {
  const cluster = await AclCluster.start();
  const admin = await cluster.connectAs(BROKER_NODE, 'admin');
  await cluster.wait(admin.call(CreateTopics, 7, createTopicsRequest('t', [BROKER_NODE])));
  const client = await cluster.connectAs(BROKER_NODE, 'nobody');
  const topics = [{ name: 't', partitions: [{ partitionIndex: 0, currentLeaderEpoch: -1, timestamp: -1n }] }];
  for (const [resourceType, resourceName, operation, expected] of [
    [ResourceType.TOPIC, 't', AclOperation.DESCRIBE, [-1]],
    [ResourceType.TOPIC, 't', AclOperation.READ, [-1, -2]],
    [ResourceType.CLUSTER, CLUSTER_RESOURCE, AclOperation.CLUSTER_ACTION, [-1, -2, 0]],
  ] as const) {
    const grant = {
      resourcePatternType: LITERAL,
      principal: 'User:nobody',
      host: '*',
      permissionType: ALLOW,
    };
    await cluster.call(admin, 'CreateAcls', 3, {
      creations: [{ ...grant, resourceType, resourceName, operation }],
    });
    await cluster.runFor(500);
    const allowed: number[] = [];
    for (const replicaId of [-1, -2, 0]) {
      const response = await cluster.wait(
        client.call(ListOffsets, 7, { replicaId, isolationLevel: 0, topics }),
      );
      const { errorCode } = response.topics[0]?.partitions[0] ?? assert.fail();
      if (errorCode === ErrorCode.NONE) allowed.push(replicaId);
      else assert.equal(errorCode, ErrorCode.TOPIC_AUTHORIZATION_FAILED);
    }
    assert.deepEqual(allowed, expected);
  }
});

test('ClusterAction allows a broker to create only internal topics', async () => {
  const cluster = await startWithClusterAction();
  const client = await cluster.connectAs(BROKER_NODE, 'admin');
  await cluster.wait(client.call(FindCoordinator, 3, { key: 'g', keyType: KEY_TYPE_GROUP }));
  await cluster.runFor(500);
  assert.ok(cluster.image.topics.byName('__consumer_offsets'));
  const asBroker = await cluster.connectAs(CONTROLLER_NODE, null, 'CONTROLLER');
  const { topics } = await cluster.wait(
    asBroker.call(CreateTopics, 7, createTopicsRequest('t', [BROKER_NODE])),
  );
  assert.equal(topics[0]?.errorCode, ErrorCode.TOPIC_AUTHORIZATION_FAILED);
});
