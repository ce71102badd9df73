// Produce rejects an incomplete gzip or zstd stream, but a log from an earlier release or Kafka may have one.
import assert from 'node:assert/strict';
import test from 'node:test';
import { constants, gzipSync, zstdCompressSync } from 'node:zlib';
import { ErrorCode } from '../base/errors.ts';
import type { CompressionCodec } from '../io/compute.ts';
import { BATCH_HEADER_BYTES } from '../records/batch.ts';
import { replaceBlock } from '../records/builder.ts';
import { openRecords } from '../records/reader.ts';
import { DEFAULT_CLEANER_SETTINGS } from './cleaner/log-cleaner.ts';
import { LogHarness, readBatches } from './testing/log-harness.ts';

type Encoding = readonly [CompressionCodec, (block: Buffer) => Buffer];

const followedByPrefix =
  (compress: (block: Buffer) => Buffer, prefixBytes: number) =>
  (block: Buffer): Buffer =>
    Buffer.concat([compress(block), compress(block).subarray(0, prefixBytes)]);

const ENCODINGS: Readonly<Record<string, Encoding>> = {
  'gzip that ends with a header': [1, followedByPrefix(gzipSync, 10)],
  'gzip that ends within a member': [1, followedByPrefix(gzipSync, 18)],
  'zstd that ends within a magic number': [4, followedByPrefix(zstdCompressSync, 2)],
  'zstd that ends within a header': [4, followedByPrefix(zstdCompressSync, 7)],
  'zstd without a last block': [
    4,
    (block) => zstdCompressSync(block, { finishFlush: constants.ZSTD_e_flush }),
  ],
  'zstd without its checksum': [
    4,
    (block) => zstdCompressSync(block, { params: { [constants.ZSTD_c_checksumFlag]: 1 } }).subarray(0, -4),
  ],
};

function openHarness(): LogHarness {
  const config = { cleanupPolicy: ['compact'] as const, segmentBytes: 400, minCleanableDirtyRatio: 0.01 };
  const harness = new LogHarness({ config });
  harness.managerOptions = { cleaner: { ...DEFAULT_CLEANER_SETTINGS, backoffMs: 10 } };
  return harness.open();
}

/** Builds the records `a=0`, `b=1` and `a=2`, one millisecond apart. */
function batchOf(harness: LogHarness, [codec, encode]: Encoding): Buffer {
  const records = ['a', 'b', 'a'].map((key, i) => ({
    key: Buffer.from(key),
    value: Buffer.from(String(i)),
    timestampMs: harness.clock.wallMs() + i,
  }));
  const plain = harness.batch(records, { partitionLeaderEpoch: 0 });
  return replaceBlock(plain, 0, encode(plain.subarray(BATCH_HEADER_BYTES)), codec, harness.compute);
}

function read(harness: LogHarness, batch: Buffer): unknown {
  let result: unknown;
  openRecords(batch, 0, harness.compute, (error, records) => {
    result = error?.name ?? records?.map(({ key, value }) => `${String(key)}=${String(value)}`);
  });
  return result;
}

for (const [name, encoding] of Object.entries(ENCODINGS)) {
  test(`${name} is rejected by Produce, but read, searched and compacted once stored`, () => {
    const harness = openHarness();
    const log = harness.log();
    const startMs = harness.clock.wallMs();
    const batch = batchOf(harness, encoding);
    assert.equal(harness.append(log, batch).errorCode, ErrorCode.CORRUPT_MESSAGE);

    harness.produce(log, batch, { origin: 'replica' });
    log.highWatermark = log.logEndOffset;
    assert.deepEqual(read(harness, batch), ['a=0', 'b=1', 'a=2']);
    const offsets: unknown[] = [];
    log.offsetForTimestamp(startMs + 1, (_errorCode, found) => offsets.push(found?.offset));
    harness.clock.runUntilTrue(() => offsets.length > 0);
    assert.deepEqual(offsets, [1]);

    harness.produce(log, harness.batchOf(390, { key: 'filler' }));
    log.highWatermark = log.logEndOffset;
    harness.clock.runFor(200);
    const [compacted] = readBatches(log, 0, { maxBytes: 400, upperBoundOffset: 3, minOneBatch: true });
    assert.deepEqual(read(harness, compacted as Buffer), ['b=1', 'a=2']);
  });
}

test('an incomplete stream that lacks a record is corrupt', () => {
  const harness = openHarness();
  const withoutLastRecord = (block: Buffer): Buffer => block.subarray(0, (block.length / 3) * 2);
  for (const [name, [codec, encode]] of Object.entries(ENCODINGS)) {
    const batch = batchOf(harness, [codec, (block) => encode(withoutLastRecord(block))]);
    assert.equal(read(harness, batch), 'ComputeError', name);
  }
});
