import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import { LogHarness, readAll } from '../testing/log-harness.ts';
import { expectErrors } from '../../../test/harness/error-guard.ts';

const SEGMENT_BYTES = 4000;

function openHarness(overrides: { segmentBytes?: number } = {}): LogHarness {
  return new LogHarness({ config: { segmentBytes: SEGMENT_BYTES, preallocate: true, ...overrides } }).open();
}

/** Returns the sizes of the segment files in base offset order. */
function fileSizes(harness: LogHarness): number[] {
  const files = harness.disk.list('/data/t-0').filter(({ name }) => name.endsWith('.log'));
  return files.map(({ sizeBytes }) => sizeBytes);
}

suite('preallocation', () => {
  test('a new segment is preallocated to its maximum size and trimmed when it is sealed', () => {
    const harness = openHarness();
    const log = harness.log();
    assert.deepEqual(fileSizes(harness), [SEGMENT_BYTES]);
    while (log.segmentCount < 3) harness.append(log, harness.batch(5));
    const used = log.segments.map(({ sizeBytes }) => sizeBytes);
    assert.deepEqual(fileSizes(harness), [used[0], used[1], SEGMENT_BYTES]);
    assert.equal(
      log.sizeBytes,
      used[0]! + used[1]! + used[2]!,
      'preallocated space does not count toward the log size',
    );
    harness.close();
    assert.deepEqual(fileSizes(harness), used, 'a clean shutdown trims the unused space');
  });

  test('recovery truncates the preallocated zeros that a crash left after the records', () => {
    for (const kind of ['process', 'power'] as const) {
      const harness = openHarness();
      const log = harness.log();
      for (let i = 0; i < 40; i++) harness.append(log, harness.batch(3));
      harness.flush(log);
      const before = readAll(log);
      assert.equal(fileSizes(harness).at(-1), SEGMENT_BYTES);
      harness.crash(kind);
      harness.open();
      const reopened = harness.log();
      assert.deepEqual(readAll(reopened), before, kind);
      assert.deepEqual(
        fileSizes(harness),
        reopened.segments.map(({ sizeBytes }) => sizeBytes),
      );
      harness.append(reopened, harness.batch(1));
      assert.equal(reopened.logEndOffset, before.length + 1);
      harness.close();
    }
  });

  test('an untrimmed sealed segment does not cause recovery to drop later segments', () => {
    const harness = openHarness();
    const log = harness.log();
    while (log.segmentCount < 3) harness.append(log, harness.batch(5));
    harness.append(log, harness.batch(5));
    const before = readAll(log);
    harness.crash('process');
    const first = harness.disk.open('/data/t-0/00000000000000000000.log', 'read-write');
    first.truncate(SEGMENT_BYTES);
    first.close();
    harness.open();
    assert.deepEqual(readAll(harness.log()), before);
    harness.close();
  });

  test('appends succeed even if there is no space to preallocate', () => {
    expectErrors('log.close_failed');
    const harness = openHarness();
    harness.disk.faults.add({ operation: 'truncate', code: 'ENOSPC' });
    const log = harness.log();
    harness.append(log, harness.batch(2));
    assert.equal(log.logEndOffset, 2);
    assert.deepEqual(fileSizes(harness), [log.sizeBytes]);
    harness.close();
  });
});
