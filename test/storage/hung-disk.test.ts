// A disk that stops responding must lose its leaderships, and one that is merely slow must keep them.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../src/base/errors.ts';
import { findHealthProblems, uncachedSource } from '../../src/client/admin/cluster-health.ts';
import type { Disk } from '../../src/io/disk.ts';
import { produce } from '../control/requests.ts';
import { VirtualBrokers } from '../harness/cluster/virtual-brokers.ts';
import { FREQUENT_NO_OPS, type VirtualNode } from '../harness/cluster/virtual-node.ts';
import { expectErrors } from '../harness/error-guard.ts';

expectErrors(/ETIMEDOUT/);

const FLUSH_EVERY_RECORD = { 'flush.messages': '1' };

/** Holds back the matching operations. The returned function lets them complete. */
function hang({ disk }: VirtualNode, hungOperation: 'append' | 'flush', prefix: string): () => void {
  const afterLatency = disk.afterLatency.bind(disk);
  const held: (() => void)[] = [];
  disk.afterLatency = (operation, path, complete) => {
    if (operation.startsWith(hungOperation) && path.startsWith(prefix)) held.push(complete);
    else afterLatency(operation, path, complete);
  };
  return () => {
    disk.afterLatency = afterLatency;
    for (const complete of held) complete();
  };
}

/** Broker 1 leads the topics `bad` and `good`, which are in different log directories. */
async function startWithTwoDirectories() {
  const cluster = await VirtualBrokers.start({ 'log.dirs': '/a,/b' });
  const client = await cluster.connect(1);
  for (const topic of ['bad', 'good']) {
    await cluster.createTopic(topic, [[1, 2, 3]], FLUSH_EVERY_RECORD);
    await cluster.runFor(1000);
    assert.equal(await cluster.wait(produce(client, topic, -1)), ErrorCode.NONE);
  }
  const directory = cluster.broker(1).partition('bad', 0)?.log?.directory.path ?? assert.fail();
  return { cluster, client, node: cluster.node(1), directory };
}

test('a hung fsync fails readiness, then moves the leaderships of its directory only', async () => {
  const { cluster, client, node, directory } = await startWithTwoDirectories();
  const release = hang(node, 'flush', directory);
  const response = produce(client, 'bad', -1);
  await cluster.runFor(12_000);
  assert.match((await node.http('/readyz')).body, /is not responding/);
  const findings = await cluster.wait(findHealthProblems(uncachedSource(cluster.admin)));
  assert.ok(findings.some(({ code }) => code === 'log_dir_stalled'));
  assert.match(await cluster.metrics(1), /^odradek_log_directory_stalled_seconds\{.*\} 1\d$/m);
  assert.ok(node.loggedEvents('warn').includes('log_dir.stalled'));
  await cluster.waitUntil('leadership moves', () => cluster.partition('bad').leader === 2, 21_000);
  assert.notEqual(await cluster.wait(response), ErrorCode.NONE);
  await cluster.runFor(10_000);
  assert.equal(await cluster.wait(produce(await cluster.connect(1), 'good', -1)), ErrorCode.NONE);
  assert.equal(node.failure, null);
  await cluster.wait(cluster.broker(1).close());
  assert.equal(cluster.broker(1).hasHungDiskCalls, true);
  release();
  await cluster.runFor(100);
  assert.equal(cluster.broker(1).hasHungDiskCalls, false);
});

test('a hung write moves leadership and then stops the node, whose shutdown does not wait for it', async () => {
  const { cluster, client, node, directory } = await startWithTwoDirectories();
  hang(node, 'append', directory);
  void produce(client, 'bad', -1);
  await cluster.waitUntil('leadership moves', () => cluster.partition('bad').leader === 2, 33_000);
  await cluster.waitUntil('the node fails', () => node.failure !== null, 6000);
  assert.match(node.failure?.message ?? '', /hangs and cannot be canceled/);
  await cluster.stopNode(1);
});

test('an active controller whose metadata log hangs is replaced', async () => {
  const cluster = await VirtualBrokers.startWith({
    brokers: [1, 2, 3],
    controllers: [1, 2, 3],
    settings: FREQUENT_NO_OPS,
  });
  const active = await cluster.activeController();
  hang(active, 'flush', '/data/__cluster_metadata-0');
  await cluster.waitUntil('the node fails', () => active.failure !== null, 33_000);
  await cluster.waitUntil('it is fenced', () => !cluster.image.cluster.isUnfenced(active.id), 15_000);
});

test('a stall that ends before the deadline has no effect, even if the process was frozen meanwhile', async () => {
  const cluster = await VirtualBrokers.startWith({ brokers: [1], controllers: [1] });
  const node = cluster.node(1);
  await cluster.createTopic('t', [[1]], FLUSH_EVERY_RECORD);
  const release = hang(node, 'flush', '/data/t-0');
  void produce(await cluster.connect(1), 't', -1);
  await cluster.runFor(15_000);
  node.freeze();
  await cluster.runFor(600_000);
  node.thaw();
  await cluster.runFor(5000);
  release();
  await cluster.runFor(15_000);
  assert.deepEqual([node.failure, (await node.http('/readyz')).status], [null, 200]);
});

test('a leader without writes loses its leadership when reads hang', async () => {
  const { cluster, node, directory } = await startWithTwoDirectories();
  let isHung = false;
  const disk: Disk = node.disk;
  disk.probe = (path, done) => (isHung && path.startsWith(directory) ? undefined : done());
  await cluster.runFor(45_000);
  assert.equal(cluster.partition('bad').leader, 1);
  isHung = true;
  await cluster.waitUntil('leadership moves', () => cluster.partition('bad').leader === 2, 45_000);
  assert.deepEqual([cluster.partition('good').leader, node.failure], [1, null]);
});
