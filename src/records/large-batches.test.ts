import assert from 'node:assert/strict';
import { test } from 'node:test';
import { writeVarint } from '../base/varint.ts';
import { ErrorCode } from '../base/errors.ts';
import type { CompressionCodec } from '../io/compute.ts';
import {
  BATCH_HEADER_BYTES,
  BatchAttribute,
  BatchField,
  BatchView,
  computeBatchCrc,
  isCrcValid,
} from './batch.ts';
import { BlockBudget, BLOCK_BUDGET_BYTES } from './block-budget.ts';
import { buildBatch, replaceBlock } from './builder.ts';
import { PausableCompute } from './testing/pausable-compute.ts';
import { openRecords, type RecordView } from './reader.ts';
import { MAX_PRODUCED_BLOCK_BYTES, type ProduceRules, ProduceValidator } from './validate.ts';

// Tests for batches that decompress to many times their size.

const NOW = 1_700_000_000_000;
const compute = new PausableCompute();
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

interface BlockOptions {
  readonly count: number;
  /** Returns a record's offset delta. Defaults to the record's index. */
  readonly offsetDelta?: (index: number) => number;
  readonly valueBytes?: number;
  readonly timestampDelta?: (index: number) => number;
}

/** Builds a block of uncompressed records. */
function block({ count, offsetDelta, valueBytes = 1, timestampDelta }: BlockOptions): Buffer {
  const out = Buffer.alloc(count * (valueBytes + 30));
  const body = Buffer.alloc(valueBytes + 30);
  let position = 0;
  for (let i = 0; i < count; i++) {
    // After the attributes byte: timestamp delta, offset delta, null key, a value of zeros, no headers.
    let size = writeVarint(body, 1, timestampDelta?.(i) ?? 0);
    size = writeVarint(body, size, offsetDelta?.(i) ?? i);
    size = writeVarint(body, size, -1);
    size = writeVarint(body, size, valueBytes);
    size = writeVarint(body, size + valueBytes, 0);
    position = writeVarint(out, position, size);
    position += body.copy(out, position, 0, size);
  }
  return out.subarray(0, position);
}

/**
 * Wraps `records` in a batch that declares `count` records. The codec IDs are none (0), gzip (1), snappy (2),
 * lz4 (3) and zstd (4).
 */
async function batch(records: Buffer, count: number, codec: CompressionCodec): Promise<Buffer> {
  const template = buildBatch({ records: [{ key: null, value: null, timestampMs: NOW }] }, compute);
  template.writeInt32BE(count - 1, BatchField.lastOffsetDelta);
  template.writeInt32BE(count, BatchField.recordCount);
  const compressed = await new Promise<Buffer>((resolve, reject) =>
    compute.compress(codec, records, null, (error, output) =>
      output === null ? reject(error as Error) : resolve(output),
    ),
  );
  return replaceBlock(template, 0, compressed, codec, compute);
}

interface Outcome {
  readonly code: ErrorCode;
  readonly bytes: Buffer;
  /** How often the validator yielded to the event loop. */
  readonly iterations: number;
  /** Budget still reserved when the validation completed. */
  readonly usedBytes: number;
  readonly recordErrorCount: number;
}

function validate(
  bytes: Buffer,
  rules: Partial<ProduceRules> = {},
  budget = createBudget(),
): Promise<Outcome> {
  let iterations = 0;
  const defer = (callback: () => void): void => {
    iterations++;
    setImmediate(callback);
  };
  const validator = new ProduceValidator({ compute, budget, defer });
  return new Promise((resolve) => {
    validator.validate(
      { buffer: bytes, start: 0, end: bytes.length, produceVersion: 13, nowMs: NOW },
      { ...RULES, ...rules },
      () => {
        const { errorCode, buffer, start, end, recordErrors } = validator;
        const { usedBytes } = budget;
        budget.release(validator.release());
        assert.equal(budget.usedBytes, 0, 'the budget must be fully released');
        resolve({
          code: errorCode,
          bytes: Buffer.from(buffer.subarray(start, end)),
          iterations,
          usedBytes,
          recordErrorCount: recordErrors.length,
        });
      },
    );
  });
}

function createBudget(): BlockBudget {
  return new BlockBudget(BLOCK_BUDGET_BYTES);
}

function offsetsOf(bytes: Buffer): Promise<number[]> {
  return new Promise((resolve, reject) =>
    openRecords(bytes, 0, compute, (error, records: RecordView[] | null) =>
      records === null ? reject(error as Error) : resolve(records.map(({ offset }) => offset)),
    ),
  );
}

const COUNT = 300_000;

for (const codec of [1, 2, 3, 4] as const) {
  test(`a large batch with codec ${codec} is validated incrementally and left unchanged`, async () => {
    const bytes = await batch(block({ count: COUNT, valueBytes: 20 }), COUNT, codec);
    const before = Buffer.from(bytes);
    const { code, iterations, usedBytes, bytes: after } = await validate(bytes, { maxMessageBytes: 1 << 24 });
    assert.equal(code, ErrorCode.NONE);
    assert.ok(iterations >= 5, `${iterations} iterations`);
    assert.equal(usedBytes, 0, 'an unchanged batch must not hold any budget');
    assert.deepEqual(after, before);
  });
}

test('offset deltas of a large batch are renumbered incrementally into a valid batch', async () => {
  const bytes = await batch(block({ count: COUNT, offsetDelta: (i) => i % 7 }), COUNT, 4);
  const { code, iterations, usedBytes, bytes: after } = await validate(bytes);
  assert.equal(code, ErrorCode.NONE);
  assert.ok(iterations >= 70, `${iterations} iterations`);
  assert.equal(usedBytes, after.length, 'only the rebuilt batch remains reserved');
  assert.ok(isCrcValid(compute, after, 0, after.length));
  assert.deepEqual(
    await offsetsOf(after),
    Array.from({ length: COUNT }, (_, i) => i),
  );
});

test('a wrong offset delta in a later chunk is corrected', async () => {
  const bytes = await batch(block({ count: COUNT, offsetDelta: (i) => (i === COUNT - 1 ? 5 : i) }), COUNT, 3);
  const { code, bytes: after } = await validate(bytes, { maxMessageBytes: 1 << 24 });
  assert.equal(code, ErrorCode.NONE);
  assert.equal((await offsetsOf(after)).at(-1), COUNT - 1);
});

test('the max timestamp is found in any chunk', async () => {
  for (const maxIndex of [0, 150_000, COUNT - 1]) {
    const records = block({ count: COUNT, timestampDelta: (i) => (i === maxIndex ? 777 : -(i % 50)) });
    const bytes = await batch(records, COUNT, 4);
    const { code, bytes: after } = await validate(bytes);
    assert.equal(code, ErrorCode.NONE);
    assert.equal(new BatchView().moveTo(after, 0).maxTimestamp, NOW + 777);
  }
});

test('malformed records and wrong record counts are detected in large blocks', async () => {
  const records = block({ count: COUNT, valueBytes: 10 });
  const cases = [
    [records.subarray(0, records.length - 1), COUNT],
    [records, COUNT - 1],
    [records, COUNT + 1],
    [records, 0x7fffffff],
    [Buffer.concat([records, Buffer.from([1])]), COUNT],
    [Buffer.concat([records, Buffer.from([0x80, 0x80, 0x80])]), COUNT],
  ] as const;
  for (const [bytes, count] of cases)
    assert.equal((await validate(await batch(bytes, count, 4))).code, ErrorCode.INVALID_RECORD);
});

test('inspection stops after 1,000 record errors', async () => {
  const bytes = await batch(block({ count: COUNT }), COUNT, 4);
  const { code, recordErrorCount, iterations } = await validate(bytes, { compacted: true });
  assert.equal(code, ErrorCode.INVALID_RECORD);
  assert.equal(recordErrorCount, 1000);
  assert.ok(iterations < 10, `${iterations} iterations`);
});

test('a batch that decompresses beyond the limit is rejected and its budget is released', async () => {
  const large = Buffer.alloc(MAX_PRODUCED_BLOCK_BYTES + 1);
  for (const codec of [1, 3, 4] as const) {
    const bytes = await batch(large, 1, codec);
    assert.equal((await validate(bytes)).code, ErrorCode.MESSAGE_TOO_LARGE);
  }
});

test("the size limit applies to the batch after conversion to the topic's codec", async () => {
  const bytes = await batch(block({ count: COUNT }), COUNT, 4);
  assert.ok(bytes.length < 1_048_588);
  assert.equal((await validate(bytes, { targetCodec: 0 })).code, ErrorCode.MESSAGE_TOO_LARGE);
  const { code, bytes: after } = await validate(bytes, { targetCodec: 0, maxMessageBytes: 1 << 24 });
  assert.equal(code, ErrorCode.NONE);
  assert.equal(after.length, BATCH_HEADER_BYTES + block({ count: COUNT }).length);
  assert.equal(after.readInt16BE(BatchField.attributes) & BatchAttribute.codecMask, 0);
});

test('offset deltas are renumbered when the topic compresses an uncompressed batch', async () => {
  const records = block({ count: 3, offsetDelta: () => 9 });
  const bytes = await batch(records, 3, 0);
  const { code, bytes: after, usedBytes } = await validate(bytes, { targetCodec: 1 });
  assert.equal(code, ErrorCode.NONE);
  assert.ok(usedBytes > 0);
  assert.deepEqual(await offsetsOf(after), [0, 1, 2]);
});

test('concurrent validators stay within the shared budget and all complete', async () => {
  const bytes = await batch(block({ count: COUNT, offsetDelta: () => 1 }), COUNT, 4);
  const budget = new BlockBudget(MAX_PRODUCED_BLOCK_BYTES);
  let peakBytes = 0;
  const sampler = setInterval(() => {
    peakBytes = Math.max(peakBytes, budget.usedBytes);
  }, 0);
  const runs = Array.from({ length: 12 }, async () => {
    const validator = new ProduceValidator({ compute, budget, defer: setImmediate });
    const copy = Buffer.from(bytes);
    const request = { buffer: copy, start: 0, end: copy.length, produceVersion: 13, nowMs: NOW };
    await new Promise<void>((resolve) => validator.validate(request, RULES, resolve));
    assert.equal(validator.errorCode, ErrorCode.NONE);
    budget.release(validator.release());
  });
  await Promise.all(runs);
  clearInterval(sampler);
  assert.ok(peakBytes <= MAX_PRODUCED_BLOCK_BYTES);
  assert.equal(budget.usedBytes, 0);
});

test('a compressed batch with a CRC mismatch is rejected as corrupt', async () => {
  const bytes = await batch(block({ count: 10 }), 10, 4);
  const before = computeBatchCrc(compute, bytes, 0, bytes.length);
  bytes.writeUInt32BE((before ^ 1) >>> 0, BatchField.crc);
  assert.equal((await validate(bytes)).code, ErrorCode.CORRUPT_MESSAGE);
});

test('a small budget limits how far a batch may expand only if the topic is compacted', async () => {
  const bytes = await batch(block({ count: 20_000, valueBytes: 1000 }), 20_000, 4);
  const codeWith = async (compacted: boolean) =>
    (await validate(bytes, { compacted, maxMessageBytes: bytes.length }, new BlockBudget(2 << 20))).code;
  assert.equal(await codeWith(true), ErrorCode.MESSAGE_TOO_LARGE);
  assert.equal(await codeWith(false), ErrorCode.NONE);
});
