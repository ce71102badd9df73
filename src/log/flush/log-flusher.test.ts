import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SSD_LATENCY } from '../../../sim/virtual/disk.ts';
import type { DiskError } from '../../io/disk.ts';
import { ErrorCode } from '../../base/errors.ts';
import { HeaderEvidence } from '../segment/header-evidence.ts';
import { LogHarness } from '../testing/log-harness.ts';
import { expectErrors } from '../../../test/harness/error-guard.ts';

/** Appends complete synchronously, but flushes take time. */
const SLOW_FLUSHES = { latency: { ...SSD_LATENCY, inlineAppends: 1 } };

test('with flush.messages=1, only flushed records are acknowledged and appends share flushes', () => {
  const harness = new LogHarness({ disk: SLOW_FLUSHES, config: { flushMessages: 1 } }).open();
  const log = harness.log();
  harness.produce(log, harness.batch(1));
  harness.waitUntilIdle(log);
  let flushes = 0;
  const file = log.segments[0]?.file ?? assert.fail();
  const flush = file.flush.bind(file);
  file.flush = (done) => {
    flushes++;
    flush(done);
  };
  const ends: number[] = [];
  log.setListener({ onFlushed: () => ends.push(log.flushedEndOffset) });
  for (let i = 0; i < 10; i++) harness.produce(log, harness.batch(1));
  assert.deepEqual([log.logEndOffset, log.acknowledgedEndOffset], [11, 1]);
  harness.waitUntilIdle(log);
  assert.deepEqual([log.logEndOffset, log.acknowledgedEndOffset], [11, 11]);
  assert.deepEqual(ends, [2, 11]);
  assert.equal(flushes, 2);
});

test('a flush does not write the offset index of the active segment, which recovery rebuilds', () => {
  const harness = new LogHarness({ config: { flushMessages: 1, indexIntervalBytes: 0 } }).open();
  for (let i = 0; i < 5; i++) harness.produce(harness.log(), harness.batch(1));
  harness.waitUntilIdle(harness.log());
  assert.equal(harness.log().segments[0]?.offsetIndex.table.isPersisted, false);
  harness.crash('power');
  const log = harness.open().log();
  assert.deepEqual([log.logEndOffset, log.segments[0]?.offsetIndex.count], [5, 4]);
});

test('by default, records are acknowledged before they are flushed', () => {
  const harness = new LogHarness({ disk: SLOW_FLUSHES }).open();
  const log = harness.log();
  harness.produce(log, harness.batch(3));
  assert.deepEqual([log.acknowledgedEndOffset, log.flushedEndOffset], [3, 0]);
});

test('flush.messages counts records, and flush.ms is measured from the first unflushed record', () => {
  const harness = new LogHarness({ config: { flushMessages: 10, flushMs: 500 } }).open();
  const log = harness.log();
  harness.produce(log, harness.batch(9));
  assert.equal(log.flushedEndOffset, 0);
  harness.produce(log, harness.batch(1));
  assert.equal(log.flushedEndOffset, 10);
  harness.clock.runFor(1000);
  harness.produce(log, harness.batch(2));
  harness.clock.runFor(400);
  harness.produce(log, harness.batch(2));
  assert.equal(log.flushedEndOffset, 10);
  harness.clock.runFor(100);
  assert.equal(log.flushedEndOffset, 14);
});

test('a change to flush.ms or flush.messages applies to unflushed records without another append', () => {
  const harness = new LogHarness({ config: { flushMs: 100_000 } }).open();
  const log = harness.log();
  harness.produce(log, harness.batch(5));
  log.updateConfig({ ...log.config, flushMs: 500 });
  harness.clock.runFor(499);
  assert.equal(log.flushedEndOffset, 0);
  harness.clock.runFor(2);
  assert.equal(log.flushedEndOffset, 5);
  harness.produce(log, harness.batch(2));
  log.updateConfig({ ...log.config, flushMessages: 3 });
  assert.equal(log.flushedEndOffset, 5);
  log.updateConfig({ ...log.config, flushMessages: 2 });
  assert.equal(log.flushedEndOffset, 7);
});

test('a failed flush is not retried, and takes the directory and all its logs offline', () => {
  expectErrors('log_dir.failed');
  const harness = new LogHarness({ disk: SLOW_FLUSHES });
  const offline: string[] = [];
  harness.managerOptions = { onDirectoryOffline: (directory) => offline.push(directory.path) };
  harness.open();
  const log = harness.log();
  const other = harness.log('other');
  harness.produce(log, harness.batch(1));
  harness.produce(other, harness.batch(1));
  harness.disk.faults.add({ operation: 'flush', times: 1, pathPrefix: log.segments[0]?.file.path ?? '' });
  const errors: (DiskError | null)[] = [];
  log.flush((error) => errors.push(error));
  log.flush((error) => errors.push(error));
  harness.clock.runFor(100);
  log.flush((error) => errors.push(error));
  assert.deepEqual(
    errors.map((error) => error?.code),
    ['EIO', 'EIO', 'EIO'],
  );
  assert.deepEqual(offline, ['/data']);
  assert.equal(log.flushedEndOffset, 0);
  assert.equal(other.offline, true);
  assert.equal(harness.append(other, harness.batch(1)).errorCode, ErrorCode.KAFKA_STORAGE_ERROR);
});

test('a flush is retried later if there is no space for an auxiliary file', () => {
  const harness = new LogHarness().open();
  const log = harness.log();
  const clearFault = harness.disk.faults.add({
    operation: 'append',
    code: 'ENOSPC',
    pathPrefix: '/data/t-0/leader-epoch',
  });
  harness.produce(log, harness.batch(1));
  let failed: DiskError | null = null;
  log.flush((error) => {
    failed = error;
  });
  assert.equal((failed as DiskError | null)?.code, 'ENOSPC');
  assert.equal(log.flushedEndOffset, 0);
  assert.equal(log.offline, false);
  clearFault();
  harness.clock.runFor(1000);
  assert.equal(log.flushedEndOffset, 1);
});

for (const [what, failsFirst, failsLast] of [
  ['a segment', 'append', { operation: 'flush', pathPrefix: '/data/t-0/00000000000000000000.log' }],
  ['an auxiliary file', 'flushDirectory', { operation: 'append', pathPrefix: '/data/t-0/leader-epoch' }],
] as const)
  test(`an I/O error on ${what} is fatal even if the same flush first runs out of space`, () => {
    expectErrors('log_dir.failed');
    const harness = new LogHarness({
      disk: { latency: { flushDirectoryMs: [1, 1], appendMs: [5, 5], flushMs: [50, 50], inlineAppends: 0 } },
    }).open();
    const log = harness.log();
    harness.produce(log, harness.batch(1));
    harness.disk.faults.add({ operation: failsFirst, code: 'ENOSPC' });
    harness.disk.faults.add({ ...failsLast, code: 'EIO', times: 1 });
    let code: string | undefined;
    log.flush((error) => (code = error?.code));
    harness.clock.runUntilTrue(() => code !== undefined);
    assert.deepEqual([code, log.directory.offline], ['EIO', true]);
  });

test('appends that are pending when the directory goes offline fail and are not published', () => {
  expectErrors('log_dir.failed');
  const harness = new LogHarness({ disk: { latency: { ...SSD_LATENCY, inlineAppends: 0 } } }).open();
  const log = harness.log();
  const codes: number[] = [];
  for (let i = 0; i < 3; i++)
    log.append(harness.request(harness.batch(1)), (outcome) => codes.push(outcome.errorCode));
  log.directory.fail(new Error('gone'));
  log.checkInvariants();
  harness.clock.runFor(100);
  assert.deepEqual(codes, [
    ErrorCode.KAFKA_STORAGE_ERROR,
    ErrorCode.KAFKA_STORAGE_ERROR,
    ErrorCode.KAFKA_STORAGE_ERROR,
  ]);
  assert.equal(log.logEndOffset, 0);
  log.checkInvariants();
});

test('a long chain of flushes started from flush callbacks does not overflow the stack', () => {
  const harness = new LogHarness().open();
  const log = harness.log();
  harness.produce(log, harness.batch(1));
  let remaining = 20_000;
  const flushAgain = (): void => {
    if (--remaining > 0) log.flush(flushAgain);
  };
  log.flush(flushAgain);
  assert.equal(remaining, 0);
});

test('a flush also makes the directory entry of a new segment durable', () => {
  const harness = new LogHarness({ config: { segmentBytes: 300 }, disk: { entryLossProbability: 1 } }).open();
  const log = harness.log();
  harness.produce(log, harness.batch(harness.records(1, 150)));
  harness.flush(log);
  // Prevent the producer snapshot from being written, because that would also sync the directory.
  const clearFault = harness.disk.faults.add({
    operation: 'rename',
    matches: (path) => path.includes('.snapshot'),
  });
  harness.produce(log, harness.batch(harness.records(1, 150)));
  clearFault();
  assert.equal(log.segmentCount, 2);
  harness.flush(log);
  harness.crash('power');
  harness.open();
  assert.equal(harness.log().logEndOffset, 2);
});

test('a synchronous flush failure during a roll fails the append without throwing', () => {
  expectErrors('log_dir.failed');
  const harness = new LogHarness({ config: { segmentBytes: 300 } }).open();
  const log = harness.log();
  harness.produce(log, harness.batch(harness.records(1, 150)));
  harness.disk.faults.add({ operation: 'rename' });
  const outcome = harness.append(log, harness.batch(harness.records(1, 150)));
  assert.equal(outcome.errorCode, ErrorCode.KAFKA_STORAGE_ERROR);
  assert.equal(log.offline, true);
});

test('a flush checkpoints only the leader epochs that have records', () => {
  const harness = new LogHarness().open();
  const log = harness.log();
  const path = `${log.path}/leader-epoch-checkpoint`;
  log.assignEpoch(3, 0);
  harness.flush(log);
  assert.equal(harness.disk.exists(path), false);
  harness.produce(log, harness.batch(1), { leaderEpoch: 3 });
  log.assignEpoch(4, 1);
  harness.flush(log);
  assert.equal(harness.disk.readFile(path).toString(), '0\n1\n3 0\n');
});

test('an exception in a flush callback does not block later flushes', () => {
  const harness = new LogHarness().open();
  const log = harness.log();
  harness.produce(log, harness.batch(1));
  assert.throws(
    () =>
      log.flush(() => {
        throw new Error('a bug');
      }),
    /a bug/,
  );
  harness.produce(log, harness.batch(1));
  let flushed = false;
  log.flush((error) => {
    flushed = error === null;
  });
  assert.ok(flushed);
  assert.equal(log.flushedEndOffset, 2);
});

/** Fails two checkpoint writes, crashes, and returns the checkpoint if it is trusted. */
function checkpointAfterFailures(failsAfterRename: boolean): string | null {
  const harness = new LogHarness().open();
  const log = harness.log();
  const appendAndFlush = (leaderEpoch: number) => {
    harness.produce(log, harness.batch(1), { leaderEpoch });
    log.flush(() => {});
    harness.clock.runFor(100);
  };
  appendAndFlush(1);
  const path = `${log.path}/leader-epoch-checkpoint`;
  const fail = (matches: (name: string) => boolean) => harness.disk.faults.add({ matches, code: 'ENOSPC' });
  const failWrites = () => fail((name) => name.startsWith(path));
  const removeFirstFault = failsAfterRename ? fail((name) => name === log.path) : failWrites();
  appendAndFlush(2);
  removeFirstFault();
  const removeFault = failWrites();
  appendAndFlush(3);
  removeFault();
  harness.crash('process');
  const text = harness.disk.readFile(path).toString();
  const evidence = HeaderEvidence.load(
    harness.disk,
    log.path,
    harness.disk.list(log.path).map(({ name }) => name),
  );
  assert.ok(evidence.exists);
  return evidence.contradictsCheckpoint(text, false, harness.compute) ? null : text;
}

test('the epoch checkpoint is still trusted after two failed replacements and a crash', () => {
  assert.equal(checkpointAfterFailures(false), '0\n1\n1 0\n');
  assert.equal(checkpointAfterFailures(true), '0\n2\n1 0\n2 1\n');
});
