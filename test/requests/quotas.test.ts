import assert from 'node:assert/strict';
import { test } from 'node:test';
import { errorName } from '../../src/base/errors.ts';
import {
  AlterClientQuotasRequest,
  AlterClientQuotasResponse,
} from '../../src/protocol/messages/alter-client-quotas.ts';
import { Fetch } from '../broker/helpers/apis.ts';
import { batchOf, BrokerHarness } from '../broker/helpers/broker-harness.ts';
import { createVirtualEnv } from '../broker/helpers/test-env.ts';
import { NODES, AclCluster } from './acl-cluster.ts';

const AlterClientQuotas = { request: AlterClientQuotasRequest, response: AlterClientQuotasResponse };

function quota(entityType: string, entityName: string, key: string, value: number | null) {
  return { entity: [{ entityType, entityName }], ops: [{ key, value: value ?? 0, remove: value === null }] };
}

test('a fetch response holds at most one quota window of records, but at least one batch', async () => {
  const env = createVirtualEnv();
  const harness = await BrokerHarness.open(env);
  await harness.createTopic('t', 1);
  const batch = batchOf(['x'.repeat(930)]);
  for (let i = 0; i < 30; i++) await harness.produce('t', batch);
  const entries = [
    quota('client-id', 'slow', 'consumer_byte_rate', batch.length),
    quota('client-id', 'slowest', 'consumer_byte_rate', 1),
  ];
  await env.wait(harness.client.call(AlterClientQuotas, 1, { entries, validateOnly: false }));
  const fetchedBatches = async (clientId: string): Promise<number> => {
    const topics = [
      { topic: 't', partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1 << 20 }] },
    ];
    const request = { maxWaitMs: 0, minBytes: 1, maxBytes: 1 << 20, topics };
    const { responses } = await env.wait(harness.client.call(Fetch, 12, request, clientId));
    return Math.floor((responses[0]?.partitions[0]?.records?.length ?? 0) / batch.length);
  };
  assert.equal(await fetchedBatches('unlimited'), 30);
  // The quota is one batch per second, and the quota window is 10 seconds.
  assert.equal(await fetchedBatches('slow'), 10);
  assert.equal(await fetchedBatches('slowest'), 1);
  await env.end();
});

test('setting a quota for a host that does not resolve is rejected, but removing one is accepted', async () => {
  const cluster = await AclCluster.start();
  const key = 'connection_creation_rate';
  for (const nodeId of NODES) {
    const client = await cluster.connectAs(nodeId, 'admin');
    const entries = [
      quota('ip', `n${nodeId}`, key, 100),
      quota('ip', 'gone.invalid', key, null),
      quota('ip', 'typo.invalid', key, 100),
    ];
    const response = await cluster.wait(client.call(AlterClientQuotas, 1, { entries, validateOnly: false }));
    assert.deepEqual(
      response.entries.map(({ entity, errorCode }) => `${entity[0]?.entityName} ${errorName(errorCode)}`),
      [`n${nodeId} NONE`, 'gone.invalid NONE', 'typo.invalid INVALID_REQUEST'],
    );
  }
  assert.equal(cluster.image.clientQuotas.records.size, NODES.length);
  await cluster.stop();
});
