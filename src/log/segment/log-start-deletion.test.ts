import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LogHarness, readAll } from '../testing/log-harness.ts';

const RECORDS = 17;

test('a crash during overlapping deletions does not make deleted records look lost', () => {
  for (let delayMs = 0; delayMs <= 80; delayMs += 5) {
    const harness = new LogHarness({
      disk: {
        latency: { appendMs: [1, 1], flushMs: [10, 10], flushDirectoryMs: [10, 10], inlineAppends: 0 },
      },
      config: { segmentBytes: 400 },
    });
    const log = harness.open().log();
    for (let i = 0; i < RECORDS; i++) harness.produce(log, harness.batchOf(100));
    harness.flush(log);
    log.highWatermark = RECORDS;
    log.advanceLogStart(4);
    harness.clock.runFor(delayMs);
    // The first deletion may proceed, while the second is still waiting for its checkpoint.
    harness.disk.flushDelayMs = (path) => (path === log.path ? 0 : 300);
    log.advanceLogStart(12);
    harness.clock.runFor(100);
    harness.crash('process');
    const recovered = harness.open().log();
    assert.equal(recovered.corruption.takeMissingOffset(), null, `after ${delayMs} ms`);
    assert.equal(readAll(recovered).length, RECORDS - recovered.logStartOffset);
  }
});

for (const offset of [14, 8])
  test(`a crash after a truncation to ${offset} during a deletion does not make records look lost`, () => {
    const harness = new LogHarness({
      disk: {
        latency: { appendMs: [1, 1], flushMs: [10, 10], flushDirectoryMs: [10, 10], inlineAppends: 0 },
      },
      config: { segmentBytes: 400 },
    });
    const log = harness.open().log();
    for (let i = 0; i < RECORDS; i++) harness.produce(log, harness.batchOf(100));
    harness.flush(log);
    harness.waitUntilIdle(log);
    log.highWatermark = 12;
    harness.disk.flushDelayMs = (path) => (path.includes('gap-evidence') ? 300 : 0);
    log.advanceLogStart(12);
    log.truncateTo(offset, assert.ifError);
    assert.ok(harness.clock.runUntilTrue(() => log.logEndOffset === offset));
    harness.crash('process');
    const recovered = harness.open().log();
    assert.equal(recovered.corruption.takeMissingOffset(), null);
    assert.equal(readAll(recovered).length, offset - recovered.logStartOffset);
  });
