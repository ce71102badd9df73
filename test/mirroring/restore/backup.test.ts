import assert from 'node:assert/strict';
import { test } from 'node:test';
import { openBucket } from '../../../src/cli/mirror/source-access.ts';
import { BucketCatalog } from '../../../src/mirroring/bucket/bucket-catalog.ts';
import { Random } from '../../../src/base/random.ts';
import { finishSteps } from '../../../src/base/steps.ts';
import { alterConfigs, ConfigOperation } from '../../../src/client/admin/configs.ts';
import { ConfigResourceType } from '../../../src/metadata/configs/configurations-image.ts';
import { encodeLines } from '../../../src/mirroring/bucket/backup-documents.ts';
import { bucketSide } from '../../../src/mirroring/verify/readable-side.ts';
import { verify } from '../cli/verify-fixture.ts';
import { consume, MirrorFixture, produce, startCluster, T0 } from '../mirror-fixture.ts';
import { commit } from '../sync/sync-helpers.ts';
import {
  COPIES,
  corrupt,
  keptKeys,
  LOCATION,
  savedOffsets,
  settings,
  startCompacted,
} from './backup-fixture.ts';
import { BucketFixture } from './bucket-fixture.ts';

/** Tombstones disappear with the second cleaning pass. */
const EAGER = { 'delete.retention.ms': '0', 'min.cleanable.dirty.ratio': '0', 'segment.ms': '100' };

test('a backup uploads only changes, and removes the copies that are no longer needed', async () => {
  const { cluster, store, write, awaitBackup } = await startCompacted();
  await write('large', 100_000);
  await awaitBackup();
  const uploads = new Map<string, number>();
  store.onPut = (key, { length }) => uploads.set(key, length);
  const keyCount = store.keys().length;
  await cluster.runFor(5000);
  assert.ok([...uploads.keys()].every((key) => key.includes('/heartbeat.')));
  assert.equal(store.keys().length, keyCount);
  const { backupMs } = await BucketFixture.snapshotOf(store).describe();
  assert.ok(cluster.clock.wallMs() - (backupMs ?? 0) < 2000);
  await cluster.stopNode(1);
  await cluster.startNode(1);
  for (const key of 'abcdefgh') await write(key);
  await awaitBackup();
  assert.ok(Math.max(...uploads.values()) < 10_000);
  const parts = () => store.keys(COPIES).filter((key) => key.endsWith('.part'));
  assert.equal(parts().length, 2);

  store.objects.delete(parts()[0] ?? '');
  await write('repair');
  await awaitBackup();

  const change = { name: 'cleanup.policy', value: 'delete', operation: ConfigOperation.SET };
  await cluster.wait(alterConfigs(cluster.admin, [{ type: ConfigResourceType.TOPIC, name: 't' }], [change]));
  await cluster.runFor(2000);
  assert.deepEqual(parts(), []);
  assert.match((await BucketFixture.snapshotOf(store).describe()).report, /topic-not-uploaded: .*0 to 9/);
  await cluster.wait(cluster.admin.deleteTopics(['t']));
  await cluster.runFor(2000);
  assert.deepEqual(
    store.keys().filter((key) => key.includes('/copy.')),
    [],
  );
});

test('a tombstone that expires during an outage does not resurrect its key', async () => {
  const { cluster, store, topicId, write, awaitBackup } = await startCompacted(EAGER);
  await write('large', 100_000);
  await write('deleted');
  await awaitBackup();
  store.faults.isDown = true;
  await write('deleted', null);
  for (const key of 'abcdef') await write(key);
  assert.ok(!(await consume(cluster)).includes('2:null'));
  assert.match(await cluster.metrics(1), /^odradek_backup_failures_total [1-9]/m);
  store.faults.clear();
  await awaitBackup();
  const follower = BucketFixture.snapshotOf(store).read(topicId, { endOffset: 2, sourceEpoch: 0 });
  assert.equal(follower.outcome, 'tombstones-expired');
});

for (const retentionMs of ['0', '86400000'])
  test(`compaction neither fails a copy nor changes its keys, with delete.retention.ms=${retentionMs}`, async () => {
    const { cluster, store, write, restore, awaitBackup } = await startCompacted({
      ...EAGER,
      'delete.retention.ms': retentionMs,
    });
    store.faults.isDown = true;
    await write('deleted');
    for (const key of 'abcdef') await write(key, 900_000);
    await write('updated');
    store.faults.clear();
    store.faults.isFrozen = true;
    store.faults.affects = ({ key }) => key.endsWith('.part');
    await cluster.runFor(2000);
    const failureCount = async () =>
      /^odradek_backup_failures_total .*/m.exec(await cluster.metrics(1))?.[0] ?? assert.fail();
    const earlierCount = await failureCount();
    await write('deleted', null);
    for (const key of ['updated', 'w', 'x', 'y', 'z']) await write(key);
    store.faults.clear();
    await cluster.waitUntil('there is a copy', () => store.keys().some((key) => /copy\..*gz$/.test(key)));
    restore();
    assert.equal(await failureCount(), earlierCount);
    await awaitBackup();
  });

test('a former leader deletes nothing once its successor has claimed the copy', async () => {
  const { cluster, store, write, awaitBackup } = await startCompacted({}, [1, 2]);
  await write('a');
  await awaitBackup();
  store.onPut = (key, _content, client) => {
    if (client === 'n1' && /copy\..*gz$/.test(key)) cluster.node(1).freeze();
  };
  await write('b');
  store.faults.isFrozen = true;
  store.faults.affects = ({ client, operation, key }) =>
    client === 'n2' && operation === 'put' && /copy\..*gz$/.test(key);
  const claims = () => store.keys(COPIES).filter((key) => key.endsWith('.claim'));
  await cluster.waitUntil('the next leader has claimed the copy', () => claims().length === 2);
  const keys = store.keys(COPIES);
  cluster.node(1).thaw();
  await cluster.runFor(1000);
  assert.deepEqual(store.keys(COPIES), keys);
  store.faults.clear();
  await write('c');
  await awaitBackup();
  assert.equal(claims().length, 1);
});

test('the bucket is consistent after every request, despite crashes and delayed writes', async () => {
  const { cluster, store, write, restore, awaitBackup } = await startCompacted(EAGER, [1, 2]);
  const random = new Random(1);
  await write('large', 2000);
  await awaitBackup();
  const snapshots: BucketFixture[] = [];
  store.onPut = store.onDelete = (key: string) => {
    if (key.includes('/copy.')) snapshots.push(BucketFixture.snapshotOf(store));
  };
  Object.assign(store.faults, {
    errorRate: 0.02,
    lostResponseRate: 0.02,
    lateWriteRate: 0.1,
    latencyMs: [1, 80],
  });
  for (let i = 1; i <= 60; i++) {
    const [key = 0, kind = 0] = random.bytes(2);
    await write(String(key % 8), kind % 3 === 0 ? null : 0);
    if (i % 30 !== 15) continue;
    const { leader } = cluster.partition('t');
    cluster.node(leader).kill();
    await cluster.startNode(leader);
  }
  store.faults.clear();
  await awaitBackup();
  assert.ok(new Set(snapshots.map((snapshot) => restore(snapshot))).size > 5);
  assert.deepEqual(keptKeys(cluster), []);
});

test('the backup continues after the only replica has lost power', async () => {
  const { cluster, write, awaitBackup } = await startCompacted();
  await cluster.createTopic('__consumer_offsets', [[1]]);
  for (let offset = 1; offset <= 4; offset++) {
    await write(String(offset));
    await commit(cluster, { t: offset });
    await awaitBackup();
    assert.deepEqual(await savedOffsets(cluster), [`g:${offset}`]);
    cluster.node(1).kill('power');
    await cluster.startNode(1);
    await cluster.runFor(3000);
    assert.deepEqual(keptKeys(cluster), []);
  }
});

test('the backup continues after __consumer_offsets was recreated with a lower leader epoch', async () => {
  const { cluster } = await startCompacted();
  await cluster.createTopic('__consumer_offsets', [[1]]);
  await cluster.stopNode(1);
  await cluster.startNode(1);
  await commit(cluster, { t: 1 });
  await cluster.runFor(3000);
  await cluster.wait(cluster.admin.deleteTopics(['__consumer_offsets']));
  await cluster.runFor(500);
  await cluster.createTopic('__consumer_offsets', [[1]]);
  await commit(cluster, { t: 2 }, 'h');
  await cluster.runFor(3000);
  assert.deepEqual(await savedOffsets(cluster), ['h:2']);
});

test('an idle broker replaces corrupt parts and documents', async () => {
  const fast = { 'odradek.remote.backup.interval.ms': '100' };
  const { cluster, store, write, awaitBackup } = await startCompacted({}, [1], fast);
  await write('a');
  await awaitBackup();
  for (const patterns of [[/part$/, /topics/], [/copy\..*gz$/]]) {
    const keys = patterns.map((pattern) => corrupt(cluster, pattern));
    await cluster.waitUntil('they are replaced', () => !keys.some((key) => store.objects.has(key)));
  }
  await awaitBackup();
  assert.equal((await BucketFixture.snapshotOf(store).describe()).report, '');
});

test('an operator can skip the rest of a corrupt part', async () => {
  const { cluster, write, awaitBackup } = await startCompacted();
  await write('a');
  await write('large', 100_000);
  await awaitBackup();
  await write('b');
  await awaitBackup();
  for (const node of cluster.nodes) node.kill();
  const key = corrupt(cluster, /part$/);
  const f = new MirrorFixture(cluster, await startCluster(1, { settings }, cluster));
  await f.create({ 'remote.storage': LOCATION, 'sync.interval.ms': '15000' });
  await f.waitUntil('the partition stops', ({ topics }) => Boolean(topics[0]?.partitions[0]?.stop));
  const { stop } = await f.partition();
  assert.deepEqual(stop?.loss, { startOffset: 1, endOffset: 2 });
  assert.ok(stop.message.includes(key));
  await f.resume(true);
  await f.catchUp();
  assert.deepEqual(await consume(f.destination), ['0:0', '2:2']);
  await cluster.runFor(11_000);
  assert.equal((await f.partition()).progress?.lagRecords, 0, 'the lag is known between listings');
  const isLocalTopic = (topicId: string) => f.destination.image.topics.byId(topicId) !== undefined;
  const bucket = new BucketFixture(cluster.clock, cluster.objectStore);
  assert.partialDeepStrictEqual(await verify(f, bucketSide({ ...bucket.options(), isLocalTopic }, 2000)), {
    verdict: 'identical',
    partitions: [{ identicalCount: 2, uncompared: [stop.loss] }],
  });
});

test('a document that is too large fails before it fills the memory', () => {
  function* rows() {
    for (let i = 0; i < 1000; i++) yield 'x'.repeat(1000);
    assert.fail('all rows were read');
  }
  assert.throws(() => finishSteps(encodeLines({}, rows(), 100_000)), /exceeds/);
});

test('corrupt backup objects are named', async () => {
  const { cluster, store, topicId, write, awaitBackup } = await startCompacted();
  await cluster.createTopic('__consumer_offsets', [[1]]);
  await write('a');
  await awaitBackup();
  const truncate = (pattern: RegExp) => {
    const bucket = BucketFixture.snapshotOf(store);
    for (const [key, bytes] of store.objects)
      if (pattern.test(key)) bucket.store.objects.set(key, bytes.subarray(0, -1));
    return bucket;
  };
  await assert.rejects(truncate(/topics/).describe(), /topics\/.* is corrupt/);
  assert.match((await truncate(/offsets/).describe()).report, /offsets\.1\/.* is corrupt/);
  assert.equal((await truncate(/copy/).describe()).problems[0]?.severity, 'blocker');
  assert.match(truncate(/copy/).read(topicId).outcome, /gz is corrupt/);
  assert.match(truncate(/part$/).read(topicId).outcome, /part is shorter/);
  const bucket = truncate(/groups|acls/);
  await assert.rejects(bucket.clock.drive(bucket.catalog().acls()), /acls\/.* is corrupt/);
  const { problems } = await bucket.clock.drive(bucket.catalog().groups(() => true));
  assert.match(problems[0]?.message ?? '', /missing or corrupt: groups\.0/);
});

test('a cluster with the same ID and prefix restores across a hole, and aborts the open transaction', async () => {
  const source = await startCluster(0, { settings });
  const store = source.objectStore;
  await source.createTopic('__transaction_state', [[1]]);
  await source.createTopic('t', [[1]], { 'remote.storage.enable': 'true', 'internal.segment.bytes': '145' });
  await produce(source, ['a', 'b', 'c', 'd', 'e']);
  const producer = source.producer({ transactionalId: 'tx' });
  await source.wait(producer.begin());
  await produce(source, ['f'], producer);
  await source.wait(producer.commit());
  await source.wait(source.admin.deleteRecords([{ ...T0, offset: 1 }]));
  await source.runFor(10_000);
  for (const node of source.nodes) node.kill();
  await source.runFor(100);
  for (const key of store.keys()) if (key.includes('/00000000000000000002-')) store.objects.delete(key);
  const before = new Map(store.objects);
  const { clusterId: backupId, report } = await BucketFixture.snapshotOf(store).describe();
  assert.match(report, /records-not-uploaded: .*offsets 6 to 6 of t-0/);

  const destination = await startCluster(1, { settings, clusterId: backupId.slice(0, 22) }, source);
  const live = new BucketFixture(source.clock, store).options();
  const ports = { ...source.clientPorts, openObjectStore: () => live.store };
  const early = await source.wait(
    openBucket(ports, { 'remote.storage': LOCATION }, undefined, destination.admin),
  );
  await destination.createTopic('other', [[11]]);
  await destination.runFor(3000);
  const listing = await source.wait(new BucketCatalog(early).topics(() => true));
  assert.equal(listing.clusterId, backupId, "the destination's first backup may appear during a check");
  const bucket = BucketFixture.snapshotOf(store);
  await assert.rejects(bucket.describe(), new RegExp(`several clusters.*${backupId}`));
  const isLocalTopic = (topicId: string) => destination.image.topics.byId(topicId) !== undefined;
  assert.equal((await bucket.describe({ isLocalTopic })).clusterId, backupId);

  const f = new MirrorFixture(source, destination);
  await f.change({
    type: 'create',
    mirror: 'm',
    sourceClusterId: backupId,
    settings: { 'remote.storage': LOCATION },
  });
  await f.waitUntil('the hole is found', ({ topics }) => Boolean(topics[0]?.partitions[0]?.stop));
  assert.deepEqual((await f.partition()).stop?.loss, { startOffset: 2, endOffset: 4 });
  await f.resume(true);
  await f.catchUp();
  await f.cutOver('failover');
  assert.equal((await f.partition()).seal?.openTransactions[0]?.firstOffset, 5);
  await produce(destination, ['g']);
  assert.deepEqual(await consume(destination), ['1:b', '4:e', '7:g']);
  for (const [key, bytes] of before) assert.equal(store.objects.get(key), bytes, key);
});
