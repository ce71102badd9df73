import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import { ErrorCode } from '../../base/errors.ts';
import { nullLogger } from '../../base/logger.ts';
import { LogHarness, readAll } from '../testing/log-harness.ts';
import type { PartitionLog } from '../partition-log.ts';
import { expectErrors } from '../../../test/harness/error-guard.ts';

const { KAFKA_STORAGE_ERROR } = ErrorCode;
const SLOW_LATENCY = {
  appendMs: [1, 1],
  flushMs: [2, 2],
  flushDirectoryMs: [2, 2],
  inlineAppends: 0,
} as const;
const METADATA_PATH = '/data/t-0/partition.metadata';
const SAVE_LIMIT_MS = 301_000;

/** Starts `count` appends. The returned array receives their error codes as they complete. */
function startAppends(harness: LogHarness, log: PartitionLog, count: number): number[] {
  const codes: number[] = [];
  for (let i = 0; i < count; i++)
    log.append(harness.request(harness.batch(1)), ({ errorCode }) => codes.push(errorCode));
  return codes;
}

suite('topic ID barrier', () => {
  test('a recreated log accepts records only after its old checkpoint entries are removed, even if a checkpoint write is in flight', () => {
    const harness = new LogHarness({ disk: { latency: SLOW_LATENCY } }).open();
    for (const partition of [0, 1]) {
      const log = harness.log('t', partition);
      harness.produce(log, harness.batch(5));
      log.highWatermark = 5;
      log.advanceLogStart(3);
      harness.flush(log);
    }
    harness.close();
    harness.open();
    for (const partition of [0, 1]) harness.manager?.delete('t', partition);
    // The first log starts a checkpoint write, and the second is created while it is in flight.
    harness.log('t', 0);
    const log = harness.log('t', 1);
    harness.produce(log, harness.batch(1));
    harness.crash('process');
    harness.open();
    assert.equal(harness.log('t', 1).logStartOffset, 0);
    assert.equal(readAll(harness.log('t', 1)).length, 1);
  });

  test('a crash before the old checkpoint entries are removed is not reported as data loss', (t) => {
    const harness = new LogHarness({ disk: { latency: SLOW_LATENCY } }).open();
    harness.produce(harness.log(), harness.batch(5));
    harness.close();
    harness.open();
    harness.manager?.delete('t', 0);
    harness.log();
    harness.crash('process');
    assert.match(harness.disk.readFile('/data/recovery-point-offset-checkpoint').toString(), /^t 0 5$/m);
    const { mock } = t.mock.method(nullLogger, 'warn');
    harness.open();
    assert.equal(harness.log().logEndOffset, 0);
    const events = mock.calls.map(({ arguments: [, fields] }) => fields?.['event']);
    assert.deepEqual(events, ['log.stale_checkpoints_ignored']);
  });

  for (const remaining of ['partition.metadata', 'leader-epoch-checkpoint'])
    test(`a log that has lost all files but ${remaining} is not mistaken for a recreated one`, (t) => {
      expectErrors('log.records_missing_at_end');
      const harness = new LogHarness().open();
      harness.produce(harness.log(), harness.batch(5));
      harness.close();
      harness.open();
      harness.crash('process');
      for (const { name } of harness.disk.list('/data/t-0'))
        if (name !== remaining) harness.disk.remove(`/data/t-0/${name}`);
      const { mock } = t.mock.method(nullLogger, 'error');
      harness.open().log();
      const events = mock.calls.map(({ arguments: [, fields] }) => fields?.['event']);
      assert.deepEqual(events, ['log.records_missing_at_end']);
    });

  test('an empty log has partition.metadata after a clean shutdown, as Apache Kafka requires', () => {
    const harness = new LogHarness({ disk: { latency: SLOW_LATENCY } }).open();
    const { topicId } = harness.log();
    assert.equal(harness.disk.exists(METADATA_PATH), false);
    harness.close();
    assert.equal(harness.disk.readFile(METADATA_PATH).toString(), `version: 0\ntopic_id: ${topicId}`);
    harness.open();
    assert.equal(harness.log().topicId, topicId);
  });

  test('partition.metadata of empty logs is written one at a time, and not again by an append or the shutdown', (t) => {
    const harness = new LogHarness({ disk: { latency: SLOW_LATENCY } }).open();
    for (const partition of [0, 1, 2]) harness.log('t', partition);
    const { mock } = t.mock.method(harness.disk, 'replaceFile');
    const writeCount = (): number =>
      mock.calls.filter(({ arguments: [path] }) => path.endsWith('partition.metadata')).length;
    assert.ok(harness.clock.runUntilTrue(() => writeCount() > 0, SAVE_LIMIT_MS));
    assert.equal(writeCount(), 1);
    harness.clock.runFor(1_000);
    assert.equal(writeCount(), 3);
    harness.produce(harness.log(), harness.batch(1));
    harness.close();
    assert.equal(writeCount(), 3);
  });

  for (const isFull of [false, true])
    test(`an append waits for a background write of partition.metadata that ${isFull ? 'fails' : 'succeeds'}`, () => {
      const harness = new LogHarness({ disk: { latency: SLOW_LATENCY } }).open();
      const log = harness.log();
      if (isFull)
        harness.disk.faults.add({ operation: 'append', code: 'ENOSPC', pathPrefix: METADATA_PATH, times: 1 });
      assert.ok(harness.clock.runUntilTrue(() => harness.disk.exists(`${METADATA_PATH}.tmp`), SAVE_LIMIT_MS));
      assert.equal(harness.append(log, harness.batch(1)).errorCode, isFull ? KAFKA_STORAGE_ERROR : 0);
      if (isFull) harness.produce(log, harness.batch(1));
      harness.crash('power');
      assert.equal(harness.disk.exists(METADATA_PATH), true);
    });

  test('appends are rejected while there is no space for partition.metadata', () => {
    const harness = new LogHarness({ disk: { latency: SLOW_LATENCY } }).open();
    const clearFault = harness.disk.faults.add({
      operation: 'append',
      code: 'ENOSPC',
      pathPrefix: METADATA_PATH,
    });
    const log = harness.log();
    const codes = startAppends(harness, log, 2);
    harness.clock.runFor(100);
    assert.deepEqual(codes, [KAFKA_STORAGE_ERROR, KAFKA_STORAGE_ERROR]);
    assert.equal(log.logEndOffset, 0);
    assert.equal(log.offline, false);
    clearFault();
    harness.produce(log, harness.batch(1));
    assert.equal(harness.disk.exists(METADATA_PATH), true);
  });

  test("a producer's later batch cannot overtake a rejected batch", () => {
    const harness = new LogHarness({ disk: { latency: SLOW_LATENCY } }).open();
    const clearFault = harness.disk.faults.add({
      operation: 'append',
      code: 'ENOSPC',
      pathPrefix: METADATA_PATH,
    });
    const log = harness.log();
    const [first, second] = [0, 1].map((baseSequence) =>
      harness.batch(1, { producerId: 9, producerEpoch: 0, baseSequence }),
    ) as [Buffer, Buffer];
    assert.equal(harness.append(log, first).errorCode, KAFKA_STORAGE_ERROR);
    clearFault();
    assert.equal(harness.append(log, second).errorCode, KAFKA_STORAGE_ERROR);
    harness.produce(log, first);
    harness.produce(log, second);
  });

  test('a disk error on partition.metadata takes the directory offline and fails pending appends', () => {
    expectErrors('log_dir.failed');
    const harness = new LogHarness({ disk: { latency: SLOW_LATENCY } }).open();
    harness.disk.faults.add({ operation: 'flush', pathPrefix: METADATA_PATH });
    const log = harness.log();
    const codes = startAppends(harness, log, 2);
    harness.clock.runFor(100);
    assert.deepEqual(codes, [KAFKA_STORAGE_ERROR, KAFKA_STORAGE_ERROR]);
    assert.equal(log.directory.offline, true);
  });
});
