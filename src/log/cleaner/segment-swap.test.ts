import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import type { DiskFault } from '../../../sim/virtual/disk-faults.ts';
import { expectErrors } from '../../../test/harness/error-guard.ts';
import { LogHarness, readAll } from '../testing/log-harness.ts';
import { DEFAULT_CLEANER_SETTINGS } from './log-cleaner.ts';

const RECORDS = 16;
const ALL_OFFSETS = Array.from({ length: RECORDS }, (_, offset) => offset);

/** Opens a log with distinct keys in segments of three records, which the cleaner merges into one. */
function openLog(): LogHarness {
  const harness = new LogHarness({
    paths: ['/a', '/b'],
    config: { cleanupPolicy: ['compact'], segmentBytes: 400, minCleanableDirtyRatio: 0.01 },
  });
  harness.managerOptions = { cleaner: { ...DEFAULT_CLEANER_SETTINGS, backoffMs: 10 } };
  const log = harness.open().log();
  for (const offset of ALL_OFFSETS) {
    const record = { key: Buffer.from(`k${offset}`), value: Buffer.alloc(40), timestampMs: 1 };
    harness.produce(log, harness.batch([record]));
  }
  harness.flush(log);
  log.updateConfig({ ...harness.config, segmentBytes: 4000 });
  return harness;
}

const offsetsOf = (harness: LogHarness): number[] => readAll(harness.log()).map(({ offset }) => offset);

/** Faults that hit a swap after the cleaned segment has replaced its sources in memory. */
const FAULTS = {
  'renaming a source': () => ({ operation: 'rename', matches: (path) => path.endsWith('0003.log') }),
  'flushing the renamed sources': (harness) => {
    const [first] = harness.log().segments;
    return { operation: 'flushDirectory', matches: () => first?.file.path.endsWith('.deleted') === true };
  },
  'renaming the cleaned log file': () => ({ operation: 'rename', matches: (p) => p.endsWith('.log.swap') }),
  'flushing the renamed log file': (harness) => {
    const [first] = harness.log().segments;
    const current = () => harness.log().segments[0];
    const matches = (): boolean => current() !== first && current()?.file.path.endsWith('.log') === true;
    return { operation: 'flushDirectory', matches };
  },
  'renaming a cleaned index': () => ({ operation: 'rename', matches: (p) => p.endsWith('.timeindex.swap') }),
} satisfies Record<string, (harness: LogHarness) => DiskFault>;

for (const [step, faultOf] of Object.entries(FAULTS))
  suite(`a segment swap that fails while ${step}`, () => {
    /** Runs the cleaner with the fault, then checks the records after a restart. */
    function run(fault: Partial<DiskFault>, check: (harness: LogHarness) => void): void {
      const harness = openLog();
      harness.disk.faults.add({ ...faultOf(harness), ...fault });
      harness.log().highWatermark = RECORDS;
      harness.clock.runFor(120_000);
      check(harness);
      harness.disk.faults.clear();
      harness.close();
      harness.managerOptions = {};
      assert.deepEqual(offsetsOf(harness.open()), ALL_OFFSETS);
      assert.deepEqual(
        harness.log().segments.map(({ baseOffset }) => baseOffset),
        [0, 15],
      );
    }

    test('completes once resources are available again', () => {
      run({ code: 'EMFILE', times: 3 }, (harness) => {
        assert.equal(harness.log().offline, false);
        assert.deepEqual(offsetsOf(harness), ALL_OFFSETS);
        const names = harness.disk.list(harness.log().path).map(({ name }) => name);
        assert.deepEqual(
          names.filter((name) => name.endsWith('.swap')),
          [],
        );
      });
    });

    test('takes only the log offline if resources stay exhausted', () => {
      expectErrors('log.offline');
      run({ code: 'ENOSPC' }, (harness) => {
        assert.deepEqual([harness.log().offline, harness.log().directory.offline], [true, false]);
      });
    });

    test('takes the directory offline after an I/O error', () => {
      expectErrors('log_dir.failed');
      run({ code: 'EIO', times: 1 }, (harness) => assert.equal(harness.log().directory.offline, true));
    });
  });

test('a swap that fails after retention has removed the cleaned segment leaves its files to the log', () => {
  expectErrors('log.offline');
  const harness = openLog();
  const log = harness.log();
  const [first] = log.segments;
  const lift = harness.disk.faults.add({
    ...FAULTS['flushing the renamed sources'](harness),
    // The deletion starts only if the log start offset checkpoint can be written.
    pathPrefix: log.path,
    code: 'EMFILE',
  });
  log.highWatermark = RECORDS;
  assert.ok(harness.clock.runUntilTrue(() => log.segments[0] !== first));
  harness.clock.runFor(2_000);
  log.advanceLogStart(15);
  harness.clock.runFor(180_000);
  lift();
  harness.close();
  assert.deepEqual(offsetsOf(harness.open()), [15]);
});

test('a shutdown does not wait for the retries of a swap', () => {
  expectErrors('log.offline');
  const harness = openLog();
  const log = harness.log();
  const [first] = log.segments;
  const lift = harness.disk.faults.add({
    ...FAULTS['renaming the cleaned log file'](),
    code: 'ENOSPC',
  });
  log.highWatermark = RECORDS;
  assert.ok(harness.clock.runUntilTrue(() => log.segments[0] !== first));
  const startMs = harness.clock.wallMs();
  harness.close();
  assert.ok(harness.clock.wallMs() - startMs < 2_000);
  lift();
  assert.deepEqual(offsetsOf(harness.open()), ALL_OFFSETS);
});

test('a truncation does not wait for the retries of a swap once the shutdown has begun', () => {
  expectErrors('log.offline');
  const harness = openLog();
  const log = harness.log();
  const [first] = log.segments;
  harness.disk.faults.add({ ...FAULTS['renaming the cleaned log file'](), code: 'ENOSPC' });
  log.highWatermark = RECORDS - 1;
  assert.ok(harness.clock.runUntilTrue(() => log.segments[0] !== first));
  let isDone = false;
  log.truncateTo(RECORDS - 1, () => (isDone = true));
  harness.clock.runFor(2_000);
  assert.equal(isDone, false);
  harness.manager?.beginShutdown();
  harness.clock.runFor(2_000);
  assert.equal(isDone, true);
});

test('a swap keeps retrying when a move of its replica starts', () => {
  const harness = openLog();
  const log = harness.log();
  const [first] = log.segments;
  harness.disk.faults.add({ ...FAULTS['renaming the cleaned log file'](), code: 'ENOSPC', times: 5 });
  log.highWatermark = RECORDS;
  assert.ok(harness.clock.runUntilTrue(() => log.segments[0] !== first));
  const destination = harness.directories.find((directory) => directory !== log.directory);
  assert.ok(harness.manager !== null && destination !== undefined);
  harness.manager.futures.create(log, destination, 0);
  harness.clock.runFor(10_000);
  assert.equal(log.offline, false);
  assert.ok(log.segments[0]?.file.path.endsWith('.log'));
});
