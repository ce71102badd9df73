import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { suite, test } from 'node:test';
import * as fc from 'fast-check';
import { VirtualDisk } from '../../../sim/virtual/disk.ts';
import { buildControlBatch } from '../../records/control-records.ts';
import { LogHarness } from '../testing/log-harness.ts';
import type { PartitionLog } from '../partition-log.ts';
import { type AbortedTransaction, TransactionIndex } from './transaction-index.ts';

const CONFIG = { segmentBytes: 1000, indexIntervalBytes: 200 };
/** An int16 version, then four int64s: producer ID, first offset, last offset and last stable offset. */
const ENTRY_BYTES = 34;
const FIRST_INDEX = '/data/t-0/00000000000000000000.txnindex';

function assertNoError(error: Error | null): void {
  assert.equal(error, null);
}

function collect(index: TransactionIndex, from: number, to: number): AbortedTransaction[] {
  const found: AbortedTransaction[] = [];
  index.collectAbortedTransactions(from, to, found);
  return found;
}

/** Appends a single-record transaction and its marker. */
function appendTransaction(
  harness: LogHarness,
  log: PartitionLog,
  producerId: number,
  type: 'COMMIT' | 'ABORT',
): void {
  const producer = [...log.producers()].find((entry) => entry.producerId === producerId);
  const baseSequence = (producer?.lastSequence ?? -1) + 1;
  harness.produce(log, harness.batch(1, { producerId, producerEpoch: 0, baseSequence, transactional: true }));
  const marker = buildControlBatch(
    {
      records: [{ type, coordinatorEpoch: 0 }],
      timestampMs: harness.clock.wallMs(),
      producerId,
      producerEpoch: 0,
    },
    harness.compute,
  );
  harness.produce(log, marker, { origin: 'coordinator' });
}

/** Returns the entries of all transaction indexes of the log. */
function abortedIn(log: PartitionLog): AbortedTransaction[] {
  return log.segments.flatMap(({ txnIndex }) =>
    Array.from({ length: txnIndex.count }, (_, i) => txnIndex.at(i)),
  );
}

function txnIndexFiles(harness: LogHarness): string[] {
  return harness.disk
    .list('/data/t-0')
    .map((entry) => entry.name)
    .filter((name) => name.includes('.txnindex'));
}

/** Flips one bit of the second entry, which may still leave the entry plausible. */
function withFlippedBit(byteIndex: number): (bytes: Buffer) => Buffer {
  return (bytes) => {
    const corrupt = Buffer.from(bytes);
    corrupt[ENTRY_BYTES + byteIndex] = (corrupt[ENTRY_BYTES + byteIndex] as number) ^ 1;
    return corrupt;
  };
}

suite('transaction index', () => {
  test('a file written by Kafka round-trips byte for byte', () => {
    const lines = readFileSync(new URL('../../../testdata/log/files.jsonl', import.meta.url), 'utf8').split(
      '\n',
    );
    const line =
      lines.find((candidate) => candidate.includes('"case":"txn-index"')) ??
      assert.fail('missing test vector txn-index');
    const { hex } = JSON.parse(line) as { hex: string };
    const disk = new VirtualDisk();
    const built = TransactionIndex.empty(disk, '/built');
    built.append({ producerId: 4000, firstOffset: 1001, lastOffset: 1050, lastStableOffset: 1051 });
    assert.ok(!disk.exists('/built'));
    built.persist(assertNoError);
    assert.equal(disk.readFile('/built').toString('hex'), hex);
    const read = TransactionIndex.open(disk, '/built', 1000, hex.length / 2);
    assert.deepEqual(read?.at(0), {
      producerId: 4000,
      firstOffset: 1001,
      lastOffset: 1050,
      lastStableOffset: 1051,
    });
  });

  test('a file written by an Apache Kafka follower that appended several batches together is accepted', () => {
    const disk = new VirtualDisk();
    const open = (...entries: readonly (readonly [first: number, last: number, stable: number])[]) => {
      const index = TransactionIndex.empty(disk, '/follower');
      for (const [firstOffset, lastOffset, lastStableOffset] of entries)
        index.append({ producerId: 1, firstOffset, lastOffset, lastStableOffset });
      index.persist(assertNoError);
      const read = TransactionIndex.open(disk, '/follower', 0, entries.length * ENTRY_BYTES);
      index.remove();
      return read;
    };
    // The transaction that starts at 1543 was fetched together with the marker at 1538.
    assert.equal(open([1532, 1538, 1543], [1543, 1571, 1572])?.count, 2);
    assert.equal(open([1532, 1538, 1544], [1543, 1571, 1572]), null, 'a lookup would miss the second entry');
  });

  test('lookups match a linear scan before and after a truncation', async () => {
    const steps = fc.array(fc.tuple(fc.integer({ min: 1, max: 9 }), fc.integer({ min: 0, max: 30 })), {
      maxLength: 40,
    });
    await fc.assert(
      fc.property(
        steps,
        fc.nat(200),
        fc.nat(200),
        fc.nat(200),
        (increments, from, length, truncationOffset) => {
          const disk = new VirtualDisk();
          const index = TransactionIndex.empty(disk, '/i');
          let lastOffset = 0;
          let lastStableOffset = 0;
          let entries: AbortedTransaction[] = increments.map(([gap, span], i) => {
            lastOffset += gap;
            lastStableOffset = Math.max(lastStableOffset, lastOffset + 1 - span);
            const firstOffset = Math.max(lastOffset - 1 - span, 0);
            return { producerId: i, firstOffset, lastOffset: lastOffset + 1, lastStableOffset };
          });
          for (const entry of entries) index.append(entry);
          const checkLookup = (): void => {
            const overlapping = entries.filter(
              (entry) => entry.lastOffset >= from && entry.firstOffset < from + length,
            );
            const found = collect(index, from, from + length);
            // A lookup stops at the first entry whose last stable offset reaches the end of the range.
            const stop = entries.find(
              (entry) => entry.lastStableOffset >= from + length && entry.lastOffset >= from,
            );
            const expected = overlapping.filter(
              (entry) => stop === undefined || entry.lastOffset <= stop.lastOffset,
            );
            assert.deepEqual(found, expected);
          };
          checkLookup();
          index.truncateTo(truncationOffset);
          entries = entries.filter((entry) => entry.lastOffset < truncationOffset);
          assert.equal(index.count, entries.length);
          checkLookup();
        },
      ),
    );
  });

  test('the file is created by the first abort and deleted with its segment', () => {
    const harness = new LogHarness({ config: { ...CONFIG, fileDeleteDelayMs: 1000 } }).open();
    const log = harness.log();
    appendTransaction(harness, log, 1, 'COMMIT');
    harness.flush(log);
    assert.deepEqual(txnIndexFiles(harness), []);
    for (let i = 0; i < 12; i++) appendTransaction(harness, log, 1, i % 3 === 0 ? 'ABORT' : 'COMMIT');
    harness.flush(log);
    assert.ok(log.segmentCount > 2 && txnIndexFiles(harness).length > 1);
    log.highWatermark = log.logEndOffset;
    const second = log.segments[1] ?? assert.fail('expected more than one segment');
    log.advanceLogStart(second.baseOffset);
    harness.waitUntilIdle(log);
    harness.clock.runFor(10);
    assert.ok(txnIndexFiles(harness).includes('00000000000000000000.txnindex.deleted'));
    harness.clock.runFor(2000);
    assert.ok(txnIndexFiles(harness).every((name) => !name.startsWith('00000000000000000000')));
  });

  test('a corrupt index is rebuilt from the log, even after a clean shutdown', () => {
    const corruptions: readonly (readonly [name: string, (bytes: Buffer) => Buffer])[] = [
      ['emptied', () => Buffer.alloc(0)],
      ['truncated within an entry', (bytes) => bytes.subarray(0, bytes.length - 1)],
      ['unknown version', (bytes) => Buffer.concat([Buffer.from([9]), bytes.subarray(1)])],
      [
        'entries out of order',
        (bytes) =>
          Buffer.concat([bytes.subarray(ENTRY_BYTES, 2 * ENTRY_BYTES), bytes.subarray(0, ENTRY_BYTES)]),
      ],
      ['last offset below first offset', (bytes) => Buffer.from(bytes).fill(0, 18, 26)],
      ['trailing zeros', (bytes) => Buffer.concat([bytes, Buffer.alloc(2 * ENTRY_BYTES)])],
      ['last entry missing', (bytes) => bytes.subarray(0, -ENTRY_BYTES)],
      ...Array.from(
        { length: ENTRY_BYTES },
        (_, byteIndex) => [`byte ${byteIndex} corrupt`, withFlippedBit(byteIndex)] as const,
      ),
    ];
    for (const [name, mutate] of corruptions) {
      const harness = new LogHarness({ config: CONFIG }).open();
      const log = harness.log();
      for (let i = 0; i < 14; i++)
        appendTransaction(harness, log, 1 + (i % 2), i % 2 === 0 ? 'ABORT' : 'COMMIT');
      const before = abortedIn(log);
      assert.equal(before.length, 7);
      harness.close();
      const bytes = harness.disk.readFile(FIRST_INDEX);
      assert.ok(bytes.length >= 2 * ENTRY_BYTES);
      harness.disk.replaceFile(FIRST_INDEX, mutate(bytes), assertNoError);
      harness.clock.runFor(10);
      harness.open();
      assert.deepEqual(abortedIn(harness.log()), before, name);
      assert.deepEqual(harness.disk.readFile(FIRST_INDEX), bytes, name);
      harness.close();
    }
  });

  test('a missing index is rebuilt, and entries without a checksum are trusted', () => {
    const harness = new LogHarness({ config: CONFIG }).open();
    for (let i = 0; i < 14; i++)
      appendTransaction(harness, harness.log(), 1 + (i % 2), i % 2 === 0 ? 'ABORT' : 'COMMIT');
    const before = abortedIn(harness.log());
    harness.close();
    const bytes = harness.disk.readFile(FIRST_INDEX);
    harness.disk.remove(FIRST_INDEX);
    harness.open();
    assert.deepEqual(abortedIn(harness.log()), before);
    harness.close();
    assert.deepEqual(harness.disk.readFile(FIRST_INDEX), bytes);
    // Simulate a directory used by Apache Kafka, which may add index entries but does not maintain the
    // checksums.
    const checksums = '/data/t-0/aborted-transactions-checksum';
    // Replace the first line with the checksum of zero entries, so that no entry is covered.
    const [version, count, first = '', ...others] = harness.disk.readFile(checksums).toString().split('\n');
    assert.match(first, /^0 [2-9] \d+$/);
    harness.disk.replaceFile(
      checksums,
      Buffer.from([version, count, '0 0 2166136261', ...others].join('\n')),
      assertNoError,
    );
    harness.clock.runFor(10);
    harness.open();
    assert.deepEqual(abortedIn(harness.log()), before);
    harness.close();
    harness.disk.remove(checksums);
    harness.open();
    assert.deepEqual(abortedIn(harness.log()), before);
    harness.close();
    assert.ok(harness.disk.exists(checksums));
  });
});

test("a Kafka follower's stable offset does not hide the same producer's next abort", () => {
  const index = TransactionIndex.empty(new LogHarness().disk, FIRST_INDEX);
  const aborted = [
    { producerId: 1, firstOffset: 0, lastOffset: 1, lastStableOffset: 4 },
    { producerId: 1, firstOffset: 2, lastOffset: 5, lastStableOffset: 4 },
  ];
  for (const transaction of aborted) index.append(transaction);
  assert.deepEqual(collect(index, 0, 4), aborted);
});
