/** A power loss of all brokers shortens each log independently, while the producers keep running. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { GroupAdmin } from '../../src/client/admin/group-admin.ts';
import { alterReplicaLogDir } from '../../src/client/admin/replica-log-dirs.ts';
import { ClientError } from '../../src/client/client-error.ts';
import { Consumer } from '../../src/client/consumer/consumer.ts';
import { VirtualBrokers } from '../harness/cluster/virtual-brokers.ts';

const PRODUCERS = [...Array(16).keys()];
/** The partition whose offset a transaction sends, by its outcome. */
const OFFSET_PARTITION = { abort: 0, commit: 1 };

async function startCluster(brokers: number[], version: number, settings = {}) {
  const cluster = await VirtualBrokers.startWith({
    brokers,
    controllers: [9],
    features: { 'transaction.version': version },
    settings: { 'offsets.topic.num.partitions': String(PRODUCERS.length), ...settings },
  });
  const replicas = PRODUCERS.map(() => brokers);
  for (const topic of ['t', '__consumer_offsets', '__transaction_state'])
    await cluster.createTopic(topic, replicas);
  return cluster;
}

/** A producer with its own partition and group. */
function application(cluster: VirtualBrokers, partition: number) {
  const producer = cluster.producer({ transactionalId: `tx${partition}` });
  const write = async (outcome: 'abort' | 'commit') => {
    await producer.begin();
    await producer.send({ topic: 't', partition, value: outcome });
    const offsets = [{ topic: 't', partition: OFFSET_PARTITION[outcome], offset: 1 }];
    await producer.sendOffsets(offsets, { groupId: `g${partition}` });
  };
  const commit = async () => {
    await write('commit');
    await producer.commit();
  };
  /** Lost records or commit markers force one abort for each of the two logs. */
  const recover = async (aborts = 2): Promise<void> => {
    try {
      await commit();
    } catch (error) {
      if (aborts === 0 || !(error instanceof ClientError)) throw error;
      await producer.abort();
      await recover(aborts - 1);
    }
  };
  return { write, commit, recover, abort: () => producer.abort() };
}

/** Returns a function that runs a step in all applications at once. */
function startApplications(cluster: VirtualBrokers) {
  const applications = PRODUCERS.map((partition) => application(cluster, partition));
  return (step: (each: ReturnType<typeof application>) => Promise<void>) =>
    cluster.wait(Promise.all(applications.map(step)));
}

async function assertOnlyCommitsVisible(cluster: VirtualBrokers) {
  await cluster.runFor(1000);
  const { clientPorts, clientOptions } = cluster;
  const consumer = new Consumer(clientPorts, { ...clientOptions, isolationLevel: 'read_committed' });
  const groups = new GroupAdmin(clientPorts, clientOptions);
  for (const partition of PRODUCERS) {
    consumer.assign([{ topic: 't', partition, offset: 'earliest' }]);
    const records = (await cluster.wait(consumer.fetch(5000))).flatMap((fetched) => fetched.records);
    assert.deepEqual(new Set(records.map(({ value }) => String(value))), new Set(['commit']));
    assert.equal(consumer.position('t', partition), consumer.highWatermark('t', partition));
    const offsets = await cluster.wait(groups.committedOffsets(`g${partition}`, true));
    assert.deepEqual(
      offsets.map((offset) => offset.partition),
      [OFFSET_PARTITION.commit],
    );
  }
}

for (const version of [1, 2])
  for (const brokers of [[1], [1, 2]])
    test(`aborts survive power losses, version ${version}, replication factor ${brokers.length}`, async () => {
      const cluster = await startCluster(brokers, version);
      const all = startApplications(cluster);
      const losePower = async () => {
        for (const id of brokers) cluster.node(id).kill('power');
        await cluster.wait(Promise.all(brokers.map((id) => cluster.node(id).start())));
      };
      await all(({ commit }) => commit());
      for (const moment of ['completed', 'decided', 'open']) {
        await all(({ write }) => write('abort'));
        if (moment === 'open') await losePower();
        await all(({ abort }) => abort());
        if (moment === 'completed') await cluster.runFor(500);
        if (moment !== 'open') await losePower();
        await all(({ recover }) => recover());
      }
      await assertOnlyCommitsVisible(cluster);
    });

test('aborts survive a power loss after which the leader does not return', async () => {
  const cluster = await startCluster([1, 2], 1, { 'unclean.leader.election.enable': 'true' });
  const all = startApplications(cluster);
  await all(({ write }) => write('abort'));
  await all(({ abort }) => abort());
  await cluster.runFor(500);
  for (const id of [1, 2]) cluster.node(id).kill('power');
  await cluster.startNode(2);
  await all(({ recover }) => recover());
  await assertOnlyCommitsVisible(cluster);
});

/** Aborts a record, writes another after `delayMs`, and restarts the process with slow flushes. */
async function crashAfterAbort(delayMs: number) {
  const cluster = await startCluster([1], 1);
  const { write, abort } = application(cluster, 0);
  await cluster.wait(write('abort').then(abort));
  await cluster.runFor(delayMs);
  await cluster.wait(cluster.producer().send({ topic: 't', partition: 0, value: 'v' }));
  cluster.node(1).kill();
  cluster.disk(1).flushDelayMs = (path) => (path.includes('/t-0/') ? 5000 : 0);
  await cluster.startNode(1);
  await cluster.runFor(500);
  return { cluster, log: cluster.broker(1).partition('t', 0)?.log ?? assert.fail() };
}

test('after a crash, the high watermark and DeleteRecords wait for the flush of a recent abort', async () => {
  const { cluster, log } = await crashAfterAbort(100);
  assert.equal(log.highWatermark, 0);
  await cluster.wait(cluster.admin.deleteRecords([{ topic: 't', partition: 0, offset: -1 }]));
  assert.equal(log.logStartOffset, 3);
});

test('after a crash, an abort below the checkpointed high watermark hides no records', async () => {
  const { log } = await crashAfterAbort(10_000);
  assert.deepEqual([log.flushedEndOffset, log.highWatermark], [0, 3]);
});

test('transactions do not wait for the disk if odradek.transaction.flush.enable is false', async () => {
  const cluster = await startCluster([1], 2, { 'odradek.transaction.flush.enable': 'false' });
  const { write, abort, commit } = application(cluster, 0);
  await cluster.wait(write('abort'));
  cluster.disk(1).hangs = (operation, path) => operation === 'flush' && path.endsWith('.log');
  assert.ok((await cluster.timed(abort().then(commit))) < 1000);
});

test('moving a log that cannot flush an abort advances its high watermark', async () => {
  const cluster = await startCluster([1], 1, { 'log.dirs': '/a,/b' });
  const { write, abort } = application(cluster, 0);
  const log = () => cluster.broker(1).partition('t', 0)?.log ?? assert.fail();
  await cluster.wait(write('abort'));
  const source = log().path;
  const matches = (path: string) => path.startsWith(`${source}/leader-epoch`);
  cluster.disk(1).faults.add({ operation: 'open', code: 'ENOSPC', matches });
  await cluster.wait(abort());
  await cluster.runFor(100);
  assert.equal(log().highWatermark, 1);
  const path = source.startsWith('/a') ? '/b' : '/a';
  await cluster.wait(alterReplicaLogDir(cluster.admin, { topic: 't', partition: 0, broker: 1, path }));
  await cluster.waitUntil('the log has moved', () => log().path.startsWith(path));
  assert.equal(log().highWatermark, 2);
});
