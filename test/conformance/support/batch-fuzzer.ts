/** Generates produced batches that are valid, nearly valid, or legal but unlike those of any producer. */
import zlib from 'node:zlib';
import lz4 from 'lz4-napi';
import snappy from 'snappy';
import { FastCompute } from '../../../sim/virtual/compute.ts';
import type { Random } from '../../../src/base/random.ts';
import type { CompressionCodec } from '../../../src/io/compute.ts';
import { xxhash32 } from '../../../src/io/node/codecs/xxhash32.ts';
import { BatchField } from '../../../src/records/batch.ts';
import { buildBatch, replaceBlock } from '../../../src/records/builder.ts';

export const NOW_MS = 1_700_000_000_000;
export const XERIAL_HEADER: Buffer = Buffer.from('82534e41505059000000000100000001', 'hex');
const SKIPPABLE_FRAME = Buffer.from('502a4d1803000000616263', 'hex');
const TIMESTAMP_DELTAS = [-1n, 3_600_000n, 3_600_001n, -86_400_001n, 2n ** 53n, -(2n ** 63n), 2n ** 63n - 1n];
const compute = new FastCompute();

/** Builds a batch with a correct length and CRC around the given records, which may be compressed. */
export function batchOf(codec: CompressionCodec, block: Buffer, count: number, baseMs = NOW_MS): Buffer {
  const header = buildBatch({ records: [{ key: null, value: null, timestampMs: baseMs }] }, compute);
  header.writeInt32BE(count - 1, BatchField.lastOffsetDelta);
  header.writeInt32BE(count, BatchField.recordCount);
  return replaceBlock(header, 0, block, codec, compute);
}

/** Encodes a zigzag varint, followed by `padding` redundant bytes. */
export function varint(value: number | bigint, padding = 0): Buffer {
  const bytes: number[] = [];
  let rest = BigInt.asUintN(64, (BigInt(value) << 1n) ^ (BigInt(value) >> 63n));
  for (; rest > 0x7fn || padding-- > 0; rest >>= 7n) bytes.push(Number(rest & 0x7fn) | 0x80);
  return Buffer.from([...bytes, Number(rest)]);
}

/** Encodes a record with no key, no headers and a timestamp delta of 0. */
export function recordOf(offsetDelta: number, value: Buffer): Buffer {
  const fields = [0, 0, offsetDelta, -1, value.length].map((field) => varint(field));
  const body = Buffer.concat([...fields, value, varint(0)]);
  return Buffer.concat([varint(body.length), body]);
}

export function lz4Header(flags = 0x60, descriptor = 0x40, optionalFields: Buffer = Buffer.alloc(0)): Buffer {
  const fields = Buffer.concat([Buffer.from([flags, descriptor]), optionalFields]);
  return Buffer.concat([uint32LE(0x184d2204), fields, Buffer.from([xxhash32(fields) >>> 8])]);
}

export function uint32LE(value: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32LE(value);
  return bytes;
}

/** One batch in ten is large enough for several chunks, and thereby also for the I/O threads. */
export function randomBatch(random: Random, codec: CompressionCodec): Buffer {
  const count = random.between(1, 8);
  const maxValueBytes = random.chance(0.1) ? 120_000 : 80;
  const records = Array.from({ length: count }, (_, index) => randomRecord(random, index, maxValueBytes));
  let block: Buffer = Buffer.concat(records);
  if (random.chance(0.15)) block = mutate(random, block);
  if (codec !== 0) block = randomStream(random, codec, block);
  const declaredCount = random.chance(0.05) ? count + random.pick([-1, 1]) : count;
  const baseMs = random.chance(0.05) ? random.pick([-1, 0, Number.MAX_SAFE_INTEGER]) : NOW_MS;
  const batch = batchOf(codec, block, declaredCount, baseMs);
  if (random.chance(0.03)) flipBit(random, batch);
  return batch;
}

function randomRecord(random: Random, index: number, maxValueBytes: number): Buffer {
  const number = (value: number | bigint): Buffer =>
    varint(value, random.chance(0.01) ? random.between(1, 10) : 0);
  const field = (maxBytes: number, nullChance: number): Buffer[] => {
    if (random.chance(nullChance)) return [number(random.pick([-1, -1, -7]))];
    // A repeated pattern, whose length determines how well it compresses.
    const sizeBytes = random.below(maxBytes);
    return [number(sizeBytes), Buffer.alloc(sizeBytes, random.bytes(1 + random.below(1 + sizeBytes / 4)))];
  };
  const headerCount = random.chance(0.01) ? -1 : random.pick([0, 0, 1, 3]);
  const body = Buffer.concat([
    Buffer.alloc(1),
    number(random.chance(0.03) ? random.pick(TIMESTAMP_DELTAS) : random.between(-200, 200)),
    number(random.chance(0.02) ? index + 1 : index),
    ...field(10, 0.1),
    ...field(maxValueBytes, 0.1),
    number(headerCount),
    ...Array.from({ length: headerCount }, () => [...field(6, 0.01), ...field(6, 0.2)]).flat(),
    Buffer.alloc(random.chance(0.01) ? 1 : 0),
  ]);
  return Buffer.concat([number(body.length - (random.chance(0.01) ? 1 : 0)), body]);
}

function randomStream(random: Random, codec: Exclude<CompressionCodec, 0>, block: Buffer): Buffer {
  const encode = { 1: gzipMember, 2: snappyStream, 3: lz4Frame, 4: zstdFrame }[codec];
  const parts = random.chance(0.1) ? split(random, block, block.length).slice(0, 4) : [block];
  const frames = parts.map((part) => encode(random, part));
  if (random.chance(0.04)) frames.splice(random.between(0, frames.length), 0, SKIPPABLE_FRAME);
  if (random.chance(0.04)) frames.push(Buffer.alloc(random.between(1, 30), random.pick([0, 0x1f, 0xff])));
  const stream = Buffer.concat(frames);
  return random.chance(0.3) ? mutate(random, stream) : stream;
}

function gzipMember(random: Random, block: Buffer): Buffer {
  return zlib.gzipSync(block, { level: random.pick([0, 1, 6]) });
}

function zstdFrame(random: Random, block: Buffer): Buffer {
  const { ZSTD_c_checksumFlag, ZSTD_c_contentSizeFlag } = zlib.constants;
  const hasContentSize = random.chance(0.4);
  const params = {
    [ZSTD_c_checksumFlag]: Number(random.chance(0.2)),
    [ZSTD_c_contentSizeFlag]: Number(hasContentSize),
  };
  const frame = zlib.zstdCompressSync(block, { params });
  // Declare any window from 1 KiB, which the matches may exceed, to 2 GiB, which no decoder accepts.
  if (!hasContentSize && random.chance(0.5)) frame[5] = random.below(22 << 3);
  return frame;
}

function snappyStream(random: Random, block: Buffer): Buffer {
  if (random.chance(0.3)) return snappy.compressSync(block);
  const blocks = smallBlocks(random, block).map((part) => snappy.compressSync(part));
  return Buffer.concat([XERIAL_HEADER, ...blocks.flatMap((part) => [uint32LE(part.length).swap32(), part])]);
}

function lz4Frame(random: Random, block: Buffer): Buffer {
  // The flags for dependent blocks, block checksums, a content size, a content checksum and a dictionary.
  const flags = 0x60 ^ (random.chance(0.3) ? random.pick([0x20, 0x10, 0x08, 0x04, 0x01]) : 0);
  const optionalFields = Buffer.alloc(flags & 0x08 ? 8 : flags & 0x01 ? 4 : 0, 1);
  const frame = [lz4Header(flags, random.pick([0x40, 0x40, 0x70]), optionalFields)];
  for (const part of smallBlocks(random, block)) {
    const isStored = random.chance(0.3);
    const bytes = isStored ? part : lz4.compressSync(part).subarray(4);
    frame.push(uint32LE(bytes.length + (isStored ? 2 ** 31 : 0)), bytes);
    if (flags & 0x10) frame.push(uint32LE(xxhash32(bytes)));
  }
  return Buffer.concat([...frame, Buffer.alloc(flags & 0x04 ? 8 : 4)]);
}

/** Blocks of a few bytes make every field of a record span two chunks sooner or later. */
function smallBlocks(random: Random, block: Buffer): Buffer[] {
  return split(random, block, block.length > 1000 ? 70_000 : random.pick([8, 60, 1000]));
}

function split(random: Random, bytes: Buffer, maxPartBytes: number): Buffer[] {
  const parts: Buffer[] = [];
  for (let start = 0; start < bytes.length; start += parts.at(-1)?.length ?? 0)
    parts.push(bytes.subarray(start, start + random.between(1, maxPartBytes)));
  return parts;
}

function mutate(random: Random, bytes: Buffer): Buffer {
  const copy = Buffer.from(bytes);
  // Headers and trailers have most of the structure.
  const distance = random.below(Math.min(copy.length, random.pick([20, copy.length])));
  const position = random.chance(0.5) ? distance : Math.max(0, copy.length - 1 - distance);
  const [head, tail] = [copy.subarray(0, position), copy.subarray(position)];
  return random.pick([
    (): Buffer => head,
    (): Buffer => Buffer.concat([head, tail.subarray(1)]),
    (): Buffer => Buffer.concat([head, random.bytes(1), tail]),
    (): Buffer => copy.fill(random.pick([0, 0x80, 0xff]), position, Math.min(copy.length, position + 2)),
    (): Buffer => flipBit(random, copy, position),
  ])();
}

function flipBit(random: Random, bytes: Buffer, position = random.below(bytes.length)): Buffer {
  bytes[position] = (bytes[position] ?? 0) ^ (1 << random.below(8));
  return bytes;
}
