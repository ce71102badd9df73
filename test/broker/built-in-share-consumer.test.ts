import assert from 'node:assert/strict';
import { test } from 'node:test';
import { GroupAdmin } from '../../src/client/admin/group-admin.ts';
import { ShareConsumer, type ShareConsumerOptions } from '../../src/client/consumer/share/share-consumer.ts';
import type { ShareRecord } from '../../src/client/consumer/share/share-session.ts';
import { VirtualBrokers } from '../harness/cluster/virtual-brokers.ts';

const LOCK_MS = 15_000;

/** Starts a cluster with the topic `t` and the share group `g`, which starts at offset 0. */
async function start(replicas: number[][], settings: Record<string, string> = {}) {
  const cluster = await VirtualBrokers.start({
    'offsets.topic.num.partitions': '1',
    'offsets.topic.replication.factor': '3',
    'share.coordinator.state.topic.num.partitions': '1',
    'share.coordinator.state.topic.replication.factor': '3',
    'group.share.record.lock.duration.ms': String(LOCK_MS),
    ...settings,
  });
  await cluster.createTopic('t', replicas);
  const groups = new GroupAdmin(cluster.clientPorts, cluster.clientOptions);
  const starts = replicas.map((_, partition) => ({ topic: 't', partition, offset: 0 }));
  for (const { error } of await cluster.wait(groups.shareOffsets.alter('g', starts)))
    assert.equal(error, null);
  const producer = cluster.producer();
  return {
    cluster,
    groups,
    produce: (values: string, partition = 0) =>
      cluster.wait(
        Promise.all(values.split('').map((value) => producer.send({ topic: 't', partition, value }))),
      ),
    join: (options: Partial<ShareConsumerOptions> = {}) =>
      new ShareConsumer(cluster.clientPorts, {
        ...cluster.clientOptions,
        groupId: 'g',
        topics: ['t'],
        ...options,
      }),
    /** Polls until it has `count` records. */
    take: async (consumer: ShareConsumer, count: number) => {
      const records: ShareRecord[] = [];
      while (records.length < count) {
        const polled = await cluster.wait(consumer.poll(60_000, count - records.length));
        assert.notEqual(polled.length, 0, `received only ${show(records)}`);
        records.push(...polled);
      }
      return records;
    },
  };
}

/** Formats records as their values and delivery counts. */
function show(records: readonly ShareRecord[]): string {
  return records
    .map(({ record, deliveryCount }) => `${String(record.value)}${deliveryCount}`)
    .sort()
    .join(' ');
}

test('members split a batch, and only released records are delivered again', async () => {
  const { cluster, groups, produce, join, take } = await start([[1, 2, 3]]);
  await produce('abcde');
  const [first, second] = [join({ acquireMode: 'record_limit' }), join()];
  const records = await take(first, 3);
  assert.equal(show(records), 'a1 b1 c1');
  assert.equal(show(await take(second, 2)), 'd1 e1');
  for (const [i, type] of (['accept', 'release', 'reject'] as const).entries())
    first.acknowledge(records[i] as ShareRecord, type);
  assert.deepEqual(await cluster.wait(first.commit()), []);
  assert.deepEqual(await cluster.wait(second.close()), []);
  const closedMs = cluster.clock.monotonicMs();
  const again = await take(first, 3);
  assert.ok(cluster.clock.monotonicMs() - closedMs < LOCK_MS / 2, 'closing must release the records');
  assert.match(show(again), /^b2 d\d e\d$/);
  for (const record of again) first.acknowledge(record);
  assert.deepEqual(await cluster.wait(first.poll(2000)), []);
  assert.equal(first.isDrained, true);
  assert.deepEqual(await cluster.wait(first.close()), []);
  assert.equal((await cluster.wait(groups.shareOffsets.describe('g')))[0]?.lag, 0);
  assert.equal((await cluster.wait(groups.describeGroups(['g'])))[0]?.state, 'Empty');
});

test('a renewal keeps a record acquired, and an acknowledgement after the lock has expired fails', async () => {
  const { cluster, produce, join, take } = await start([[1, 2, 3]]);
  await produce('ab');
  const consumer = join();
  const [renewed, expired] = (await take(consumer, 2)) as [ShareRecord, ShareRecord];
  await cluster.runFor(LOCK_MS * 0.7);
  consumer.acknowledge(renewed, 'renew');
  assert.deepEqual(await cluster.wait(consumer.commit()), []);
  await cluster.runFor(LOCK_MS * 0.7);
  consumer.acknowledge(renewed);
  assert.deepEqual(await cluster.wait(consumer.commit()), []);
  consumer.acknowledge(expired);
  const [failure] = await cluster.wait(consumer.commit());
  assert.match(failure?.error.message ?? '', /INVALID_RECORD_STATE/);
  assert.deepEqual(failure?.offsets, [{ firstOffset: 1, lastOffset: 1 }]);
  assert.equal(show(await take(consumer, 1)), 'b2');
});

test('the consumer follows leaders and coordinators through a rolling restart', async () => {
  const { cluster, produce, join, take } = await start([
    [1, 2, 3],
    [2, 3, 1],
    [3, 1, 2],
  ]);
  const consumer = join();
  for (const node of [1, 2, 3]) {
    await cluster.stopNode(node);
    for (const partition of [0, 1, 2]) await produce(String(node), partition);
    const records = await take(consumer, 3);
    assert.deepEqual(
      records.map(({ record }) => record.offset),
      [node - 1, node - 1, node - 1],
    );
    for (const record of records) consumer.acknowledge(record);
    assert.deepEqual(await cluster.wait(consumer.commit()), []);
    await cluster.startNode(node);
    await cluster.runFor(10_000);
  }
});

test('acknowledgements fail when their session is lost, and the records are delivered again', async () => {
  const { cluster, produce, join, take } = await start([[1, 2, 3]]);
  await produce('ab');
  const consumer = join();
  const records = await take(consumer, 2);
  await cluster.stopNode(1);
  await cluster.startNode(1);
  for (const [offset, record] of records.entries()) {
    consumer.acknowledge(record);
    const [failure] = await cluster.wait(consumer.commit());
    assert.deepEqual(failure?.offsets, [{ firstOffset: offset, lastOffset: offset }]);
    assert.match(failure.error.message, offset === 0 ? /was closed|SESSION_NOT_FOUND/ : /SESSION_NOT_FOUND/);
  }
  assert.match(show(await take(consumer, 2)), /^a\d b\d$/);
});

test('the consumer follows a topic that is recreated', async () => {
  const { cluster, groups, join, take } = await start([[1, 2, 3]]);
  const consumer = join();
  assert.deepEqual(await cluster.wait(consumer.poll(3000)), []);
  await cluster.wait(cluster.admin.deleteTopics(['t']));
  await cluster.createTopic('t', [
    [2, 3],
    [3, 1],
  ]);
  assert.deepEqual(await cluster.wait(consumer.poll(30_000)), []);
  assert.equal((await cluster.wait(groups.describeGroups(['g'])))[0]?.members[0]?.assignment.length, 2);
  await cluster.wait(cluster.producer().send({ topic: 't', partition: 1, value: 'a' }));
  assert.equal(show(await take(consumer, 1)), 'a1');
});

test('consumers that take one record each acquire no others, which would use up their delivery attempts', async () => {
  const { cluster, produce, join } = await start([
    [1, 2, 3],
    [2, 3, 1],
    [3, 1, 2],
    [1, 3, 2],
  ]);
  for (const [partition, values] of ['abcdef', 'gh', 'ij', 'kl'].entries()) await produce(values, partition);
  const records: ShareRecord[] = [];
  for (let run = 0; run < 12; run++) {
    const consumer = join({ acquireMode: 'record_limit' });
    for (const record of await cluster.wait(consumer.poll(10_000, 1, 1))) {
      consumer.acknowledge(record);
      records.push(record);
    }
    assert.deepEqual(await cluster.wait(consumer.close()), []);
  }
  assert.equal(show(records), 'a1 b1 c1 d1 e1 f1 g1 h1 i1 j1 k1 l1');
});
