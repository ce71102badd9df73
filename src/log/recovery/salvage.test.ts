import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SSD_LATENCY } from '../../../sim/virtual/disk.ts';
import { expectErrors } from '../../../test/harness/error-guard.ts';
import { CHUNK_BYTES } from '../log-resources.ts';
import { LogHarness } from '../testing/log-harness.ts';

expectErrors('log.records_missing_between_segments');

const SEGMENT = '/data/t-0/00000000000000000000.log';

/** Writes five batches, crashes the process, and zeroes 64 bytes of some. Returns the intact batches. */
function crashedLog(harness: LogHarness, batchBytes: number, corrupt: number[], position = 0): Buffer[] {
  const log = harness.open().log();
  for (let i = 0; i < 5; i++) harness.produce(log, harness.batchOf(batchBytes));
  harness.crash('process');
  const bytes = Buffer.from(harness.disk.readFile(SEGMENT));
  const batches = [0, 1, 2, 3, 4].map((i) => bytes.subarray(i * batchBytes, (i + 1) * batchBytes));
  for (const i of corrupt) batches[i]?.fill(0, position, position + 64);
  harness.disk.replaceFile(SEGMENT, bytes, assert.ifError);
  harness.disk.flushDirectory('/data', assert.ifError);
  harness.clock.runFor(1000);
  return batches.filter((_, i) => !corrupt.includes(i));
}

function salvaged({ disk }: LogHarness): Buffer[] {
  const files = disk.list('/data/t-0').filter(({ name }) => name.endsWith('.salvaged'));
  return files.map(({ name }) => disk.readFile(`/data/t-0/${name}`));
}

test('batches with an uncertain place in the log are set aside, even if a header spans two reads', () => {
  for (const batchBytes of [200, CHUNK_BYTES - 16, CHUNK_BYTES - 15, CHUNK_BYTES + 1]) {
    const harness = new LogHarness();
    const intact = crashedLog(harness, batchBytes, [1, 3]);
    assert.equal(harness.open().log().logEndOffset, 1);
    harness.crash('power');
    assert.deepEqual(salvaged(harness), [Buffer.concat(intact.slice(1))]);
  }
});

test('the batches between and after corrupt ones stay in the log, and every startup reports the gap', () => {
  const harness = new LogHarness();
  const intact = crashedLog(harness, 200, [1, 3], 100);
  for (let startup = 0; startup < 2; startup++) {
    const log = harness.open().log();
    assert.deepEqual(
      log.segments.map(({ file }) => harness.disk.readFile(file.path)),
      intact,
    );
    assert.deepEqual([log.logEndOffset, log.corruption.takeMissingOffset(), salvaged(harness)], [5, 1, []]);
    log.corruption.writeMarker(1, assert.ifError);
    harness.close();
  }
});

test('a batch within the value of a torn record does not enter the log', () => {
  const harness = new LogHarness().open();
  const value = harness.batch(1, { baseOffset: 2, partitionLeaderEpoch: 0 });
  harness.produce(harness.log(), harness.batch(1));
  harness.produce(harness.log(), harness.batch([{ key: null, value, timestampMs: harness.clock.wallMs() }]));
  harness.crash('process');
  harness.disk.replaceFile(SEGMENT, harness.disk.readFile(SEGMENT).subarray(0, -1), assert.ifError);
  assert.equal(harness.open().log().logEndOffset, 1);
});

test('a crash at any step of the salvage loses no batch and does not hide the gap', () => {
  for (let steps = 0, isDone = false; !isDone; steps++) {
    const harness = new LogHarness({ disk: { latency: SSD_LATENCY } });
    const intact = crashedLog(harness, 200, [1], 100);
    harness.removeEvidence();
    isDone = harness.tryOpen(steps);
    harness.crash('process');
    const log = harness.open().log();
    assert.deepEqual(
      Buffer.concat(log.segments.map(({ file }) => harness.disk.readFile(file.path))),
      Buffer.concat(intact),
    );
    assert.equal(log.corruption.takeMissingOffset(), 1, `after ${steps} steps`);
  }
});

test('a power loss right after the salvage does not take the gap for a torn tail', () => {
  const harness = new LogHarness({ disk: { latency: SSD_LATENCY } });
  crashedLog(harness, 200, [1], 100);
  harness.open().crash('power');
  assert.equal(harness.open().log().logEndOffset, 5);
});

test('without a boot ID, a short unflushed segment counts as torn', () => {
  for (const [sizeBytes, isFromKafka] of [
    [250, true],
    [250, false],
    [200, false],
  ] as const) {
    const harness = new LogHarness({ config: { segmentBytes: 400 } });
    crashedLog(harness, 200, []);
    harness.disk.remove('/data/boot-id');
    harness.disk.replaceFile('/data/recovery-point-offset-checkpoint', Buffer.from('0\n0\n'), assert.ifError);
    harness.disk.replaceFile(SEGMENT, harness.disk.readFile(SEGMENT).subarray(0, sizeBytes), assert.ifError);
    if (isFromKafka) harness.removeEvidence();
    const log = harness.open().log();
    assert.deepEqual([log.logEndOffset, log.corruption.takeMissingOffset()], [1, null]);
  }
});

test('a torn last batch leaves no file', () => {
  const harness = new LogHarness();
  crashedLog(harness, 200, [4]);
  assert.equal(harness.open().log().logEndOffset, 4);
  assert.deepEqual(salvaged(harness), []);
});

test('the log is recovered even if there is no space for the salvaged batches', () => {
  expectErrors('log.salvage_failed');
  const harness = new LogHarness();
  crashedLog(harness, 200, [1]);
  harness.disk.faults.add({
    operation: 'append',
    matches: (path) => path.includes('.salvaged'),
    code: 'ENOSPC',
  });
  assert.equal(harness.open().log().logEndOffset, 1);
});

test('without evidence, a lowered offset at the end of a segment does not pass for compaction', () => {
  const harness = new LogHarness({ config: { segmentBytes: 400 } });
  crashedLog(harness, 200, []);
  harness.removeEvidence();
  harness.disk.replaceFile(
    SEGMENT,
    Buffer.from(harness.disk.readFile(SEGMENT)).fill(0, 200, 208),
    assert.ifError,
  );
  assert.equal(harness.open().log().corruption.takeMissingOffset(), 1);
});

test('a gap whose evidence could not be written is not taken for compaction by the next startup', () => {
  const harness = new LogHarness();
  crashedLog(harness, 200, [1], 100);
  const clearFault = harness.disk.faults.add({ pathPrefix: '/data/t-0/gap-evidence', code: 'ENOSPC' });
  assert.equal(harness.open().log().corruption.takeMissingOffset(), 1);
  harness.crash('process');
  clearFault();
  assert.equal(harness.open().log().corruption.takeMissingOffset(), 1);
});

test('two corrupt base offsets in a row do not extend the log', () => {
  for (const position of [203, 206]) {
    const harness = new LogHarness().open();
    for (let i = 0; i < 6; i++) harness.produce(harness.log(), harness.batchOf(100));
    const { file } = harness.log().segments[0] ?? assert.fail();
    file.write(107, Buffer.of(129));
    file.write(position, Buffer.of(1));
    harness.crash('process');
    assert.equal(harness.open().log().logEndOffset, 1);
    const saved = harness.disk.list('/data/t-0').find(({ name }) => name.endsWith('.salvaged'));
    assert.equal(saved?.sizeBytes, 500);
  }
});

test('a flushed last batch with a lowered last offset delta does not end the log inside that batch', () => {
  expectErrors('log.records_missing_at_end');
  const harness = new LogHarness().open();
  harness.produce(harness.log(), harness.batchOf(100));
  harness.produce(harness.log(), harness.batch(2));
  harness.close();
  harness.open().log().segments[0]?.file.write(126, Buffer.of(0));
  harness.crash('process');
  assert.equal(harness.open().log().logEndOffset, 1);
});
