import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualBrokers } from '../../../test/harness/cluster/virtual-brokers.ts';
import { errorName } from '../../base/errors.ts';
import { PeerConnections } from '../../client/connection/peer-connections.ts';
import { MetadataDelta } from '../../metadata/metadata-delta.ts';
import { UNSECURED } from '../../security/peer-security.ts';
import { MetadataCache } from '../cluster/metadata-cache.ts';
import { TransactionVerifier } from './transaction-verifier.ts';

const FLUSH_MS = 100;

/** Initializes the ids on a coordinator with slow writes, and connects a verifier to it. */
async function start(ids: readonly string[]) {
  const cluster = await VirtualBrokers.start({ 'socket.request.max.bytes': '200000' });
  await cluster.createTopic('t', [[1]]);
  await cluster.createTopic('__transaction_state', [[2, 3]]);
  const producers = new Map(ids.map((id) => [id, cluster.producer({ transactionalId: id })]));
  for (const producer of producers.values()) await cluster.wait(producer.begin());
  cluster.disk(2).flushDelayMs = (path) => (path.includes('__transaction_state') ? FLUSH_MS : 0);
  const metadataCache = new MetadataCache();
  metadataCache.onMetadata(new MetadataDelta(cluster.image), cluster.image);
  const options = { ...cluster.clientPorts, requestTimeoutMs: 30_000 };
  const verifier = new TransactionVerifier({
    ...options,
    metadataCache,
    partitionFor: () => 0,
    addressOf: (id) => ({ host: cluster.node(id).host, port: 9092 }),
    peerConnections: new PeerConnections({ ...options, clientId: 'test', security: UNSECURED }),
    maxBackoffMs: 20,
    maxRetryMs: 100,
  });
  const add = (transactionalId: string, producerEpoch = 0) =>
    new Promise((resolve) => {
      const producer = { producerId: producers.get(transactionalId)?.producerId ?? 1, producerEpoch };
      const request = { transactionalId, producer, topics: new Map([['t', [0]]]), addsPartitions: true };
      verifier.verify(request, (codes) => resolve(errorName(codes('t', 0))));
    });
  return { cluster, add };
}

test('concurrent verifications share requests, and each gets its own result', async () => {
  const ids = Array.from({ length: 30 }, (_, i) => `tx${i}`);
  const { cluster, add } = await start(ids);
  const results = Promise.all([...ids.map((id) => add(id)), add('tx1', 7)]);
  assert.ok((await cluster.timed(results)) < 5 * FLUSH_MS);
  assert.deepEqual(await results, [...ids.map(() => 'NONE'), 'INVALID_PRODUCER_EPOCH']);
});

test('long ids do not fail the verifications of other producers', async () => {
  const { cluster, add } = await start(['a', 'b']);
  const unknown = Array.from('0123456789', (c) => c.repeat(30_000));
  const results = await cluster.wait(Promise.all(['a', ...unknown, 'b'].map((id) => add(id))));
  assert.deepEqual(results, ['NONE', ...unknown.map(() => 'INVALID_PRODUCER_ID_MAPPING'), 'NONE']);
});

test('a backlog of verifications for one id expires', async () => {
  const { cluster, add } = await start(['a']);
  const results = await cluster.wait(Promise.all(Array.from({ length: 200 }, () => add('a', 7))), 6_000);
  assert.deepEqual([...new Set(results)], ['INVALID_PRODUCER_EPOCH', 'COORDINATOR_NOT_AVAILABLE']);
});
