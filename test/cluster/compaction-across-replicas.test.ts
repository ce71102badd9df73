// Replicas compact independently, but a repair or a new replica combines their logs.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runSteps } from '../../src/base/steps.ts';
import { readAll } from '../../src/log/testing/log-harness.ts';
import { BatchField } from '../../src/records/batch.ts';
import { expectErrors } from '../harness/error-guard.ts';
import { startCompactedTopic } from './compacted-topic.ts';

async function start(configs = {}) {
  const topic = await startCompactedTopic(configs);
  const { cluster, logOf, waitForFullIsr } = topic;
  /** Returns which of offsets 0 (the record) and 1 (its tombstone or marker) the replica still has. */
  const offsetsOn = (id: number): number[] =>
    readAll(logOf(id))
      .map(({ offset }) => offset)
      .filter((offset) => offset < 2);
  /** Corrupts the replica's batch at offset 1. */
  const corrupt = (id: number): void => {
    expectErrors('replica.corrupt', 'cleaner.uncleanable');
    const { file } = logOf(id).segments.findLast(({ baseOffset }) => baseOffset <= 1) ?? assert.fail();
    const bytes = cluster.disk(id).readFile(file.path);
    const position = bytes.readBigInt64BE(0) === 1n ? 0 : 12 + bytes.readInt32BE(BatchField.batchLength);
    file.write(position + BatchField.crc, Buffer.alloc(4));
  };
  /** Crashes the broker as soon as it has replaced the batch. */
  const corruptAndRepair = async (id: number): Promise<void> => {
    const log = logOf(id);
    corrupt(id);
    log.corruption.report(0, 'test');
    await cluster.waitUntil('the repair', () => log.corruption.repairCount > 0);
    assert.deepEqual(offsetsOn(id), [0, 1]);
    cluster.node(id).kill('process');
    await cluster.startNode(id);
    await waitForFullIsr();
  };
  /** Restarts the broker without its segments, and waits until it has fetched them again. */
  const loseSegments = async (id: number): Promise<void> => {
    expectErrors('replica.corrupt', 'log.records_missing_at_end');
    const { path } = logOf(id);
    await cluster.stopNode(id);
    for (const { name } of cluster.disk(id).list(path))
      if (/\.(log|index|timeindex)$/.test(name)) cluster.disk(id).remove(`${path}/${name}`);
    await cluster.startNode(id);
    await waitForFullIsr();
  };
  return { ...topic, offsetsOn, corrupt, corruptAndRepair, loseSegments };
}

test('a tombstone is kept while a replica is down, and is removed once all replicas have it', async () => {
  const { cluster, send, compact, offsetsOn } = await start();
  await send('deleted', 'value');
  await cluster.stopNode(3);
  await send('deleted', null);
  await compact();
  assert.deepEqual([1, 2].map(offsetsOn), [[1], [1]]);
  await cluster.startNode(3);
  await cluster.waitUntil('the replica is in sync', () => cluster.partition('t').isr.length === 3);
  await compact();
  assert.deepEqual([1, 2, 3].map(offsetsOn), [[], [], []]);
});

for (const [role, laggingId] of [
  ['follower', 3],
  ['leader', 1],
] as const)
  test(`a deleted key stays deleted through a repair if the ${role} is the last to compact it`, async () => {
    const { send, compact, setCleaner, offsetsOn, corruptAndRepair } = await start();
    await setCleaner(laggingId, 'paused');
    await send('deleted', 'value');
    await send('deleted', null);
    await compact();
    assert.deepEqual([laggingId, 2].map(offsetsOn), [[0, 1], [1]]);
    await corruptAndRepair(3);
    await setCleaner(laggingId, 'running');
    await compact();
    assert.deepEqual([1, 2, 3].map(offsetsOn), [[], [], []]);
  });

for (const outcome of ['abort', 'commit'] as const)
  test(`the marker of a transaction's ${outcome} is kept until no replica has its records`, async () => {
    const { cluster, send, compact, setCleaner, logOf, offsetsOn, corruptAndRepair } = await start();
    if (outcome === 'abort') await setCleaner(3, 'paused');
    const producer = cluster.producer({ transactionalId: 'a' });
    await cluster.wait(producer.begin());
    await send('key', 'old', producer);
    await cluster.wait(producer[outcome]());
    await compact();
    // A committed record is superseded only after this replica has compacted past the marker.
    await setCleaner(3, 'paused');
    await cluster.wait(producer.begin());
    await send('key', 'new', producer);
    await cluster.wait(producer.commit());
    await compact();
    assert.deepEqual([1, 2, 3].map(offsetsOn), [[1], [1], [0, 1]]);
    await corruptAndRepair(3);
    await setCleaner(3, 'running');
    await compact();
    assert.deepEqual([1, 2, 3].map(offsetsOn), [[], [], []]);
    assert.equal(logOf(3).lastStableOffset, logOf(3).highWatermark);
  });

test('a replica that is in sync but does not respond keeps the others from removing a tombstone', async () => {
  const { cluster, send, compact, logOf, offsetsOn } = await start();
  // Both still reach the leader.
  cluster.internet.block('n2', 'n3');
  cluster.internet.block('n3', 'n2');
  await send('deleted', 'value');
  await send('deleted', null);
  for (let i = 0; i < 5; i++) await compact();
  assert.deepEqual([1, 2, 3].map(offsetsOn), [[], [1], [1]]);
  for (let i = 0; i < 3; i++) {
    await compact();
    assert.equal(logOf(2).offsets.cleaned, logOf(1).offsets.cleaned, 'the cleaner waits for the replica');
  }
  cluster.internet.heal();
  for (let i = 0; i < 5; i++) await compact();
  assert.deepEqual([1, 2, 3].map(offsetsOn), [[], [], []]);
});

test('a replica that always compacts further than the others still removes markers', async () => {
  const { cluster, send, setCleaner, logOf, offsetsOn } = await start({ 'segment.ms': '3600000' });
  const producer = cluster.producer({ transactionalId: 'a' });
  const commit = async (): Promise<void> => {
    await cluster.wait(producer.begin());
    await send('key', 'value', producer);
    await cluster.wait(producer.commit());
    await cluster.runFor(1000);
  };
  const roll = (id: number): void => runSteps(cluster.clock, logOf(id).sealActive(), assert.ifError);
  for (let i = 0; i < 8; i++) {
    await commit();
    for (const id of [1, 2]) await setCleaner(id, 'paused');
    for (const id of [1, 2]) roll(id);
    await commit();
    roll(3);
    await cluster.runFor(1000);
    for (const id of [1, 2]) await setCleaner(id, 'running');
  }
  assert.deepEqual([1, 2, 3].map(offsetsOn), [[], [], []]);
});

test('a new copy keeps a commit marker while another replica has the superseded record', async () => {
  const { cluster, send, setCleaner, offsetsOn, loseSegments } = await start();
  let keyCount = 0;
  /** Leaves no gap that would show the new copy how far the leader has compacted. */
  const compact = async (): Promise<void> => {
    for (let i = 0; i < 6; i++) {
      await send(`unique-${keyCount++}`, 'value');
      await cluster.runFor(300);
    }
  };
  const producer = cluster.producer({ transactionalId: 'a' });
  await cluster.wait(producer.begin());
  await send('key', 'old', producer);
  await cluster.wait(producer.commit());
  await compact();
  await setCleaner(3, 'paused');
  await send('key', 'new');
  await compact();
  await setCleaner(2, 'paused');
  await loseSegments(2);
  await setCleaner(2, 'running');
  await compact();
  assert.deepEqual([1, 2, 3].map(offsetsOn), [[1], [1], [0, 1]]);
});

test('a replica that has lost its segments compacts the records that it fetches again', async () => {
  const { send, compact, setCleaner, offsetsOn, loseSegments } = await start();
  await setCleaner(1, 'paused');
  await send('deleted', 'value');
  await send('deleted', null);
  await compact();
  await setCleaner(3, 'paused');
  await loseSegments(3);
  await compact();
  assert.deepEqual(offsetsOn(3), [0, 1]);
  for (const id of [1, 3]) await setCleaner(id, 'running');
  await compact();
  assert.deepEqual([1, 2, 3].map(offsetsOn), [[], [], []]);
});

test('the cleaner does not restart the repair of a batch that is corrupt on every replica', async () => {
  expectErrors('replica.unrepairable');
  const { cluster, send, compact, corrupt } = await start();
  for (const key of ['a', 'b']) await send(key, 'value');
  await compact();
  for (const id of [1, 2, 3]) corrupt(id);
  await compact();
  await cluster.runFor(60_000);
  const { leaderEpoch } = cluster.partition('t');
  await compact();
  await cluster.runFor(30_000);
  assert.deepEqual([cluster.partition('t').leaderEpoch, cluster.partition('t').isr.length], [leaderEpoch, 3]);
});

test('compaction on demand does not wait for the other cleaners', async () => {
  const { cluster, send, setCleaner, offsetsOn } = await start();
  for (const id of [1, 2, 3]) await setCleaner(id, 'paused');
  await send('deleted', 'value');
  for (const key of ['deleted', 'other']) {
    await send(key, null);
    await cluster.runFor(1000);
    await cluster.wait(cluster.broker(1).maintenance.compact('t'));
  }
  assert.deepEqual([1, 2].map(offsetsOn), [[], [0, 1]]);
});
