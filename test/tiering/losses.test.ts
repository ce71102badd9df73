/** Each tier makes up for what the other has lost. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { alterConfigs, ConfigOperation } from '../../src/client/admin/configs.ts';
import { ConfigResourceType } from '../../src/metadata/configs/configurations-image.ts';
import { expectErrors } from '../harness/error-guard.ts';
import { KEEP_LOCAL, range, SEGMENT_BYTES, startTiered } from './tiered-fixture.ts';

for (const [damage, index] of [
  ['corrupt', 0],
  ['corrupt', 1],
  ['lost', 1],
  ['lost', 2],
] as const)
  test(`the only replica recovers from a ${damage} local segment ${index} that is also remote`, async () => {
    expectErrors(/corrupt|missing|lost/i);
    const f = await startTiered([1], KEEP_LOCAL);
    await f.produce(2);
    await f.transact(8, 'abort');
    await f.transact(3, 'commit');
    await f.produce(4);
    await f.alter({ 'local.retention.bytes': String(f.log().sizeBytes - SEGMENT_BYTES) });
    await f.awaitLocalStart(4);
    await f.cluster.runFor(3000);
    const { file } = f.log().segments[index] ?? assert.fail();
    if (damage === 'corrupt') file.write(1500, Buffer.from('x'));
    await f.restart(1, 'process', () => damage === 'lost' && f.cluster.disk(1).remove(file.path));
    await f.alter({ 'local.retention.bytes': '1' });
    await f.produce(8);
    await f.awaitLocalStart(23);
    assert.deepEqual(await f.consume(), [0, 1, 11, 12, 13, ...range(15, 27)]);
  });

test('a remote record stays aborted although recovery has split its local segment there', async () => {
  expectErrors(/corrupt|missing/i);
  const f = await startTiered([1], KEEP_LOCAL);
  await f.produce(1);
  await f.transact(4, 'abort');
  await f.cluster.runFor(3000);
  f.log().segments[0]?.file.write(1500, Buffer.from('x'));
  await f.restart(1, 'process');
  await f.alter({ 'local.retention.bytes': '1' });
  await f.awaitLocalStart(4);
  assert.deepEqual(await f.consume(), [0]);
});

test('retention.bytes counts the segments after one that was lost before its upload', async () => {
  expectErrors(/corrupt|missing|lost/i);
  const f = await startTiered([1], { 'retention.bytes': String(4 * SEGMENT_BYTES) });
  await f.produce(9);
  await f.awaitLocalStart(8);
  f.store.faults.isDown = true;
  await f.produce(5);
  await f.cluster.runFor(3000);
  const { path } = f.log().segments[0]?.file ?? assert.fail();
  await f.restart(1, 'clean', () => f.cluster.disk(1).remove(path));
  f.store.faults.clear();
  assert.ok(f.failures(1).includes('no segment is known for offsets 8 to 11'));
  for (let i = 0; i < 5; i++) {
    await f.produce(4);
    await f.cluster.runFor(3000);
  }
  await f.cluster.runFor(70_000);
  assert.deepEqual(f.remoteOffsets, [16, 20, 24, 28]);
});

for (const suffix of ['.log', '.indexes', '.rsm-manifest'])
  test(`a lost ${suffix} object is uploaded again before the local copy is deleted`, async () => {
    const f = await startTiered([1, 2], KEEP_LOCAL);
    await f.produce(9);
    await f.cluster.runFor(5000);
    const keys = f.store.keys();
    for (const key of keys) if (key.endsWith(suffix)) f.store.objects.delete(key);
    await f.alter({ 'local.retention.bytes': '1' });
    await f.awaitLocalStart(8);
    await f.cluster.waitUntil(
      'the incomplete uploads are deleted',
      () => f.store.keys().length === 6,
      40_000,
    );
    assert.ok(!f.store.keys().some((key) => keys.includes(key)), 'no object may be overwritten');
    assert.deepEqual(await f.consume(), range(0, 9));
  });

test('a leader with the wrong prefix replaces no upload that a follower depends on', async () => {
  const f = await startTiered([1, 2], KEEP_LOCAL);
  const { cluster } = f;
  await f.produce(5);
  await cluster.runFor(3000);
  cluster.node(2).settings['odradek.remote.storage'] = 's3://bucket/other';
  await f.restart(2, 'clean');
  await f.alter({ 'local.retention.bytes': '1' });
  await f.awaitLocalStart(4, 1);
  await f.restart(1, 'clean');
  await cluster.runFor(10_000);
  await cluster.stopNode(2);
  assert.deepEqual([await f.consume(), f.store.keys('other')], [range(0, 5), []]);
});

test('the only replica uploads its local segments again after the store has lost everything', async () => {
  const f = await startTiered([1], KEEP_LOCAL);
  await f.produce(9);
  await f.cluster.runFor(5000);
  f.store.objects.clear();
  await f.alter({ 'local.retention.bytes': '1' });
  await f.awaitLocalStart(8);
  assert.deepEqual(await f.consume(), range(0, 9));
});

test('the metadata topic rejects configs that would delete records in use', async () => {
  const { cluster } = await startTiered([1], { 'retention.ms': '100000' });
  await cluster.runFor(3000);
  const set = async (name: string, value: string) => {
    const resource = { type: ConfigResourceType.TOPIC, name: '__remote_log_metadata' };
    const change = { name, value, operation: ConfigOperation.SET };
    const [result] = await cluster.wait(alterConfigs(cluster.admin, [resource], [change]));
    return result?.error?.message ?? 'accepted';
  };
  assert.match(await set('cleanup.policy', 'compact'), /locates the remote segments/);
  assert.match(await set('retention.bytes', '1000000'), /locates the remote segments/);
  assert.match(await set('retention.ms', '99999'), /locates the remote segments/);
  assert.equal(await set('retention.ms', '200000'), 'accepted');
});
