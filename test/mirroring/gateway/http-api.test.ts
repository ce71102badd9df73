// Tests what the HTTP API, the health checks and the metrics show of a mirror.
import assert from 'node:assert/strict';
import { describe, type TestContext, test } from 'node:test';
import { ClusterHealth } from '../../../src/gateway/api/cluster/model.ts';
import { Empty } from '../../../src/gateway/api/common.ts';
import {
  Cutover,
  MirrorDetail,
  MirrorList,
  MirrorPartitions,
} from '../../../src/gateway/api/mirrors/model.ts';
import { TopicDetail } from '../../../src/gateway/api/topics/model.ts';
import {
  HangingTransactions,
  OpenTransactions as OpenList,
} from '../../../src/gateway/api/transactions/model.ts';
import type { Broker } from '../../../src/index.ts';
import { ApiCalls, startRestricted } from '../../harness/gateway/api-calls.ts';
import { startTestGateway } from '../../harness/gateway/in-process.ts';
import { OpenTransactions } from '../../harness/gateway/open-transactions.ts';
import { parseMetrics, seriesOf } from '../../harness/metrics-page.ts';
import { retryUntilPasses } from '../../harness/wait.ts';
import { startPair } from './broker-pair.ts';

const PROMOTE = { mode: 'promote' };

describe('mirrors in the HTTP API', { concurrency: true }, () => {
  test('a stop is reported everywhere until its loss is accepted', async (t) => {
    const { source, destination, adminPort, createMirror } = await startPair(t, {
      topics: { orders: { partitions: 1 } },
    });
    const api = await connect(t, destination);
    assert.deepEqual(await api.ok(MirrorList, 'GET /mirrors'), { mirrors: [] });
    await api.fails(/^404/, 'GET /mirrors/prod');
    await source.produce('orders', { value: 'a' });
    await createMirror();
    await awaitPartition(api, { state: 'mirroring', endOffset: '1', lagRecords: '0' });
    await api.fails(/^404/, 'GET /mirrors/prod/partitions?topic=other');
    assert.partialDeepStrictEqual(await api.ok(MirrorList, 'GET /mirrors'), {
      mirrors: [{ name: 'prod', source: source.bootstrapServers, partitionCount: 1, lagRecords: '0' }],
    });
    assert.equal((await api.ok(TopicDetail, 'GET /topics/orders')).mirror, 'prod');
    assert.deepEqual(await metric(adminPort, 'mirror_lag_records'), { 'prod/orders': 0 });
    assert.ok((await metric(adminPort, 'mirror_copied_bytes_total'))['prod']);

    await api.ok(Empty, 'POST /mirrors/prod/pause', { topics: ['orders'] });
    await awaitPartition(api, { state: 'paused' });
    await source.produce('orders', [{ value: 'b' }, { value: 'c' }]);
    await source.advanceRetention(30 * 86_400_000);
    await api.ok(Empty, 'POST /mirrors/prod/resume', {});
    const loss = { cause: 'records-expired', startOffset: '1', endOffset: '3' };
    await awaitPartition(api, { state: 'stopped', loss });
    assert.partialDeepStrictEqual((await api.ok(MirrorDetail, 'GET /mirrors/prod')).problems, [
      { code: 'records-expired', severity: 'blocker', topic: 'orders' },
    ]);
    assert.equal((await metric(adminPort, 'mirror_partitions'))['prod/stopped'], 1);
    assert.partialDeepStrictEqual((await api.ok(ClusterHealth, 'GET /cluster/health')).findings, [
      { code: 'mirror_stopped', severity: 'error' },
    ]);

    await api.ok(Empty, 'POST /mirrors/prod/resume', {
      acceptedLosses: [{ topic: 'orders', partition: 0, ...loss }],
    });
    await awaitPartition(api, { state: 'mirroring', skippedOffsets: '2', lagRecords: '0' });
    const viewer = await connect(t, destination, true);
    assert.deepEqual((await viewer.ok(Cutover, 'POST /mirrors/prod/cutover/preview', PROMOTE)).topics, [
      'orders',
    ]);
    await viewer.fails(/^403/, 'POST /mirrors/prod/cutover', PROMOTE);
    await awaitPartition(api, { state: 'mirroring' });
    await api.ok(Cutover, 'POST /mirrors/prod/cutover', PROMOTE);
    await awaitPartition(api, { state: 'promoted', endOffset: '3', lagRecords: null, failover: null });
    assert.equal((await api.ok(TopicDetail, 'GET /topics/orders')).mirror, undefined);
  });

  test("the source's open transaction is not hanging here, and a failover reports it", async (t) => {
    const { source, destination, adminPort, createMirror } = await startPair(t, {
      topics: { orders: { partitions: 1 } },
      settings: { 'transaction.partition.verification.enable': false },
    });
    const transactions = new OpenTransactions({ bootstrap: [source.bootstrapServers] });
    t.after(() => transactions.close());
    await transactions.hanging(77, 'orders');
    const api = await connect(t, destination);
    await createMirror();
    await awaitPartition(api, { endOffset: '1' });
    const [open] = (await api.ok(OpenList, 'GET /topics/orders/transactions')).transactions;
    const { topic, partition, producerId, startOffset } = open ?? assert.fail('no open transaction');
    assert.deepEqual((await api.ok(HangingTransactions, 'GET /transactions/hanging')).transactions, []);
    await api.fails(/^409 .*not hanging/, 'POST /transactions/hanging/abort', {
      topic,
      partition,
      producerId,
      startOffset,
    });
    assert.deepEqual(await metric(adminPort, 'partitions_with_late_transactions_count'), { '': 0 });

    await api.fails(/^409 CUTOVER_BLOCKED: .*transaction/, 'POST /mirrors/prod/cutover', PROMOTE);
    const mode = 'failover';
    const previewed = await api.ok(Cutover, 'POST /mirrors/prod/cutover/preview', { mode });
    await api.fails(/^409 PREVIEW_CHANGED: A new topic \(orders\)/, 'POST /mirrors/prod/cutover', {
      mode,
      previewed: { ...previewed, topics: [] },
    });
    await api.fails(/^409 PREVIEW_CHANGED: A new problem/, 'POST /mirrors/prod/cutover', {
      ...PROMOTE,
      previewed: { ...previewed, problems: [] },
    });
    // A failover aborts the transactions that began after the preview too.
    await api.ok(Cutover, 'POST /mirrors/prod/cutover', { mode, previewed: { ...previewed, problems: [] } });
    await awaitPartition(api, {
      state: 'failed-over',
      failover: { missingOffsets: '0', abortedTransactions: [{ sourceProducerId: '77', firstOffset: '0' }] },
    });
  });

  test('a user without cluster permissions can neither see nor change mirrors', async (t) => {
    const { api } = await startRestricted(t, {}, [['topic', '*', 'All']]);
    await api.fails(/^403/, 'GET /mirrors');
    await api.fails(/^403/, 'POST /mirrors/prod/pause', {});
    await api.fails(/^403/, 'POST /mirrors/prod/cutover', PROMOTE);
  });
});

async function connect(t: TestContext, broker: Broker, readOnly = false): Promise<ApiCalls> {
  const gateway = await startTestGateway({ bootstrap: broker.bootstrapServers, readOnly });
  t.after(() => gateway.close());
  return new ApiCalls(gateway);
}

function awaitPartition(api: ApiCalls, expected: object): Promise<void> {
  return retryUntilPasses(async () => {
    const { partitions } = await api.ok(MirrorPartitions, 'GET /mirrors/prod/partitions?topic=orders');
    assert.partialDeepStrictEqual(partitions, [expected]);
  });
}

async function metric(adminPort: number, name: string): Promise<Record<string, number>> {
  const response = await fetch(`http://127.0.0.1:${adminPort}/metrics`);
  return seriesOf(parseMetrics(await response.text()), `odradek_${name}`);
}
