import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BatchView } from '../../records/batch.ts';
import { type BatchInput, buildBatch, buildEmptyBatch, type RecordInput } from '../../records/builder.ts';
import { buildControlBatch } from '../../records/control-records.ts';
import { legacyMessage } from '../../records/testing/legacy-message.ts';
import { PausableCompute } from '../../records/testing/pausable-compute.ts';
import { type ComparedLog, compareLogs, type Comparison, emptyResult } from './compare-logs.ts';

const compute = new PausableCompute();
const COMPACTED = { isCompacted: true };

function batch(record: Partial<RecordInput>, input: Partial<BatchInput> = {}): Buffer {
  const records = [{ key: Buffer.from('k'), value: Buffer.from('v'), timestampMs: 5, ...record }];
  return buildBatch({ records, ...input }, compute);
}

/**
 * One word per offset: `a=1` is a record, `a=` a tombstone, `.` compacted and `x` deleted by retention.
 * `7:a=1`, `7:COMMIT` and `7:ABORT` belong to a transaction of producer 7. `_` is an empty batch in a gap.
 */
function log(text: string): ComparedLog {
  const words = text.split(' ');
  const batches = words.flatMap((word, baseOffset) => {
    const [, producer, key = '', value] = /^(?:(\d+):)?([^=]+)(?:=(.*))?$/.exec(word) ?? [];
    const input = { baseOffset, producerId: Number(producer ?? -1), transactional: producer !== undefined };
    if (key === 'COMMIT' || key === 'ABORT')
      return [
        buildControlBatch(
          { ...input, timestampMs: 5, records: [{ type: key, coordinatorEpoch: 0 }] },
          compute,
        ),
      ];
    if (word === '_') return [buildEmptyBatch(baseOffset, baseOffset + 1, 0, compute)];
    if (value === undefined) return [];
    return [batch({ key: Buffer.from(key), value: value === '' ? null : Buffer.from(value) }, input)];
  });
  const [logStartOffset, highWatermark] = [words.lastIndexOf('x') + 1, words.length];
  return {
    logStartOffset,
    highWatermark,
    async read(offset) {
      if (offset < logStartOffset) return { missingEndOffset: logStartOffset };
      const next = batches.filter((bytes) => new BatchView().moveTo(bytes, 0).endOffset > offset);
      // Like a fetch response, this ends within a batch.
      return { records: Buffer.concat(next).subarray(0, (next[0]?.length ?? 0) + 65), highWatermark };
    },
  };
}

function single(records: Buffer): ComparedLog {
  return { logStartOffset: 0, highWatermark: 1, read: async () => ({ records, highWatermark: 1 }) };
}

/** A log that changes after its first read. */
function changing(before: string, after: string): ComparedLog {
  let reads = 0;
  return { ...log(before), read: (offset) => log(reads++ === 0 ? before : after).read(offset) };
}

async function run(
  source: string | ComparedLog,
  destination: string | ComparedLog,
  options: Partial<Comparison> = {},
) {
  const result = emptyResult();
  const comparison = {
    compute,
    source: typeof source === 'string' ? log(source) : source,
    destination: typeof destination === 'string' ? log(destination) : destination,
    sealOffset: null,
    isWritable: false,
    skipped: [],
    isCompacted: false,
    hasLocalRetention: false,
    sourceProducerId: (id: number) => id,
    adoptedOffset: 0,
    maxKeys: 100,
    ...options,
  };
  return { inconclusive: await compareLogs(comparison, result), result };
}

async function compare(...args: Parameters<typeof run>): Promise<string> {
  const { result } = await run(...args);
  return [
    ...result.differences.map(({ kind, offset }) => `${kind} ${offset}`),
    ...result.uncompared.map(
      ({ reason, startOffset, endOffset }) => `${reason} ${startOffset}..${endOffset}`,
    ),
  ].join(', ');
}

test('every field of a record is compared', async () => {
  const headers = [{ key: 'h', value: null }];
  const cases = [
    ['', batch({ headers }, { partitionLeaderEpoch: 9 })],
    ['key 0', batch({ headers, key: null })],
    ['value 0', batch({ headers, value: Buffer.from('w') })],
    ['headers 0', batch({ headers: [{ key: 'h', value: Buffer.alloc(0) }] })],
    ['timestamp 0', batch({ headers, timestampMs: 6 })],
    ['timestamp-type 0', batch({ headers }, { logAppendTimeMs: 5 })],
    ['transaction 0', batch({ headers }, { transactional: true, producerId: 1 })],
  ] as const;
  for (const [expected, copy] of cases)
    assert.equal(await compare(single(batch({ headers })), single(copy)), expected);
});

test('without compaction, both sides must have the same offsets, markers and producers', async () => {
  assert.equal(await compare('a=1 . a=2', '. a=1 a=2'), 'missing 0, extra 1');
  assert.equal(await compare('a=1', 'a=1 a=2'), 'extra 1');
  assert.equal(await compare('1:a=1 1:COMMIT', '1:a=1 1:ABORT'), 'outcome 1');
  assert.equal(await compare('1:a=1 1:COMMIT', '1:a=1 1:a=1'), 'marker 1');
  const sourceProducerId = (id: number): number => id - 1;
  assert.equal(await compare('1:a=1 1:COMMIT', '2:a=1 1:COMMIT', { sourceProducerId }), 'transaction 1');
  assert.equal(await compare('5:a=1 1:a=1', '4:a=1 2:a=1', { sourceProducerId, adoptedOffset: 1 }), '');
});

test('compaction on either side explains superseded, deleted and aborted records', async () => {
  const cases = [
    ['a=1 . a=2 b=2', '. b=1 a=2 b=2'],
    ['a=1 a= z=1', '. . z=1'],
    ['a=1 1:a=2 1:ABORT z=1', 'a=1 . . z=1'],
    ['1:a=1 1:COMMIT 1:a=2 1:COMMIT', '. . 1:a=2 1:COMMIT'],
    ['1:a=1 a=2 1:COMMIT', '. a=2 1:COMMIT'],
  ] as const;
  for (const [a, b] of cases)
    for (const maxKeys of [1, 100]) {
      assert.equal(await compare(a, b, { ...COMPACTED, maxKeys }), '');
      assert.equal(await compare(b, a, { ...COMPACTED, maxKeys }), '');
    }
});

test('compaction does not explain a lost value, a resurrected key or a lost marker', async () => {
  const long = 'k'.repeat(100);
  const cases = [
    ['a=1 a=2 z=1', '. . z=1', 'missing 1'],
    ['. a=2 z=1', 'a=1 . z=1', 'missing 1'],
    [`${long}a=1 ${long}b=1`, `. ${long}b=1`, 'missing 0'],
    ['a=1 1:a=2 1:ABORT', '. 1:a=2 1:ABORT', 'missing 0'],
    ['a=1 1:a=2', '. 1:a=2', 'missing 0'],
    ['1:a=1 z=1', '. z=1', 'missing 0'],
    ['a=1 a= z=1', 'a=1 . z=1', 'resurrected 0'],
    ['. . z=1', 'a=1 . z=1', 'resurrected 0'],
    ['a=1 . z=1', 'a=1 a= z=1', 'extra 1'],
    ['1:a=1 1:ABORT 1:b=1 1:COMMIT', '1:a=1 . 1:b=1 1:COMMIT', 'outcome 1'],
    ['. . 1:b=1 1:COMMIT', '1:a=1 . 1:b=1 1:COMMIT', 'resurrected 0'],
    ['. . z=1', '1:a=1 . z=1', 'extra 0'],
  ] as const;
  for (const [source, destination, expected] of cases)
    for (const maxKeys of [1, 100])
      assert.equal(await compare(source, destination, { ...COMPACTED, maxKeys }), expected, source);
});

test('a record beyond the compared range explains an absence only on its own side', async () => {
  assert.equal(await compare('. z=1 a=2', 'a=1 z=1', COMPACTED), 'not-copied-yet 2..3');
  assert.equal(await compare('. 1:a=2 1:COMMIT', 'a=1 1:a=2', COMPACTED), 'not-copied-yet 2..3');
  assert.equal(await compare('. z=1 1:ABORT', '1:a=1 z=1', COMPACTED), 'not-copied-yet 2..3');
  assert.equal(await compare('a=1 z=1 a=2', '. z=1', COMPACTED), 'missing 0, not-copied-yet 2..3');
  assert.equal(await compare('a=1 z=1', '. z=1 a=2', { ...COMPACTED, sealOffset: 2 }), '');
});

test('a promoted partition is compared up to its seal', async () => {
  assert.equal(await compare('a=1 b=1', 'a=1 c=1 d=1', { sealOffset: 1 }), 'after-cutover 1..2');
  assert.equal(await compare('a=1 b=1', 'a=1', { sealOffset: 2 }), 'missing 1');
});

test('expired records are reported, and the destination may lead only with its own retention', async () => {
  assert.equal(await compare('x b=1', 'a=1 b=1'), 'not-on-source 0..1');
  assert.equal(await compare('a=1 b=1', 'x b=1'), 'missing 0, deleted-on-destination 0..1');
  assert.equal(await compare('a=1 b=1', 'x b=1', { hasLocalRetention: true }), 'deleted-on-destination 0..1');
});

test('retention and compaction during the comparison cause no difference', async () => {
  const all = '1:a=1 1:COMMIT a= z=1';
  assert.equal(await compare(changing(all, 'x x x z=1'), all), 'not-on-source 1..3');
  assert.equal(await compare(changing(all, '. . . z=1'), all, COMPACTED), '');
  assert.equal(await compare(all, changing(all, '. . . z=1'), COMPACTED), '');
});

test('an unreadable batch fails the comparison, even if both sides have it', async () => {
  const cases = [
    [batch({}).fill(9, 66, 67), /invalid CRC/],
    [batch({}).subarray(0, 65), /incomplete/],
    [legacyMessage(1, 0), /message format 1/],
  ] as const;
  for (const [bytes, error] of cases) await assert.rejects(compare(single(bytes), single(bytes)), error);
});

test('only a transaction whose marker can still be copied may hold back the last stable offset', async () => {
  /** `|` precedes the last stable offset, which is otherwise the high watermark. */
  const side = (text: string): ComparedLog => {
    const words = text.split(' ');
    const startOffset = [...words, '|'].findIndex((word) => word.startsWith('|'));
    return { ...log(text.replace('|', '')), unstable: { startOffset, endOffset: words.length } };
  };
  const cutOver = { sealOffset: 1, isWritable: true };
  const cases: [string, string, boolean, Partial<Comparison>?][] = [
    ['|1:a=1 b=1', '|1:a=1 b=1', false],
    ['x |b=1', '|1:a=1 b=1', false],
    ['1:a=1 b=1 1:COMMIT', '|1:a=1 b=1', false],
    ['x b=1 1:COMMIT', 'x |b=1', false],
    ['x x b=1', '|1:a=1', false],
    ['a=1', 'a=1 |1:b=1', false, cutOver],
    ['|1:a=1', '|1:a=1', true, cutOver],
    ['a=1', '|a=1', true],
    ['1:a=1 1:COMMIT', '|1:a=1 1:COMMIT', true],
    ['x x b=1 2:COMMIT', '|1:a=1 . b=1', true],
    ['x 2:b=1 2:COMMIT 2:b=2 2:COMMIT', 'x |2:b=1 2:COMMIT', true],
  ];
  for (const [source, destination, isStuck, options] of cases) {
    const found = await compare(side(source), side(destination), options);
    assert.equal(found.includes('last-stable-offset'), isStuck, `${source} and ${destination}`);
  }
});

test('a commit is inconclusive if a gap before it may have had the abort marker of earlier records', async () => {
  for (const [source, destination, expected] of [
    ['. . 1:a=2 1:COMMIT', '1:a=1 . 1:a=2 1:COMMIT', 'transaction-compacted'],
    ['. . . . a=2', '1:a=1 . . 1:COMMIT a=2', 'transaction-compacted'],
    ['. . 1:a=2 1:ABORT', '1:a=1 . 1:a=2 1:ABORT', null],
    ['. . 1:a=2 1:COMMIT', '. 1:a=1 1:a=2 1:COMMIT', null],
    ['1:b=1 . . 1:a=2 1:COMMIT', '1:b=1 1:a=1 . 1:a=2 1:COMMIT', null],
  ] as const) {
    const { inconclusive, result } = await run(source, destination, COMPACTED);
    assert.deepEqual([inconclusive, result.differenceCount], [expected, 0], destination);
  }
});

test('a gap may have had an abort marker even if the copy has compacted the next record', async () => {
  const [source, copy] = ['. . 1:b=1 1:b=2 1:COMMIT a=2', '1:a=1 . . 1:b=2 1:COMMIT a=2'];
  assert.equal((await run(source, copy, COMPACTED)).inconclusive, 'transaction-compacted');
});

test('a gap may have had an abort marker even if a restore has filled it', async () => {
  const { inconclusive } = await run('. . 1:a=2 1:COMMIT', '1:a=1 _ 1:a=2 1:COMMIT', COMPACTED);
  assert.equal(inconclusive, 'transaction-compacted');
});
