import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import { SSD_LATENCY } from '../../sim/virtual/disk.ts';
import type { BrokerError } from '../base/broker-error.ts';
import { HIGH_WATERMARK_FILE, RECOVERY_POINT_FILE } from './file-names.ts';
import { LogHarness, readAll } from './log-harness.test.ts';
import type { LogManager } from './log-manager.ts';
import type { PartitionLog } from './partition-log.ts';
import { expectErrors } from '../../test/harness/error-guard.ts';

/** Writes two logs, shuts down cleanly, and enables lazy loading for the next startup. */
function stopped(options: ConstructorParameters<typeof LogHarness>[0] = {}): LogHarness {
  const harness = new LogHarness(options).open();
  for (const partition of [0, 1]) {
    const log = harness.log('t', partition);
    for (let i = 0; i <= partition; i++) harness.produce(log, harness.batch(5));
    log.highWatermark = log.logEndOffset;
  }
  harness.close();
  harness.managerOptions = { leavesSleeping: true };
  return harness;
}

function managerOf(harness: LogHarness): LogManager {
  return harness.manager ?? assert.fail('the manager is not open');
}

/** Loads a lazy log. This completes synchronously unless the log needs recovery. */
function woken(harness: LogHarness, partition: number): PartitionLog {
  let isAwake = false;
  managerOf(harness).wake('t', partition, () => {
    isAwake = true;
  });
  assert.ok(isAwake, 'the log loads synchronously');
  return managerOf(harness).get('t', partition) ?? assert.fail('the log was not loaded');
}

suite('lazy logs', () => {
  test('are loaded only on demand', () => {
    const harness = stopped().open();
    const manager = managerOf(harness);
    assert.deepEqual([manager.get('t', 0), manager.isSleeping('t', 0), [...manager.all()]], [null, true, []]);
    const log = woken(harness, 1);
    assert.equal(readAll(log).length, 10);
    assert.deepEqual([manager.isSleeping('t', 0), manager.isSleeping('t', 1)], [true, false]);
    assert.equal(harness.produce(log, harness.batch(1)).baseOffset, 10);
  });

  test('are only used after a clean shutdown', () => {
    const harness = stopped();
    harness.open();
    harness.crash('process');
    harness.open();
    assert.deepEqual([...managerOf(harness).sleeping()], []);
    assert.equal(managerOf(harness).get('t', 1)?.logEndOffset, 10);
  });

  test('keep their checkpoint entries while other logs change', () => {
    const harness = stopped().open();
    const text = (file: string) => harness.disk.readFile(`/data/${file}`).toString().split('\n');
    const log = woken(harness, 0);
    harness.produce(log, harness.batch(3));
    log.highWatermark = log.logEndOffset;
    harness.close();
    assert.deepEqual(text(RECOVERY_POINT_FILE).slice(1, -1).sort(), ['2', 't 0 8', 't 1 10']);
    assert.deepEqual(text(HIGH_WATERMARK_FILE).slice(1, -1).sort(), ['2', 't 0 8', 't 1 10']);
    harness.open();
    assert.equal(woken(harness, 1).highWatermark, 10);
  });

  test('lose no data in a crash before they are loaded', () => {
    const harness = stopped().open();
    harness.produce(woken(harness, 0), harness.batch(3));
    harness.crash('power');
    harness.open();
    const log = managerOf(harness).get('t', 1) ?? assert.fail('the log was not loaded');
    assert.deepEqual([log.logEndOffset, log.highWatermark], [10, 10]);
  });

  test('are recovered on load if necessary, and the callbacks wait for the disk', () => {
    expectErrors('log.records_missing_at_end');
    const harness = stopped({ disk: { latency: SSD_LATENCY } }).open();
    woken(harness, 1).advanceLogStart(7);
    harness.close();
    harness.disk.remove('/data/t-1/00000000000000000000.log');
    harness.open();
    const manager = managerOf(harness);
    let told = 0;
    for (let i = 0; i < 2; i++) manager.wake('t', 1, () => told++);
    assert.equal(
      told,
      0,
      'the load waits until the new segment, whose name records the log start offset, is durable',
    );
    assert.ok(harness.clock.runUntilTrue(() => told === 2));
    assert.deepEqual([manager.get('t', 1)?.logStartOffset, manager.get('t', 1)?.logEndOffset], [7, 7]);
  });

  test('make a shutdown unclean if they are still being recovered', () => {
    expectErrors('log.records_missing_at_end');
    const harness = stopped({ disk: { latency: SSD_LATENCY } }).open();
    woken(harness, 1).advanceLogStart(7);
    harness.close();
    harness.disk.remove('/data/t-1/00000000000000000000.log');
    harness.open();
    managerOf(harness).wake('t', 1, () => assert.fail('the callback must not run after shutdown'));
    harness.close();
    harness.open();
    assert.equal(harness.directories[0]?.wasClean, false);
    assert.equal(managerOf(harness).get('t', 0)?.logEndOffset, 5);
  });

  test('retry loading after running out of file descriptors at any step', () => {
    let attempts = 0;
    for (let seed = 1; seed <= 30; seed++) {
      const harness = stopped({ seed, disk: { latency: SSD_LATENCY } });
      // Without its index the last segment must be scanned, so an attempt can fail halfway.
      harness.disk.remove('/data/t-1/00000000000000000000.index');
      harness.open();
      const manager = managerOf(harness);
      const { openFiles } = harness.disk;
      const operation = ['open', 'read', 'list'] as const;
      harness.disk.faults.add({ operation, pathPrefix: '/data/t-1', code: 'EMFILE', probability: 0.1 });
      const startMs = harness.clock.monotonicMs();
      let isAwake = false;
      manager.wake('t', 1, () => {
        isAwake = true;
      });
      assert.ok(harness.clock.runUntilTrue(() => isAwake));
      attempts += Math.round((harness.clock.monotonicMs() - startMs) / 1000);
      harness.disk.faults.clear();
      assert.equal(harness.directories[0]?.offline, false);
      const log = manager.get('t', 1) ?? assert.fail('the log was not loaded');
      assert.equal(readAll(log).length, 10);
      assert.equal(harness.produce(log, harness.batch(1)).baseOffset, 10);
      harness.close();
      assert.ok(harness.disk.openFiles <= openFiles, 'failed attempts leak no open files');
    }
    assert.ok(attempts > 30, `${attempts} failed attempts`);
  });

  test('are dropped when their directory goes offline', () => {
    expectErrors('log_dir.failed');
    const harness = stopped().open();
    harness.directories[0]?.fail(new Error('gone'));
    let isDone = false;
    managerOf(harness).wake('t', 0, () => {
      isDone = true;
    });
    assert.ok(isDone);
    assert.deepEqual([managerOf(harness).get('t', 0), managerOf(harness).isSleeping('t', 0)], [null, false]);
  });

  test('fail startup if the same log exists in two directories', () => {
    const harness = stopped({ paths: ['/data', '/other'] });
    const [from, to] = harness.disk.exists('/data/t-0') ? ['/data', '/other'] : ['/other', '/data'];
    harness.disk.makeDirectory(`${to}/t-0`);
    for (const { name } of harness.disk.list(`${from}/t-0`)) {
      const file = harness.disk.open(`${to}/t-0/${name}`, 'create');
      file.append([harness.disk.readFile(`${from}/t-0/${name}`)], () => {});
      file.close();
    }
    harness.clock.runUntilTrue(() => false);
    assert.throws(
      () => harness.open(),
      (error: BrokerError) => error.code === 'LOG_DUPLICATED' && /\/data\/t-0/.test(error.message),
    );
  });
});
