import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SSD_LATENCY } from '../../../sim/virtual/disk.ts';
import { expectErrors } from '../../../test/harness/error-guard.ts';
import { runSteps } from '../../base/steps.ts';
import { nullLogger } from '../../base/logger.ts';
import { LogHarness, readAll } from '../testing/log-harness.ts';
import { DiskHeadroom } from '../volume/disk-headroom.ts';

const SEGMENT = '/data/t-0/00000000000000000000.log';

/** A flushed log of 20 records that have all been read. */
function servedLog({ highWatermark = 20, seed = 1, valueBytes = 100 } = {}) {
  const harness = new LogHarness({ seed, disk: { latency: SSD_LATENCY } }).open();
  const log = harness.log();
  for (let i = 0; i < 20; i++) harness.produce(log, harness.batch(harness.records(1, valueBytes)));
  harness.flush(log);
  log.highWatermark = highWatermark;
  return { harness, log, records: readAll(log) };
}

/** Returns whether the truncation modified the file that sockets may reference. */
function truncatesInPlace(harness: LogHarness, offset: number): boolean {
  const original = harness.disk.open(SEGMENT, 'read');
  let result: Error | null | undefined;
  harness.log().truncateTo(offset, (error) => (result = error));
  harness.clock.runUntilTrue(() => result !== undefined);
  assert.equal(result, null);
  harness.log().checkInvariants();
  assert.equal(harness.disk.exists(`${SEGMENT}.tmp`), false);
  return original.read(original.sizeBytes - 1, Buffer.alloc(1), 0, 1) === 0;
}

test('truncating records that consumers were sent replaces the segment durably', () => {
  for (const offset of [0, 15]) {
    const { harness, log, records } = servedLog({ valueBytes: 200_000 });
    assert.equal(truncatesInPlace(harness, offset), false);
    harness.produce(log, harness.batch(1));
    harness.flush(log);
    harness.crash('power');
    assert.equal(harness.open().log().logEndOffset, offset + 1);
    assert.deepEqual(readAll(harness.log()).slice(0, offset), records.slice(0, offset));
  }
});

test('a segment is also replaced if a corrupt base offset moves the cut', () => {
  expectErrors('log.records_missing_in_segment');
  const { harness, log } = servedLog();
  const { file, sizeBytes } = log.segments[0] ?? assert.fail();
  file.write((sizeBytes / 20) * 3 + 7, Buffer.of(5));
  assert.equal(truncatesInPlace(harness, 6), false);
});

test('records above the highest high watermark are truncated in place', () => {
  const { harness, log } = servedLog({ highWatermark: 15 });
  assert.equal(truncatesInPlace(harness, 15), true);
  log.highWatermark = 5;
  assert.equal(truncatesInPlace(harness, 10), false);
});

test('after a restart, a segment is copied only if its pages cannot be evicted', () => {
  const { harness } = servedLog({ highWatermark: 0 });
  harness.crash('process');
  assert.equal(truncatesInPlace(harness.open(), 15), true);
  readAll(harness.log());
  assert.equal(truncatesInPlace(harness, 10), false);
});

test('a lease taken during the copy is revoked only if it extends past the cut', () => {
  const { harness, log } = servedLog();
  log.truncateTo(10, assert.ifError);
  assert.ok(harness.clock.runUntilTrue(() => harness.disk.exists(`${SEGMENT}.tmp`)));
  const ranges = [10, 11].map(
    (upperBoundOffset) => log.read(0, { maxBytes: 1 << 20, upperBoundOffset, minOneBatch: true }).range,
  );
  harness.waitUntilIdle(log);
  assert.deepEqual(
    ranges.map((range) => range?.revoked),
    [false, true],
  );
});

test('a copy leaves the headroom free, and one that does not fit rejects no writes', () => {
  const { harness } = servedLog({ valueBytes: 100_000 });
  const { disk, clock } = harness;
  disk.capacityBytes = 4_000_000;
  const options = { disk, clock, logger: nullLogger, path: '/data', configuredBytes: 1_000_000 };
  harness.headroom = new DiskHeadroom(options);
  assert.equal(truncatesInPlace(harness, 15), true);
  assert.deepEqual([harness.headroom.isFull, harness.headroom.rejectedWrites], [false, 0]);
  assert.equal(truncatesInPlace(harness, 5), false);
});

test('a segment that cannot be copied is truncated in place', () => {
  for (const operation of ['open', 'append', 'flush'] as const) {
    const { harness, log, records } = servedLog();
    harness.disk.faults.add({ operation, pathPrefix: `${SEGMENT}.tmp`, code: 'ENOSPC' });
    assert.equal(truncatesInPlace(harness, 10), true, operation);
    assert.deepEqual(readAll(log), records.slice(0, 10));
  }
});

for (const kind of ['process', 'power'] as const)
  test(`a ${kind} failure at any point of the copy keeps the records before the cut`, () => {
    for (let seed = 0; seed < 5; seed++)
      for (let events = 0, isComplete = false; !isComplete; events++) {
        const { harness, log, records } = servedLog({ seed });
        const lastEvent = harness.clock.eventsRun + events;
        log.truncateTo(10, () => (isComplete = true));
        harness.clock.runUntilTrue(() => harness.clock.eventsRun >= lastEvent);
        harness.crash(kind);
        const recovered = readAll(harness.open().log());
        assert.deepEqual(recovered, isComplete || recovered.length < 20 ? records.slice(0, 10) : records);
        assert.equal(harness.disk.exists(`${SEGMENT}.tmp`), false);
      }
  });

test('a second truncation waits for the copy of the first', () => {
  const { harness, log } = servedLog();
  const endOffsets: number[] = [];
  for (const offset of [10, 15]) log.truncateTo(offset, () => endOffsets.push(log.logEndOffset));
  harness.clock.runUntilTrue(() => endOffsets.length === 2);
  assert.deepEqual(endOffsets, [10, 10]);
});

test('retention at any point of a truncation keeps the segment that is being cut', () => {
  for (let events = 0, isComplete = false; !isComplete; events++) {
    const { harness } = servedLog();
    // The truncation then has to lower the checkpoints first.
    harness.close();
    const { clock } = harness.open();
    const log = harness.log();
    readAll(log);
    let result: Error | null | undefined;
    const lastEvent = clock.eventsRun + events;
    log.truncateTo(10, (error) => (result = error));
    clock.runUntilTrue(() => clock.eventsRun >= lastEvent);
    isComplete = result !== undefined;
    runSteps(clock, log.applyRetentionInSteps(clock.wallMs() + 2 * log.config.retentionMs), assert.ifError);
    clock.runUntilTrue(() => result !== undefined);
    assert.deepEqual([result, log.logEndOffset], [null, 10]);
    if (isComplete) assert.equal(log.logStartOffset, 10);
  }
});

test('the copy in a failed log directory is left for the next startup to delete', () => {
  expectErrors('log_dir.failed');
  const { harness, log, records } = servedLog();
  let result: Error | null | undefined;
  log.truncateTo(10, (error) => (result = error));
  harness.clock.runUntilTrue(() => harness.disk.exists(`${SEGMENT}.tmp`));
  log.directory.fail(new Error('the disk is hung'));
  harness.clock.runUntilTrue(() => result !== undefined);
  assert.ok(result instanceof Error);
  assert.equal(harness.disk.exists(`${SEGMENT}.tmp`), true);
  harness.crash('process');
  assert.deepEqual(readAll(harness.open().log()), records);
  assert.equal(harness.disk.exists(`${SEGMENT}.tmp`), false);
});
