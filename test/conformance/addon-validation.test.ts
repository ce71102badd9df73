/** Compares the addon's batch validation, inline and on I/O threads, with the TypeScript implementation. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import zlib from 'node:zlib';
import { FastCompute } from '../../sim/virtual/compute.ts';
import { ErrorCode } from '../../src/base/errors.ts';
import { Random } from '../../src/base/random.ts';
import type { CompressionCodec, Compute } from '../../src/io/compute.ts';
import { AddonCompute } from '../../src/io/node/addon/compute.ts';
import { compressSync } from '../../src/io/node/compression.ts';
import { addonOrSkip } from '../../src/io/testing/network-fixture.ts';
import { BATCH_HEADER_BYTES } from '../../src/records/batch.ts';
import { BLOCK_BUDGET_BYTES, BlockBudget } from '../../src/records/block-budget.ts';
import { MAX_PRODUCED_BLOCK_BYTES, type ProduceRules, ProduceValidator } from '../../src/records/validate.ts';
import { IS_FULL, SEED } from '../harness/rounds.ts';
import {
  batchOf,
  lz4Header,
  NOW_MS,
  randomBatch,
  recordOf,
  uint32LE,
  varint,
} from './support/batch-fuzzer.ts';

const { binding, skip } = addonOrSkip();
const [GZIP, SNAPPY, LZ4, ZSTD] = [1, 2, 3, 4] as const;
const CODECS = [0, GZIP, SNAPPY, LZ4, ZSTD] as const;
const CODEC_NAMES = ['uncompressed', 'gzip', 'snappy', 'lz4', 'zstd'];
const ROUNDS = IS_FULL ? 10_000 : 250;
const MIB = 1024 * 1024;
const RULES: ProduceRules = {
  name: 'orders-3',
  maxMessageBytes: 16 * MIB,
  segmentBytes: 1 << 30,
  compacted: false,
  logAppendTime: false,
  timestampBeforeMaxMs: 86_400_000,
  timestampAfterMaxMs: 3_600_000,
  targetCodec: null,
  targetLevel: null,
};
const portable = new FastCompute();

function addonCompute(threads: number): AddonCompute {
  assert.ok(binding);
  const compute = new AddonCompute(binding);
  compute.setThreads(threads);
  return compute;
}

interface Outcome {
  readonly errorCode: ErrorCode;
  readonly errorMessage: string | null;
  readonly recordErrors: unknown;
  readonly bytes: Buffer;
}

async function outcomeOf(compute: Compute, batch: Buffer, rules = RULES): Promise<Outcome> {
  const budget = new BlockBudget(BLOCK_BUDGET_BYTES);
  const validator = new ProduceValidator({ compute, budget, defer: setImmediate });
  // The copy ends with its allocation, so that AddressSanitizer detects a read past the batch.
  const buffer = Buffer.allocUnsafeSlow(3 + batch.length);
  batch.copy(buffer, 3);
  const request = { buffer, start: 3, end: buffer.length, produceVersion: 13, nowMs: NOW_MS };
  await new Promise<void>((done) => validator.validate(request, rules, done));
  const { errorCode, errorMessage, recordErrors, start, end } = validator;
  return { errorCode, errorMessage, recordErrors, bytes: validator.buffer.subarray(start, end) };
}

/** Resolves to the number of records if the fast path accepts the batch. */
function countNatively(
  compute: AddonCompute,
  batch: Buffer,
  maxBytes = MAX_PRODUCED_BLOCK_BYTES,
): Promise<number | null> {
  return new Promise((resolve) =>
    compute.validateBatch(batch, 0, batch.length, maxBytes, (walk) => resolve(walk?.count ?? null)),
  );
}

function decompressed(
  compute: Compute,
  codec: CompressionCodec,
  batch: Buffer,
): Promise<Buffer | string | undefined> {
  return new Promise((resolve) =>
    compute.decompress(codec, batch, BATCH_HEADER_BYTES, batch.length, MIB, (error, output) =>
      resolve(output ?? error?.reason),
    ),
  );
}

/** A zstd frame without a content size that consists of `head` and then `zeroBytes` zeros. */
function zstdBomb(head: Buffer, zeroBytes: number): Buffer {
  const blockHeader = (sizeBytes: number, type: number, isLast: boolean): Buffer =>
    uint32LE((sizeBytes << 3) | (type << 1) | Number(isLast)).subarray(0, 3);
  const parts = [Buffer.from('28b52ffd0058', 'hex'), blockHeader(head.length, 0, false), head];
  for (let rest = zeroBytes; rest > 0; rest -= 1 << 17)
    parts.push(blockHeader(Math.min(rest, 1 << 17), 1, rest <= 1 << 17), Buffer.alloc(1));
  return Buffer.concat(parts);
}

/** A valid batch of one record whose value is `valueBytes` zeros. */
function bombBatch(valueBytes: number): Buffer {
  const fields = Buffer.concat([0, 0, 0, -1, valueBytes].map((field) => varint(field)));
  const head = Buffer.concat([varint(fields.length + valueBytes + 1), fields]);
  return batchOf(ZSTD, zstdBomb(head, valueBytes + 1), 1);
}

for (const codec of CODECS) {
  const name = CODEC_NAMES[codec];
  const options = { skip: skip || (binding?.codecAvailable(codec) === 0 && `lib${name} is not installed`) };

  test(`random ${name} batches get the same verdict with and without the addon`, options, async () => {
    const random = new Random(SEED, codec);
    const computes = [addonCompute(0), addonCompute(2)] as const;
    let [acceptedNatively, rejected] = [0, 0];
    for (let round = 0; round < ROUNDS; round++) {
      const batch = randomBatch(random, codec);
      const rules = { ...RULES, compacted: random.chance(0.2), logAppendTime: random.chance(0.1) };
      const expected = await outcomeOf(portable, batch, rules);
      for (const compute of computes)
        assert.deepEqual(await outcomeOf(compute, batch, rules), expected, `round ${round}`);
      assert.deepEqual(
        await decompressed(computes[0], codec, batch),
        await decompressed(portable, codec, batch),
      );
      if ((await countNatively(computes[0], batch)) !== null) acceptedNatively++;
      if (expected.errorCode !== ErrorCode.NONE) rejected++;
    }
    assert.ok(acceptedNatively > ROUNDS / 8 && rejected > ROUNDS / 8, `${acceptedNatively}, ${rejected}`);
  });

  test(`the addon accepts ordinary ${name} batches of every size`, options, async () => {
    const noise = new Random(codec).bytes(40_000);
    for (const count of [1, 40, 1500]) {
      const values = Array.from({ length: count }, (_, i) =>
        noise.subarray((i * 997) % 39_000).subarray(0, 1000),
      );
      const block = compressSync(codec, Buffer.concat(values.map((value, i) => recordOf(i, value))), null);
      for (const threads of [0, 2])
        assert.equal(await countNatively(addonCompute(threads), batchOf(codec, block, count)), count);
    }
  });
}

test('Node exports the zlib and zstd functions that the addon needs', { skip }, () => {
  assert.deepEqual([binding?.codecAvailable(GZIP), binding?.codecAvailable(ZSTD)], [1, 1]);
});

test('invalid blocks that liblz4 and libsnappy accept are rejected', { skip }, async () => {
  const record = recordOf(0, Buffer.alloc(30));
  const [head, tail] = [record.subarray(0, 10), record.subarray(14)];
  // Ten literals, a match of four bytes at offset 0, and the remaining literals.
  const lz4Block = Buffer.from([0xa0, ...head, 0, 0, 0xf0, tail.length - 15, ...tail]);
  const lz4Frame = Buffer.concat([lz4Header(), uint32LE(lz4Block.length), lz4Block, uint32LE(0)]);
  // A literal of 2^32 bytes, then the record as a literal.
  const snappyBlock = Buffer.from([
    record.length,
    0xfc,
    255,
    255,
    255,
    255,
    (record.length - 1) << 2,
    ...record,
  ]);
  for (const batch of [batchOf(LZ4, lz4Frame, 1), batchOf(SNAPPY, snappyBlock, 1)]) {
    for (const compute of [portable, addonCompute(0)])
      assert.equal((await outcomeOf(compute, batch)).errorCode, ErrorCode.CORRUPT_MESSAGE);
  }
});

test('an LZ4 frame ends where the Java consumer stops reading it', { skip }, async () => {
  const [first, second] = [recordOf(0, Buffer.alloc(30)), recordOf(1, Buffer.alloc(30))];
  const stored = (bytes: Buffer): Buffer => Buffer.concat([uint32LE(2 ** 31 + bytes.length), bytes]);
  const [empty, endMark, checksum] = [stored(Buffer.alloc(0)), uint32LE(0), uint32LE(7)];
  const withChecksum = lz4Header(0x64);
  const cases = [
    [[lz4Header(), stored(first), empty, stored(second), endMark], ErrorCode.INVALID_RECORD],
    [[lz4Header(), stored(first), stored(second), empty, endMark], ErrorCode.NONE],
    [[withChecksum, stored(first), stored(second), endMark], ErrorCode.CORRUPT_MESSAGE],
    [[withChecksum, stored(first), stored(second), endMark, checksum], ErrorCode.NONE],
  ] as const;
  for (const compute of [portable, addonCompute(0)]) {
    const outcomes = cases.map(([frame]) => outcomeOf(compute, batchOf(LZ4, Buffer.concat(frame), 2)));
    assert.deepEqual(
      (await Promise.all(outcomes)).map(({ errorCode }) => errorCode),
      cases.map(([, errorCode]) => errorCode),
    );
  }
});

test('a zstd match beyond the window is rejected even after a frame with a larger window', {
  skip,
}, async () => {
  const params = { [zlib.constants.ZSTD_c_contentSizeFlag]: 0 };
  const value = Buffer.alloc(1_200_000, new Random(5).bytes(600_000));
  const frame = zlib.zstdCompressSync(recordOf(0, value), { params });
  const compute = addonCompute(0);
  assert.equal(await countNatively(compute, batchOf(ZSTD, frame, 1)), 1);
  // A window of 128 KiB.
  frame[5] = 7 << 3;
  for (const candidate of [portable, compute])
    assert.equal((await outcomeOf(candidate, batchOf(ZSTD, frame, 1))).errorCode, ErrorCode.CORRUPT_MESSAGE);
  // The same window is enough for zeros, although the context has to be replaced.
  const zeros = zlib.zstdCompressSync(
    recordOf(0, Buffer.concat([value.subarray(0, 99_000), Buffer.alloc(MIB)])),
    { params },
  );
  assert.equal(await countNatively(compute, batchOf(ZSTD, zeros, 1)), 1);
  zeros[5] = 7 << 3;
  assert.equal(await countNatively(compute, batchOf(ZSTD, zeros, 1)), 1);
});

test('a zstd window above 8 MiB is left to the TypeScript path', { skip }, async () => {
  const params = { [zlib.constants.ZSTD_c_contentSizeFlag]: 0 };
  const frame = zlib.zstdCompressSync(recordOf(0, Buffer.alloc(10)), { params });
  const compute = addonCompute(0);
  frame[5] = 13 << 3;
  assert.equal(await countNatively(compute, batchOf(ZSTD, frame, 1)), 1);
  frame[5] = 14 << 3;
  assert.equal(await countNatively(compute, batchOf(ZSTD, frame, 1)), null);
  assert.equal((await outcomeOf(compute, batchOf(ZSTD, frame, 1))).errorCode, ErrorCode.NONE);
});

test('a small batch that expands enormously is validated over many event loop iterations', {
  skip,
}, async () => {
  const batch = bombBatch(64 * MIB);
  assert.ok(batch.length < 4096);
  let iterations = 0;
  const count = (): void => {
    iterations++;
    immediate = setImmediate(count);
  };
  let immediate = setImmediate(count);
  const records = await countNatively(addonCompute(0), batch);
  clearImmediate(immediate);
  assert.equal(records, 1);
  assert.ok(iterations >= 50, `${iterations} iterations`);
});

test('the limit on the decompressed size is exact', { skip }, async () => {
  const sizeBytes = recordOf(0, Buffer.alloc(2 * MIB)).length;
  for (const compute of [addonCompute(0), addonCompute(1)]) {
    const results = [sizeBytes, sizeBytes - 1].map((limit) =>
      countNatively(compute, bombBatch(2 * MIB), limit),
    );
    assert.deepEqual(await Promise.all(results), [1, null]);
  }
});
