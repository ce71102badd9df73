import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { VirtualBrokers } from '../../harness/cluster/virtual-brokers.ts';
import { expectErrors } from '../../harness/error-guard.ts';
import { consume, leaderLog, MirrorFixture, produce, startCluster, T0 } from '../mirror-fixture.ts';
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

async function restart(cluster: VirtualBrokers, whileStopped = () => {}) {
  await cluster.stopNode(1);
  whileStopped();
  await cluster.startNode(1);
}

function loseLog(cluster: VirtualBrokers, topic = 't') {
  const { path } = leaderLog(cluster, topic);
  return restart(cluster, () => cluster.disk(1).rename(path, `/lost-${Math.floor(cluster.nowMs)}`));
}

/** Restarts twice without a backup. A gap in the middle is made legal as the recovery guide describes. */
async function loseSegment(cluster: VirtualBrokers, index: number, topic = 't') {
  expectErrors(
    'log.records_missing_between_segments',
    'log.records_missing_at_end',
    'replica.corrupt',
    'replica.unrepairable',
  );
  const disk = cluster.disk(1);
  const { path, segments } = leaderLog(cluster, topic);
  const file = segments[index]?.file.path ?? assert.fail();
  cluster.objectStore.faults.isDown = true;
  await restart(cluster, () => disk.remove(file));
  await cluster.runFor(500);
  await restart(cluster, () => {
    for (const { name } of index === 1 ? disk.list(path) : [])
      if (/-evidence|^0+1\./.test(name)) disk.remove(`${path}/${name}`);
  });
  cluster.objectStore.faults.clear();
}

/** The backup that a restore recommends. */
async function keptId({ objectStore }: VirtualBrokers) {
  const { report } = await BucketFixture.snapshotOf(objectStore).describe();
  return /earlier-backup-kept: .*--backup (\S+)\./.exec(report)?.[1] ?? assert.fail('no backup was kept');
}

function saved(cluster: VirtualBrokers, backupId?: string) {
  const { values, outcome } = BucketFixture.snapshotOf(cluster.objectStore, backupId).read(
    leaderLog(cluster).topicId,
  );
  return values + outcome;
}

function parts({ objectStore }: VirtualBrokers) {
  return objectStore.keys(COPIES).filter((key) => key.endsWith('.part'));
}

for (const [index, remaining] of ['12', '02', '01'].entries())
  test(`the copy is kept if the only replica loses segment ${index} of three and restarts again`, async () => {
    const { cluster, store, write, awaitBackup } = await startCompacted({
      'cleanup.policy': 'compact,delete',
      'segment.ms': '100',
      'min.compaction.lag.ms': '3600000',
    });
    // The copy is replaced once it is twice as large as the log.
    for (const key of [0, 1, 2]) await write(String(key), key === index ? 1000 : 0);
    await awaitBackup();
    await loseSegment(cluster, index);
    await produce(cluster, ['3']);
    await cluster.runFor(3000);
    assert.equal(saved(cluster), `${remaining}3`);
    const backupId = await keptId(cluster);
    assert.equal(saved(cluster, backupId), '012');

    store.objects.delete(String(cluster.node(1).log.find(({ event }) => event === 'backup.kept')?.['key']));
    await cluster.runFor(2000);
    assert.equal(parts(cluster).length, 1);
    assert.match(saved(cluster, backupId), /^The store has no backup/);
    await restart(cluster);
    await cluster.wait(cluster.admin.deleteRecords([{ ...T0, offset: -1 }]));
    await cluster.runFor(3000);
    assert.deepEqual([...keptKeys(cluster), ...parts(cluster)], []);
  });

test('without retention, a lost start is evident even without the corruption marker', async () => {
  const { cluster, write, awaitBackup } = await startCompacted({ 'segment.ms': '100' });
  for (const key of 'ab') await write(key);
  await awaitBackup();
  const { path } = leaderLog(cluster);
  await loseSegment(cluster, 0);
  cluster.disk(1).remove(`${path}/damage-checkpoint`);
  await cluster.runFor(3000);
  assert.deepEqual([saved(cluster), saved(cluster, await keptId(cluster))], ['1', '01']);
});

test('the backup continues after a power loss of all replicas, and keeps what they lost', async () => {
  const { cluster, store, write, awaitBackup } = await startCompacted({}, [1, 2]);
  await cluster.createTopic('__consumer_offsets', [[1, 2]]);
  await write('a');
  await commit(cluster, { t: 1 });
  await awaitBackup();
  const { path } = leaderLog(cluster).segments[0]?.file ?? assert.fail();
  for (const id of [1, 2]) {
    cluster.node(id).kill('power');
    // The simulated disk may have kept the unflushed batch.
    if (!cluster.disk(id).exists(path)) continue;
    const file = cluster.disk(id).open(path, 'open-or-create');
    file.truncate(0);
    file.close();
  }
  for (const id of [1, 2]) await cluster.startNode(id);
  await produce(cluster, ['x', 'y']);
  await commit(cluster, { t: 2 });
  await cluster.runFor(3000);
  assert.equal(saved(cluster), 'xy');
  assert.deepEqual(await savedOffsets(cluster), ['g:2']);
  assert.equal(saved(cluster, await keptId(cluster)), '0');
  await cluster.wait(cluster.admin.deleteTopics(['t']));
  await cluster.runFor(2000);
  assert.doesNotMatch(store.keys().join(), /\/copy\./);
});

test('a mirror restores the state before either of two losses', async () => {
  const { cluster, store } = await startCompacted();
  for (const value of 'ab') {
    await produce(cluster, [value]);
    await cluster.runFor(3000);
    await loseLog(cluster);
  }
  await cluster.runFor(3000);
  const second = cluster.node(1).log.findLast(({ event }) => event === 'backup.kept')?.['backup'];
  assert.equal(saved(cluster, String(second)), 'b');
  const sourceClusterId = await keptId(cluster);
  assert.equal((await BucketFixture.snapshotOf(store, sourceClusterId).describe()).report, '');
  const f = new MirrorFixture(cluster, await startCluster(1, { settings }, cluster));
  await f.change({ type: 'create', mirror: 'm', sourceClusterId, settings: { 'remote.storage': LOCATION } });
  await f.catchUp();
  await f.cutOver('failover');
  assert.deepEqual(await consume(f.destination), ['0:a']);
});

for (const pattern of [/copy\..*gz$/, /part$/])
  test(`the other parts of a lost log are kept despite a bad object that matches ${pattern}`, async () => {
    const { cluster, store, write, awaitBackup } = await startCompacted({ 'segment.ms': '100' });
    for (const key of 'abc') {
      await write(key, 100_000);
      await awaitBackup();
    }
    const [, ...others] = parts(cluster);
    const key = corrupt(cluster, pattern);
    if (key.endsWith('.part')) {
      store.objects.delete(key);
      await loseSegment(cluster, 2);
    } else await loseLog(cluster);
    await produce(cluster, ['x']);
    await cluster.runFor(3000);
    assert.match(saved(cluster), /^\d*x$/);
    assert.deepEqual(
      others.map((other) => store.objects.has(other)),
      [true, true],
    );
  });

for (const loss of ['log', 'first segment'])
  test(`group offsets are kept once if their ${loss} is lost`, async () => {
    const { cluster } = await startCompacted();
    const topic = '__consumer_offsets';
    await cluster.createTopic(topic, [[1]], { 'cleanup.policy': 'compact', 'segment.ms': '100' });
    for (const group of 'gh') {
      await commit(cluster, { t: 1 }, group);
      await cluster.runFor(2000);
    }
    await (loss === 'log' ? loseLog(cluster, topic) : loseSegment(cluster, 0, topic));
    await commit(cluster, { t: 2 }, 'h');
    await cluster.runFor(3000);
    await restart(cluster);
    await cluster.runFor(3000);
    assert.deepEqual(await savedOffsets(cluster), ['h:2']);
    assert.deepEqual((await savedOffsets(cluster, await keptId(cluster))).sort(), ['g:1', 'h:1']);
    assert.equal(keptKeys(cluster).length, 1);
  });

test('a corrupt document of an empty coordinator log does not stop its backup', async () => {
  const { cluster } = await startCompacted();
  await cluster.createTopic('__consumer_offsets', [[1]]);
  await cluster.runFor(4000);
  await restart(cluster, () => void corrupt(cluster, /groups/));
  await commit(cluster, { t: 1 });
  await cluster.runFor(3000);
  assert.deepEqual(await savedOffsets(cluster), ['g:1']);
});
