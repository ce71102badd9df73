// Tests dynamic configs in a running cluster, in virtual time.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { alterConfigs, ConfigOperation } from '../../src/client/admin/configs.ts';
import { ConfigResourceType } from '../../src/metadata/configs/configurations-image.ts';
import { VirtualBrokers } from '../harness/cluster/virtual-brokers.ts';
import { findUndersizedInternalTopics } from '../../src/client/admin/internal-replicas.ts';

const PARTITIONS = [0, 1, 2, 3];

test('changing num.replica.fetchers redistributes partitions over the new number of fetchers', async () => {
  const cluster = await VirtualBrokers.start();
  await cluster.createTopic(
    't',
    PARTITIONS.map(() => [1, 2]),
    { 'min.insync.replicas': '2' },
  );
  await cluster.wait(cluster.admin.describeTopics(['t']));
  const producer = cluster.producer();
  const follower = cluster.broker(2);
  const { counters } = cluster.broker(1);
  let rounds = 0;
  const write = async (): Promise<void> => {
    for (const end = rounds + 20; rounds < end; rounds++)
      await Promise.all(
        PARTITIONS.map((partition) => producer.send({ topic: 't', partition, value: 'value' })),
      );
  };
  await cluster.wait(write());
  await cluster.runFor(2000);
  /**
   * Changes the config under load, then infers the number of fetchers from the rate of idle fetches, each of
   * which waits 500 ms.
   */
  const measureFetchersAfterSetting = async (fetchers: number): Promise<number> => {
    const changes = [
      { name: 'num.replica.fetchers', operation: ConfigOperation.SET, value: String(fetchers) },
    ];
    const altered = alterConfigs(cluster.admin, [{ type: ConfigResourceType.BROKER, name: '2' }], changes);
    await cluster.wait(Promise.all([write(), altered]), 5000);
    await cluster.runFor(2000);
    const before = counters.fetchesDelayed;
    await cluster.runFor(10_000);
    // In 10 s, each idle fetcher sends 20 fetches.
    return Math.round((counters.fetchesDelayed - before) / 20);
  };
  for (const fetchers of [2, 4, 2, 1]) assert.equal(await measureFetchersAfterSetting(fetchers), fetchers);
  for (const partition of PARTITIONS)
    assert.equal(follower.partition('t', partition)?.log?.logEndOffset, rounds);
  assert.equal(follower.counters.failedReplicaFetches, 0);
});

test('a cluster warns about internal topics that still have single-node replication settings', async () => {
  const cluster = await VirtualBrokers.start({
    'default.replication.factor': '3',
    'transaction.state.log.min.isr': '2',
    'share.coordinator.state.topic.min.isr': '2',
  });
  await cluster.createTopic('__consumer_offsets', [[1]]);
  for (const topic of ['__transaction_state', '__share_group_state'])
    await cluster.createTopic(topic, [[1, 2, 3]], { 'min.insync.replicas': '1' });
  await cluster.runFor(1000);
  const log = cluster.lines.join('\n');
  assert.match(log, /alter topic __share_group_state -c min\.insync\.replicas=2/);
  assert.match(log, /__consumer_offsets.*"topic\.internal_under_replicated"/);
  assert.match(
    log,
    /alter topic __transaction_state -c min\.insync\.replicas=2.*"config\.static_overridden"/,
  );
});

test('internal topics follow the size of the cluster unless their replication factor is set', async () => {
  const cluster = await VirtualBrokers.start({
    'default.replication.factor': '3',
    'min.insync.replicas': '2',
  });
  await cluster.createTopic('__consumer_offsets', [[1]]);
  await cluster.wait(cluster.producer({ transactionalId: 'first' }).begin());
  assert.equal(cluster.partition('__transaction_state').replicas.length, 3);
  const [described] = await cluster.wait(cluster.admin.describeTopicConfigs(['__transaction_state']));
  assert.equal(described?.configs.find(({ name }) => name === 'min.insync.replicas')?.value, '2');
  assert.partialDeepStrictEqual(await cluster.wait(findUndersizedInternalTopics(cluster.admin)), [
    { topic: '__consumer_offsets', replicas: 1, configured: 3 },
  ]);

  for (const name of ['transaction.state.log.replication.factor', 'default.replication.factor']) {
    const chosen = await VirtualBrokers.start({ 'default.replication.factor': '3', [name]: '1' });
    await chosen.wait(chosen.producer({ transactionalId: 'first' }).begin());
    assert.equal(chosen.partition('__transaction_state').replicas.length, 1, name);
    // Only a cluster whose other topics have one replica too is not told.
    const undersized = await chosen.wait(findUndersizedInternalTopics(chosen.admin));
    assert.deepEqual(
      undersized.map(({ needed, leftoverSetting }) => [needed, leftoverSetting]),
      name === 'default.replication.factor' ? [] : [[3, name]],
    );
  }
});

test('__remote_log_metadata is checked like the other internal topics, also with a custom prefix', async () => {
  const cluster = await VirtualBrokers.start({
    'odradek.remote.storage': '/store',
    'remote.log.metadata.manager.impl.prefix': 'm.',
    'm.remote.log.metadata.topic.replication.factor': '3',
  });
  const topic = '__remote_log_metadata';
  await cluster.createTopic(topic, [[1, 2]], { 'min.insync.replicas': '1' });
  await cluster.runFor(1000);
  const log = cluster.lines.join('\n');
  assert.match(
    log,
    /"m\.remote\.log\.metadata\.topic\.replication\.factor":3.*"topic\.internal_under_replicated"/,
  );
  assert.match(log, /alter topic __remote_log_metadata -c min\.insync\.replicas=2/);
  assert.partialDeepStrictEqual(await cluster.wait(findUndersizedInternalTopics(cluster.admin)), [
    { topic, replicas: 2, configured: 3 },
  ]);
});
