import assert from 'node:assert/strict';
import { test } from 'node:test';
import { expectErrors } from '../../test/harness/error-guard.ts';
import { errorName } from '../base/errors.ts';
import { DEFAULT_CLEANER_SETTINGS } from './cleaner/log-cleaner.ts';
import { LogHarness } from './testing/log-harness.ts';

expectErrors(/ENOSPC/);

/** Writes six segments with one batch each. */
function fill(harness: LogHarness): void {
  const log = harness.log();
  for (let i = 0; i < 6; i++) harness.produce(log, harness.batchOf(1000, { key: 'k' }));
  log.highWatermark = log.logEndOffset;
  harness.flush(log);
  harness.waitUntilIdle(log);
}

function segmentOffsets({ disk }: LogHarness): number[] {
  return disk
    .list('/data/t-0')
    .flatMap(({ name }) => (name.endsWith('.log') ? [Number.parseInt(name, 10)] : []));
}

test('the cleaner backs off while the disk is full, and cleans once there is space', () => {
  const harness = new LogHarness({ config: { cleanupPolicy: ['compact'], segmentBytes: 1500 } });
  harness.managerOptions = { cleaner: DEFAULT_CLEANER_SETTINGS };
  fill(harness.open());
  // Five attempts exhaust the fault. They are 15, 30, 60 and 120 s apart, and the sixth comes 240 s later.
  harness.disk.faults.add({ operation: 'append', pathPrefix: '/data/t-0/0', code: 'ENOSPC', times: 5 });
  harness.clock.runFor(300_000);
  assert.equal(harness.log().offsets.cleaned, 0);
  harness.clock.runFor(300_000);
  assert.equal(harness.log().offsets.cleaned, 5);
});

test('deleting records frees space on a disk that is too full for the checkpoint', () => {
  const harness = new LogHarness({ config: { segmentBytes: 1500 } });
  fill(harness.open());
  const { disk } = harness;
  // Shrink the disk to exactly the space in use.
  disk.capacityBytes = 1_000_000;
  disk.capacityBytes -= disk.freeBytes('/data');
  harness.log().advanceLogStart(4);
  harness.clock.runFor(1000);
  assert.deepEqual(segmentOffsets(harness), [4, 5]);
  assert.ok(disk.freeBytes('/data') >= 900);
});

test('a power loss while segments are deleted without a checkpoint loses no retained record', () => {
  for (let seed = 1; seed <= 20; seed++) {
    const harness = new LogHarness({
      seed,
      config: { segmentBytes: 1500 },
      disk: { entryLossProbability: 0.5 },
    });
    fill(harness.open());
    const clearFault = harness.disk.faults.add({ pathPrefix: '/data/log-start', code: 'ENOSPC' });
    harness.log().advanceLogStart(4);
    harness.clock.runFor(1000);
    clearFault();
    harness.crash('power');
    assert.equal(harness.open().log().logEndOffset, 6);
    assert.deepEqual(segmentOffsets(harness), [0, 1, 2, 3, 4, 5].slice(harness.log().logStartOffset));
  }
});

for (const [producer, firstSequence] of [
  ['a known producer', 1],
  ['a new producer', 0],
] as const)
  test(`batches that ${producer} pipelined after a failed write get the same retriable error`, () => {
    const harness = new LogHarness().open();
    const log = harness.log();
    const send = (baseSequence: number): string =>
      errorName(
        harness.append(log, harness.batch(1, { producerId: 7, producerEpoch: 0, baseSequence })).errorCode,
      );
    if (firstSequence > 0) assert.equal(send(0), 'NONE');
    const clearFault = harness.disk.faults.add({
      operation: 'append',
      pathPrefix: '/data/t-0',
      code: 'ENOSPC',
    });
    const inFlight = [0, 1, 2, 3, 4].map((i) => firstSequence + i);
    for (let retry = 0; retry < 5; retry++)
      assert.deepEqual(new Set(inFlight.map(send)), new Set(['KAFKA_STORAGE_ERROR']));
    clearFault();
    assert.deepEqual(new Set(inFlight.map(send)), new Set(['NONE']));
    assert.equal(send(firstSequence + 6), 'OUT_OF_ORDER_SEQUENCE_NUMBER');
  });

test('a producer that never resends the failed batch eventually gets OUT_OF_ORDER_SEQUENCE_NUMBER', () => {
  const harness = new LogHarness().open();
  const send = (baseSequence: number): string =>
    errorName(
      harness.append(harness.log(), harness.batch(1, { producerId: 7, producerEpoch: 0, baseSequence }))
        .errorCode,
    );
  send(0);
  harness.disk.faults.add({ operation: 'append', pathPrefix: '/data/t-0', code: 'ENOSPC', times: 1 });
  assert.equal(send(1), 'KAFKA_STORAGE_ERROR');
  assert.equal(Array.from({ length: 20 }, () => send(2)).at(-1), 'OUT_OF_ORDER_SEQUENCE_NUMBER');
});

test('an fsync that fails for lack of space takes the directory offline', () => {
  const harness = new LogHarness().open();
  const log = harness.log();
  harness.produce(log, harness.batch(1));
  harness.disk.faults.add({ operation: 'flush', pathPrefix: '/data/t-0/0', code: 'ENOSPC', times: 1 });
  log.flush(() => undefined);
  harness.clock.runFor(100);
  assert.ok(log.directory.offline);
});
