import assert from 'node:assert/strict';
import type { Compute, CompressionCodec, ComputeError } from '../../../src/io/compute.ts';
import type { ConformanceEnv } from './conformance-env.ts';

// Codec IDs, as stored in the attributes of a record batch.
export const NO_COMPRESSION = 0;
export const GZIP = 1;
export const SNAPPY = 2;
export const LZ4 = 3;
export const ZSTD = 4;

/** A `Compute` implementation under test. */
export interface ComputeEnv extends ConformanceEnv {
  readonly compute: Compute;
}

/** Returns bytes whose first half is repetitive and whose second half is pseudorandom. */
export function mixedBytes(lengthBytes: number): Buffer {
  const bytes = Buffer.alloc(lengthBytes, 'the quick brown fox ');
  let state = 1;
  for (let i = lengthBytes >> 1; i < lengthBytes; i++) {
    state = (Math.imul(state, 1103515245) + 12345) >>> 0;
    bytes[i] = state >>> 24;
  }
  return bytes;
}

/** Compresses `input` and asserts success. A null `level` selects the codec's default. */
export async function compressed(
  env: ComputeEnv,
  codec: CompressionCodec,
  input: Buffer,
  level: number | null,
): Promise<Buffer> {
  const result = await awaitResult(env, (done) => env.compute.compress(codec, input, level, done));
  assert.ok(Buffer.isBuffer(result), String(result));
  return result;
}

/** Decompresses `input` from the middle of a larger buffer, to check that the range is respected. */
export function decompressed(
  env: ComputeEnv,
  codec: CompressionCodec,
  input: Buffer,
  maxOutputBytes: number,
): Promise<Buffer | ComputeError> {
  const framed = Buffer.concat([Buffer.alloc(5, 1), input, Buffer.alloc(7, 2)]);
  const end = 5 + input.length;
  return awaitResult(env, (done) => env.compute.decompress(codec, framed, 5, end, maxOutputBytes, done));
}

async function awaitResult(
  env: ComputeEnv,
  start: (done: (error: ComputeError | null, output: Buffer | null) => void) => void,
): Promise<Buffer | ComputeError> {
  const results: (Buffer | ComputeError)[] = [];
  start((error, output) => {
    assert.equal(results.length, 0, 'the callback is called once');
    assert.ok((error === null) !== (output === null), 'exactly one of error and output is set');
    results.push((error ?? output) as Buffer | ComputeError);
  });
  await env.waitUntil(() => results.length > 0, 'the codec callback');
  return results[0] as Buffer | ComputeError;
}
