import { gzipSync, zstdCompressSync } from 'node:zlib';
import type { CompressionCodec, Compute } from '../../../src/io/compute.ts';
import { compressSync } from '../../../src/io/node/compression.ts';
import {
  BATCH_HEADER_BYTES,
  BATCH_OVERHEAD_BYTES,
  BatchField,
  computeBatchCrc,
} from '../../../src/records/batch.ts';
import { buildBatch } from '../../../src/records/builder.ts';
import { Codec } from '../data/codecs.ts';

const RECORDS = 40;
const JUNK = Buffer.from('junk that is longer than the smallest member of a gzip stream');
const SNAPPY_HEADER_BYTES = 16;

/** Returns batches with unusual compressed payloads: concatenated streams, trailing bytes and truncations. */
export function compressedCases(
  compute: Compute,
  nowMs: number,
): { readonly name: string; readonly bytes: Buffer }[] {
  const records = Array.from({ length: RECORDS }, (_, i) => ({
    key: Buffer.from(`k${i}`),
    value: Buffer.from(`value ${i} ${'x'.repeat(i % 7)}`),
    timestampMs: nowMs,
  }));
  const plain = buildBatch({ records }, compute);
  const body = plain.subarray(BATCH_HEADER_BYTES);
  const toBatch = (codec: CompressionCodec, compressed: Buffer): Buffer => {
    const batch = Buffer.concat([plain.subarray(0, BATCH_HEADER_BYTES), compressed]);
    batch.writeInt32BE(batch.length - BATCH_OVERHEAD_BYTES, BatchField.batchLength);
    batch.writeInt16BE(codec, BatchField.attributes);
    batch.writeUInt32BE(computeBatchCrc(compute, batch, 0, batch.length), BatchField.crc);
    return batch;
  };
  const streams: readonly [CompressionCodec, Readonly<Record<string, Buffer>>][] = [
    [Codec.GZIP, gzipStreams(body)],
    [Codec.SNAPPY, snappyStreams(body)],
    [Codec.LZ4, lz4Streams(body)],
    [Codec.ZSTD, zstdStreams(body)],
  ];
  return streams.flatMap(([codec, bodies]) =>
    Object.entries(bodies).map(([name, compressed]) => ({ name, bytes: toBatch(codec, compressed) })),
  );
}

/** Returns the stream alone and with various trailing bytes. */
function withTrailingBytes(codec: string, stream: Buffer): Record<string, Buffer> {
  const trailers = {
    '1 zero byte': Buffer.alloc(1),
    '4 zero bytes': Buffer.alloc(4),
    '8 zero bytes': Buffer.alloc(8),
    '40 zero bytes': Buffer.alloc(40),
    '4 junk bytes': JUNK.subarray(0, 4),
    junk: JUNK,
  };
  const cases: Record<string, Buffer> = { [`${codec} stream`]: stream };
  for (const [name, bytes] of Object.entries(trailers)) {
    cases[`${codec} stream and ${name}`] = Buffer.concat([stream, bytes]);
  }
  return cases;
}

/** Splits the body in the middle of a record. */
function halves(body: Buffer): [Buffer, Buffer] {
  return [body.subarray(0, body.length / 2), body.subarray(body.length / 2)];
}

function gzipStreams(body: Buffer): Record<string, Buffer> {
  const complete = gzipSync(body);
  const [first, second] = halves(body).map((half) => gzipSync(half)) as [Buffer, Buffer];
  return {
    ...withTrailingBytes('gzip', complete),
    'gzip: two members': Buffer.concat([first, second]),
    'gzip: two members and junk': Buffer.concat([first, second, JUNK]),
    'gzip: 200 members': Buffer.concat(splitIntoChunks(body, 200).map((chunk) => gzipSync(chunk))),
    'gzip: an extra member with records': Buffer.concat([complete, gzipSync(body)]),
    'gzip: an empty member at the end': Buffer.concat([complete, gzipSync('')]),
    'gzip: a trailing member header': Buffer.concat([complete, complete.subarray(0, 10)]),
    'gzip: a partial trailing member header': Buffer.concat([complete, complete.subarray(0, 5)]),
    'gzip: a corrupt trailing member': Buffer.concat([complete, complete.subarray(0, 10), JUNK]),
    'gzip: a wrong checksum': Buffer.concat([complete.subarray(0, -8), Buffer.alloc(8)]),
    'gzip: truncated': complete.subarray(0, -9),
    'gzip: no trailer': complete.subarray(0, -8),
  };
}

function snappyStreams(body: Buffer): Record<string, Buffer> {
  const complete = compressSync(Codec.SNAPPY, body, null);
  const [first, second] = halves(body).map((half) => compressSync(Codec.SNAPPY, half, null)) as [
    Buffer,
    Buffer,
  ];
  // Strip the stream header and the 4-byte block length, which leaves an unframed Snappy block.
  const raw = complete.subarray(SNAPPY_HEADER_BYTES + 4);
  return {
    ...withTrailingBytes('snappy', complete),
    ...withTrailingBytes('raw snappy', raw),
    'snappy: two streams': Buffer.concat([first, second]),
    'snappy: two blocks': Buffer.concat([first, second.subarray(SNAPPY_HEADER_BYTES)]),
    'snappy: an extra stream with records': Buffer.concat([complete, complete]),
    'snappy: a trailing stream header': Buffer.concat([complete, complete.subarray(0, SNAPPY_HEADER_BYTES)]),
    'snappy: truncated': complete.subarray(0, -1),
    'raw snappy: truncated': raw.subarray(0, -1),
  };
}

function lz4Streams(body: Buffer): Record<string, Buffer> {
  const complete = compressSync(Codec.LZ4, body, null);
  const [first, second] = halves(body).map((half) => compressSync(Codec.LZ4, half, null)) as [Buffer, Buffer];
  return {
    ...withTrailingBytes('lz4', complete),
    'lz4: two frames': Buffer.concat([first, second]),
    // Drop the first frame's 4-byte end mark and the second frame's 7-byte header.
    'lz4: two blocks': Buffer.concat([first.subarray(0, -4), second.subarray(7)]),
    'lz4: an extra frame with records': Buffer.concat([complete, complete]),
    'lz4: a skippable frame after': Buffer.concat([complete, skippableFrame()]),
    'lz4: a skippable frame before': Buffer.concat([skippableFrame(), complete]),
    'lz4: no end mark': complete.subarray(0, -4),
    'lz4: truncated': complete.subarray(0, -5),
  };
}

function zstdStreams(body: Buffer): Record<string, Buffer> {
  const complete = zstdCompressSync(body);
  const [first, second] = halves(body).map((half) => zstdCompressSync(half)) as [Buffer, Buffer];
  return {
    ...withTrailingBytes('zstd', complete),
    'zstd: two frames': Buffer.concat([first, second]),
    'zstd: 200 frames': Buffer.concat(splitIntoChunks(body, 200).map((chunk) => zstdCompressSync(chunk))),
    'zstd: an extra frame with records': Buffer.concat([complete, complete]),
    'zstd: an empty frame at the end': Buffer.concat([complete, zstdCompressSync('')]),
    'zstd: an empty frame between': Buffer.concat([first, zstdCompressSync(''), second]),
    'zstd: a skippable frame after': Buffer.concat([complete, skippableFrame()]),
    'zstd: a skippable frame before': Buffer.concat([skippableFrame(), complete]),
    'zstd: a skippable frame between': Buffer.concat([first, skippableFrame(), second]),
    'zstd: truncated': complete.subarray(0, -1),
  };
}

/** Returns a skippable frame, which LZ4 and zstd decoders ignore. */
function skippableFrame(): Buffer {
  const header = Buffer.alloc(8);
  header.writeUInt32LE(0x184d2a50, 0);
  header.writeUInt32LE(JUNK.length, 4);
  return Buffer.concat([header, JUNK]);
}

function splitIntoChunks(body: Buffer, count: number): Buffer[] {
  const boundary = (index: number): number => Math.floor((body.length * index) / count);
  return Array.from({ length: count }, (_, i) => body.subarray(boundary(i), boundary(i + 1)));
}
