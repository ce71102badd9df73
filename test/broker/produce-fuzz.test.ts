/**
 * Produces randomly corrupted batches of every codec. The broker must survive, store nothing that it rejects,
 * and store everything it accepts as a valid batch. The seed is fixed; set `ODRADEK_SEED` to try another.
 */
import assert from 'node:assert/strict';
import process from 'node:process';
import { rounds } from '../harness/rounds.ts';
import { Random } from '../../src/base/random.ts';
import { ErrorCode } from '../../src/base/errors.ts';
import type { CompressionCodec } from '../../src/io/compute.ts';
import {
  BATCH_HEADER_BYTES,
  BATCH_OVERHEAD_BYTES,
  BatchField,
  BatchView,
  computeBatchCrc,
  isCrcValid,
} from '../../src/records/batch.ts';
import { BLOCK_BUDGET_BYTES } from '../../src/records/block-budget.ts';
import { buildCompressedBatch } from '../../src/records/builder.ts';
import { openRecords, type RecordView } from '../../src/records/reader.ts';
import { BrokerHarness, compute } from './helpers/broker-harness.ts';
import { Codec } from './helpers/protocol-constants.ts';
import { testInEnvs } from './helpers/test-env.ts';

const SEED = Number(process.env['ODRADEK_SEED'] ?? 20_261_125);
const BATCHES = rounds(6_000);
/** Number of concurrent Produce requests. */
const IN_FLIGHT = 40;
const TOPICS: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  kept: {},
  plain: { 'compression.type': 'uncompressed' },
  lz4: { 'compression.type': 'lz4', 'compression.lz4.level': '12' },
  zstd: { 'compression.type': 'zstd', 'message.timestamp.type': 'LogAppendTime' },
};

/** Acceptable error codes for a corrupted batch. */
const EXPECTED_ERRORS: ReadonlySet<ErrorCode> = new Set([
  ErrorCode.CORRUPT_MESSAGE,
  ErrorCode.INVALID_RECORD,
  ErrorCode.MESSAGE_TOO_LARGE,
  ErrorCode.INVALID_TIMESTAMP,
  ErrorCode.UNSUPPORTED_COMPRESSION_TYPE,
  ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER,
  ErrorCode.INVALID_PRODUCER_EPOCH,
  ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED,
]);

testInEnvs(
  `${BATCHES} fuzzed batches are either rejected or stored as valid batches (seed ${SEED})`,
  async (env) => {
    const harness = await BrokerHarness.open(env);
    for (const [name, configs] of Object.entries(TOPICS)) await harness.createTopic(name, 1, configs);
    const random = new Random(SEED);
    // Sizes of the accepted batches by topic and base offset.
    const accepted = new Map<string, Map<number, number>>(
      Object.keys(TOPICS).map((name) => [name, new Map()]),
    );
    let rejected = 0;
    for (let sent = 0; sent < BATCHES; sent += IN_FLIGHT) {
      const calls = Array.from({ length: IN_FLIGHT }, async () => {
        const topic = random.pick(Object.keys(TOPICS));
        const records = corrupt(random, validBatch(random, env.wallMs()));
        const { responses } = await harness.sendProduce(topic, records);
        const result = responses[0]?.partitionResponses[0];
        assert.ok(result !== undefined);
        if (result.errorCode === ErrorCode.NONE) {
          // A duplicate batch returns the offset of the original.
          accepted.get(topic)?.set(result.baseOffset, records.length);
          return;
        }
        rejected++;
        assert.ok(EXPECTED_ERRORS.has(result.errorCode), `error ${result.errorCode}: ${result.errorMessage}`);
        assert.equal(result.baseOffset, -1);
      });
      await env.wait(Promise.all(calls));
    }
    assert.ok(rejected > BATCHES / 3 && rejected < BATCHES, `${rejected} batches were rejected`);
    for (const [topic, offsets] of accepted) {
      const baseOffsets = await validateLog(env.segmentBytes(`${topic}-0`));
      assert.deepEqual(
        baseOffsets,
        [...offsets.keys()].sort((a, b) => a - b),
        `${topic}: the log contains exactly the accepted batches`,
      );
    }
    // A corrupt length must not have caused a huge allocation.
    assert.ok(process.memoryUsage().rss < BLOCK_BUDGET_BYTES * 4);
  },
);

/** Validates every batch and its records, and returns the base offsets. */
async function validateLog(bytes: Buffer): Promise<number[]> {
  const view = new BatchView();
  const baseOffsets: number[] = [];
  let nextOffset = 0;
  for (let position = 0; position < bytes.length;) {
    view.moveTo(bytes, position);
    const { sizeBytes, baseOffset, recordCount } = view;
    assert.ok(
      sizeBytes >= BATCH_HEADER_BYTES && position + sizeBytes <= bytes.length,
      `the batch at position ${position} is complete`,
    );
    assert.ok(
      isCrcValid(compute, bytes, position, sizeBytes),
      `the batch at position ${position} has a valid CRC`,
    );
    assert.equal(baseOffset, nextOffset, 'offsets are contiguous');
    const records = await recordsAt(bytes, position);
    assert.equal(records.length, recordCount);
    if (view.codec !== Codec.NONE)
      for (const [i, { offset }] of records.entries()) assert.equal(offset, baseOffset + i);
    baseOffsets.push(baseOffset);
    nextOffset = view.moveTo(bytes, position).endOffset;
    position += sizeBytes;
  }
  return baseOffsets;
}

function recordsAt(bytes: Buffer, start: number): Promise<RecordView[]> {
  return new Promise((resolve, reject) =>
    openRecords(bytes, start, compute, (error, records) =>
      records === null ? reject(error as Error) : resolve(records),
    ),
  );
}

function validBatch(random: Random, nowMs: number): Buffer {
  const codec = random.below(5) as CompressionCodec;
  const records = Array.from({ length: random.between(1, 8) }, () => ({
    key: random.chance(0.5) ? null : random.bytes(random.below(10)),
    value: random.chance(0.1) ? null : Buffer.alloc(random.below(random.pick([5, 100, 3_000])), 'a thread '),
    timestampMs: nowMs - random.below(1000),
    headers: random.chance(0.3) ? [{ key: 'colour', value: random.bytes(3) }] : [],
  }));
  const isIdempotent = random.chance(0.2);
  const producer = isIdempotent
    ? { producerId: 1_000 + random.below(2 ** 30), producerEpoch: 0, baseSequence: 0 }
    : {};
  let batch: Buffer | null = null;
  // Small batches are compressed inline, so the callback runs synchronously.
  buildCompressedBatch({ records, ...producer }, { codec, level: null }, compute, (_error, built) => {
    batch = built;
  });
  assert.ok(batch !== null);
  return batch;
}

/**
 * Changes, removes or inserts some bytes, except in one batch out of ten, which is returned intact. Usually
 * repairs the length and CRC afterward, so that the corruption reaches record validation.
 */
function corrupt(random: Random, batch: Buffer): Buffer {
  if (random.chance(0.1)) return batch;
  let bytes = batch;
  for (let i = random.between(1, 3); i > 0; i--) bytes = mutateOnce(random, bytes);
  if (bytes.length < BATCH_HEADER_BYTES || random.chance(0.15)) return bytes;
  if (random.chance(0.8)) {
    bytes.writeInt32BE(bytes.length - BATCH_OVERHEAD_BYTES, BatchField.batchLength);
    bytes.writeInt8(2, BatchField.magic);
    bytes.writeBigInt64BE(0n, BatchField.baseOffset);
  }
  bytes.writeUInt32BE(computeBatchCrc(compute, bytes, 0, bytes.length), BatchField.crc);
  return bytes;
}

function mutateOnce(random: Random, bytes: Buffer): Buffer {
  if (bytes.length === 0) return bytes;
  // Favor the records block over the header.
  const from = random.chance(0.7) && bytes.length > BATCH_HEADER_BYTES ? BATCH_HEADER_BYTES : 0;
  const position = random.between(from, bytes.length - 1);
  switch (random.below(6)) {
    case 0:
      return bytes.subarray(0, position);
    case 1:
      return Buffer.concat([
        bytes.subarray(0, position),
        random.bytes(random.between(1, 20)),
        bytes.subarray(position),
      ]);
    case 2:
      return Buffer.concat([
        bytes.subarray(0, position),
        bytes.subarray(Math.min(bytes.length, position + random.between(1, 9))),
      ]);
    case 3: {
      // Create a maximal varint or length.
      const out = Buffer.from(bytes);
      out.fill(0xff, position, Math.min(bytes.length, position + random.between(1, 5)));
      return out;
    }
    default: {
      const out = Buffer.from(bytes);
      out.writeUInt8((out.readUInt8(position) ^ (1 << random.below(8))) & 0xff, position);
      return out;
    }
  }
}
