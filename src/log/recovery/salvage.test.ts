import assert from 'node:assert/strict';
import { test } from 'node:test';
import { expectErrors } from '../../../test/harness/error-guard.ts';
import { CHUNK_BYTES } from '../log-resources.ts';
import { LogHarness } from '../testing/log-harness.ts';

const SEGMENT = '/data/t-0/00000000000000000000.log';

/** Writes five batches, crashes the process, and zeroes the headers of some. Returns the intact batches. */
function crashedLog(harness: LogHarness, batchBytes: number, corrupt: number[]): Buffer[] {
  const log = harness.open().log();
  for (let i = 0; i < 5; i++) harness.produce(log, harness.batchOf(batchBytes));
  harness.crash('process');
  const bytes = Buffer.from(harness.disk.readFile(SEGMENT));
  const batches = [0, 1, 2, 3, 4].map((i) => bytes.subarray(i * batchBytes, (i + 1) * batchBytes));
  for (const i of corrupt) batches[i]?.fill(0, 0, 64);
  harness.disk.replaceFile(SEGMENT, bytes, assert.ifError);
  return batches.filter((_, i) => !corrupt.includes(i));
}

function salvaged({ disk }: LogHarness): Buffer[] {
  const files = disk.list('/data/t-0').filter(({ name }) => name.endsWith('.salvaged'));
  return files.map(({ name }) => disk.readFile(`/data/t-0/${name}`));
}

test('the batches between and after corrupt ones are salvaged, even if a header spans two reads', () => {
  for (const batchBytes of [200, CHUNK_BYTES - 16, CHUNK_BYTES - 15, CHUNK_BYTES + 1]) {
    const harness = new LogHarness();
    const intact = crashedLog(harness, batchBytes, [1, 3]);
    assert.equal(harness.open().log().logEndOffset, 1);
    harness.crash('power');
    assert.deepEqual(salvaged(harness), [Buffer.concat(intact.slice(1))]);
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
    matches: (path) => path.endsWith('.salvaged'),
    code: 'ENOSPC',
  });
  assert.equal(harness.open().log().logEndOffset, 1);
});
