import assert from 'node:assert/strict';
import { test } from 'node:test';
import { expectErrors } from '../../test/harness/error-guard.ts';
import { AssertionFailure } from '../base/assert.ts';
import { ErrorCode } from '../base/errors.ts';
import { BatchField } from '../records/batch.ts';
import { DEFAULT_CLEANER_SETTINGS } from './cleaner/log-cleaner.ts';
import type { LogConfig } from './log-config.ts';
import type { PartitionLog } from './partition-log.ts';
import type { Segment } from './segment/segment.ts';
import { LogHarness, readAll } from './testing/log-harness.ts';

expectErrors(/injected/);

function fail(): never {
  throw new RangeError('injected');
}

/** Opens the logs `bad` and `good`, each with four segments of one record and the same key. */
function open(config: Partial<LogConfig> = {}): {
  harness: LogHarness;
  bad: PartitionLog;
  good: PartitionLog;
} {
  const harness = new LogHarness({ config: { segmentBytes: 400, ...config } });
  harness.managerOptions = { cleaner: DEFAULT_CLEANER_SETTINGS };
  harness.open();
  const [bad, good] = [harness.log('bad'), harness.log('good')];
  for (const log of [bad, good]) {
    for (let baseSequence = 0; baseSequence < 4; baseSequence++)
      harness.produce(log, harness.batchOf(300, { key: 'k', producerId: 1, producerEpoch: 0, baseSequence }));
    log.highWatermark = log.logEndOffset;
    harness.waitUntilIdle(log);
  }
  return { harness, bad, good };
}

function quarantined({ manager }: LogHarness): string[] | undefined {
  return manager?.quarantinedTasks().map(({ topic, task, scope }) => `${topic} ${task} ${scope}`);
}

for (const [task, method] of [
  ['compaction', 'clean'],
  ['compaction', 'cleaningRange'],
  ['retention', 'applyRetention'],
  ['producer-expiration', 'expireProducers'],
  ['directory-check', 'checkDirectoryExists'],
] as const) {
  test(`an exception in ${method} stops only that task of that log, until the log is deleted`, (t) => {
    const { harness, bad, good } = open({ cleanupPolicy: ['compact', 'delete'] });
    const failing = t.mock.method(bad, method, fail);
    const working = t.mock.method(good, method);
    for (let round = 0; round < 2; round++) {
      harness.produce(bad, harness.batch(1));
      harness.clock.runFor(601_000);
    }
    assert.deepEqual(quarantined(harness), [`bad ${task} task`]);
    assert.equal(failing.mock.callCount(), 1);
    assert.ok(working.mock.callCount() > 0);
    assert.equal(readAll(bad).at(-1)?.offset, 5);
    harness.manager?.delete('bad', 0);
    assert.deepEqual(quarantined(harness), []);
  });
}

test('an exception during segment deletion takes only that replica offline, until a restart', (t) => {
  const { harness, bad, good } = open();
  t.mock.method((bad.segments[0] as Segment).indexes, 'close', fail, { times: 1 });
  bad.advanceLogStart(2);
  harness.clock.runFor(1000);
  assert.deepEqual(quarantined(harness), ['bad segment-deletion replica']);
  assert.deepEqual([bad.offline, good.offline], [true, false]);
  harness.close();
  assert.equal(readAll(harness.open().log('bad')).length, 2);
});

for (const isClean of [true, false]) {
  test(`a log that fails to load after a ${isClean ? 'shutdown' : 'crash'} is neither served nor replaced`, (t) => {
    const { harness } = open();
    if (isClean) harness.close();
    else harness.crash('process');
    const openFile = harness.disk.open.bind(harness.disk);
    const fault = t.mock.method(harness.disk, 'open', (...args: Parameters<typeof openFile>) =>
      args[0].includes('/bad-0/') ? fail() : openFile(...args),
    );
    harness.managerOptions = { loadLazily: true };
    const manager = harness.open().manager ?? assert.fail();
    assert.equal(manager.isLazy('bad', 0), isClean);
    if (isClean) for (const topic of ['bad', 'good']) manager.load(topic, 0, () => undefined);
    harness.clock.runFor(61_000);
    assert.deepEqual(quarantined(harness), ['bad load replica']);
    assert.throws(() => harness.log('bad'), /Failed to load \/data\/bad-0/);
    assert.equal(readAll(harness.log('good')).length, 4);
    harness.close();
    fault.mock.restore();
    assert.equal(readAll(harness.open().log('bad')).length, 4);
  });
}

test('an exception in a timestamp lookup becomes an error code', (t) => {
  const { harness, bad, good } = open();
  t.mock.method(bad.segments[0] as Segment, 'verifyMaxTimestamp', fail);
  const errorCodes: ErrorCode[] = [];
  for (const log of [bad, good]) log.offsetForTimestamp(0, (errorCode) => errorCodes.push(errorCode));
  harness.clock.runFor(1000);
  assert.deepEqual(errorCodes, [ErrorCode.KAFKA_STORAGE_ERROR, ErrorCode.NONE]);
  assert.deepEqual(quarantined(harness), ['bad timestamp-lookup task']);
});

test('a failed assertion is not contained', (t) => {
  const { harness, bad } = open();
  t.mock.method(bad, 'applyRetention', () => {
    throw new AssertionFailure('injected');
  });
  assert.throws(() => harness.clock.runFor(60_000), AssertionFailure);
});

for (const remedy of ['a truncation removes', 'an aborted repair confirms'])
  test(`compaction leaves quarantine once ${remedy} the gap at which it failed`, () => {
    expectErrors('cleaner.uncleanable', /log.records_missing/);
    const { harness, bad: closed } = open({ cleanupPolicy: ['compact'] });
    const [, lost = '', next = ''] = closed.segments.map(({ file }) => file.path);
    harness.close();
    harness.disk.remove(lost);
    const log = harness.open().log('bad');
    harness.clock.runFor(60_000);
    assert.deepEqual(quarantined(harness), ['bad compaction task']);
    if (remedy === 'a truncation removes') log.truncateTo(1, assert.ifError);
    else {
      const repair = log.corruption.repairFrom(0, new Map());
      repair.advance(() => {
        harness.disk.faults.add({ operation: 'flush', code: 'ENOSPC', times: 1 });
        repair.applyLeaderBatches(harness.disk.readFile(next), () => repair.discard());
      });
    }
    harness.clock.runFor(60_000);
    assert.deepEqual([log.corruption.repairCount, quarantined(harness)], [0, []]);
  });

test('compaction does not drop a batch whose record count is corrupt', () => {
  expectErrors('cleaner.uncleanable');
  const { harness, bad } = open({ cleanupPolicy: ['compact'] });
  const { file } = bad.segments[2] ?? assert.fail();
  const { path } = file;
  file.write(BatchField.recordCount + 3, Buffer.of(0));
  harness.clock.runFor(60_000);
  assert.deepEqual(quarantined(harness), ['bad compaction task']);
  assert.equal(harness.disk.readFile(path).length, 300);
});
