import assert from 'node:assert/strict';
import { test } from 'node:test';
import { commit } from '../sync/sync-helpers.ts';
import {
  backupAfter,
  keptKeys,
  loseLog,
  restart,
  SHORT_RETENTION,
  saved,
  savedOffsets,
  startCompacted,
} from './backup-fixture.ts';
import { BucketFixture } from './bucket-fixture.ts';

/** The backup has the record `0` and the offset `g:1`. `advance` adds a record and commits after it. */
async function start(settings: object = SHORT_RETENTION) {
  const { cluster, store, write } = await startCompacted({}, [1], settings);
  await cluster.createTopic('__consumer_offsets', [[1]]);
  let offset = 0;
  const advance = async () => {
    await write(String(++offset));
    await commit(cluster, { t: offset });
    await cluster.runFor(3000);
  };
  const stateAt = async (timeMs: number) => {
    const backupId = backupAfter(cluster, timeMs);
    return [saved(cluster, backupId), ...(await savedOffsets(cluster, backupId))];
  };
  await advance();
  return { cluster, store, advance, stateAt, startMs: cluster.clock.wallMs() };
}

test('a version is retained again if the previous leader preserved it but never replaced it', async () => {
  const { cluster, store, advance, stateAt } = await start();
  store.faults.isDown = true;
  store.faults.affects = ({ operation, key }) => operation === 'put' && /\d\.jsonl/.test(key);
  await restart(cluster);
  await cluster.runFor(15_000);
  assert.equal(store.keys().filter((key) => key.includes('expiring')).length, 2);
  const timeMs = cluster.clock.wallMs();
  await restart(cluster, () => store.faults.clear());
  await advance();
  await cluster.runFor(10_000);
  assert.deepEqual(await stateAt(timeMs), ['0', 'g:1']);
});

test("a leader that retries does not mistake its own version for its predecessor's", async () => {
  const { cluster, store, advance, stateAt } = await start();
  store.faults.isDown = true;
  store.faults.affects = ({ operation }) => operation === 'delete';
  await restart(cluster);
  await cluster.runFor(3000);
  const timeMs = cluster.clock.wallMs();
  await advance();
  store.faults.clear();
  await advance();
  await restart(cluster);
  await advance();
  assert.deepEqual(await stateAt(timeMs), ['012', 'g:3']);
});

test('downloads that are corrupted in transit do not corrupt the retained version', async () => {
  const { cluster, store, advance, stateAt, startMs } = await start();
  await restart(cluster, () => (store.faults.corruptionRate = 1));
  await advance();
  store.faults.clear();
  await advance();
  assert.deepEqual(await stateAt(startMs), ['0', 'g:1']);
});

test('a time is rejected once one of its versions has expired, although another is kept', async () => {
  const { cluster, advance, startMs } = await start();
  await loseLog(cluster, '__consumer_offsets');
  await advance();
  const backupId = backupAfter(cluster, startMs);
  assert.equal(saved(cluster, backupId), '0');
  await cluster.runFor(22_000);
  assert.equal(keptKeys(cluster).length, 1);
  assert.match(saved(cluster, backupId), /^The store has no backup .* have expired/);
});

test('no version is deleted before its expiry is recorded', async () => {
  const { cluster, store, advance, stateAt, startMs } = await start();
  store.faults.isDown = true;
  store.faults.affects = ({ key }) => key.includes('/retention/');
  await restart(cluster);
  await advance();
  await cluster.runFor(22_000);
  assert.deepEqual(await stateAt(startMs), ['0', 'g:1']);
});

test('earlier group offsets are reported with their own age', async () => {
  const { cluster, store, advance, startMs } = await start();
  await restart(cluster);
  await advance();
  const { backupMs } = await BucketFixture.snapshotOf(store, backupAfter(cluster, startMs)).describe();
  assert.ok(backupMs !== null && backupMs <= startMs);
});

test('a time needs a zone and a later version', async () => {
  const { cluster, startMs } = await start();
  const backupId = backupAfter(cluster, startMs);
  assert.match(saved(cluster, backupId), /no version was retained/);
  assert.match(saved(cluster, backupId.slice(0, -1)), /^Invalid time/);
});

test('a coordinator that is elected during a backup retains the latest version', async () => {
  const { cluster, store, write } = await startCompacted({}, [1, 2]);
  await cluster.createTopic('__consumer_offsets', [
    [2, 1],
    [1, 2],
  ]);
  await write('a');
  await commit(cluster, { t: 1 });
  await cluster.runFor(3000);
  // Broker 2 stalls at the shard of `h`, and broker 1 leaves the replaced version of `g` behind.
  store.faults.isFrozen = true;
  store.faults.affects = ({ operation, key }) => operation === 'delete' && key.includes('/groups.');
  await commit(cluster, { t: 1 }, 'h');
  await cluster.runFor(2000);
  await commit(cluster, { t: 2 });
  await cluster.runFor(2000);
  const timeMs = cluster.clock.wallMs();
  await cluster.stopNode(1);
  await commit(cluster, { t: 3 });
  store.faults.clear();
  await cluster.runFor(3000);
  assert.deepEqual(await savedOffsets(cluster, backupAfter(cluster, timeMs)), ['h:1', 'g:2']);
});

test('a loss keeps a version that was already retained beyond its expiry', async () => {
  const { cluster, store, advance } = await start();
  store.faults.isDown = true;
  store.faults.affects = ({ operation, key }) => operation === 'put' && /\d\.jsonl/.test(key);
  await restart(cluster);
  await cluster.runFor(3000);
  await loseLog(cluster);
  store.faults.clear();
  await advance();
  await cluster.runFor(25_000);
  const backupId = cluster.node(1).log.find(({ event }) => event === 'backup.kept')?.['backup'];
  assert.equal(saved(cluster, String(backupId)), '0');
});

test('a time selects the earliest group offsets although a recreated topic has lower leader epochs', async () => {
  const { cluster, advance, stateAt } = await start({});
  for (let i = 0; i < 2; i++) await restart(cluster);
  await advance();
  const timeMs = cluster.clock.wallMs();
  await restart(cluster);
  await advance();
  const deletedMs = cluster.clock.wallMs();
  await cluster.wait(cluster.admin.deleteTopics(['__consumer_offsets']));
  await cluster.runFor(500);
  await cluster.createTopic('__consumer_offsets', [[1]]);
  await advance();
  await restart(cluster);
  await advance();
  assert.deepEqual(await stateAt(timeMs), ['01', 'g:2']);
  assert.equal((await stateAt(deletedMs))[1], 'g:3');
});

test('a restore points out kept group offsets although a recreated topic has lower leader epochs', async () => {
  const { cluster, store, advance } = await start({});
  await restart(cluster);
  await advance();
  await loseLog(cluster, '__consumer_offsets');
  await advance();
  await cluster.wait(cluster.admin.deleteTopics(['__consumer_offsets']));
  await cluster.runFor(500);
  await cluster.createTopic('__consumer_offsets', [[1]]);
  await advance();
  const { report } = await BucketFixture.snapshotOf(store).describe();
  assert.match(report, /earlier-backup-kept: The source had lost group offsets/);
});
