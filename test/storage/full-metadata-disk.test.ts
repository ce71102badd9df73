import assert from 'node:assert/strict';
import { test } from 'node:test';
import { errorName } from '../../src/base/errors.ts';
import { Admin } from '../../src/client/admin/admin.ts';
import { electLeaders } from '../../src/client/admin/elections.ts';
import { alterReassignments } from '../../src/client/admin/reassignments.ts';
import { OFFSET_FETCH } from '../../src/client/group-apis.ts';
import { VirtualBrokers } from '../harness/cluster/virtual-brokers.ts';
import { expectErrors } from '../harness/error-guard.ts';

const OFFSETS = { topic: '__consumer_offsets', partition: 0 };

test('a deposed group coordinator that cannot write its metadata log does not return stale offsets', async () => {
  expectErrors(/ENOSPC/);
  const cluster = await VirtualBrokers.start();
  await cluster.createTopic(OFFSETS.topic, [[1, 2]], { 'cleanup.policy': 'compact' });
  await cluster.runFor(5000);
  const fetchOffsets = async (brokerId: number): Promise<string> => {
    const request = () => ({ groups: [{ groupId: 'g', topics: null }] });
    const { groups } = await cluster.wait(cluster.admin.request(OFFSET_FETCH, request, brokerId));
    return errorName(groups[0]?.errorCode ?? -1);
  };
  await cluster.wait(cluster.admin.describeTopics([OFFSETS.topic]));
  assert.equal(await fetchOffsets(1), 'NONE');

  const admin = new Admin(cluster.clientPorts, { bootstrap: ['n2:9092'] });
  await cluster.wait(alterReassignments(admin, [{ ...OFFSETS, replicas: [2, 1] }]));
  await cluster.runFor(500);
  cluster.disk(1).faults.add({ operation: 'append', pathPrefix: '/metadata', code: 'ENOSPC' });
  await cluster.wait(electLeaders(admin, 'preferred', [OFFSETS]));
  await cluster.runFor(500);
  assert.equal(await fetchOffsets(2), 'NONE');
  assert.ok(cluster.broker(1).partition(OFFSETS.topic, 0)?.isLeader);
  assert.equal(await fetchOffsets(1), 'NOT_COORDINATOR');
});
