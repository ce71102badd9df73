import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type DiskLatency, SSD_LATENCY } from '../../sim/virtual/disk.ts';
import { LogHarness, readAll } from '../log/testing/log-harness.ts';
import { FlushCheckpoint, readFlushedOffset } from './flush-checkpoint.ts';
import { RaftLog, type RaftLogListener } from './raft-log.ts';
import { expectErrors } from '../../test/harness/error-guard.ts';

/** Makes every write complete asynchronously. */
const ASYNC_WRITE_LATENCY: DiskLatency = { ...SSD_LATENCY, inlineAppends: 0 };

/** Opens a `RaftLog` on a disk with latency and records its callbacks. */
function openRaftLog(seed: number, latency: DiskLatency = SSD_LATENCY) {
  const harness = new LogHarness({ seed, disk: { latency } }).open();
  const log = harness.log();
  harness.waitUntilIdle(log);
  const failures: number[] = [];
  const flushed: number[] = [];
  const listener: RaftLogListener = {
    onWritten: () => undefined,
    onFlushed: (ticket) => flushed.push(ticket),
    onWriteFailed: (endOffset) => failures.push(endOffset),
    onFatalError: (error) => assert.fail(error),
  };
  const checkpoint = new FlushCheckpoint(harness.disk, log.path, {
    hasPeers: () => true,
    votersEndOffset: () => 0,
  });
  const raftLog = new RaftLog(log, harness.clock, listener, checkpoint);
  const append = (baseOffset: number, epoch: number): void => {
    const buffer = harness.batch(1, { baseOffset, partitionLeaderEpoch: epoch });
    raftLog.append({ buffer, baseOffset, endOffset: baseOffset + 1, epoch, origin: 'replica', nowMs: 0 });
  };
  const offsetsAndEpochs = (): string[] => readAll(log).map(({ offset, epoch }) => `${offset}@${epoch}`);
  return { harness, log, raftLog, append, offsetsAndEpochs, failures, flushed, listener };
}

test('appends queued after a truncation are kept, even if the truncation waits for a flush', () => {
  for (let seed = 1; seed <= 30; seed++) {
    const { harness, raftLog, append, offsetsAndEpochs, flushed } = openRaftLog(seed);
    for (const offset of [0, 1, 2]) append(offset, 1);
    raftLog.flush(3, 1);
    harness.clock.runFor(harness.random.below(3));
    raftLog.truncate(1);
    append(1, 2);
    append(2, 2);
    raftLog.truncate(2);
    append(2, 3);
    raftLog.flush(3, 2);
    assert.ok(harness.clock.runUntilTrue(() => flushed.includes(2)));
    assert.deepEqual(offsetsAndEpochs(), ['0@1', '1@2', '2@3'], `seed ${seed}`);
  }
});

test('an append that fails before a truncation does not leave a gap', () => {
  expectErrors('log.append_failed');
  for (const truncationOffset of [1, 2]) {
    const { harness, log, raftLog, append, offsetsAndEpochs, failures, flushed } = openRaftLog(
      1,
      ASYNC_WRITE_LATENCY,
    );
    append(0, 1);
    harness.waitUntilIdle(log);
    harness.disk.faults.add({ operation: 'append', code: 'ENOSPC', times: 1 });
    append(1, 1);
    append(2, 1);
    raftLog.truncate(truncationOffset);
    append(truncationOffset, 2);
    raftLog.flush(truncationOffset + 1, 1);
    harness.clock.runFor(1_000);
    // The append at offset 2 is discarded if offset 1 is missing.
    const expected = truncationOffset === 1 ? [['0@1', '1@2'], [], [1]] : [['0@1'], [1], []];
    assert.deepEqual([offsetsAndEpochs(), failures, flushed], expected);
  }
});

test('a truncation that loses earlier records to corruption is fatal', (t) => {
  expectErrors('log.records_missing_in_segment');
  const { harness, log, raftLog, append, listener } = openRaftLog(1);
  const errors: Error[] = [];
  t.mock.method(listener, 'onFatalError', (error: Error) => errors.push(error));
  for (const offset of [0, 1, 2]) append(offset, 1);
  harness.waitUntilIdle(log);
  log.segments[0]?.file.write(7, Buffer.of(90));
  raftLog.truncate(2);
  append(2, 2);
  harness.clock.runFor(1000);
  assert.match(errors.join(), /is corrupt: records below offset 2 are missing/);
  assert.equal(log.logEndOffset, 2);
});

test('the written end offset excludes records pending truncation', () => {
  const { harness, log, raftLog, append } = openRaftLog(1, ASYNC_WRITE_LATENCY);
  for (const offset of [0, 1, 2]) append(offset, 1);
  harness.waitUntilIdle(log);
  raftLog.flush(3, 1);
  harness.clock.step();
  raftLog.truncate(1);
  append(1, 2);
  assert.equal(raftLog.writtenEndOffset, 1);
  harness.clock.runFor(1000);
  assert.equal(raftLog.writtenEndOffset, 2);
});

test('the flush checkpoint never exceeds the log after a power loss during a truncation', () => {
  for (let seed = 1; seed <= 60; seed++) {
    const { harness, log, raftLog, append, flushed } = openRaftLog(seed);
    for (const offset of [0, 1, 2]) append(offset, 1);
    raftLog.flush(3, 1);
    harness.clock.runUntilTrue(() => flushed.length > 0);
    assert.equal(readFlushedOffset(harness.disk, log.path), 3);
    append(3, 1);
    raftLog.flush(4, 2);
    harness.clock.runFor(seed % 3);
    raftLog.truncate(1);
    harness.clock.runFor(seed / 2);
    raftLog.close();
    harness.crash('power');
    assert.ok(readFlushedOffset(harness.disk, log.path) <= harness.open().log().logEndOffset, `seed ${seed}`);
  }
});
