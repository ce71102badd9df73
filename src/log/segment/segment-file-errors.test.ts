import assert from 'node:assert/strict';
import { test } from 'node:test';
import { expectErrors } from '../../../test/harness/error-guard.ts';
import { ErrorCode } from '../../base/errors.ts';
import { LogHarness, readAll } from '../testing/log-harness.ts';

/** Opens a log with 16 records in the segments 0, 3, 6, 9, 12 and 15. */
function openLog(): LogHarness {
  const harness = new LogHarness({ config: { retentionMs: -1, segmentBytes: 400 } }).open();
  const log = harness.log();
  for (let i = 0; i < 16; i++) harness.produce(log, harness.batchOf(120));
  harness.flush(log);
  log.highWatermark = 16;
  return harness;
}

const isFirstSegment = (path: string): boolean => path.endsWith('00000.log');

test('a deleted segment that cannot be renamed is not reused by a new segment with its name', () => {
  const harness = openLog();
  const log = harness.log();
  harness.disk.faults.add({ operation: 'rename', code: 'ENOSPC', times: 1, matches: isFirstSegment });
  log.advanceLogStart(6);
  harness.clock.runFor(1_000);
  log.truncateFullyAndStartAt(0, (error) => assert.equal(error, null));
  harness.clock.runFor(1_000);
  harness.produce(log, harness.batch(2));
  harness.flush(log);
  harness.clock.runFor(120_000);
  harness.close();
  assert.equal(readAll(harness.open().log()).length, 2);
});

for (const operation of [['rename'], ['rename', 'remove']] as const)
  test(`the log start offset survives a restart if ${operation.join(' and ')} of a segment failed`, () => {
    const harness = openLog();
    const lift = harness.disk.faults.add({ operation, code: 'ENOSPC', matches: isFirstSegment });
    harness.log().advanceLogStart(9);
    harness.clock.runFor(5_000);
    harness.close();
    lift();
    assert.equal(harness.open().log().logStartOffset, 9);
  });

test('a failed deletion is retried by the next retention check', () => {
  const harness = openLog();
  const { disk, clock } = harness;
  const log = harness.log();
  disk.faults.add({ operation: ['rename', 'remove'], code: 'ENOSPC', times: 2, matches: isFirstSegment });
  log.advanceLogStart(9);
  clock.runFor(1_000);
  assert.equal(log.isDeletingSegments, true);
  log.applyRetention(clock.wallMs());
  clock.runFor(1_000);
  assert.equal(log.isDeletingSegments, false);
  assert.equal(disk.list(log.path).filter(({ name }) => name.endsWith('.log')).length, 3);
});

test('a failed roll is not taken for a lost segment after the log has rolled at another offset', () => {
  expectErrors('log.append_failed');
  const harness = openLog();
  const log = harness.log();
  const matches = (path: string): boolean => path.endsWith('00016.log');
  harness.disk.faults.add({ operation: 'open', code: 'EMFILE', times: 1, matches });
  assert.equal(harness.append(log, harness.batchOf(390)).errorCode, ErrorCode.KAFKA_STORAGE_ERROR);
  harness.produce(log, harness.batchOf(100));
  harness.produce(log, harness.batchOf(390));
  harness.close();
  const { segments } = harness.open().log();
  assert.equal(segments.at(-1)?.baseOffset, 17);
  assert.equal(harness.log().corruption.takeMissingOffset(), null);
});
