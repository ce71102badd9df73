/** A partition stops, instead of skipping or overwriting records, when its source no longer continues it. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { StopCause } from '../../src/protocol/mirrors/mirror-state.ts';
import { expectErrors } from '../harness/error-guard.ts';
import { consume, leaderLog, MirrorFixture, produce, startCluster, startPair, T0 } from './mirror-fixture.ts';
import { setConfig } from './sync/sync-helpers.ts';

async function startMirrored(configs = {}, settings = {}) {
  const mirror = await startPair();
  await mirror.source.createTopic('t', [[1]], configs);
  await produce(mirror.source, ['a1', 'b1']);
  await mirror.create({ retention: 'local', ...settings });
  await mirror.catchUp();
  return mirror;
}

async function expectStop(mirror: MirrorFixture, cause: StopCause, message: RegExp) {
  await mirror.waitUntil(
    'the partition stops',
    ({ topics }) => topics[0]?.partitions[0]?.progress?.state === 'stopped',
  );
  const { stop } = await mirror.partition();
  assert.equal(stop?.cause, cause);
  assert.match(stop.message, message);
  assert.deepEqual(await consume(mirror.destination), ['0:a1', '1:b1']);
}

test('an unclean election is detected after a restart, although the source has grown past the copy', async () => {
  const mirror = await startPair({ brokers: [1, 2] });
  const { source, destination } = mirror;
  await source.createTopic('t', [[1, 2]], { 'unclean.leader.election.enable': 'true' });
  await produce(source, ['a1']);
  await source.stopNode(2);
  await produce(source, ['b1']);
  await mirror.create();
  await mirror.catchUp();
  await destination.stopNode(11);
  await source.stopNode(1);
  await source.startNode(2);
  await produce(source, ['x', 'y', 'z']);
  await destination.startNode(11);
  await expectStop(
    mirror,
    'source-truncated',
    /offset 1 was copied from leader epoch \d.*delete the topic here/,
  );
  await mirror.resume(true);
  await source.runFor(5000);
  await expectStop(mirror, 'source-truncated', /failover/);
  await destination.wait(destination.admin.deleteTopics(['t']));
  await mirror.catchUp();
  assert.deepEqual(await consume(destination), ['0:a1', '1:x', '2:y', '3:z']);
});

test('a divergence prevents a failback, even after a resume while the source was down', async () => {
  expectErrors('log.records_missing_at_end');
  const mirror = await startMirrored({ 'internal.segment.bytes': '100' });
  const { source, destination } = mirror;
  const { path } = leaderLog(source).segments[1]?.file ?? assert.fail();
  await source.stopNode(1);
  source.disk(1).remove(path);
  await source.startNode(1);
  await produce(source, ['x']);
  assert.deepEqual(await consume(source), ['0:a1', '1:x']);
  await expectStop(mirror, 'source-truncated', /offset 1/);
  await source.stopNode(1);
  await mirror.resume();
  await source.runFor(2000);
  await mirror.cutOver('failover');
  await source.startNode(1);
  const back = new MirrorFixture(destination, source);
  await back.create({ failback: 'true' });
  await source.runFor(6000);
  assert.match(JSON.stringify(await back.describe()), /had diverged before the failover/);
});

test('a recreated topic is not appended to the old one', async () => {
  const mirror = await startMirrored();
  await mirror.source.wait(mirror.source.admin.deleteTopics(['t']));
  await mirror.source.createTopic('t', [[1]]);
  await produce(mirror.source, ['x', 'y', 'z']);
  await expectStop(mirror, 'source-recreated', /its ID is now/);
});

test('another cluster at the address of the source is not copied', async () => {
  const mirror = await startMirrored();
  await mirror.source.stop();
  const other = await startCluster(2, { brokers: [1] }, mirror.source);
  await other.createTopic('t', [[1]]);
  await produce(other, ['x', 'y', 'z']);
  await expectStop(mirror, 'source-cluster-changed', /cluster ID is now cluster2/);
  await other.stop();
  await mirror.resume();
  await mirror.source.startNode(9);
  await mirror.source.startNode(1);
  await mirror.catchUp();
  await mirror.cutOver('promote');
});

for (const isAutomatic of [false, true])
  test(`skipping expired records ${isAutomatic ? 'by setting' : 'on request'} ends the transaction whose marker was lost`, async () => {
    const mirror = await startMirrored({}, isAutomatic ? { 'skip.expired.topics': 't' } : {});
    const { source, destination } = mirror;
    const producer = source.producer({ transactionalId: 'tx' });
    await source.wait(producer.begin());
    await produce(source, ['aborted'], producer);
    await mirror.catchUp();
    await mirror.pause();
    await produce(source, ['expired'], producer);
    await source.wait(producer.abort());
    await source.wait(producer.begin());
    await produce(source, ['committed'], producer);
    await source.wait(producer.commit());
    await source.wait(source.admin.deleteRecords([{ ...T0, offset: 5 }]));
    await mirror.resume();
    if (!isAutomatic) {
      await expectStop(mirror, 'records-expired', /offsets 3 to 4.*--accept-loss/);
      await mirror.resume(true);
    }
    await mirror.catchUp();
    assert.deepEqual(await consume(destination), ['0:a1', '1:b1', '5:committed']);
    assert.deepEqual((await mirror.partition()).skipped, {
      startOffset: 3,
      endOffset: 5,
      totalCount: 2,
      earlier: [],
    });
  });

for (const retentionMs of [10_000, 600_000])
  test(`compaction during a pause of a minute, with delete.retention.ms=${retentionMs}`, async () => {
    const mirror = await startMirrored({
      'cleanup.policy': 'compact',
      'internal.segment.bytes': '150',
      'delete.retention.ms': String(retentionMs),
    });
    await mirror.pause();
    await produce(mirror.source, ['c1', 'c2', 'd1']);
    await mirror.source.runFor(60_000);
    await mirror.resume();
    if (retentionMs < 60_000) {
      await expectStop(mirror, 'tombstones-expired', /delete.retention.ms \(10000\)/);
      // A longer retention does not bring back what was removed.
      await setConfig(mirror.source, 't', 'delete.retention.ms', '600000');
      await mirror.source.runFor(35_000);
      await mirror.resume();
      await expectStop(mirror, 'tombstones-expired', /delete.retention.ms \(10000\)/);
      await mirror.resume(true);
    }
    await mirror.catchUp();
    assert.deepEqual(await consume(mirror.destination), ['0:a1', '1:b1', '3:c2', '4:d1']);
    await mirror.waitUntil(
      'the retention applies',
      ({ topics }) => topics[0]?.sourceDeleteRetentionMs === 600_000,
    );
  });

test('a failover keeps a copy that stopped because the source has deleted its records', async () => {
  const mirror = await startMirrored({}, { retention: 'source' });
  await mirror.pause();
  await produce(mirror.source, ['c1']);
  await mirror.source.wait(mirror.source.admin.deleteRecords([{ ...T0, offset: 3 }]));
  await mirror.resume();
  await expectStop(mirror, 'records-expired', /failover m --topic t" to keep this copy/);
  await mirror.cutOver('failover');
  assert.deepEqual(await consume(mirror.destination), ['0:a1', '1:b1']);
});

test('the lag in records is unknown while the mirror is paused or the source is silent', async () => {
  const mirror = await startMirrored();
  const expectLag = async (lagRecords: number | null) =>
    assert.partialDeepStrictEqual((await mirror.partition()).progress, { lagRecords, sourceEndOffset: 2 });
  await mirror.pause();
  await expectLag(null);
  assert.doesNotMatch(await mirror.destination.metrics(11), /^odradek_mirror_lag_records/m);
  await mirror.resume();
  await mirror.catchUp();
  await expectLag(0);
  mirror.source.node(1).freeze();
  await mirror.source.runFor(11_000);
  await expectLag(null);
});
