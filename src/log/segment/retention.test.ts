import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import { rounds } from '../../../test/harness/rounds.ts';
import { ErrorCode } from '../../base/errors.ts';
import { DEFAULT_LOG_CONFIG, type LogConfig } from '../log-config.ts';
import { LogHarness, readAll } from '../testing/log-harness.ts';
import { countDeletable, type RetentionLog } from './retention.ts';

const HOUR_MS = 3_600_000;

/** Builds segments of 10 records and 100 bytes each with the given max timestamps. The last one is active. */
function logOf(timestampsMs: readonly number[], overrides: Partial<RetentionLog> = {}): RetentionLog {
  const segments = timestampsMs.map((maxTimestampMs, i) => ({
    baseOffset: i * 10,
    sizeBytes: 100,
    maxTimestampMs,
  }));
  const end = segments.length * 10;
  return {
    segments,
    logStartOffset: 0,
    logEndOffset: end,
    highWatermark: end,
    sizeBytes: segments.length * 100,
    lastModifiedMs: () =>
      assert.fail('the file modification time must not be read if the records have timestamps'),
    ...overrides,
  };
}

const config = (overrides: Partial<LogConfig>): LogConfig => ({
  ...DEFAULT_LOG_CONFIG,
  retentionMs: -1,
  ...overrides,
});

suite('retention rules', () => {
  test('retention.ms deletes expired segments up to the first unexpired one', () => {
    const log = logOf([1000, 2000, 9000, 3000, 9000]);
    assert.equal(countDeletable(log, config({ retentionMs: 5000 }), 10_000), 2);
    assert.equal(countDeletable(log, config({ retentionMs: 8000 }), 10_000), 1);
    assert.equal(
      countDeletable(log, config({ retentionMs: 9000 }), 10_000),
      0,
      'a segment exactly retention.ms old is kept',
    );
    assert.equal(countDeletable(log, config({ retentionMs: -1 }), 10_000), 0);
    assert.equal(
      countDeletable(log, config({ retentionMs: 0 }), 10_000),
      5,
      'the active segment is included',
    );
  });

  test('the file modification time is used if no record has a timestamp', () => {
    const log = logOf([-1, -1, 9000], { lastModifiedMs: (i) => (i === 0 ? 1000 : 8000) });
    assert.equal(countDeletable(log, config({ retentionMs: 5000 }), 10_000), 1);
  });

  test('retention.bytes deletes segments only while the log stays at or above the limit', () => {
    const log = logOf([1, 2, 3, 4, 5]);
    assert.equal(countDeletable(log, config({ retentionBytes: 300 }), 10), 2);
    assert.equal(countDeletable(log, config({ retentionBytes: 301 }), 10), 1);
    assert.equal(countDeletable(log, config({ retentionBytes: 500 }), 10), 0);
    assert.equal(countDeletable(log, config({ retentionBytes: 0 }), 10), 5);
    assert.equal(countDeletable(log, config({ retentionBytes: -1 }), 10), 0);
  });

  test('segments below the log start offset are deleted under any cleanup policy', () => {
    for (const cleanupPolicy of [['compact'], ['delete'], []] as LogConfig['cleanupPolicy'][]) {
      const log = logOf([1, 2, 3], { logStartOffset: 20 });
      assert.equal(countDeletable(log, config({ cleanupPolicy }), 10), 2);
      assert.equal(countDeletable({ ...log, logStartOffset: 19 }, config({ cleanupPolicy }), 10), 1);
      assert.equal(
        countDeletable({ ...log, logStartOffset: 30 }, config({ cleanupPolicy }), 10),
        2,
        'the active segment is kept',
      );
    }
  });

  test('segments that extend beyond the high watermark and an empty active segment are kept', () => {
    const log = logOf([1, 2, 3], { highWatermark: 15 });
    assert.equal(countDeletable(log, config({ retentionMs: 0 }), 10_000), 1);
    const fresh = logOf([1, 2]);
    const segments = [...fresh.segments, { baseOffset: 20, sizeBytes: 0, maxTimestampMs: -1 }];
    assert.equal(countDeletable({ ...fresh, segments }, config({ retentionMs: 0 }), 10_000), 2);
  });

  test('time and size retention require delete in cleanup.policy', () => {
    const log = logOf([1, 2, 3]);
    const rules = { retentionMs: 0, retentionBytes: 0 };
    assert.equal(countDeletable(log, config({ ...rules, cleanupPolicy: ['compact'] }), 10_000), 0);
    assert.equal(countDeletable(log, config({ ...rules, cleanupPolicy: [] }), 10_000), 0);
    assert.equal(countDeletable(log, config({ ...rules, cleanupPolicy: ['compact', 'delete'] }), 10_000), 3);
  });
});

/** Builds a log of `count` committed batches whose timestamps are an hour apart. */
function hourlyLog(count: number, overrides: Partial<LogConfig> = {}): LogHarness {
  const harness = new LogHarness({ config: { segmentBytes: 400, fileDeleteDelayMs: 60_000, ...overrides } });
  harness.open();
  const log = harness.log();
  for (let i = 0; i < count; i++) {
    harness.append(log, harness.batch(3, {}), { nowMs: harness.clock.wallMs() });
    harness.clock.runFor(HOUR_MS);
  }
  log.highWatermark = log.logEndOffset;
  return harness;
}

const fileNames = (harness: LogHarness) => harness.disk.list('/data/t-0').map(({ name }) => name);

suite('applying retention', () => {
  test('expired segments are deleted at the next check and their files after the delay; the rest survive a restart', () => {
    const harness = hourlyLog(10, { retentionMs: 4.5 * HOUR_MS });
    const log = harness.log();
    // Run until just after the next retention check. Checks start after 30 s and repeat every 5 minutes.
    harness.clock.runFor(300_001 - ((harness.clock.monotonicMs() - 30_000) % 300_000));
    const start = log.logStartOffset;
    assert.ok(start >= 15 && start <= 18, `${start}`);
    assert.equal(log.segments[0]?.baseOffset, start);
    assert.ok(fileNames(harness).some((name) => name.endsWith('.log.deleted')));
    assert.equal(
      log.read(start - 1, { maxBytes: 1000, upperBoundOffset: Infinity, minOneBatch: true }).errorCode,
      ErrorCode.OFFSET_OUT_OF_RANGE,
    );
    harness.clock.runFor(61_000);
    assert.ok(!fileNames(harness).some((name) => /^\d.*\.deleted$/.test(name)));
    const records = readAll(log);
    harness.close();
    harness.open();
    assert.equal(harness.log().logStartOffset, start);
    assert.deepEqual(readAll(harness.log()), records);
    harness.close();
  });

  test('the retention check reads from disk on a worker thread, even with many segments', () => {
    const harness = new LogHarness({ config: { segmentBytes: 100, retentionMs: -1 } }).open();
    const log = harness.log();
    while (log.segmentCount < 200) harness.append(log, harness.batch(1));
    log.highWatermark = log.logEndOffset;
    harness.close();
    harness.config = { ...harness.config, retentionMs: HOUR_MS };
    harness.clock.runFor(2 * HOUR_MS);
    harness.open();
    harness.disk.evict();
    harness.clock.runFor(31_000);
    assert.equal(harness.disk.blockingReads, 0);
    assert.equal(harness.log().logStartOffset, harness.log().logEndOffset);
    harness.close();
  });

  test('a fully expired log is emptied and continues at its log end offset', () => {
    const harness = hourlyLog(4, { retentionMs: HOUR_MS });
    const log = harness.log();
    const end = log.logEndOffset;
    harness.clock.runFor(2 * HOUR_MS);
    assert.deepEqual(
      [log.logStartOffset, log.logEndOffset, log.segmentCount, log.sizeBytes],
      [end, end, 1, 0],
    );
    harness.append(log, harness.batch(2));
    assert.equal(log.logEndOffset, end + 2);
    log.checkInvariants();
    harness.close();
    harness.open();
    assert.deepEqual([harness.log().logStartOffset, harness.log().logEndOffset], [end, end + 2]);
    harness.close();
  });

  test('deleting many segments yields to the event loop between steps', () => {
    const harness = new LogHarness({ config: { segmentBytes: 100, fileDeleteDelayMs: 1000 } }).open();
    const log = harness.log();
    const count = 600;
    while (log.segmentCount <= count) harness.append(log, harness.batch(1));
    log.highWatermark = log.logEndOffset;
    const countFiles = (suffix: string) => fileNames(harness).filter((name) => name.endsWith(suffix)).length;
    log.advanceLogStart(log.logEndOffset - 1);
    assert.ok(harness.clock.runUntilTrue(() => countFiles('.log.deleted') > 0));
    assert.ok(countFiles('.log.deleted') < count, 'renaming takes several event loop iterations');
    harness.append(log, harness.batch(1));
    assert.ok(harness.clock.runUntilTrue(() => countFiles('.log.deleted') === count));
    assert.ok(harness.clock.runUntilTrue(() => countFiles('.log.deleted') < count));
    assert.ok(countFiles('.log.deleted') > 0, 'unlinking takes several event loop iterations');
    assert.ok(
      harness.clock.runUntilTrue(() => countFiles('.log.deleted') + countFiles('index.deleted') === 0),
    );
    assert.equal(countFiles('.log'), log.segmentCount);
    assert.equal(countFiles('.snapshot'), log.segmentCount, 'each remaining segment keeps its snapshot');
    harness.close();
  });

  test('a config change takes effect without a restart', () => {
    const harness = hourlyLog(6, { retentionMs: -1 });
    const log = harness.log();
    harness.clock.runFor(400_000);
    assert.equal(log.logStartOffset, 0);
    log.updateConfig({ ...log.config, retentionBytes: 500 });
    harness.clock.runFor(400_000);
    assert.ok(log.logStartOffset > 0 && log.sizeBytes >= 500 && log.segmentCount > 1);
    harness.close();
  });

  test('crashes never lower the durable log start offset or lose flushed records above it', () => {
    for (let seed = 1; seed <= rounds(40); seed++) {
      const harness = new LogHarness({
        seed,
        config: { segmentBytes: 400, retentionMs: -1, flushMessages: 1 },
      });
      harness.open();
      for (let restart = 0; restart < 4; restart++) {
        const log = harness.log();
        for (let i = harness.random.below(12); i > 0; i--)
          harness.append(log, harness.batch(harness.random.between(1, 4)));
        harness.clock.runFor(1000);
        const durableEnd = log.flushedEndOffset;
        log.highWatermark = log.logEndOffset;
        let durableStart = log.logStartOffset;
        for (let i = harness.random.below(3); i > 0; i--) {
          const to = harness.random.between(log.logStartOffset, durableEnd);
          log.advanceLogStart(to);
          log.saveLogStart((error) => {
            if (error === null) durableStart = Math.max(durableStart, to);
          });
          harness.clock.runFor(harness.random.below(30));
        }
        if (harness.random.chance(0.3)) harness.clock.runFor(120_000);
        const start = log.logStartOffset;
        harness.crash(harness.random.chance(0.7) ? 'power' : 'process');
        harness.open();
        const reopened = harness.log();
        reopened.checkInvariants();
        assert.ok(
          reopened.logStartOffset >= durableStart,
          `seed ${seed}: ${reopened.logStartOffset} < ${durableStart}`,
        );
        assert.ok(reopened.logStartOffset <= start, `seed ${seed}`);
        assert.ok(
          reopened.logEndOffset >= durableEnd,
          `seed ${seed}: log end offset ${reopened.logEndOffset} < ${durableEnd}`,
        );
        let next = reopened.logStartOffset;
        for (const { offset } of readAll(reopened))
          if (offset >= next) assert.equal(offset, next++, `seed ${seed}: offset gap`);
        assert.equal(next, reopened.logEndOffset);
      }
    }
  });
});
