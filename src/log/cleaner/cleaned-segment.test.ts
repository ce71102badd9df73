// The index files of a cleaned segment are created last, when its directory may have another name.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { LogDirectory } from '../directory/log-directory.ts';
import type { LogManager } from '../log-manager.ts';
import { LogHarness, readAll } from '../testing/log-harness.ts';
import { DEFAULT_CLEANER_SETTINGS } from './log-cleaner.ts';

const RECORDS = 5;

/** Runs a pass until it has written its batches and is throttled. `resume` lets it continue. */
function pauseBeforeFlush(paths: string[]): { harness: LogHarness; manager: LogManager; resume: () => void } {
  const harness = new LogHarness({
    paths,
    disk: {
      latency: { appendMs: [1, 1], flushMs: [1, 1], flushDirectoryMs: [2_000, 2_000], inlineAppends: 0 },
    },
    config: { cleanupPolicy: ['compact'], segmentBytes: 400 },
  });
  harness.managerOptions = { cleaner: { ...DEFAULT_CLEANER_SETTINGS, backoffMs: 10, maxBytesPerSecond: 20 } };
  const log = harness.open().log();
  const manager = harness.manager as LogManager;
  for (let i = 0; i < RECORDS; i++) harness.produce(log, harness.batchOf(100, { key: `k${i}` }));
  log.highWatermark = RECORDS;
  const path = `${log.path}/00000000000000000000.log.cleaned`;
  assert.ok(harness.clock.runUntilTrue(() => harness.disk.exists(path)));
  assert.ok(harness.clock.runUntilTrue(() => harness.disk.readFile(path).length > 0));
  const resume = (): void => {
    manager.cleaner?.reconfigure(DEFAULT_CLEANER_SETTINGS);
    harness.clock.runFor(10_000);
  };
  return { harness, manager, resume };
}

test('a pass over a deleted topic creates no files in a new topic with the same name', () => {
  const { harness, manager, resume } = pauseBeforeFlush(['/data']);
  manager.delete('t', 0);
  const log = harness.log();
  harness.produce(log, harness.batchOf(100, { key: 'new' }));
  resume();
  for (const { name } of harness.disk.list(log.path)) assert.doesNotMatch(name, /(log|index)\.cleaned$/);
});

test('a pass that ends during the promotion of a future log does not fail the log directory', () => {
  const { harness, manager, resume } = pauseBeforeFlush(['/a', '/b']);
  const log = harness.log();
  const { path, directory } = log;
  const destination = harness.directories.find((other) => other !== directory) as LogDirectory;
  const future = manager.futures.create(log, destination, 0);
  for (let i = 0; i < RECORDS; i++) harness.produce(future, harness.batchOf(100, { key: `k${i}` }));
  harness.flush(log);
  harness.flush(future);
  manager.futures.replaceCurrent(log, future, assert.ifError);
  assert.ok(harness.clock.runUntilTrue(() => log.path !== path));
  resume();
  assert.equal(directory.offline, false);
  assert.equal(harness.log().directory, destination);
  assert.equal(readAll(harness.log()).length, RECORDS);
});

test('a log is not idle, and so is not renamed, while its cleaned segment is being flushed', () => {
  const { harness, manager } = pauseBeforeFlush(['/data']);
  const log = harness.log();
  harness.flush(log);
  manager.cleaner?.reconfigure(DEFAULT_CLEANER_SETTINGS);
  const index = `${log.path}/00000000000000000000.timeindex.cleaned`;
  assert.ok(harness.clock.runUntilTrue(() => harness.disk.readFile(index).length > 0));
  let isIdle = false;
  log.whenIdle(() => {
    isIdle = true;
  });
  assert.equal(isIdle, false);
  assert.ok(harness.clock.runUntilTrue(() => isIdle));
});
