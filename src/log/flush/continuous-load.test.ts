// Appends arrive faster than an fsync completes, so flushes and the writes of rolls overlap without a pause.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SSD_LATENCY } from '../../../sim/virtual/disk.ts';
import type { LogConfig } from '../log-config.ts';
import { LogHarness, readAll } from '../testing/log-harness.ts';

const APPEND_COUNT = 800;
const BATCH_BYTES = 2000;
const APPENDS_PER_SEGMENT = 10;
const UNIQUE_KEY_INTERVAL = 97;

/** Returns the number of segment files on disk while the load is still running. */
function segmentFilesUnderLoad(config: Partial<LogConfig>): number {
  const harness = new LogHarness({
    disk: { latency: { ...SSD_LATENCY, flushMs: [110, 130] } },
    config: { segmentBytes: APPENDS_PER_SEGMENT * BATCH_BYTES, fileDeleteDelayMs: 0, ...config },
  });
  harness.managerOptions = {
    initialTaskDelayMs: 100,
    retentionCheckIntervalMs: 100,
    cleaner: {
      threads: 1,
      dedupeBufferBytes: 1 << 16,
      loadFactor: 0.9,
      ioBufferBytes: 1 << 16,
      maxBytesPerSecond: Number.MAX_VALUE,
      backoffMs: 100,
    },
  };
  const log = harness.open().log();
  for (let i = 0; i < APPEND_COUNT; i++) {
    harness.produce(
      log,
      harness.batchOf(BATCH_BYTES, { key: i % UNIQUE_KEY_INTERVAL === 0 ? `k${i}` : 'k' }),
    );
    log.highWatermark = log.acknowledgedEndOffset;
    harness.clock.runFor(10);
  }
  const files = harness.disk.list(log.path);
  const { logStartOffset, flushedEndOffset } = log;
  harness.crash('power');
  const offsets = new Set(readAll(harness.open().log()).map(({ offset }) => offset));
  for (let i = 0; i < flushedEndOffset; i += UNIQUE_KEY_INTERVAL)
    assert.ok(i < logStartOffset || offsets.has(i), `offset ${i}`);
  return files.filter(({ name, sizeBytes }) => name.endsWith('.log') && sizeBytes > 5 * BATCH_BYTES).length;
}

for (const flushMessages of [1, Number.MAX_SAFE_INTEGER]) {
  test(`retention deletes segments under continuous load with flush.messages=${flushMessages}`, () => {
    const count = segmentFilesUnderLoad({ flushMessages, retentionBytes: 20 * BATCH_BYTES });
    assert.ok(count <= 20, `${count} segments`);
  });

  test(`compaction keeps up with continuous load with flush.messages=${flushMessages}`, () => {
    const count = segmentFilesUnderLoad({ flushMessages, cleanupPolicy: ['compact'] });
    assert.ok(count <= 25, `${count} segments`);
  });
}
