import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { HostClock } from '../../../sim/virtual/clock.ts';
import { MemoryShare } from '../../base/memory-budget.ts';
import { STEP_BUDGET_MS } from '../../base/steps.ts';
import { DEFAULT_CLEANER_SETTINGS } from '../cleaner/log-cleaner.ts';
import { CheckpointEntries, CHUNK_LOGS } from '../directory/checkpoint-entries.ts';
import { parseOffsetCheckpoint } from '../directory/checkpoint-file.ts';
import { HIGH_WATERMARK_FILE, LOG_START_FILE, RECOVERY_POINT_FILE } from '../directory/file-names.ts';
import type { LogConfig } from '../log-config.ts';
import { LogOffsets } from '../log-offsets.ts';
import { PartitionLog } from '../partition-log.ts';
import { LogHarness } from '../testing/log-harness.ts';
import { LOGS_PER_STEP } from './log-changes.ts';
import { ProducerEvictor } from './producer-evictor.ts';

/** The interval of every periodic task. */
const INTERVAL_MS = 10_000;
const HOUR_MS = 3_600_000;
const LOG_COUNT = 3 * CHUNK_LOGS;

function openHarness(config: Partial<LogConfig> = {}): LogHarness {
  const harness = new LogHarness({ config });
  harness.managerOptions = {
    initialTaskDelayMs: INTERVAL_MS,
    recoveryPointIntervalMs: INTERVAL_MS,
    logStartIntervalMs: INTERVAL_MS,
    highWatermarkCheckpointIntervalMs: INTERVAL_MS,
    retentionCheckIntervalMs: INTERVAL_MS,
    producerIdExpirationCheckIntervalMs: INTERVAL_MS,
    producerIdExpirationMs: HOUR_MS,
    cleaner: { ...DEFAULT_CLEANER_SETTINGS, dedupeBufferBytes: 4096, backoffMs: INTERVAL_MS },
    loadLazily: true,
  };
  return harness.open();
}

/** Appends and commits one record. Every record has the same key and a new producer. */
function write(harness: LogHarness, log: PartitionLog): void {
  const producer = { producerId: log.logEndOffset, producerEpoch: 0, baseSequence: 0 };
  harness.produce(log, harness.batchOf(200, { key: 'k', ...producer }));
  log.highWatermark = log.logEndOffset;
}

function writeToMany(harness: LogHarness): void {
  for (let partition = 0; partition < LOG_COUNT; partition++) write(harness, harness.log('t', partition));
}

/** Runs the clock for `durationMs`, plus enough for every task to run and finish once. */
function pass(harness: LogHarness, durationMs = 0): void {
  harness.clock.runFor(durationMs + INTERVAL_MS + 1_000);
}

/** Returns a function that reports the visits of each task since its previous call. */
function countVisits(t: TestContext): () => Record<string, number> {
  const spies = {
    checkpoints: t.mock.getter(LogOffsets.prototype, 'safeToCheckpoint'),
    directory: t.mock.method(PartitionLog.prototype, 'checkDirectoryExists'),
    retention: t.mock.method(PartitionLog.prototype, 'applyRetentionInSteps'),
    producers: t.mock.method(PartitionLog.prototype, 'expireProducers'),
    cleaner: t.mock.method(PartitionLog.prototype, 'cleaningRange'),
  };
  return () => {
    const counts = Object.entries(spies).map(([name, { mock }]) => [name, mock.callCount()] as const);
    for (const { mock } of Object.values(spies)) mock.resetCalls();
    return Object.fromEntries(counts);
  };
}

function checkpointed(harness: LogHarness, file: string): Map<number, number> {
  const entries = parseOffsetCheckpoint(harness.disk.readFile(`/data/${file}`).toString());
  const offsets = new Map(entries.map(({ partition, offset }) => [partition, offset]));
  assert.equal(offsets.size, entries.length, 'a partition must have one entry');
  return offsets;
}

test('periodic tasks visit no idle log, and only the chunk of a busy one', (t) => {
  const harness = openHarness({ cleanupPolicy: ['compact', 'delete'] });
  writeToMany(harness);
  pass(harness);
  const takeVisits = countVisits(t);
  const replaceFile = t.mock.method(harness.disk, 'replaceFile');
  pass(harness, 10 * INTERVAL_MS);
  assert.deepEqual(takeVisits(), { checkpoints: 0, directory: 0, retention: 0, producers: 0, cleaner: 0 });
  assert.equal(replaceFile.mock.callCount(), 0);

  write(harness, harness.log('t', 100));
  pass(harness, 10 * INTERVAL_MS);
  const checkpoints = 3 * CHUNK_LOGS;
  assert.deepEqual(takeVisits(), { checkpoints, directory: 1, retention: 1, producers: 1, cleaner: 1 });
  assert.deepEqual(
    replaceFile.mock.calls.map(({ arguments: [path] }) => path),
    [`/data/${HIGH_WATERMARK_FILE}`],
  );
  const expected = Array.from({ length: LOG_COUNT }, (_, i) => [i, i === 100 ? 2 : 1] as const);
  assert.deepEqual(checkpointed(harness, HIGH_WATERMARK_FILE), new Map(expected));
});

test('checkpoints follow flushes, truncation, deletion and lazy loading among idle logs', () => {
  const harness = openHarness();
  writeToMany(harness);
  harness.close();
  harness.open();
  const load = (partition: number): PartitionLog => {
    harness.manager?.load('t', partition, () => undefined);
    return harness.log('t', partition);
  };
  const [flushed, truncated, shortened] = [load(1), load(70), load(140)];
  load(150);
  pass(harness);
  write(harness, flushed);
  harness.flush(flushed);
  truncated.truncateTo(0, (error) => assert.equal(error, null));
  shortened.advanceLogStart(1);
  harness.manager?.delete('t', 150);
  pass(harness);
  const expected = new Map(Array.from({ length: LOG_COUNT }, (_, i) => [i, 1]));
  expected.set(1, 2).set(70, 0).delete(150);
  assert.deepEqual(checkpointed(harness, HIGH_WATERMARK_FILE), expected);
  assert.deepEqual(checkpointed(harness, RECOVERY_POINT_FILE), expected);
  assert.equal(checkpointed(harness, LOG_START_FILE).has(1), false);
});

test('an idle log expires at its retention time, also after lazy loading', () => {
  const harness = openHarness({ retentionMs: HOUR_MS });
  write(harness, harness.log());
  harness.close();
  harness.open().manager?.load('t', 0, () => undefined);
  const log = harness.log();
  harness.clock.runFor(HOUR_MS - INTERVAL_MS);
  assert.equal(log.logStartOffset, 0);
  pass(harness, INTERVAL_MS);
  assert.equal(log.logStartOffset, 1);
});

for (const change of [{ retentionMs: 1_000 }, { retentionBytes: 0 }])
  test(`an idle log expires after a config change to ${JSON.stringify(change)}`, () => {
    const harness = openHarness({ retentionMs: -1 });
    const log = harness.log();
    write(harness, log);
    pass(harness, INTERVAL_MS);
    log.updateConfig({ ...log.config, ...change });
    pass(harness);
    assert.equal(log.logStartOffset, 1);
  });

test('records past retention are deleted once the high watermark passes them', () => {
  const harness = openHarness({ retentionMs: 1_000 });
  const log = harness.log();
  harness.produce(log, harness.batch(1));
  pass(harness, INTERVAL_MS);
  assert.equal(log.logStartOffset, 0);
  log.highWatermark = 1;
  pass(harness);
  assert.equal(log.logStartOffset, 1);
});

test('a truncation that removes the newest record makes the log expire earlier', () => {
  const harness = openHarness({ retentionMs: HOUR_MS });
  const log = harness.log();
  write(harness, log);
  harness.clock.runFor(HOUR_MS / 2);
  write(harness, log);
  pass(harness, HOUR_MS / 2);
  assert.equal(log.logStartOffset, 0);
  log.truncateTo(1, (error) => assert.equal(error, null));
  pass(harness);
  assert.equal(log.logStartOffset, 1);
});

test('the producers of an idle log expire one by one, also after the expiration is shortened', () => {
  const harness = openHarness();
  const log = harness.log();
  write(harness, log);
  harness.clock.runFor(HOUR_MS / 2);
  write(harness, log);
  harness.clock.runFor(HOUR_MS / 2 - INTERVAL_MS);
  assert.equal(log.producerCount, 2);
  pass(harness, INTERVAL_MS);
  assert.equal(log.producerCount, 1);
  harness.manager?.setProducerIdExpiration(1_000);
  pass(harness);
  assert.equal(log.producerCount, 0);
});

test('a producer is evicted only under pressure, and an hour after its last batch was committed', () => {
  const harness = openHarness();
  const log = harness.log();
  const share = new MemoryShare(() => 100);
  let usedBytes = 60;
  share.track(() => usedBytes);
  const evictor = new ProducerEvictor(share, harness.clock);
  const producersAfter = (delayMs: number): number => {
    harness.clock.runFor(delayMs);
    for (const selected of evictor.select([log])) Array.from(evictor.visit(selected));
    return log.producerCount;
  };
  harness.manager?.setProducerIdExpiration(24 * HOUR_MS);
  write(harness, log);
  harness.produce(log, harness.batch(1, { producerId: 9, producerEpoch: 0, baseSequence: 0 }));
  assert.deepEqual([0, HOUR_MS].map(producersAfter), [2, 2]);
  usedBytes = 95;
  assert.deepEqual([0, HOUR_MS].map(producersAfter), [1, 1], 'the uncommitted batch may still be retried');
  log.highWatermark = log.logEndOffset;
  assert.deepEqual([HOUR_MS, HOUR_MS - 1, 1].map(producersAfter), [1, 1, 0]);
  assert.equal(share.evictions, 2);
});

/** Returns a log with two sealed segments, in a harness whose cleaner has examined it. */
function dirtyLog(config: Partial<LogConfig>): { readonly harness: LogHarness; readonly log: PartitionLog } {
  const harness = openHarness({ cleanupPolicy: ['compact'], segmentBytes: 300, ...config });
  const log = harness.log();
  for (let i = 0; i < 3; i++) write(harness, log);
  pass(harness, INTERVAL_MS);
  return { harness, log };
}

for (const config of [
  { minCompactionLagMs: HOUR_MS },
  { maxCompactionLagMs: HOUR_MS, minCleanableDirtyRatio: 1 },
])
  test(`an idle log is compacted when its lag has passed: ${JSON.stringify(config)}`, () => {
    const { harness, log } = dirtyLog(config);
    harness.clock.runFor(HOUR_MS - 3 * INTERVAL_MS);
    assert.equal(log.offsets.cleaned, 0);
    pass(harness, INTERVAL_MS);
    assert.equal(log.offsets.cleaned, 2);
  });

test('an idle log below the dirty ratio counts in the gauge, and is compacted after a config change', () => {
  const { harness, log } = dirtyLog({ minCleanableDirtyRatio: 1 });
  assert.equal(harness.manager?.cleaner?.gauges.maxDirtyPercent, 100);
  log.updateConfig({ ...log.config, minCleanableDirtyRatio: 0.5 });
  pass(harness);
  assert.equal(log.offsets.cleaned, 2);
  assert.equal(harness.manager?.cleaner?.gauges.maxDirtyPercent, 0);
});

test('a config change of all logs is spread over event loop iterations, and reaches every log', (t) => {
  const harness = openHarness({ retentionMs: -1 });
  const logs = Array.from({ length: 3 * LOGS_PER_STEP }, (_, partition) => harness.log('t', partition));
  const last = logs.at(-1) as PartitionLog;
  write(harness, last);
  pass(harness);
  for (const log of logs) log.updateConfig({ ...log.config, retentionMs: 1 });
  const published = t.mock.method(CheckpointEntries.prototype, 'markChanged').mock;
  // The virtual clock stands still while code runs, so charge a time slice for each step's worth of logs.
  const busyMs = (): number => Math.floor(published.callCount() / LOGS_PER_STEP) * (STEP_BUDGET_MS + 1);
  t.mock.method(HostClock.prototype, 'monotonicMs', () => harness.clock.monotonicMs() + busyMs());
  assert.ok(harness.clock.runUntilTrue(() => published.callCount() > 0));
  assert.equal(published.callCount(), LOGS_PER_STEP);
  pass(harness);
  assert.equal(last.logStartOffset, 1);
});
