import assert from 'node:assert/strict';
import { test } from 'node:test';
import { expectErrors } from '../../../test/harness/error-guard.ts';
import { runSteps } from '../../base/steps.ts';
import { LogHarness } from '../../log/testing/log-harness.ts';
import { ShardLogReader } from './shard-log-reader.ts';

test('a log whose last records were removed by compaction is read to its end', () => {
  const harness = new LogHarness({ config: { cleanupPolicy: ['compact'] } }).open();
  for (let i = 0; i < 2; i++) {
    harness.produce(harness.log(), harness.batch(1));
    runSteps(harness.clock, harness.log().sealActive(), assert.ifError);
    harness.waitUntilIdle(harness.log());
  }
  harness.close();
  // Delete the segment that contains offset 1, as if Kafka's cleaner had removed its only record.
  const last = `/data/t-0/${'1'.padStart(20, '0')}`;
  for (const suffix of ['.log', '.index', '.timeindex'])
    if (harness.disk.exists(last + suffix)) harness.disk.remove(last + suffix);
  harness.removeEvidence();
  const reader = new ShardLogReader(harness.open().log(), harness.compute, 1024);
  assert.deepEqual([reader.next(), reader.next(), reader.offset], [true, false, 2]);
});

test('a lost segment, which may have held a marker, is not skipped', () => {
  expectErrors('log.records_missing_between_segments', 'log.records_missing_in_segment');
  const harness = new LogHarness({ config: { cleanupPolicy: ['compact'], segmentBytes: 1024 } }).open();
  for (let i = 0; i < 3; i++) harness.produce(harness.log(), harness.batchOf(1000, { key: 'k' }));
  harness.close();
  harness.disk.remove(`/data/t-0/${'1'.padStart(20, '0')}.log`);
  const reader = new ShardLogReader(harness.open().log(), harness.compute, 4096);
  assert.ok(reader.next());
  assert.throws(() => reader.next(), { code: 'COORDINATOR_LOG_DAMAGED' });
});
