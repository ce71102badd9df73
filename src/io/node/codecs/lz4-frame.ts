import type * as lz4 from 'lz4-napi';
import { ComputeError } from '../../compute.ts';
import { loadPackage } from './load-package.ts';
import { compressBlockHigh } from './lz4-high.ts';
import { ChunkedOutput } from './chunked-output.ts';
import { concatChunks, STEP_BYTES, type CodecSteps } from './steps.ts';
import { xxhash32 } from './xxhash32.ts';

// The LZ4 frame format, version 1.6.
//
//     magic 0x184D2204 LE | FLG | BD | [content size: 8] | HC | blocks … | end mark 0 | [content checksum: 4]
//     block := size LE, top bit set if uncompressed | bytes | [block checksum: 4]
//     FLG: version 01 (bits 7-6), independent blocks (5), block checksum (4), content size (3), content checksum (2), dictionary (0)
//     BD:  maximum block size 4..7 (bits 6-4): 64 KiB, 256 KiB, 1 MiB, 4 MiB

const MAGIC = 0x184d2204;
const FLG_VERSION_MASK = 0xc0;
const FLG_VERSION = 0x40;
const FLG_INDEPENDENT = 0x20;
const FLG_BLOCK_CHECKSUM = 0x10;
const FLG_CONTENT_SIZE = 0x08;
const FLG_CONTENT_CHECKSUM = 0x04;
const FLG_RESERVED = 0x02;
const FLG_DICTIONARY = 0x01;
const STORED = 0x8000_0000;
/** The header that we write: version 1, independent 64 KiB blocks, and only the header checksum. */
const HEADER = Buffer.from([0x04, 0x22, 0x4d, 0x18, 0x60, 0x40, 0x82]);
const BLOCK_BYTES = 64 * 1024;
const END_MARK = Buffer.alloc(4);
const DEFAULT_LEVEL = 9;
/** Maximum output bytes per byte of LZ4 input. */
const MAX_EXPANSION = 255;

/**
 * Decompresses a frame. As in Apache Kafka, dependent blocks and dictionaries are rejected, header and block
 * checksums are verified, and the content checksum is skipped because the batch has a CRC.
 * @throws ComputeError while the steps run
 */
export function* decompressLz4(input: Buffer, maxOutputBytes: number): CodecSteps {
  const header = readHeader(input);
  const output = new ChunkedOutput(maxOutputBytes);
  let position = header.endPosition;
  for (;;) {
    const sizeField = uint32At(input, position);
    const sizeBytes = sizeField & ~STORED;
    const start = position + 4;
    // A zero size is the end mark. The Java client stops there even if the block is marked as stored.
    if (sizeBytes === 0) {
      if (header.contentChecksum && start + 4 > input.length) throw corrupt('content checksum is missing');
      return output.toBuffer();
    }
    position = start + sizeBytes;
    if (sizeBytes > header.maxBlockBytes || position > input.length)
      throw corrupt('block is truncated or too large');
    const block = input.subarray(start, position);
    if (header.blockChecksum) {
      if (uint32At(input, position) !== xxhash32(block)) throw corrupt('block checksum mismatch');
      position += 4;
    }
    const bytes = (sizeField & STORED) === 0 ? decompressBlock(block, header.maxBlockBytes) : block;
    if (output.add(bytes)) yield;
  }
}

/**
 * Compresses into a single frame in the format that Apache Kafka writes. As in Kafka, the default level (9 or
 * null) selects the fast compressor, and the other levels in 1..17 select the high-compression one.
 */
export function* compressLz4(input: Buffer, level: number | null): CodecSteps {
  const output: Buffer[] = [HEADER];
  for (let position = 0; position < input.length; position += BLOCK_BYTES) {
    const uncompressed = input.subarray(position, position + BLOCK_BYTES);
    const compressed =
      level === null || level === DEFAULT_LEVEL
        ? compressBlock(uncompressed)
        : yield* compressBlockHigh(uncompressed, level);
    const size = Buffer.alloc(4);
    const stored = compressed.length >= uncompressed.length;
    size.writeUInt32LE(stored ? uncompressed.length + STORED : compressed.length);
    output.push(size, stored ? uncompressed : compressed);
    if (position > 0 && position % STEP_BYTES === 0) yield;
  }
  output.push(END_MARK);
  return concatChunks(output);
}

interface FrameHeader {
  readonly endPosition: number;
  readonly maxBlockBytes: number;
  readonly blockChecksum: boolean;
  readonly contentChecksum: boolean;
}

function readHeader(input: Buffer): FrameHeader {
  if (input.length < HEADER.length || input.readUInt32LE(0) !== MAGIC) throw corrupt('not an LZ4 frame');
  const flags = input[4] as number;
  const descriptor = input[5] as number;
  if ((flags & FLG_VERSION_MASK) !== FLG_VERSION || (flags & FLG_RESERVED) !== 0)
    throw corrupt('unknown frame version or reserved flag set');
  if ((flags & FLG_INDEPENDENT) === 0)
    throw new ComputeError('unsupported', 'dependent LZ4 blocks are not supported');
  if ((flags & FLG_DICTIONARY) !== 0)
    throw new ComputeError('unsupported', 'LZ4 dictionaries are not supported');
  const sizeId = descriptor >> 4;
  // All bits of BD other than the block size are reserved and must be zero.
  if ((descriptor & 0x8f) !== 0 || sizeId < 4)
    throw corrupt('invalid maximum block size or reserved bits set');
  // HC follows the magic number, FLG, BD and the optional content size.
  const checksumPosition = (flags & FLG_CONTENT_SIZE) === 0 ? 6 : 14;
  if (checksumPosition >= input.length) throw corrupt('header is truncated');
  // HC is the second byte of the hash of the fields between the magic number and itself.
  const checksum = (xxhash32(input.subarray(4, checksumPosition)) >>> 8) & 0xff;
  if (input[checksumPosition] !== checksum) throw corrupt('header checksum mismatch');
  return {
    endPosition: checksumPosition + 1,
    maxBlockBytes: 2 ** (8 + 2 * sizeId),
    blockChecksum: (flags & FLG_BLOCK_CHECKSUM) !== 0,
    contentChecksum: (flags & FLG_CONTENT_CHECKSUM) !== 0,
  };
}

function compressBlock(uncompressed: Buffer): Buffer {
  // The library prepends the uncompressed length.
  return library().compressSync(uncompressed).subarray(4);
}

function decompressBlock(block: Buffer, maxBlockBytes: number): Buffer {
  // The library allocates as many bytes as the length prefix specifies and returns only those it used.
  const prefixed = Buffer.allocUnsafe(4 + block.length);
  prefixed.writeUInt32LE(Math.min(maxBlockBytes, block.length * MAX_EXPANSION + 16));
  block.copy(prefixed, 4);
  return shrinkToFit(library().uncompressSync(prefixed), prefixed.readUInt32LE(0));
}

/** Copies a block that is much smaller than its allocation, so that the excess memory can be freed. */
function shrinkToFit(bytes: Buffer, allocatedBytes: number): Buffer {
  return bytes.length * 2 < allocatedBytes ? Buffer.from(bytes) : bytes;
}

function uint32At(input: Buffer, position: number): number {
  if (position + 4 > input.length) throw corrupt('frame is truncated');
  return input.readUInt32LE(position);
}

function corrupt(message: string): ComputeError {
  return new ComputeError('corrupt', `LZ4: ${message}`);
}

let loaded: typeof lz4 | null = null;

function library(): typeof lz4 {
  return (loaded ??= loadPackage('lz4-napi') as typeof lz4);
}
