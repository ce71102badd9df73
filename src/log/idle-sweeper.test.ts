import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { PartitionLog } from './partition-log.ts';
import { LogHarness } from './testing/log-harness.ts';
import { ErrorCode } from '../base/errors.ts';

const SWEEP_MS = 1000;

function open(): LogHarness {
  const harness = new LogHarness({ config: { segmentBytes: 1000, indexIntervalBytes: 1 } });
  harness.managerOptions = { recoveryPointIntervalMs: SWEEP_MS };
  return harness.open();
}

function append(harness: LogHarness, count: number): void {
  const log = harness.log();
  for (let i = 0; i < count; i++)
    assert.equal(harness.append(log, harness.batchOf(200, { timestampMs: log.logEndOffset })).errorCode, 0);
}

function runSweeps({ clock }: LogHarness, count: number): void {
  const endMs = clock.wallMs() + count * SWEEP_MS;
  clock.runUntilTrue(() => clock.wallMs() >= endMs);
}

function loaded(log: PartitionLog): boolean[] {
  return log.segments.map(({ indexes }) => indexes.isLoaded);
}

test('only the indexes of segments that are in use stay in memory', () => {
  const harness = open();
  append(harness, 13);
  const log = harness.log();
  assert.deepEqual(loaded(log), [true, true, true]);
  for (let i = 0; i < 5; i++) {
    assert.equal(log.segments[1]?.offsetIndex.offsetAt(0), 6);
    runSweeps(harness, 1);
  }
  assert.deepEqual(loaded(log), [false, true, false]);
  runSweeps(harness, 3);
  assert.deepEqual(loaded(log), [false, false, false]);
  assert.equal(harness.manager?.indexMemory.usedBytes, 0);
  harness.close();
  assert.deepEqual(loaded(harness.open().log()), [false, false, false]);
});

test('an append to an idle log does not open its index files', (t) => {
  const harness = open();
  append(harness, 3);
  runSweeps(harness, 4);
  assert.deepEqual(loaded(harness.log()), [false]);
  const { mock } = t.mock.method(harness.disk, 'open');
  append(harness, 1);
  assert.equal(harness.log().segments[0]?.timeIndex.count, 3);
  assert.equal(mock.callCount(), 0);
});

test('idle periods between appends, truncations and crashes do not change the index files', () => {
  const indexFiles = (sweeps: number): [string, Buffer][] => {
    const harness = open();
    const truncate = (offset: number): void => {
      let isDone = false;
      harness.log().truncateTo(offset, (error) => (isDone = error === null));
      harness.clock.runUntilTrue(() => isDone);
    };
    const crash = (): void => {
      harness.crash('process');
      harness.open();
    };
    const write = (): void => append(harness, 3);
    for (const step of [write, write, write, () => truncate(3), write, crash, write, () => truncate(6)]) {
      step();
      runSweeps(harness, sweeps);
    }
    harness.close();
    const names = harness.disk.list('/data/t-0').filter(({ name }) => name.endsWith('index'));
    return names.map(({ name }) => [name, harness.disk.readFile(`/data/t-0/${name}`)]);
  };
  assert.deepEqual(indexFiles(4), indexFiles(0));
});

test("an idle log keeps its producers' sequences, including that of a rejected first batch", () => {
  const harness = open();
  const log = harness.log();
  const batch = (baseSequence: number): Buffer =>
    harness.batch(1, { producerId: 7, producerEpoch: 0, baseSequence });
  append(harness, 1);
  log.onAppendRejected(batch(0));
  runSweeps(harness, 4);
  assert.equal(harness.append(log, batch(1)).errorCode, ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER);
  assert.equal(harness.append(log, batch(0)).baseOffset, 1);
  runSweeps(harness, 4);
  assert.equal(harness.append(log, batch(0)).baseOffset, 1);
});
