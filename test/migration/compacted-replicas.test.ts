import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { FastCompute } from '../../sim/virtual/compute.ts';
import { assignOffsetAndEpoch } from '../../src/records/batch.ts';
import { buildBatch } from '../../src/records/builder.ts';
import { buildControlBatch } from '../../src/records/control-records.ts';
import { History } from '../chaos/history.ts';
import { temporaryDirectory } from '../harness/temporary.ts';
import { compareCompacted } from './compacted-replicas.ts';

const compute = new FastCompute();
const PRODUCER = { producerId: 5, producerEpoch: 0 };

test('compacted replicas are equal if and only if each key has the same latest record', (t) => {
  const [older, newer, tombstone] = [record(0, 'a', '1'), record(1, 'a', '2'), record(2, 'b', null)];
  assert.deepEqual(compare(t, [older, newer, record(3, 'b', '3')], [newer, record(3, 'b', '3')]), []);
  assert.deepEqual(compare(t, [older, newer, tombstone], [newer]), []);
  assert.equal(compare(t, [older, newer], [older]).length, 1);
  assert.equal(compare(t, [newer], [record(1, 'a', 'x')]).length, 1);
  assert.equal(compare(t, [newer], [record(2, 'a', '2')]).length, 1);
  assert.equal(compare(t, [newer, tombstone], [newer, record(2, 'b', '3')]).length, 1);
});

test('transactional records are compared only after they are committed', (t) => {
  const [before, inTransaction] = [record(0, 'a', '1'), record(1, 'a', '2', true)];
  assert.deepEqual(compare(t, [before, inTransaction, marker(2, 'ABORT')], [before, marker(2, 'ABORT')]), []);
  assert.deepEqual(compare(t, [before, inTransaction], [before]), []);
  assert.deepEqual(
    compare(t, [before, inTransaction, marker(2, 'COMMIT')], [inTransaction, marker(2, 'COMMIT')]),
    [],
  );
  assert.equal(
    compare(t, [before, inTransaction, marker(2, 'COMMIT')], [before, marker(2, 'COMMIT')]).length,
    1,
  );
});

function record(offset: number, key: string, value: string | null, transactional = false): Buffer {
  const [keyBytes, valueBytes] = [key, value].map((text) => (text === null ? null : Buffer.from(text)));
  const records = [{ key: keyBytes ?? null, value: valueBytes ?? null, timestampMs: 1 }];
  const bytes = buildBatch(
    { records, ...(transactional ? { ...PRODUCER, baseSequence: 0, transactional } : {}) },
    compute,
  );
  assignOffsetAndEpoch(bytes, 0, offset, 0);
  return bytes;
}

function marker(offset: number, type: 'COMMIT' | 'ABORT'): Buffer {
  const bytes = buildControlBatch(
    { records: [{ type, coordinatorEpoch: 0 }], timestampMs: 1, ...PRODUCER },
    compute,
  );
  assignOffsetAndEpoch(bytes, 0, offset, 0);
  return bytes;
}

/** Writes the replicas to disk and returns the violations found by comparing them. */
function compare(t: TestContext, ...replicas: readonly (readonly Buffer[])[]): string[] {
  const directory = temporaryDirectory('replicas');
  t.after(directory.remove);
  for (const [id, batches] of replicas.entries()) {
    const log = join(directory.path, String(id), 'topic-0');
    mkdirSync(log, { recursive: true });
    writeFileSync(join(log, `${'0'.repeat(20)}.log`), Buffer.concat(batches));
  }
  const history = new History();
  const locations = {
    ids: [...replicas.keys()],
    replicationFactor: replicas.length,
    dataDirectoryOf: (id: number) => join(directory.path, String(id)),
  };
  compareCompacted(locations, ['topic'], history);
  return history.violations.map(({ message }) => message);
}
