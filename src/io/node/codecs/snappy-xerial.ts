import type * as snappy from 'snappy';
import { ComputeError, type ComputeCallback } from '../../compute.ts';
import { loadPackage } from './load-package.ts';
import { ChunkedOutput } from './chunked-output.ts';
import { asComputeError, concatChunks, STEP_BYTES, type CodecSteps, tooLarge } from './steps.ts';

// The snappy-java ("xerial") stream format used by Kafka clients. Some send a single raw block instead.
//
//     magic 82 53 4e 41 50 50 59 00 | version int32 | compatible version int32 | blocks …
//     block := length int32 | raw snappy block (uvarint: uncompressed length | elements …)
//     The 16-byte header may repeat between blocks if streams were concatenated.

const HEADER = Buffer.from('82534e41505059000000000100000001', 'hex');
const MAGIC_BYTES = 8;
const HEADER_BYTES = 16;
const LENGTH_BYTES = 4;
const MAGIC_START = HEADER.readInt32BE(0);
const BLOCK_BYTES = 32 * 1024;
/** Upper bound on output bytes per input byte: three bytes of a raw block expand to at most 64. */
const MAX_EXPANSION = 22;

/**
 * Decompresses a xerial stream or a single raw block.
 * @throws ComputeError while the steps run
 */
export function* decompressSnappy(input: Buffer, maxOutputBytes: number): CodecSteps {
  if (isRaw(input)) return decompressBlock(input, maxOutputBytes, maxOutputBytes);
  const output = new ChunkedOutput(maxOutputBytes);
  let position = HEADER_BYTES;
  // Like snappy-java, ignore trailing bytes that are too short for a length prefix.
  while (position + LENGTH_BYTES <= input.length) {
    const sizeBytes = input.readInt32BE(position);
    // The header of a concatenated stream.
    if (sizeBytes === MAGIC_START) {
      position += HEADER_BYTES;
      continue;
    }
    const start = position + LENGTH_BYTES;
    position = start + sizeBytes;
    if (sizeBytes < 0 || position > input.length)
      throw corrupt('block is truncated or has a negative length');
    const bytes = decompressBlock(input.subarray(start, position), output.remainingBytes, maxOutputBytes);
    if (output.add(bytes)) yield;
  }
  if (position > input.length) throw corrupt('stream is truncated');
  return output.toBuffer();
}

/** Whether the input is a single raw block without xerial framing. */
export function isRaw(input: Buffer): boolean {
  return input.length < MAGIC_BYTES || input.compare(HEADER, 0, MAGIC_BYTES, 0, MAGIC_BYTES) !== 0;
}

/** Decompresses a raw block on a worker thread. */
export function decompressRaw(input: Buffer, maxOutputBytes: number, done: ComputeCallback): void {
  try {
    checkDeclaredLength(input, maxOutputBytes, maxOutputBytes);
    library()
      .uncompress(input)
      .then(
        (output) => done(null, output as Buffer),
        (error: unknown) => done(asComputeError(error), null),
      );
  } catch (error) {
    done(asComputeError(error), null);
  }
}

/** Compresses into a xerial stream. */
export function* compressSnappy(input: Buffer): CodecSteps {
  const output: Buffer[] = [HEADER];
  for (let position = 0; position < input.length; position += BLOCK_BYTES) {
    const block = library().compressSync(input.subarray(position, position + BLOCK_BYTES));
    const size = Buffer.alloc(4);
    size.writeInt32BE(block.length);
    output.push(size, block);
    if (position > 0 && position % STEP_BYTES === 0) yield;
  }
  return concatChunks(output);
}

function decompressBlock(block: Buffer, remainingBytes: number, maxOutputBytes: number): Buffer {
  checkDeclaredLength(block, remainingBytes, maxOutputBytes);
  return library().uncompressSync(block) as Buffer;
}

/**
 * Validates the block's declared length before the library allocates that much memory. `remainingBytes` is
 * the limit for this block; `maxOutputBytes` is only used in the error message.
 */
function checkDeclaredLength(block: Buffer, remainingBytes: number, maxOutputBytes: number): void {
  const uncompressedBytes = declaredLength(block);
  if (uncompressedBytes > block.length * MAX_EXPANSION)
    throw corrupt('declared length is too large for the block');
  if (uncompressedBytes > remainingBytes) throw tooLarge(maxOutputBytes);
}

function declaredLength(block: Buffer): number {
  let length = 0;
  for (let i = 0; i < 5; i++) {
    const byte = block[i];
    if (byte === undefined) break;
    length += (byte & 0x7f) * 2 ** (7 * i);
    if (byte < 0x80) return length;
  }
  throw corrupt('block has no valid length prefix');
}

function corrupt(message: string): ComputeError {
  return new ComputeError('corrupt', `snappy: ${message}`);
}

let loaded: typeof snappy | null = null;

function library(): typeof snappy {
  return (loaded ??= loadPackage('snappy') as typeof snappy);
}
