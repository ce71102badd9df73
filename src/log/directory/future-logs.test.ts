import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import type { DiskFault } from '../../../sim/virtual/disk-faults.ts';
import { expectErrors } from '../../../test/harness/error-guard.ts';
import { runSteps } from '../../base/steps.ts';
import { LogHarness, readAll, TOPIC_ID } from '../testing/log-harness.ts';
import type { PartitionLog } from '../partition-log.ts';

const SLOW_LATENCY = {
  appendMs: [1, 1],
  flushMs: [2, 2],
  flushDirectoryMs: [2, 2],
  inlineAppends: 0,
} as const;

/** Sets up two directories. The checkpoints in `/b` still list a deleted log whose log start offset was 3. */
function openWithStaleCheckpoints(): LogHarness {
  const harness = new LogHarness({ paths: ['/a', '/b'], disk: { latency: SLOW_LATENCY } }).open();
  const { manager, directories } = harness;
  const [, b] = directories;
  assert.ok(manager !== null && b !== undefined);
  const deleted = manager.create('t', 0, TOPIC_ID, { directoryId: b.directoryId });
  harness.produce(deleted, harness.batch(5));
  deleted.highWatermark = 5;
  deleted.advanceLogStart(3);
  harness.flush(deleted);
  harness.close();
  harness.open();
  harness.manager?.delete('t', 0);
  return harness;
}

/** Creates a future log in `/b` with two flushed records. */
function createFutureLog(harness: LogHarness, log: PartitionLog): PartitionLog {
  const { manager, directories } = harness;
  const [, b] = directories;
  assert.ok(manager !== null && b !== undefined);
  const future = manager.futures.create(log, b, 0);
  const bytes = harness.batch(2);
  bytes.writeBigInt64BE(0n, 0);
  harness.produce(future, bytes, { origin: 'replica' });
  future.highWatermark = 2;
  harness.flush(future);
  return future;
}

suite('promoting a future log', () => {
  test("loses no records in a crash, even if the destination's checkpoints list a deleted log of the same name", () => {
    // Crash at every stage of the promotion.
    for (let waitMs = 1; waitMs < 60; waitMs++) {
      const harness = openWithStaleCheckpoints();
      const [a] = harness.directories;
      assert.ok(a !== undefined && harness.manager !== null);
      const log = harness.manager.create('t', 0, TOPIC_ID, { directoryId: a.directoryId });
      harness.produce(log, harness.batch(2));
      log.highWatermark = 2;
      harness.flush(log);
      harness.manager.futures.replaceCurrent(log, createFutureLog(harness, log), (error) =>
        assert.equal(error, null),
      );
      harness.clock.runFor(waitMs);
      harness.crash('process');
      harness.open();
      assert.equal(readAll(harness.log()).length, 2, `a crash after ${waitMs} ms`);
    }
  });

  test('preserves the log start offset across a crash at any stage', () => {
    for (let waitMs = 1; waitMs < 60; waitMs++) {
      const harness = new LogHarness({ paths: ['/a', '/b'], disk: { latency: SLOW_LATENCY } }).open();
      const [a] = harness.directories;
      assert.ok(a !== undefined && harness.manager !== null);
      const log = harness.manager.create('t', 0, TOPIC_ID, { directoryId: a.directoryId });
      harness.produce(log, harness.batch(2));
      log.highWatermark = 2;
      log.advanceLogStart(1);
      let isSaved = false;
      log.saveLogStart(() => {
        isSaved = true;
      });
      harness.flush(log);
      assert.ok(harness.clock.runUntilTrue(() => isSaved));
      const future = createFutureLog(harness, log);
      future.advanceLogStart(1);
      harness.manager.futures.replaceCurrent(log, future, (error) => assert.equal(error, null));
      harness.clock.runFor(waitMs);
      harness.crash('process');
      harness.open();
      assert.equal(harness.log().logStartOffset, 1, `a crash after ${waitMs} ms`);
    }
  });

  test('fails if the log is deleted in the meantime, and the log stays deleted', () => {
    const harness = openWithStaleCheckpoints();
    const [a] = harness.directories;
    assert.ok(a !== undefined && harness.manager !== null);
    const log = harness.manager.create('t', 0, TOPIC_ID, { directoryId: a.directoryId });
    harness.produce(log, harness.batch(2));
    harness.flush(log);
    const future = createFutureLog(harness, log);
    let failed = false;
    harness.manager.futures.replaceCurrent(log, future, (error) => {
      failed = error !== null;
    });
    harness.manager.delete('t', 0);
    harness.clock.runFor(100);
    assert.equal(failed, true);
    assert.equal(harness.manager.get('t', 0), null);
    assert.deepEqual(
      harness.directories.map(({ offline }) => offline),
      [false, false],
    );
  });
});

suite('a promotion that fails', () => {
  const isFuture = (path: string): boolean => path.endsWith('-future');
  const isDeleted = (path: string): boolean => path.endsWith('-delete');
  const futureIsFull: DiskFault = { operation: 'rename', matches: isFuture, code: 'ENOSPC' };
  const cases: readonly { title: string; faults: readonly DiskFault[]; isOffline: boolean }[] = [
    {
      title: 'to flush the source directory',
      faults: [{ operation: 'flushDirectory', matches: (path) => path === '/a' }],
      isOffline: true,
    },
    { title: 'to rename the future log', faults: [futureIsFull], isOffline: false },
    {
      title: 'to rename the future log and then to roll back',
      faults: [futureIsFull, { operation: 'rename', matches: isDeleted, code: 'ENOSPC' }],
      isOffline: true,
    },
  ];
  for (const { title, faults, isOffline } of cases)
    for (const stop of ['close', 'process', 'power'] as const)
      test(`${title} keeps a complete log (${stop})`, () => {
        if (isOffline) expectErrors('log_dir.failed', 'log.offline');
        const harness = new LogHarness({ paths: ['/a', '/b'], disk: { latency: SLOW_LATENCY } }).open();
        const { manager, directories, disk, clock } = harness;
        const [a] = directories;
        assert.ok(manager !== null && a !== undefined);
        const log = manager.create('t', 0, TOPIC_ID, { directoryId: a.directoryId });
        harness.produce(log, harness.batch(2));
        harness.flush(log);
        const future = createFutureLog(harness, log);
        for (const fault of faults) disk.faults.add(fault);
        let hasFailed = false;
        manager.futures.replaceCurrent(log, future, (error) => {
          hasFailed = error !== null;
          manager.futures.drop(future, true);
        });
        clock.runFor(1_000);
        assert.deepEqual({ hasFailed, isOffline: log.offline }, { hasFailed: true, isOffline });
        assert.equal(disk.exists(future.path), isOffline, 'the future log is kept only if it may be needed');

        disk.faults.clear();
        if (stop === 'close') harness.close();
        else harness.crash(stop);
        harness.open();
        assert.equal(readAll(harness.log()).length, 2);
      });
});

test('a promotion waits for the writes of a segment that is sealed meanwhile', () => {
  for (let delayMs = 3; delayMs <= 30; delayMs += 3) {
    const harness = new LogHarness({ paths: ['/a', '/b'], disk: { latency: SLOW_LATENCY } }).open();
    const { manager, directories, clock } = harness;
    const log = harness.log();
    const target = directories.find((directory) => directory !== log.directory);
    assert.ok(manager !== null && target !== undefined);
    const future = manager.futures.create(log, target, 0);
    const batch = harness.batch(1);
    for (const each of [log, future]) {
      harness.produce(each, batch, { origin: 'replica' });
      harness.flush(each);
    }
    for (const each of [log, future])
      clock.schedule(clock.monotonicMs() + delayMs, () => runSteps(clock, each.sealActive(), assert.ifError));
    manager.futures.replaceCurrent(log, future, assert.ifError);
    clock.runFor(100);
    assert.ok(harness.log() === future && directories.every(({ offline }) => !offline));
  }
});
