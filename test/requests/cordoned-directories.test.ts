import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isCordoned } from '../../src/metadata/cluster/broker-registration.ts';
import type { TestClient } from '../broker/helpers/test-client.ts';
import { errorsIn } from './schema-values.ts';
import { BROKER_NODE, CONTROLLER_NODE, AclCluster } from './acl-cluster.ts';

/** Far less than the heartbeat interval, so that only an immediate heartbeat reports a change in time. */
const PROPAGATION_MS = 300;

async function cordon(cluster: AclCluster, client: TestClient, value: string): Promise<string[]> {
  const configs = [{ name: 'cordoned.log.dirs', configOperation: 0, value }];
  const resources = [{ resourceType: 4, resourceName: String(BROKER_NODE), configs }];
  const response = await cluster.call(client, 'IncrementalAlterConfigs', 1, { resources });
  await cluster.runFor(PROPAGATION_MS);
  return errorsIn(response);
}

async function create(
  cluster: AclCluster,
  client: TestClient,
  name: string,
  replicationFactor: number,
): Promise<string[]> {
  const topics = [{ name, numPartitions: 4, replicationFactor }];
  const response = await cluster.call(client, 'CreateTopics', 7, { topics, timeoutMs: 5_000 });
  await cluster.runFor(PROPAGATION_MS);
  return errorsIn(response);
}

function directoriesOf(cluster: AclCluster, nodeId: number, topic: string): Set<string | undefined> {
  return new Set([0, 1, 2, 3].map((partition) => cluster.directoryOf(nodeId, `${topic}-${partition}`)));
}

test('a cordoned directory receives no new replicas, and its replicas can be moved out', async () => {
  const cluster = await AclCluster.start();
  const admin = await cluster.connectAs(BROKER_NODE, 'admin');
  await create(cluster, admin, 'before', 2);
  assert.deepEqual(await cordon(cluster, admin, '/data'), []);
  assert.deepEqual(await create(cluster, admin, 'after', 2), []);
  assert.deepEqual(directoriesOf(cluster, BROKER_NODE, 'after'), new Set(['/more']));
  assert.deepEqual(directoriesOf(cluster, CONTROLLER_NODE, 'after'), new Set(['/data', '/more']));
  const move = async (path: string): Promise<string[]> => {
    const dirs = [{ path, topics: [{ name: 'before', partitions: [0, 1, 2, 3] }] }];
    return [...new Set(errorsIn(await cluster.call(admin, 'AlterReplicaLogDirs', 2, { dirs })))];
  };
  assert.deepEqual(await move('/data'), ['INVALID_REPLICA_ASSIGNMENT']);
  assert.deepEqual(await move('/more'), []);
  await cluster.runFor(5_000);
  assert.deepEqual(directoriesOf(cluster, BROKER_NODE, 'before'), new Set(['/more']));
  await cluster.stop();
});

test('a fully cordoned broker receives no new replicas until it is uncordoned, even across a restart', async () => {
  const cluster = await AclCluster.start();
  assert.deepEqual(await cordon(cluster, await cluster.connectAs(BROKER_NODE, 'admin'), '*'), []);
  const admin = await cluster.connectAs(CONTROLLER_NODE, 'admin');
  assert.deepEqual(await create(cluster, admin, 'single', 1), []);
  assert.deepEqual(directoriesOf(cluster, BROKER_NODE, 'single'), new Set([undefined]));
  await cluster.stopNode(BROKER_NODE);
  await cluster.startNode(BROKER_NODE);
  assert.deepEqual(await create(cluster, admin, 'double', 2), ['INVALID_REPLICATION_FACTOR']);

  await cluster.stopNode(BROKER_NODE);
  assert.deepEqual(await cordon(cluster, await cluster.connectAs(CONTROLLER_NODE, 'admin', 'ADMIN'), ''), []);
  await cluster.startNode(BROKER_NODE);
  assert.equal(isCordoned(cluster.image.cluster.broker(BROKER_NODE) ?? assert.fail()), false);
  assert.deepEqual(await create(cluster, admin, 'double', 2), []);
  const events = cluster.nodes
    .flatMap(({ log }) => log)
    .map(({ event }) => event)
    .filter((event) => String(event).includes('cordoned'));
  assert.deepEqual(
    events,
    ['cordoned', 'cordoned', 'uncordoned', 'uncordoned'].map((name) => `controller.log_dir_${name}`),
  );
  await cluster.stop();
});
