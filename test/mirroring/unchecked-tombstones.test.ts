/** `verify` must not clear the warning while it cannot judge a record that precedes a compaction gap. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { executeDeletion } from '../../src/cli/mirror/changes.ts';
import { cutOver, run, status, verify } from './cli/virtual-cli.ts';
import { consume, leaderLog, type MirrorFixture, produce, startPair, T0 } from './mirror-fixture.ts';
import { setConfig } from './sync/sync-helpers.ts';

const UNCHECKED = /tombstones-unchecked/;
const DAY_MS = '86400000';

async function start() {
  const mirror = await startPair(
    { settings: { 'log.cleaner.backoff.ms': '1000' } },
    { settings: { 'log.cleaner.enable': 'false' } },
  );
  await mirror.source.createTopic('t', [[1]], {
    'cleanup.policy': 'compact,delete',
    'internal.segment.bytes': '1200',
    'delete.retention.ms': DAY_MS,
    'min.cleanable.dirty.ratio': '0',
  });
  await mirror.create();
  return mirror;
}

/** The source removes what `write` appends before the mirror sees it. Leaves the mirror caught up. */
async function miss(mirror: MirrorFixture, write: () => Promise<unknown>) {
  const { source } = mirror;
  await mirror.catchUp();
  await mirror.pause();
  await setConfig(source, 't', 'delete.retention.ms', '1000');
  await source.wait(write());
  for (const key of 'qrstuvwx') {
    await produce(source, [key.repeat(1000)]);
    await source.runFor(3000);
  }
  await setConfig(source, 't', 'delete.retention.ms', DAY_MS);
  await mirror.resume();
  await mirror.catchUp();
}

test('the warning remains while a later marker may commit an aborted transaction', async () => {
  const mirror = await start();
  const { source, destination } = mirror;
  const producer = source.producer({ transactionalId: 'tx' });
  await source.wait(producer.begin());
  await produce(source, ['aborted'], producer);
  await miss(mirror, async () => {
    await producer.abort();
    await producer.begin();
    await producer.send({ ...T0, key: 'b', value: 'b' });
    await producer.abort();
  });
  await mirror.pause();
  assert.equal(leaderLog(destination).openTransactionCount, 1);
  await source.wait(producer.begin());
  await produce(source, ['committed'], producer);
  await source.wait(producer.commit());
  await source.runFor(1000);
  await verify(mirror);
  await mirror.resume();
  await mirror.catchUp();
  assert.ok((await consume(destination)).includes('0:aborted'));
  assert.match(await status(mirror), UNCHECKED);
  assert.match(await verify(mirror), /FAILED: mirror m differs/);
});

test('the warning remains until the copy has deleted the records that verify cannot compare', async () => {
  const mirror = await start();
  const { source, destination } = mirror;
  await produce(source, ['deleted']);
  await miss(mirror, () => source.producer().send({ ...T0, key: 'd', value: null }));
  await mirror.pause();
  leaderLog(source).advanceLogStart(3);
  assert.doesNotMatch(await verify(mirror), /FAILED/);
  assert.ok((await consume(destination)).includes('0:deleted'));
  assert.match(await status(mirror), UNCHECKED);
  await mirror.resume();
  await mirror.catchUp();
  await verify(mirror);
  assert.doesNotMatch(await status(mirror), UNCHECKED);
});

for (const mode of ['promote', 'failover'] as const)
  test(`${mode} warns when it is repeated after an interruption`, async () => {
    const mirror = await start();
    await produce(mirror.source, ['deleted']);
    await miss(mirror, () => mirror.source.producer().send({ ...T0, key: 'd', value: null }));
    await status(mirror, true);
    await mirror.cutOver(mode);
    assert.match(await mirror.source.wait(cutOver(mirror, mode)), UNCHECKED);
  });

test('a mirror with unverified copies is deleted only by force', async () => {
  const mirror = await start();
  await produce(mirror.source, ['deleted']);
  await miss(mirror, () => mirror.source.producer().send({ ...T0, key: 'd', value: null }));
  await mirror.cutOver('failover');
  const remove = (force: boolean): Promise<string> =>
    mirror.source.wait(
      run(mirror, (session) => executeDeletion(session, 'm', { force }, () => Promise.resolve(true))),
    );
  assert.match(await remove(false), /^FAILED: t may lack tombstones.*mirror verify m.*--force/);
  assert.equal(await remove(true), 'Deleted mirror m.');
});

for (const isFailedOver of [true, false])
  test(`an uncopied value keeps the warning after a ${isFailedOver ? 'failover' : 'pause'}`, async () => {
    const mirror = await start();
    const { source, destination } = mirror;
    await produce(source, ['deleted']);
    await miss(mirror, () => source.producer().send({ ...T0, key: 'd', value: null }));
    await (isFailedOver ? mirror.cutOver('failover') : mirror.pause());
    await produce(source, ['d2']);
    assert.ok((await consume(destination)).includes('0:deleted'));
    assert.match(await verify(mirror), /remains for t-0: the source has overwritten/);
    assert.match(await status(mirror), UNCHECKED);
    if (isFailedOver) await produce(destination, ['d3']);
    else await mirror.resume().then(() => mirror.catchUp());
    assert.match(await verify(mirror), /Cleared/);
  });
