import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LogHarness, TOPIC_ID } from '../testing/log-harness.ts';
import type { LogManager } from '../log-manager.ts';
import { expectErrors } from '../../../test/harness/error-guard.ts';

function twoDirectories(): { harness: LogHarness; manager: LogManager } {
  const harness = new LogHarness({ paths: ['/a', '/b'] }).open();
  assert.ok(harness.manager);
  return { harness, manager: harness.manager };
}

test('prepare spreads partition directories evenly over the log directories, and create uses them', () => {
  const { harness, manager } = twoDirectories();
  const { disk } = harness;
  let prepared = 0;
  for (let i = 0; i < 10; i++) manager.factory.prepare('t', i, undefined, () => prepared++);
  assert.equal(prepared, 10);
  const partitionDirs = (path: string) => disk.list(path).filter(({ kind }) => kind === 'directory');
  assert.deepEqual([partitionDirs('/a').length, partitionDirs('/b').length], [5, 5]);
  disk.makeDirectory = () => assert.fail('the directory already exists');
  for (let i = 0; i < 10; i++) harness.produce(manager.create('t', i, TOPIC_ID), harness.batch(1));
  assert.deepEqual([partitionDirs('/a').length, partitionDirs('/b').length], [5, 5]);
});

test('a prepared directory is removed if the creation is canceled or the log is created in another log directory', () => {
  const { harness, manager } = twoDirectories();
  const [a, b] = manager.directories;
  assert.ok(a && b);
  for (let i = 0; i < 2; i++) manager.factory.prepare('t', i, a.directoryId, () => {});
  assert.ok(harness.disk.exists('/a/t-0') && harness.disk.exists('/a/t-1'));
  manager.factory.cancelPrepare('t', 0);
  assert.equal(manager.create('t', 1, TOPIC_ID, { directoryId: b.directoryId }).path, '/b/t-1');
  assert.deepEqual([harness.disk.exists('/a/t-0'), harness.disk.exists('/a/t-1')], [false, false]);
});

test('a missing log directory goes offline instead of being recreated for a new log', () => {
  expectErrors('log_dir.failed');
  const { harness, manager } = twoDirectories();
  harness.disk.removeTree('/a');
  const [a] = manager.directories;
  assert.ok(a);
  manager.factory.prepare('t', 0, a.directoryId, () => {});
  assert.throws(() => manager.create('t', 0, TOPIC_ID, { directoryId: a.directoryId }), {
    code: 'DISK_FAILED',
  });
  assert.deepEqual([a.offline, harness.disk.exists('/a')], [true, false]);
});
