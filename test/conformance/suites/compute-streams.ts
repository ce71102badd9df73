import assert from 'node:assert/strict';
import test from 'node:test';
import { gzipSync, zstdCompressSync } from 'node:zlib';
import type { ComputeError } from '../../../src/io/compute.ts';
import {
  compressed,
  type ComputeEnv,
  decompressed,
  GZIP,
  LZ4,
  mixedBytes,
  SNAPPY,
  ZSTD,
} from '../support/compute-helpers.ts';

/** Conformance tests for concatenated streams and trailing bytes. */
export function streamsSuite(name: string, createEnv: () => ComputeEnv): void {
  test(`${name} compute: trailing bytes after a stream are ignored wherever Kafka ignores them`, async () => {
    const env = createEnv();
    const junk = Buffer.from('junk, longer than the smallest member of a gzip stream');
    // Small streams are decompressed synchronously, large streams on a worker thread or incrementally.
    for (const lengthBytes of [100, 70_000, 900_000]) {
      const plain = mixedBytes(lengthBytes);
      for (const [codec, trailers] of [
        [GZIP, [1, 4, 8, 40].map((zeros) => Buffer.alloc(zeros))],
        [GZIP, [junk, junk.subarray(0, 4), gzipSync('x').subarray(0, 9), gzipSync('x').subarray(0, 3)]],
        [SNAPPY, [Buffer.alloc(1), Buffer.from('abc')]],
        [LZ4, [Buffer.alloc(1), Buffer.alloc(40), junk]],
      ] as const) {
        const stream = await compressed(env, codec, plain, null);
        for (const bytes of trailers) {
          const joined = Buffer.concat([stream, bytes]);
          const output = await decompressed(env, codec, joined, lengthBytes);
          assert.ok(Buffer.isBuffer(output) && output.equals(plain), `codec ${codec}, ${bytes.length} bytes`);
        }
      }
      const members = Buffer.concat([gzipSync(plain), gzipSync('more'), gzipSync('', { level: 9 }), junk]);
      const all = await decompressed(env, GZIP, members, lengthBytes + 4);
      assert.ok(Buffer.isBuffer(all) && all.equals(Buffer.concat([plain, Buffer.from('more')])));
      const bounded = await decompressed(env, GZIP, members, lengthBytes + 3);
      assert.equal((bounded as ComputeError).reason, 'limit-exceeded');
      const corrupt = Buffer.concat([gzipSync(plain), gzipSync('x').subarray(0, 10), junk]);
      assert.equal(
        ((await decompressed(env, GZIP, corrupt, lengthBytes * 2)) as ComputeError).reason,
        'corrupt',
      );
    }
  });

  test(`${name} compute: a zstd stream may contain many frames, with skippable frames anywhere`, async () => {
    const env = createEnv();
    // The magic number of a skippable frame, its length, and its content.
    const skippable = Buffer.from('502a4d18' + '05000000' + '0102030405', 'hex');
    const plain = mixedBytes(100_000);
    const frames: Buffer[] = [skippable];
    for (let position = 0; position < plain.length; position += 100) {
      frames.push(zstdCompressSync(plain.subarray(position, position + 100)));
      if (position % 10_000 === 0) frames.push(skippable, zstdCompressSync(''));
    }
    const output = await decompressed(env, ZSTD, Buffer.concat([...frames, skippable]), plain.length);
    assert.ok(Buffer.isBuffer(output) && output.equals(plain));
    const withTrailer = await decompressed(
      env,
      ZSTD,
      Buffer.concat([...frames, Buffer.alloc(8)]),
      plain.length,
    );
    assert.equal((withTrailer as ComputeError).reason, 'corrupt');
  });
}
