// Index writes and deletions can start at any point of a segment swap.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { PartitionLog } from '../partition-log.ts';
import type { Segment } from '../segment/segment.ts';
import { LogHarness, readAll } from '../testing/log-harness.ts';
import { DEFAULT_CLEANER_SETTINGS } from './log-cleaner.ts';

const RECORDS = 5;

/** Repeats a swap, calling `interfere` a little later each time. */
function duringSwap(interfere: (log: PartitionLog, first: Segment) => void, failsIndexWrites = false): void {
  for (let delayMs = 0, isSwapping = true; isSwapping; delayMs += 5) {
    const harness = new LogHarness({
      disk: {
        latency: { appendMs: [15, 15], flushMs: [10, 10], flushDirectoryMs: [10, 10], inlineAppends: 0 },
      },
      config: { cleanupPolicy: ['compact'], segmentBytes: 400, indexIntervalBytes: 1 },
    });
    harness.managerOptions = { cleaner: { ...DEFAULT_CLEANER_SETTINGS, backoffMs: 10 } };
    const log = harness.open().log();
    if (failsIndexWrites)
      harness.disk.faults.add({
        operation: 'append',
        code: 'ENOSPC',
        matches: (path) => path.endsWith('.index'),
      });
    for (let i = 0; i < RECORDS; i++) harness.produce(log, harness.batchOf(100, { key: `k${i}` }));
    log.highWatermark = RECORDS;
    assert.ok(harness.clock.runUntilTrue(() => log.isSwappingSegments));
    harness.disk.faults.clear();
    harness.clock.runFor(delayMs);
    isSwapping = log.isSwappingSegments;
    interfere(log, log.segments[0] as Segment);
    harness.clock.runFor(500);
    assert.equal(log.segments[0]?.hasCorruptIndex, false);
    harness.close();
    assert.equal(readAll(harness.open().log()).length, RECORDS - log.logStartOffset);
  }
}

test('a read may find a corrupt index during a swap', () => {
  duringSwap((log, first) => {
    first.hasCorruptIndex = true;
    readAll(log, 1);
  });
});

test('an index whose write had failed may spill during a swap', () => {
  duringSwap((_log, first) => first.offsetIndex.table.spill(), true);
});

test('a segment may be deleted during its swap', () => {
  duringSwap((log) => log.advanceLogStart(RECORDS - 1));
});
