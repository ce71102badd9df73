import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import { SSD_LATENCY } from '../../../sim/virtual/disk.ts';
import type { BrokerError } from '../../base/broker-error.ts';
import { HIGH_WATERMARK_FILE, RECOVERY_POINT_FILE } from '../directory/file-names.ts';
import { LogHarness, readAll } from '../testing/log-harness.ts';
import type { LogManager } from '../log-manager.ts';
import type { PartitionLog } from '../partition-log.ts';
import { expectErrors } from '../../../test/harness/error-guard.ts';

/** Writes two logs, shuts down cleanly, and enables lazy loading for the next startup. */
function closedHarness(options: ConstructorParameters<typeof LogHarness>[0] = {}): LogHarness {
  const harness = new LogHarness(options).open();
  for (const partition of [0, 1]) {
    const log = harness.log('t', partition);
    for (let i = 0; i <= partition; i++) harness.produce(log, harness.batch(5));
    log.highWatermark = log.logEndOffset;
  }
  harness.close();
  harness.managerOptions = { loadLazily: true };
  return harness;
}

function managerOf(harness: LogHarness): LogManager {
  return harness.manager ?? assert.fail('the manager is not open');
}

/** Loads a lazy log and asserts that the load completes synchronously. */
function loadLog(harness: LogHarness, partition: number): PartitionLog {
  let isLoaded = false;
  managerOf(harness).load('t', partition, () => {
    isLoaded = true;
  });
  assert.ok(isLoaded, 'the log loads synchronously');
  return managerOf(harness).get('t', partition) ?? assert.fail('the log was not loaded');
}

suite('lazy logs', () => {
  test('are loaded only on demand', () => {
    const harness = closedHarness().open();
    const manager = managerOf(harness);
    assert.deepEqual([manager.get('t', 0), manager.isLazy('t', 0), [...manager.all()]], [null, true, []]);
    const log = loadLog(harness, 1);
    assert.equal(readAll(log).length, 10);
    assert.deepEqual([manager.isLazy('t', 0), manager.isLazy('t', 1)], [true, false]);
    assert.equal(harness.produce(log, harness.batch(1)).baseOffset, 10);
  });

  test('are loaded at startup instead after a crash', () => {
    const harness = closedHarness();
    harness.open();
    harness.crash('process');
    harness.open();
    assert.deepEqual([...managerOf(harness).lazyLogs()], []);
    assert.equal(managerOf(harness).get('t', 1)?.logEndOffset, 10);
  });

  test('keep their checkpoint entries while other logs change', () => {
    const harness = closedHarness().open();
    const linesOf = (file: string) => harness.disk.readFile(`/data/${file}`).toString().split('\n');
    const log = loadLog(harness, 0);
    harness.produce(log, harness.batch(3));
    log.highWatermark = log.logEndOffset;
    harness.close();
    assert.deepEqual(linesOf(RECOVERY_POINT_FILE).slice(1, -1).sort(), ['2', 't 0 8', 't 1 10']);
    assert.deepEqual(linesOf(HIGH_WATERMARK_FILE).slice(1, -1).sort(), ['2', 't 0 8', 't 1 10']);
    harness.open();
    assert.equal(loadLog(harness, 1).highWatermark, 10);
  });

  test('lose no data in a crash before they are loaded', () => {
    const harness = closedHarness().open();
    harness.produce(loadLog(harness, 0), harness.batch(3));
    harness.crash('power');
    harness.open();
    const log = managerOf(harness).get('t', 1) ?? assert.fail('the log was not loaded');
    assert.deepEqual([log.logEndOffset, log.highWatermark], [10, 10]);
  });

  test('are recovered on load if necessary, and the callbacks wait for the disk', () => {
    expectErrors('log.records_missing_at_end');
    const harness = closedHarness({ disk: { latency: SSD_LATENCY } }).open();
    loadLog(harness, 1).advanceLogStart(7);
    harness.close();
    harness.disk.remove('/data/t-1/00000000000000000000.log');
    harness.open();
    const manager = managerOf(harness);
    let completed = 0;
    for (let i = 0; i < 2; i++) manager.load('t', 1, () => completed++);
    assert.equal(
      completed,
      0,
      'the load waits until the new segment, whose name records the log start offset, is durable',
    );
    assert.ok(harness.clock.runUntilTrue(() => completed === 2));
    assert.deepEqual([manager.get('t', 1)?.logStartOffset, manager.get('t', 1)?.logEndOffset], [7, 7]);
  });

  test('make a shutdown unclean if one is still being recovered', () => {
    expectErrors('log.records_missing_at_end');
    const harness = closedHarness({ disk: { latency: SSD_LATENCY } }).open();
    loadLog(harness, 1).advanceLogStart(7);
    harness.close();
    harness.disk.remove('/data/t-1/00000000000000000000.log');
    harness.open();
    managerOf(harness).load('t', 1, () => assert.fail('the callback must not run after shutdown'));
    harness.close();
    harness.open();
    assert.equal(harness.directories[0]?.hadCleanShutdown, false);
    assert.equal(managerOf(harness).get('t', 0)?.logEndOffset, 5);
  });

  test('retry loading after running out of file descriptors at any step', () => {
    let failedAttempts = 0;
    for (let seed = 1; seed <= 30; seed++) {
      const harness = closedHarness({ seed, disk: { latency: SSD_LATENCY } });
      // Without its index the last segment must be scanned, so an attempt can fail halfway.
      harness.disk.remove('/data/t-1/00000000000000000000.index');
      harness.open();
      const manager = managerOf(harness);
      const { openFiles } = harness.disk;
      const operation = ['open', 'read', 'list'] as const;
      harness.disk.faults.add({ operation, pathPrefix: '/data/t-1', code: 'EMFILE', probability: 0.1 });
      const startMs = harness.clock.monotonicMs();
      let isLoaded = false;
      manager.load('t', 1, () => {
        isLoaded = true;
      });
      assert.ok(harness.clock.runUntilTrue(() => isLoaded));
      // A failed attempt is retried after one second.
      failedAttempts += Math.round((harness.clock.monotonicMs() - startMs) / 1000);
      harness.disk.faults.clear();
      assert.equal(harness.directories[0]?.offline, false);
      const log = manager.get('t', 1) ?? assert.fail('the log was not loaded');
      assert.equal(readAll(log).length, 10);
      assert.equal(harness.produce(log, harness.batch(1)).baseOffset, 10);
      harness.close();
      assert.ok(harness.disk.openFiles <= openFiles, 'failed attempts leak no open files');
    }
    assert.ok(failedAttempts > 30, `${failedAttempts} failed attempts`);
  });

  test('are dropped when their directory goes offline', () => {
    expectErrors('log_dir.failed');
    const harness = closedHarness().open();
    harness.directories[0]?.fail(new Error('gone'));
    let isDone = false;
    managerOf(harness).load('t', 0, () => {
      isDone = true;
    });
    assert.ok(isDone);
    assert.deepEqual([managerOf(harness).get('t', 0), managerOf(harness).isLazy('t', 0)], [null, false]);
  });

  test('fail startup if the same log exists in two directories', () => {
    const harness = closedHarness({ paths: ['/data', '/other'] });
    const [from, to] = harness.disk.exists('/data/t-0') ? ['/data', '/other'] : ['/other', '/data'];
    harness.disk.makeDirectory(`${to}/t-0`);
    for (const { name } of harness.disk.list(`${from}/t-0`)) {
      const file = harness.disk.open(`${to}/t-0/${name}`, 'create');
      file.append([harness.disk.readFile(`${from}/t-0/${name}`)], () => {});
      file.close();
    }
    // Run all pending events, so that the copies are written.
    harness.clock.runUntilTrue(() => false);
    assert.throws(
      () => harness.open(),
      (error: BrokerError) => error.code === 'LOG_DUPLICATED' && /\/data\/t-0/.test(error.message),
    );
  });
});
