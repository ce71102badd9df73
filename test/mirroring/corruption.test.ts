/** Corrupt batches on either side of a mirror. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { VirtualDisk } from '../../sim/virtual/disk.ts';
import { expectErrors } from '../harness/error-guard.ts';
import { consume, leaderLog, produce, startPair, T0 } from './mirror-fixture.ts';

function corruptLastByte(disk: VirtualDisk, path: string) {
  const bytes = disk.readFile(path);
  const file = disk.open(path, 'open-or-create');
  file.write(bytes.length - 1, Buffer.of((bytes.at(-1) ?? 0) ^ 1));
  file.close();
}

test('the batches before a corrupt one are copied', async () => {
  const mirror = await startPair();
  const { source, destination } = mirror;
  await source.createTopic('t', [[1]]);
  await produce(source, ['a', 'b', 'c']);
  corruptLastByte(source.disk(1), leaderLog(source).segments[0]?.file.path ?? assert.fail());
  await mirror.create();
  await mirror.waitUntil(
    'it retries',
    ({ topics }) => topics[0]?.partitions[0]?.progress?.state === 'retrying',
  );
  assert.deepEqual(await consume(destination), ['0:a', '1:b']);
});

test('the scrubber accepts padding and gaps, and segments that have them are repaired', async () => {
  expectErrors('replica.corrupt');
  const brokers = [11, 12];
  const settings = { 'odradek.log.scrub.interval.ms': '5000', 'log.cleaner.enable': 'false' };
  const mirror = await startPair({ settings: { 'log.cleaner.backoff.ms': '200' } }, { brokers, settings });
  const { source, destination } = mirror;
  await source.createTopic('t', [[1]], {
    'cleanup.policy': 'compact,delete',
    'segment.ms': '1000',
    'min.cleanable.dirty.ratio': '0',
  });
  await produce(source, ['x', 'a']);
  await source.wait(source.admin.deleteRecords([{ ...T0, offset: 1 }]));
  await mirror.create({ 'replication.factor': '2', retention: 'local', 'skip.expired.topics': 't' });
  await mirror.catchUp();
  await mirror.pause();
  await produce(source, ['y', 'z', 'b1', 'c', 'b2', 'b3']);
  await source.wait(source.admin.deleteRecords([{ ...T0, offset: 4 }]));
  await source.runFor(2000);
  await produce(source, ['d']);
  await source.runFor(2000);
  await mirror.resume();
  await mirror.catchUp();
  await produce(source, ['e']);
  await source.runFor(2000);
  const disk = destination.disk(destination.partition('t').leader);
  const log = leaderLog(destination);
  const paths = log.segments.slice(0, -1).map(({ file }) => file.path);
  const read = () => paths.map((path) => disk.readFile(path).toString('hex')).join();
  const intact = read();
  for (const path of paths) corruptLastByte(disk, path);
  assert.notEqual(read(), intact);
  await source.runFor(15_000);
  assert.equal(read(), intact);
  await mirror.catchUp();
  assert.deepEqual(await consume(destination), ['1:a', '5:c', '7:b3', '8:d', '9:e']);
  assert.equal(destination.partition('t').isr.length, 2);
  assert.equal(brokers.filter((id) => destination.broker(id).partition('t', 0)?.log?.hasFoundLoss).length, 1);
});
