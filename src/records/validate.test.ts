import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextIteration } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import * as fc from 'fast-check';
import { ErrorCode, errorName } from '../base/errors.ts';
import { BATCH_HEADER_BYTES, BatchField, BatchView, computeBatchCrc, isCrcValid } from './batch.ts';
import { buildBatch, buildCompressedBatch, type BatchInput, type RecordInput } from './builder.ts';
import { BlockBudget, BLOCK_BUDGET_BYTES } from './block-budget.ts';
import { PausableCompute } from './testing/pausable-compute.ts';
import { openRecords, type RecordView } from './reader.ts';
import { ProduceValidator, type ProduceRules } from './validate.ts';

const NOW = 1_700_000_000_000;
const compute = new PausableCompute();
const budget = new BlockBudget(BLOCK_BUDGET_BYTES);
const RULES: ProduceRules = {
  name: 'orders-3',
  maxMessageBytes: 1_048_588,
  segmentBytes: 1 << 30,
  compacted: false,
  logAppendTime: false,
  timestampBeforeMaxMs: 2 ** 63,
  timestampAfterMaxMs: 3_600_000,
  targetCodec: null,
  targetLevel: null,
};

function record(key: string | null, timestampMs = NOW): RecordInput {
  return { key: key === null ? null : Buffer.from(key), value: Buffer.from('value'), timestampMs };
}

function batch(input: Partial<BatchInput> = {}): Buffer {
  return buildBatch(
    { records: [record('a'), record('b', NOW + 5), record('c', NOW - 3)], ...input },
    compute,
  );
}

/** Builds a three-record batch with gzip (1), snappy (2), lz4 (3) or zstd (4). */
function compressed(codec: 1 | 2 | 3 | 4, input: Partial<BatchInput> = {}): Buffer {
  let out: Buffer | null = null;
  const records = [record('a'), record('b', NOW + 5), record('c', NOW - 3)];
  buildCompressedBatch({ records, ...input }, { codec, level: null }, compute, (_error, built) => {
    out = built;
  });
  assert.ok(out);
  return out;
}

/** Applies `edit` to the batch and recomputes the CRC. */
function edited(bytes: Buffer, edit: (bytes: Buffer) => void): Buffer {
  edit(bytes);
  bytes.writeUInt32BE(computeBatchCrc(compute, bytes, 0, bytes.length), BatchField.crc);
  return bytes;
}

function validate(
  bytes: Buffer,
  rules: Partial<ProduceRules> = {},
  produceVersion = 13,
  start = 0,
): ProduceValidator {
  const validator = new ProduceValidator({ compute, budget, defer: (callback) => callback() });
  let calls = 0;
  validator.validate(
    { buffer: bytes, start, end: bytes.length, produceVersion, nowMs: NOW },
    { ...RULES, ...rules },
    () => calls++,
  );
  assert.equal(calls, 1);
  return validator;
}

function readAll(bytes: Buffer): readonly RecordView[] {
  let records: readonly RecordView[] | null = null;
  openRecords(bytes, 0, compute, (error, result) => {
    assert.equal(error, null);
    records = result;
  });
  return records ?? [];
}

test('a valid batch is accepted in place and left unchanged', () => {
  const prefix = Buffer.alloc(7, 1);
  const bytes = Buffer.concat([prefix, batch()]);
  const before = Buffer.from(bytes);
  const result = validate(bytes, {}, 13, 7);
  assert.equal(result.errorCode, ErrorCode.NONE);
  assert.equal(result.buffer, bytes);
  assert.deepEqual([result.start, result.end], [7, bytes.length]);
  assert.deepEqual(bytes, before);
});

/**
 * Each case has a name, the expected error, the input, and optionally rule overrides and a Produce version.
 */
const rejections: [string, ErrorCode, Buffer, Partial<ProduceRules>?, number?][] = [
  ['empty input', ErrorCode.INVALID_RECORD, Buffer.alloc(0)],
  ['a second batch', ErrorCode.INVALID_RECORD, Buffer.concat([batch(), batch()])],
  ['garbage after the batch', ErrorCode.CORRUPT_MESSAGE, Buffer.concat([batch(), Buffer.alloc(20)])],
  ['magic 1', ErrorCode.INVALID_RECORD, edited(batch(), (b) => b.writeInt8(1, BatchField.magic))],
  ['magic 3', ErrorCode.CORRUPT_MESSAGE, edited(batch(), (b) => b.writeInt8(3, BatchField.magic))],
  ['an invalid CRC', ErrorCode.CORRUPT_MESSAGE, Buffer.from(batch().fill(1, 80, 81))],
  [
    'a negative length',
    ErrorCode.CORRUPT_MESSAGE,
    edited(batch(), (b) => b.writeInt32BE(-5, BatchField.batchLength)),
  ],
  [
    'a length smaller than the header',
    ErrorCode.CORRUPT_MESSAGE,
    edited(batch(), (b) => b.writeInt32BE(48, BatchField.batchLength)),
  ],
  [
    'a length past the end',
    ErrorCode.INVALID_RECORD,
    edited(batch(), (b) => b.writeInt32BE(0x7fffffff, BatchField.batchLength)),
  ],
  ['zstd before version 7', ErrorCode.UNSUPPORTED_COMPRESSION_TYPE, compressed(4), {}, 6],
  [
    'codec 5',
    ErrorCode.UNSUPPORTED_COMPRESSION_TYPE,
    edited(batch(), (b) => b.writeInt16BE(5, BatchField.attributes)),
  ],
  ['a batch over max.message.bytes', ErrorCode.MESSAGE_TOO_LARGE, batch(), { maxMessageBytes: 90 }],
  ['a batch over the segment size', ErrorCode.RECORD_LIST_TOO_LARGE, batch(), { segmentBytes: 90 }],
  ['a nonzero base offset', ErrorCode.INVALID_RECORD, batch({ baseOffset: 1 })],
  [
    'a record count of 0',
    ErrorCode.INVALID_RECORD,
    edited(batch(), (b) => b.writeInt32BE(0, BatchField.recordCount)),
  ],
  [
    'a record count that does not match the last offset delta',
    ErrorCode.INVALID_RECORD,
    edited(batch(), (b) => b.writeInt32BE(2, BatchField.recordCount)),
  ],
  [
    'a record count that does not match the records',
    ErrorCode.INVALID_RECORD,
    edited(batch(), (b) => {
      b.writeInt32BE(2, BatchField.recordCount);
      b.writeInt32BE(1, BatchField.lastOffsetDelta);
    }),
  ],
  [
    'a huge record count',
    ErrorCode.INVALID_RECORD,
    edited(batch(), (b) => {
      b.writeInt32BE(0x7fffffff, BatchField.recordCount);
      b.writeInt32BE(0x7ffffffe, BatchField.lastOffsetDelta);
    }),
  ],
  ['a control batch', ErrorCode.INVALID_RECORD, batch({ control: true })],
  ['a producer ID without a sequence', ErrorCode.INVALID_RECORD, batch({ producerId: 5, producerEpoch: 0 })],
  ['a producer ID without an epoch', ErrorCode.INVALID_RECORD, batch({ producerId: 5, baseSequence: 0 })],
  [
    'a malformed record',
    ErrorCode.INVALID_RECORD,
    edited(batch(), (b) => b.writeInt8(0x7f, BATCH_HEADER_BYTES)),
  ],
  [
    'a corrupt compressed block',
    ErrorCode.CORRUPT_MESSAGE,
    edited(compressed(1), (b) => b.fill(7, BATCH_HEADER_BYTES, 70)),
  ],
  [
    'a compressed block with more records than declared',
    ErrorCode.INVALID_RECORD,
    edited(compressed(1), (b) => {
      b.writeInt32BE(2, BatchField.recordCount);
      b.writeInt32BE(1, BatchField.lastOffsetDelta);
    }),
  ],
];

for (const [name, code, bytes, rules, version] of rejections) {
  test(`${name} is rejected with ${errorName(code)}`, () => {
    const result = validate(bytes, rules, version);
    assert.equal(errorName(result.errorCode), errorName(code));
    assert.ok(result.errorMessage);
  });
}

test('a truncated batch is rejected, and a partial second batch is ignored', () => {
  const bytes = batch();
  for (let length = 1; length < bytes.length; length++) {
    assert.equal(validate(Buffer.from(bytes.subarray(0, length))).errorCode, ErrorCode.INVALID_RECORD);
    const result = validate(Buffer.concat([bytes, bytes.subarray(0, length)]));
    assert.equal(result.errorCode, ErrorCode.NONE);
    assert.equal(result.end, bytes.length);
  }
});

test('records without a key are reported on a compacted topic', () => {
  const bytes = batch({ records: [record('a'), record(null), record('c'), record(null)] });
  const result = validate(bytes, { compacted: true });
  assert.equal(result.errorCode, ErrorCode.INVALID_RECORD);
  assert.deepEqual(
    result.recordErrors.map((e) => e.batchIndex),
    [1, 3],
  );
  assert.equal(validate(bytes).errorCode, ErrorCode.NONE);
  const compressedBatch = compressed(1, { records: [record(null), record('b')] });
  assert.deepEqual(
    validate(compressedBatch, { compacted: true }).recordErrors.map((e) => e.batchIndex),
    [0],
  );
});

test('out-of-range timestamps are reported, and missing timestamps are allowed', () => {
  const bytes = batch({
    records: [
      record('a', -1),
      record('b', NOW - 5000),
      record('c'),
      record('d', NOW + 5000),
      record('e', NOW + 1000),
    ],
  });
  const result = validate(bytes, { timestampBeforeMaxMs: 1000, timestampAfterMaxMs: 1000 });
  assert.equal(result.errorCode, ErrorCode.INVALID_TIMESTAMP);
  assert.deepEqual(
    result.recordErrors.map((e) => e.batchIndex),
    [1, 3],
  );
  const valid = batch({ records: [record('a', -1), record('b', NOW - 1000), record('c', NOW + 1000)] });
  assert.equal(
    validate(valid, { timestampBeforeMaxMs: 1000, timestampAfterMaxMs: 1000 }).errorCode,
    ErrorCode.NONE,
  );
});

test('on a LogAppendTime topic the append time is written to the header and the CRC is updated', () => {
  for (const bytes of [batch({ records: [record('a', 1)] }), compressed(1)]) {
    const result = validate(bytes, { logAppendTime: true, timestampBeforeMaxMs: 0 });
    assert.equal(result.errorCode, ErrorCode.NONE);
    const view = new BatchView().moveTo(result.buffer, result.start);
    assert.ok(view.isLogAppendTime);
    assert.equal(view.maxTimestamp, NOW);
    assert.ok(isCrcValid(compute, bytes, 0, bytes.length));
  }
});

test('a producer must not set LogAppendTime on a LogAppendTime topic', () => {
  const result = validate(batch({ logAppendTimeMs: NOW }), { logAppendTime: true });
  assert.equal(result.errorCode, ErrorCode.INVALID_TIMESTAMP);
  assert.equal(result.recordErrors.length, 3);
});

test("a CreateTime topic clears the producer's LogAppendTime flag", () => {
  const bytes = batch({ logAppendTimeMs: NOW - 1 });
  assert.equal(validate(bytes).errorCode, ErrorCode.NONE);
  const view = new BatchView().moveTo(bytes, 0);
  assert.equal(view.isLogAppendTime, false);
  assert.equal(view.maxTimestamp, NOW - 1);
  assert.ok(isCrcValid(compute, bytes, 0, bytes.length));
});

test('a wrong max timestamp in the header is corrected', () => {
  const bytes = edited(batch(), (b) => b.writeBigInt64BE(77n, BatchField.maxTimestamp));
  assert.equal(validate(bytes).errorCode, ErrorCode.NONE);
  assert.equal(new BatchView().moveTo(bytes, 0).maxTimestamp, NOW + 5);
  assert.ok(isCrcValid(compute, bytes, 0, bytes.length));
});

test('timestamps beyond 2^53 are compared exactly and preserved', () => {
  const huge = 0x7fff_ffff_ffff_fff1n;
  const rules = { timestampAfterMaxMs: 2 ** 63 };
  const bytes = edited(batch({ records: [record('a', 0), record('b', 1)] }), (b) => {
    b.writeBigInt64BE(huge, BatchField.baseTimestamp);
  });
  assert.equal(validate(bytes).errorCode, ErrorCode.INVALID_TIMESTAMP);
  assert.equal(validate(bytes, rules).errorCode, ErrorCode.NONE);
  assert.equal(bytes.readBigInt64BE(BatchField.maxTimestamp), huge + 1n);
  assert.equal(bytes.readBigInt64BE(BatchField.baseTimestamp), huge);
  assert.ok(isCrcValid(compute, bytes, 0, bytes.length));
});

test('a compressed batch with non-sequential offset deltas is renumbered and otherwise unchanged', () => {
  const uncompressed = batch({ records: [record('a'), record('b', NOW + 5), record('c', NOW - 3)] });
  const view = new BatchView().moveTo(uncompressed, 0);
  assert.equal(view.codec, 0);
  // The second record's offset delta is a one-byte varint after its length, attributes and timestamp delta.
  const second = BATCH_HEADER_BYTES + 1 + uncompressed.readInt8(BATCH_HEADER_BYTES) / 2;
  assert.equal(uncompressed[second + 3], 2);
  uncompressed[second + 3] = 14; // 7 as a zigzag varint
  compute.compress(1, uncompressed.subarray(BATCH_HEADER_BYTES), null, (_error, block) => {
    assert.ok(block);
    const bytes = edited(Buffer.concat([uncompressed.subarray(0, BATCH_HEADER_BYTES), block]), (b) => {
      b.writeInt16BE(1, BatchField.attributes);
      b.writeInt32BE(b.length - 12, BatchField.batchLength);
    });
    assert.deepEqual(
      readAll(bytes).map((r) => r.offset),
      [0, 7, 2],
    );
    const result = validate(bytes);
    assert.equal(result.errorCode, ErrorCode.NONE);
    assert.notEqual(result.buffer, bytes);
    const out = result.buffer.subarray(result.start, result.end);
    assert.deepEqual(readAll(Buffer.from(out)), readAll(compressed(1)));
    assert.equal(new BatchView().moveTo(result.buffer, result.start).codec, 1);
    assert.ok(isCrcValid(compute, result.buffer, result.start, out.length));
  });
});

test("batches are recompressed with the topic's codec", () => {
  for (const source of [batch({ producerId: 7, producerEpoch: 1, baseSequence: 3 }), compressed(1)]) {
    for (const targetCodec of [0, 1, 2, 3, 4] as const) {
      const bytes = Buffer.from(source);
      const result = validate(bytes, { targetCodec });
      assert.equal(result.errorCode, ErrorCode.NONE);
      const view = new BatchView().moveTo(result.buffer, result.start);
      assert.equal(view.codec, targetCodec);
      assert.equal(view.sizeBytes, result.end - result.start);
      assert.ok(isCrcValid(compute, result.buffer, result.start, view.sizeBytes));
      assert.deepEqual(readAll(result.buffer.subarray(result.start, result.end)), readAll(source));
      assert.equal(view.baseSequence, new BatchView().moveTo(source, 0).baseSequence);
    }
  }
});

const bytesOf = (maxLength: number) => fc.option(fc.uint8Array({ maxLength }).map((b) => Buffer.from(b)));
const anyRecord: fc.Arbitrary<RecordInput> = fc
  .tuple(
    bytesOf(40),
    bytesOf(200),
    fc.oneof(fc.integer({ min: -1, max: NOW }), fc.constantFrom(-1, 0, 2 ** 51, NOW)),
    fc.array(fc.tuple(fc.string({ maxLength: 10 }), bytesOf(20)), { maxLength: 3 }),
  )
  .map(([key, value, timestampMs, headers]) => ({
    key,
    value,
    timestampMs,
    headers: headers.map(([name, content]) => ({ key: name, value: content })),
  }));

test('every built batch is valid and round-trips', async () => {
  await fc.assert(
    fc.property(
      fc.array(anyRecord, { minLength: 1, maxLength: 20 }),
      fc.constantFrom(0, 1, 2, 3, 4),
      (records, codec) => {
        buildCompressedBatch(
          { records },
          { codec: codec as 0 | 1, level: null },
          compute,
          (_error, bytes) => {
            assert.ok(bytes);
            const result = validate(bytes, { timestampAfterMaxMs: 2 ** 63 });
            assert.equal(result.errorCode, ErrorCode.NONE, result.errorMessage ?? '');
            assert.deepEqual(
              readAll(bytes).map(({ key, value, timestampMs, headers }) => ({
                key,
                value,
                timestampMs,
                headers,
              })),
              records,
            );
            assert.equal(
              new BatchView().moveTo(bytes, 0).maxTimestamp,
              Math.max(...records.map((r) => r.timestampMs)),
            );
          },
        );
      },
    ),
    { numRuns: 300 },
  );
});

test('a batch with one corrupted byte is either rejected or still readable', async () => {
  await fc.assert(
    fc.property(fc.nat(), fc.integer({ min: 1, max: 255 }), fc.boolean(), (seed, flip, fixCrc) => {
      const bytes = batch({ producerId: 4, producerEpoch: 0, baseSequence: 0 });
      const position = seed % bytes.length;
      bytes[position] = (bytes[position] as number) ^ flip;
      if (fixCrc) bytes.writeUInt32BE(computeBatchCrc(compute, bytes, 0, bytes.length), BatchField.crc);
      const result = validate(bytes, { timestampAfterMaxMs: 2 ** 63 });
      if (result.errorCode === ErrorCode.NONE) {
        // Without a new CRC, only the fields before the magic byte can change unnoticed.
        assert.ok(fixCrc || position < BatchField.magic);
        readAll(result.buffer.subarray(result.start, result.end));
      }
    }),
    { numRuns: 2000 },
  );
});

test('the CRC of a batch of any size is valid after the broker assigns the timestamp', () => {
  for (const sizeBytes of [10, 65_000, 65_536, 77_777, 131_071, 1_000_000]) {
    const records = [{ key: null, value: Buffer.alloc(sizeBytes, 'odd'), timestampMs: NOW - 5 }];
    const bytes = Buffer.concat([Buffer.alloc(7), batch({ records })]);
    assert.equal(validate(bytes, { logAppendTime: true }, 13, 7).errorCode, ErrorCode.NONE);
    assert.equal(new BatchView().moveTo(bytes, 7).maxTimestamp, NOW);
    assert.ok(isCrcValid(compute, bytes, 7, bytes.length - 7), `${sizeBytes} bytes`);
  }
});

test('a released validator does not retain the batch, even through its callback', async () => {
  setFlagsFromString('--expose-gc');
  const collectGarbage = runInNewContext('gc') as () => void;
  const validator = new ProduceValidator({ compute, budget, defer: (callback) => callback() });
  const validateOnce = (buffer: Buffer): WeakRef<Buffer> => {
    const bytes = { buffer, start: 0, end: buffer.length, produceVersion: 13, nowMs: NOW };
    validator.validate(bytes, RULES, () => assert.equal(validator.buffer, buffer));
    validator.release();
    return new WeakRef(buffer);
  };
  const batchRef = validateOnce(batch());
  // Replaces the references that the shared `compute` keeps to its latest input.
  validate(batch());
  await nextIteration();
  collectGarbage();
  assert.equal(batchRef.deref(), undefined);
  assert.equal(validator.errorCode, ErrorCode.NONE);
});

test('the decompressed size limit applies to each record of a compressed batch', () => {
  const sized = (...sizes: number[]) => ({
    records: sizes.map((size) => ({ key: null, value: Buffer.alloc(size), timestampMs: NOW })),
  });
  // A record with a value of 993 bytes takes exactly 1000 bytes.
  const rules = { maxDecompressedRecordBytes: 1000 };
  assert.equal(validate(batch(sized(5000)), rules).errorCode, ErrorCode.NONE);
  for (const codec of [1, 2, 3, 4] as const) {
    assert.equal(validate(compressed(codec, sized(993, 993)), rules).errorCode, ErrorCode.NONE);
    const rejected = validate(compressed(codec, sized(1, 994, 1)), rules);
    assert.equal(rejected.errorCode, ErrorCode.INVALID_RECORD);
    assert.match(rejected.errorMessage ?? '', /decompresses to 1001 bytes, more than the allowed 1000$/);
  }
});
