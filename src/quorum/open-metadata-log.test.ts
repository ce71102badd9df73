import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nullLogger } from '../base/logger.ts';
import { METADATA_TOPIC_ID } from '../base/uuid.ts';
import { DEFAULT_LOG_CONFIG } from '../log/log-config.ts';
import { LogHarness, readAll } from '../log/testing/log-harness.ts';
import type { PartitionLog } from '../log/partition-log.ts';
import { validateLastEpoch } from './last-epoch.ts';
import { openMetadataLog } from './open-metadata-log.ts';

function open(harness: LogHarness): PartitionLog {
  const { clock, disk, compute, random } = harness;
  const environment = { clock, disk, compute, random, logger: nullLogger };
  const directory = harness.directories[0] ?? assert.fail();
  let failure: unknown = null;
  let log: PartitionLog | null = null;
  openMetadataLog(environment, directory, DEFAULT_LOG_CONFIG, (error, opened) => {
    failure = error;
    log = opened;
  });
  clock.runUntilTrue(() => log !== null || failure !== null);
  if (failure !== null) throw failure;
  assert.ok(log !== null);
  return log;
}

test('the metadata log is created, survives a crash, and is ignored by the log manager', () => {
  const harness = new LogHarness().open();
  const log = open(harness);
  assert.equal(log.topicId, METADATA_TOPIC_ID);
  harness.produce(log, harness.batch(3), { origin: 'raft', leaderEpoch: 1 });
  harness.flush(log);
  harness.crash('power');
  harness.open();
  assert.equal(harness.manager?.count, 0);
  const reopened = open(harness);
  assert.equal(readAll(reopened).length, 3);
  assert.equal(reopened.latestEpoch, 1);
});

test('records that were recovered after a process crash survive a power loss, even on a full disk', () => {
  const harness = new LogHarness().open();
  const log = open(harness);
  for (let i = 0; i < 200; i++) harness.produce(log, harness.batch(3), { origin: 'raft', leaderEpoch: 1 });
  for (const kind of ['process', 'power'] as const) {
    harness.crash(kind);
    harness.open().disk.capacityBytes = 0;
    assert.equal(open(harness).logEndOffset, 600, kind);
    harness.disk.capacityBytes = Number.MAX_SAFE_INTEGER;
  }
});

test('a last batch that starts an epoch must not be ahead of quorum-state', () => {
  const harness = new LogHarness().open();
  const log = open(harness);
  harness.produce(log, harness.batch(1), { origin: 'raft', leaderEpoch: 1 });
  harness.produce(log, harness.batch(1), { origin: 'raft', leaderEpoch: 18 });
  validateLastEpoch(log, 18);
  assert.throws(() => validateLastEpoch(log, 2), { code: 'METADATA_CORRUPT' });
  // A second batch confirms the epoch.
  harness.produce(log, harness.batch(1), { origin: 'raft', leaderEpoch: 18 });
  validateLastEpoch(log, 2);
});

test('startup fails if the recovered log cannot be flushed', () => {
  const harness = new LogHarness().open();
  harness.produce(open(harness), harness.batch(3), { origin: 'raft', leaderEpoch: 1 });
  harness.crash('process');
  harness
    .open()
    .disk.faults.add({ operation: 'flush', matches: (path) => path.endsWith('.log'), code: 'EMFILE' });
  assert.throws(() => open(harness), { code: 'DISK_FAILED' });
});

test('two corrupt base offsets in a row are not taken for a gap', () => {
  const harness = new LogHarness().open();
  const log = open(harness);
  for (let i = 0; i < 4; i++) harness.produce(log, harness.batchOf(100), { origin: 'raft', leaderEpoch: 1 });
  const { file } = log.segments[0] ?? assert.fail();
  file.write(107, Buffer.of(129));
  file.write(203, Buffer.of(1));
  harness.crash('process');
  assert.equal(open(harness.open()).logEndOffset, 1);
});
