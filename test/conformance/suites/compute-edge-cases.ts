import assert from 'node:assert/strict';
import test from 'node:test';
import type { CompressionCodec } from '../../../src/io/compute.ts';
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

/** Conformance tests for compression levels, decompression bombs and malformed frames. */
export function edgeCaseSuite(name: string, createEnv: () => ComputeEnv): void {
  levelSuite(name, createEnv);
  bombSuite(name, createEnv);
  framingSuite(name, createEnv);
}

/** Every level that Kafka accepts, or a sample where the range is too large (formats.md §5). */
const LEVELS: readonly (readonly [CompressionCodec, string, readonly number[]])[] = [
  [GZIP, 'gzip', [-1, 1, 2, 3, 4, 5, 6, 7, 8, 9]],
  [LZ4, 'lz4', Array.from({ length: 17 }, (_, i) => i + 1)],
  [ZSTD, 'zstd', [-131_072, -50_000, -7, -1, 0, 1, 3, 11, 19, 22]],
];

function levelSuite(name: string, createEnv: () => ComputeEnv): void {
  for (const [codec, codecName, levels] of LEVELS) {
    test(`${name} compute: ${codecName} round-trips across its range of levels`, async () => {
      const env = createEnv();
      for (const level of levels) {
        for (const input of [
          Buffer.alloc(0),
          Buffer.from('x'),
          mixedBytes(40),
          sentences(13_000),
          mixedBytes(150_000),
        ]) {
          const encoded = await compressed(env, codec, input, level);
          const output = await decompressed(env, codec, encoded, input.length);
          assert.ok(Buffer.isBuffer(output), `level ${level}: ${String(output)}`);
          assert.ok(output.equals(input), `level ${level}`);
        }
      }
    });
  }

  test(`${name} compute: higher levels compress better, except for the default LZ4 level`, async () => {
    const env = createEnv();
    const input = sentences(120_000);
    const size = async (codec: CompressionCodec, level: number): Promise<number> =>
      (await compressed(env, codec, input, level)).length;
    assert.ok((await size(GZIP, 9)) < (await size(GZIP, 1)));
    assert.ok((await size(LZ4, 12)) < (await size(LZ4, 3)));
    assert.ok(
      (await size(LZ4, 3)) < (await size(LZ4, 9)),
      'the default level 9 selects the fast compressor, as in Kafka',
    );
    assert.ok((await size(ZSTD, 19)) < (await size(ZSTD, 1)));
  });
}

function bombSuite(name: string, createEnv: () => ComputeEnv): void {
  const outcome = async (codec: CompressionCodec, input: Buffer, maxOutputBytes: number): Promise<string> => {
    const result = await decompressed(createEnv(), codec, input, maxOutputBytes);
    return Buffer.isBuffer(result) ? `${result.length} bytes` : result.reason;
  };

  test(`${name} compute: decompresses hundreds of thousands of empty or one-byte blocks`, async () => {
    // One megabyte each of empty stored LZ4 blocks and of empty snappy blocks.
    const lz4 = Buffer.concat([LZ4_HEADER, Buffer.alloc(1_000_000, '00000080', 'hex'), Buffer.alloc(4)]);
    assert.equal(await outcome(LZ4, lz4, 1000), '0 bytes');
    const snappy = Buffer.concat([SNAPPY_HEADER, Buffer.alloc(1_000_000, '0000000100', 'hex')]);
    assert.equal(await outcome(SNAPPY, snappy, 1000), '0 bytes');
    // 200,000 stored LZ4 blocks of one byte each.
    const oneByteBlocks = Buffer.concat([
      LZ4_HEADER,
      Buffer.alloc(1_000_000, '0100008061', 'hex'),
      Buffer.alloc(4),
    ]);
    assert.equal(await outcome(LZ4, oneByteBlocks, 200_000), '200000 bytes');
    assert.equal(await outcome(LZ4, oneByteBlocks, 199_999), 'limit-exceeded');
  });

  test(`${name} compute: the output limit applies across thousands of concatenated gzip members`, async () => {
    const member = await compressed(createEnv(), GZIP, Buffer.alloc(1000, 'a'), null);
    const input = Buffer.concat(Array.from({ length: 5000 }, () => member));
    assert.equal(await outcome(GZIP, input, 4_999_999), 'limit-exceeded');
    assert.equal(await outcome(GZIP, input, 5_000_000), '5000000 bytes');
  });

  test(`${name} compute: the output limit applies to LZ4 frames that expand 255-fold`, async () => {
    const input = await compressed(createEnv(), LZ4, Buffer.alloc(30_000_000), null);
    assert.ok(input.length < 200_000);
    assert.equal(await outcome(LZ4, input, 29_999_999), 'limit-exceeded');
  });
}

function framingSuite(name: string, createEnv: () => ComputeEnv): void {
  const outcome = async (codec: CompressionCodec, hex: string, maxOutputBytes = 1000): Promise<string> => {
    const input = Buffer.from(hex.replaceAll(' ', ''), 'hex');
    const result = await decompressed(createEnv(), codec, input, maxOutputBytes);
    return Buffer.isBuffer(result) ? `"${String(result)}"` : result.reason;
  };

  test(`${name} compute: a zstd window of 128 MiB is accepted, and larger windows are rejected`, async () => {
    // Magic, frame header descriptor 0, window descriptor, then a final raw block of 5 bytes. A window
    // descriptor `n` means 2^(10 + n / 8) bytes, so these windows are 128 MiB, 256 MiB and 2 TiB.
    assert.equal(await outcome(ZSTD, '28b52ffd 00 88 290000 68656c6c6f'), '"hello"');
    assert.equal(await outcome(ZSTD, '28b52ffd 00 90 290000 68656c6c6f'), 'corrupt');
    assert.equal(await outcome(ZSTD, '28b52ffd 00 f8 290000 68656c6c6f'), 'corrupt');
  });

  test(`${name} compute: a zstd frame with the wrong content size is corrupt`, async () => {
    // Single-segment frames with 5 bytes of content that declare 5, 6 and 4 bytes.
    assert.equal(await outcome(ZSTD, '28b52ffd 20 05 290000 68656c6c6f'), '"hello"');
    assert.equal(await outcome(ZSTD, '28b52ffd 20 06 290000 68656c6c6f'), 'corrupt');
    assert.equal(await outcome(ZSTD, '28b52ffd 20 04 290000 68656c6c6f'), 'corrupt');
  });

  test(`${name} compute: the declared content size of an LZ4 frame is ignored`, async () => {
    // Both frames have a valid header checksum and overstate their size.
    assert.equal(await outcome(LZ4, lz4WithSize(6n)), '"hello"');
    assert.equal(await outcome(LZ4, lz4WithSize(2n ** 62n)), '"hello"');
  });

  test(`${name} compute: snappy blocks with wrong lengths are corrupt`, async () => {
    const header = SNAPPY_HEADER.toString('hex');
    assert.equal(await outcome(SNAPPY, `${header} 00000007 05 10 68656c6c6f`), '"hello"');
    for (const length of ['00000008', '7fffffff', 'ffffffff', '80000000', '00000006', '00000000']) {
      assert.equal(await outcome(SNAPPY, `${header} ${length} 05 10 68656c6c6f`), 'corrupt', length);
    }
    // The declared uncompressed length differs from the actual length.
    assert.equal(await outcome(SNAPPY, `${header} 00000007 04 10 68656c6c6f`), 'corrupt');
    assert.equal(await outcome(SNAPPY, `${header} 00000007 06 10 68656c6c6f`), 'corrupt');
    assert.equal(await outcome(SNAPPY, `${header} 0000000b ffffffff0f 10 68656c6c6f`), 'corrupt');
    assert.equal(await outcome(SNAPPY, `${header} 00000006 808080808080`), 'corrupt');
  });
}

const LZ4_HEADER = Buffer.from('04224d18604082', 'hex');
const SNAPPY_HEADER = Buffer.from('82534e41505059000000000100000001', 'hex');

/** Header checksums by declared content size, computed with the `lz4` command. */
const HEADER_CHECKSUMS: Readonly<Record<string, string>> = { '6': '59', '4611686018427387904': '0a' };

function lz4WithSize(sizeBytes: bigint): string {
  const size = Buffer.alloc(8);
  size.writeBigUInt64LE(sizeBytes);
  return `04224d18 6840 ${size.toString('hex')} ${HEADER_CHECKSUMS[String(sizeBytes)]} 05000080 68656c6c6f 00000000`;
}

/** Returns text with many short-range and long-range repetitions. */
function sentences(lengthBytes: number): Buffer {
  const words = [
    'spool',
    'thread',
    'odradek',
    'stairs',
    'house',
    'father',
    'colour',
    'wood',
    'lungs',
    'leaves',
  ];
  let text = '';
  for (let i = 1; text.length < lengthBytes; i++) text += `${words[(i * i + (i >> 3)) % 10]} ${i % 977}, `;
  return Buffer.from(text.slice(0, lengthBytes));
}
