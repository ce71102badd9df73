// Traffic accounting on clusters in virtual time, read as `odradek top` and the gateway read it.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BestEffortAdmin } from '../../src/client/admin/best-effort-admin.ts';
import { alterClientQuotas } from '../../src/client/admin/client-quotas.ts';
import { sampleTraffic } from '../../src/client/traffic/traffic-sample.ts';
import {
  summarizeTraffic,
  type TrafficQuery,
  type TrafficSummary,
} from '../../src/client/traffic/traffic-summary.ts';
import { encodeRequest } from '../../src/protocol/headers.ts';
import type { InputOf } from '../../src/protocol/schema.ts';
import { Fetch, Metadata, Produce } from '../broker/helpers/apis.ts';
import { batchOf } from '../broker/helpers/broker-harness.ts';
import { VirtualBrokers } from '../harness/cluster/virtual-brokers.ts';
import { ShareCluster } from '../share/share-cluster.ts';

const BATCH = batchOf(['x'.repeat(5_000)]);

async function traffic(cluster: VirtualBrokers, query: Partial<TrafficQuery> = {}): Promise<TrafficSummary> {
  const admin = new BestEffortAdmin(cluster.clientPorts, {
    ...cluster.clientOptions,
    clientId: 'odradek-top',
  });
  const sample = await cluster.wait(sampleTraffic(admin, 15_000)).finally(() => admin.close());
  return summarizeTraffic(sample, {
    groupBy: ['clientId'],
    sort: 'bytes',
    limit: 100,
    includeReplication: false,
    ...query,
  });
}

/** Returns bytes in, bytes out, requests, errors and throttle time by topic. */
async function byTopic(cluster: VirtualBrokers, clientId: string): Promise<Record<string, number[]>> {
  const { rows } = await traffic(cluster, { groupBy: ['topic'], clientId });
  return Object.fromEntries(rows.map(({ topic = '', counts }) => [topic, Object.values(counts)]));
}

function produceRequest(acks: number, ...topics: string[]): InputOf<typeof Produce.request> {
  const partitionData = [0, 1].map((index) => ({ index, records: BATCH }));
  return {
    transactionalId: null,
    acks,
    timeoutMs: 1_000,
    topicData: topics.map((name) => ({ name, partitionData })),
  };
}

function fetchRequest(topic: string, fetchOffset = 0): InputOf<typeof Fetch.request> {
  const partitions = [0, 1].map((partition) => ({ partition, fetchOffset, partitionMaxBytes: 1 }));
  return { maxWaitMs: 5_000, minBytes: 1, maxBytes: 1 << 20, topics: [{ topic, partitions }] };
}

function produceFrame(clientId: string, body: InputOf<typeof Produce.request>): Buffer {
  return Buffer.concat(encodeRequest(Produce, 9, 1, clientId, body) as Buffer[]);
}

test('every kind of request is accounted to its client and topics', async (t) => {
  const share = await ShareCluster.start();
  const cluster = share.brokers;
  await cluster.createTopic('t', [
    [1, 2],
    [1, 2],
  ]);
  await cluster.runFor(500);
  const client = await cluster.connect(1);
  const totalOf = async (clientId: string): Promise<number[]> =>
    Object.values((await traffic(cluster, { clientId })).total.counts);

  await t.test('Produce with acks=0, and its replication', async () => {
    const frame = produceFrame('silent', produceRequest(0, 't'));
    client.sendRaw(frame);
    await cluster.runFor(500);
    assert.deepEqual(await totalOf('silent'), [frame.length, 0, 1, 0, 0]);
    const { rows } = await traffic(cluster, { topic: 't', sort: 'bytesIn', includeReplication: true });
    assert.deepEqual(
      rows.map(({ kind, counts }) => [kind, counts.bytesIn, counts.bytesOut]),
      [
        ['application', 2 * BATCH.length, 0],
        ['replication', 0, 2 * BATCH.length],
      ],
    );
  });

  await t.test('Fetch, including a failed one', async () => {
    const responses = [];
    for (const offset of [0, 99])
      responses.push(await cluster.wait(client.exchange(Fetch, 12, fetchRequest('t', offset), 'reader')));
    assert.deepEqual((await totalOf('reader')).slice(1), [Buffer.concat(responses).length + 8, 2, 1, 0]);
    assert.deepEqual(await byTopic(cluster, 'reader'), { t: [0, BATCH.length, 2, 1, 0] });
  });

  await t.test('rejected and malformed requests', async () => {
    await cluster.wait(client.call(Produce, 9, produceRequest(1, 't', 'missing', '(evicted)'), 'bad'));
    const failed = [2 * BATCH.length, 0, 1, 1, 0];
    assert.deepEqual(await byTopic(cluster, 'bad'), {
      t: failed.with(3, 0),
      missing: failed,
      '(invalid)': failed,
    });
    // The larger response is encoded in steps.
    for (const length of [1, 3_000]) {
      const topics = Array.from({ length }, (_, i) => ({ name: `missing-${i}` }));
      await cluster.wait(client.call(Metadata, 9, { topics, allowAutoTopicCreation: false }, 'bad'));
    }
    const truncated = produceFrame('bad', produceRequest(1, 't')).subarray(0, 100);
    truncated.writeInt32BE(96);
    // The malformed request cancels the one before it, which is waiting for replication.
    const cancelled = produceFrame('cancelled', produceRequest(-1, 't'));
    for (const frame of [
      Buffer.concat([cancelled, truncated]),
      produceFrame('bad', produceRequest(0, 'missing')),
    ]) {
      const doomed = await cluster.connect(1);
      doomed.sendRaw(frame);
      await cluster.wait(doomed.waitForClose());
    }
    assert.deepEqual((await totalOf('bad')).slice(2), [5, 5, 0]);
    assert.deepEqual(await totalOf('cancelled'), [cancelled.length, 0, 1, 0, 0]);
  });

  await t.test('throttled requests', async () => {
    await cluster.wait(
      alterClientQuotas(
        cluster.admin,
        { 'client-id': 'slow' },
        { producer_byte_rate: 900, consumer_byte_rate: 400 },
      ),
    );
    await cluster.runFor(500);
    const produced = await cluster.wait(client.call(Produce, 9, produceRequest(1, 't'), 'slow'));
    await cluster.wait(client.call(Fetch, 12, fetchRequest('t'), 'slow'));
    const fetched = await cluster.wait(client.call(Fetch, 12, fetchRequest('t'), 'slow'));
    assert.ok(
      produced.throttleTimeMs > 0 && fetched.throttleTimeMs > 0,
      `${produced.throttleTimeMs} ms and ${fetched.throttleTimeMs} ms`,
    );
    const throttleMs = produced.throttleTimeMs + fetched.throttleTimeMs;
    assert.deepEqual((await totalOf('slow')).slice(2), [3, 0, throttleMs]);
    assert.deepEqual(await byTopic(cluster, 'slow'), {
      t: [2 * BATCH.length, BATCH.length, 3, 0, throttleMs],
    });
  });

  await t.test('ShareFetch, whose requests between brokers are not those of an application', async () => {
    await share.createQueue('jobs');
    await share.produce('jobs', 10);
    await (await share.member('jobs')).fetch();
    const { bytesIn, bytesOut } = (await traffic(cluster, { topic: 'jobs' })).total.counts;
    assert.ok(bytesIn > 0);
    assert.equal(bytesOut, bytesIn);
    const { rows } = await traffic(cluster);
    assert.deepEqual(
      rows.filter(({ clientId }) => /-\d/.test(clientId ?? '')),
      [],
    );
    assert.equal(rows.find(({ clientId }) => clientId === 'odradek-top')?.kind, 'console');
  });
});

test('rates are summed over brokers, and a disabled, stopped or restarted broker is reported', async () => {
  const cluster = await VirtualBrokers.startWith({
    brokers: [1, 2, 3],
    controllers: [1],
    nodeSettings: (id) => ({ 'odradek.traffic.accounting.max.bytes': id === 3 ? '0' : '65536' }),
  });
  const warnings = async (): Promise<string[]> =>
    (await traffic(cluster)).warnings.map(({ nodeId, code }) => `${nodeId} ${code}`);
  const clients = [await cluster.connect(1), await cluster.connect(2)];
  const request = (clientId: string): Promise<unknown> =>
    Promise.all(clients.map((client) => client.call(Metadata, 9, { topics: [] }, clientId)));
  for (let i = 0; i < 100; i++) await Promise.all([request('steady'), cluster.runFor(250)]);
  const { total, brokers } = await traffic(cluster, { clientId: 'steady' });
  assert.equal(Math.round(total.perSecond.requests), 8);
  assert.deepEqual(brokers[2], { nodeId: 3, windowMs: null });
  assert.deepEqual(await warnings(), ['3 ACCOUNTING_DISABLED']);

  for (let i = 0; i < 60; i++) await cluster.wait(request(`once-${i}`));
  await cluster.stopNode(2);
  await cluster.runFor(500);
  assert.deepEqual(await warnings(), ['1 ENTRIES_EVICTED', '2 BROKER_FENCED', '3 ACCOUNTING_DISABLED']);
  await cluster.startNode(2);
  await cluster.runFor(3_000);
  assert.ok((await warnings()).includes('2 BROKER_RESTARTED'));
  cluster.node(2).kill();
  assert.ok((await warnings()).includes('2 BROKER_UNREACHABLE'));
});
