import assert from 'node:assert/strict';
import { test } from 'node:test';
import { expectErrors } from '../../../test/harness/error-guard.ts';
import { LogHarness } from '../testing/log-harness.ts';

const INTERVAL_MS = 3_600_000;
const FIRST_PASS_MS = 300_000;
const FIRST_SEGMENT = `/data/t-0/${'0'.repeat(20)}.log`;
/** Each small segment takes 10 seconds. */
const SLOW = (256 * 1024) / 10;

/** Creates a log with three batches in each sealed segment. */
function setUp({ batchBytes = 80, sealedSegments = 1, bytesPerSecond = 1e12, intervalMs = INTERVAL_MS }) {
  const harness = new LogHarness({ config: { segmentBytes: 3 * batchBytes, maxMessageBytes: batchBytes } });
  harness.managerOptions = { scrub: { intervalMs, bytesPerSecond }, loadLazily: true };
  const log = harness.open().log();
  const batch = harness.batchOf(batchBytes);
  for (let i = 0; i <= 3 * sealedSegments; i++) harness.produce(log, batch);
  log.highWatermark = log.logEndOffset;
  const reports: number[] = [];
  harness.manager?.onCorruption(({ offset }) => void reports.push(offset));
  const flipBit = (position: number): void => {
    const file = harness.disk.open(FIRST_SEGMENT, 'read-write');
    file.write(position, Buffer.of(harness.disk.readFile(FIRST_SEGMENT).readUInt8(position) ^ 1));
    file.close();
  };
  const stats = () => harness.manager?.scrubber?.stats ?? assert.fail();
  return { harness, log, reports, flipBit, stats };
}

test('a flipped bit in any byte of a sealed segment is reported, and an intact segment is not', () => {
  expectErrors('log.records_missing_in_segment');
  const { harness, reports, flipBit } = setUp({ intervalMs: 1000 });
  harness.clock.runFor(5000);
  assert.equal(reports.length, 0);
  for (let position = 0; position < 240; position++) {
    flipBit(position);
    harness.clock.runFor(2000);
    assert.ok(
      reports.splice(0).some((offset) => offset < 3),
      `byte ${position}`,
    );
    flipBit(position);
  }
});

test('batches larger than the read buffer are verified to their last byte', () => {
  const { harness, reports, flipBit } = setUp({ batchBytes: 1_100_000 });
  flipBit(3_299_999);
  harness.clock.runFor(FIRST_PASS_MS + 1000);
  assert.deepEqual(reports, [2]);
});

test('an unreadable segment is reported', () => {
  expectErrors('log.read_failed');
  const { harness, reports } = setUp({});
  harness.disk.faults.add({ operation: 'read', pathPrefix: FIRST_SEGMENT });
  harness.clock.runFor(FIRST_PASS_MS + 1000);
  assert.deepEqual(reports, [0]);
});

test('deleted records and segments that change during a read are not reported', () => {
  const { harness, log, reports, flipBit, stats } = setUp({ sealedSegments: 5, bytesPerSecond: SLOW });
  flipBit(70);
  log.advanceLogStart(1);
  harness.clock.runFor(FIRST_PASS_MS + 15_000);
  log.advanceLogStart(6);
  harness.clock.runFor(10_000);
  log.truncateTo(7, assert.ifError);
  harness.clock.runFor(60_000);
  assert.deepEqual(reports, []);
  assert.ok(stats().passCompletedMs > 0);
});

test('a pass is throttled, resumes after a restart, and repeats only after the interval', () => {
  const { harness, stats } = setUp({ sealedSegments: 10, bytesPerSecond: SLOW });
  const segmentsAfterRestart = (durationMs: number): number => {
    harness.close();
    harness.open().manager?.load('t', 0, () => undefined);
    harness.clock.runFor(durationMs);
    return stats().readBytes / 240;
  };
  assert.equal(segmentsAfterRestart(FIRST_PASS_MS + 75_000), 8);
  assert.equal(segmentsAfterRestart(2 * FIRST_PASS_MS), 4);
  assert.equal(segmentsAfterRestart(2 * FIRST_PASS_MS), 0);
  assert.equal(segmentsAfterRestart(INTERVAL_MS), 10);
});

test('a pass loads no log, but waits for one that is loading', () => {
  const { harness, stats } = setUp({ intervalMs: 1000 });
  harness.close();
  harness.open().clock.runFor(5000);
  const { passCompletedMs } = stats();
  assert.ok(passCompletedMs > 0);
  assert.equal(harness.manager?.isLazy('t', 0), true);

  const lift = harness.disk.faults.add({ operation: 'open', pathPrefix: '/data/t-0/', code: 'EMFILE' });
  harness.manager.load('t', 0, () => undefined);
  harness.clock.runFor(5000);
  assert.equal(stats().passCompletedMs, passCompletedMs);
  lift();
  harness.clock.runFor(2000);
  assert.ok(stats().readBytes > 0);
});
