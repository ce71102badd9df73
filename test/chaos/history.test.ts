import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { FastCompute } from '../../sim/virtual/compute.ts';
import { assignOffsetAndEpoch } from '../../src/records/batch.ts';
import { buildBatch } from '../../src/records/builder.ts';
import { temporaryDirectory } from '../harness/temporary.ts';
import { History } from './history.ts';
import { compareReplicas } from './replica-logs.ts';

const violatedInvariants = (history: History) => history.violations.map(({ invariant }) => invariant);

test('the audit detects a missing record that was acknowledged without an offset', () => {
  const history = new History();
  const producer = history.addProducer(true);
  const records = [0, 1, 2].map((number) => ({ offset: number, record: { producer, number } }));
  for (const { record } of records) history.acknowledgedWithoutOffset('t-0', record);
  history.emit({ kind: 'audit', partition: 't-0', start: 0, records });
  assert.deepEqual(violatedInvariants(history), []);
  history.emit({ kind: 'audit', partition: 't-0', start: 0, records: records.slice(0, 2) });
  assert.deepEqual(violatedInvariants(history), ['acknowledged records are not lost']);
});

test('a duplicate record is a violation only for an idempotent producer', () => {
  const history = new History();
  for (const isIdempotent of [false, true]) {
    const record = { producer: history.addProducer(isIdempotent), number: 0 };
    const offset = record.producer * 2;
    history.emit({ kind: 'observed', partition: 't-0', offset, record, durable: true });
    history.emit({ kind: 'observed', partition: 't-0', offset: offset + 1, record, durable: true });
    assert.equal(history.violations.length, isIdempotent ? 1 : 0);
  }
});

test('replicas must be equal batch by batch, regardless of segment boundaries', (t) => {
  const [a, b, c] = [batch(0, 'a'), batch(1, 'b'), batch(2, 'c')];
  assert.deepEqual(compare(t, [[a, b, c]], [[a], [b, c]]), []);
  assert.deepEqual(compare(t, [[a, b, c]], [[a, b]]), ['all replicas are equal']);
  assert.deepEqual(compare(t, [[a, b]], [[a, batch(1, 'x')]]), ['all replicas are equal']);
  assert.deepEqual(compare(t, [[a, b]], [[a, batch(1, 'b', 8)]]), ['all replicas are equal']);
  assert.deepEqual(compare(t, [[a]], null), ['every replica has a log']);
});

/** Builds a single-record batch. */
function batch(offset: number, value: string, epoch = 7): Buffer {
  const bytes = buildBatch(
    { records: [{ key: null, value: Buffer.from(value), timestampMs: 1 }] },
    new FastCompute(),
  );
  assignOffsetAndEpoch(bytes, 0, offset, epoch);
  return bytes;
}

/**
 * Compares replicas and returns the violated invariants. Each replica is a list of segments, or null if its
 * log is missing.
 */
function compare(t: TestContext, ...replicas: readonly (readonly (readonly Buffer[])[] | null)[]): string[] {
  const directory = temporaryDirectory('replicas');
  t.after(directory.remove);
  for (const [id, segments] of replicas.entries()) {
    const log = join(directory.path, String(id), 't-0');
    if (segments !== null) mkdirSync(log, { recursive: true });
    for (const [i, batches] of (segments ?? []).entries())
      writeFileSync(join(log, `${String(i).padStart(20, '0')}.log`), Buffer.concat(batches));
  }
  const history = new History();
  const locations = {
    ids: [...replicas.keys()],
    replicationFactor: replicas.length,
    dataDirectoryOf: (id: number) => join(directory.path, String(id)),
  };
  compareReplicas(locations, [{ topic: 't', partition: 0 }], history);
  return violatedInvariants(history);
}
