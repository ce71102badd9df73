import assert from 'node:assert/strict';
import test from 'node:test';
import * as fc from 'fast-check';
import type { CompressionCodec, ComputeError } from '../../../src/io/compute.ts';
import {
  compressed,
  type ComputeEnv,
  decompressed,
  GZIP,
  LZ4,
  mixedBytes,
  NO_COMPRESSION,
  SNAPPY,
  ZSTD,
} from '../support/compute-helpers.ts';
import { edgeCaseSuite } from './compute-edge-cases.ts';
import { streamsSuite } from './compute-streams.ts';
import { pattern } from '../support/conformance-env.ts';

/** Conformance tests for `Compute` implementations. */
export function computeSuite(name: string, createEnv: () => ComputeEnv): void {
  crcSuite(name, createEnv);
  codecSuite(name, createEnv);
  outputLimitSuite(name, createEnv);
  thirdPartyFormatSuite(name, createEnv);
  streamsSuite(name, createEnv);
  edgeCaseSuite(name, createEnv);
}

const CODECS: readonly CompressionCodec[] = [NO_COMPRESSION, GZIP, SNAPPY, LZ4, ZSTD];
const CODEC_NAMES = ['none', 'gzip', 'snappy', 'lz4', 'zstd'] as const;

function crcSuite(name: string, createEnv: () => ComputeEnv): void {
  test(`${name} compute: CRC-32C matches known test vectors`, () => {
    const { compute } = createEnv();
    const crc = (bytes: Buffer): string => compute.crc32c(bytes, 0, bytes.length).toString(16);
    // RFC 3720, appendix B.4.
    assert.equal(crc(Buffer.alloc(32)), '8a9136aa');
    assert.equal(crc(Buffer.alloc(32, 0xff)), '62a8ab43');
    assert.equal(crc(Buffer.from(Array.from({ length: 32 }, (_, i) => i))), '46dd794e');
    assert.equal(crc(Buffer.from('123456789')), 'e3069283');
    assert.equal(crc(Buffer.alloc(0)), '0');
  });

  test(`${name} compute: CRC-32C of any range matches the reference, in one call or incrementally`, async () => {
    const { compute } = createEnv();
    const bytes = fc.uint8Array({ maxLength: 600 }).map((array) => Buffer.from(array));
    await fc.assert(
      fc.property(bytes, fc.nat(20), fc.nat(600), (data, offset, split) => {
        const buffer = Buffer.concat([Buffer.alloc(offset, 7), data, Buffer.alloc(3, 9)]);
        const end = offset + data.length;
        const middle = Math.min(offset + split, end);
        const expected = referenceCrc32c(data);
        assert.equal(compute.crc32c(buffer, offset, end), expected);
        const first = compute.crc32c(buffer, offset, middle);
        assert.equal(compute.crc32c(buffer, middle, end, first), expected);
      }),
    );
  });
}

function codecSuite(name: string, createEnv: () => ComputeEnv): void {
  for (const codec of CODECS) {
    test(`${name} compute: ${CODEC_NAMES[codec]} round-trips small and large inputs`, async () => {
      const env = createEnv();
      const inputs = [0, 1, 100, 32_768, 65_536, 65_537, 2_000_000].map((lengthBytes) =>
        mixedBytes(lengthBytes),
      );
      for (const input of inputs) {
        const encoded = await compressed(env, codec, input, null);
        const output = await decompressed(env, codec, encoded, input.length);
        assert.ok(Buffer.isBuffer(output), String(output));
        assert.ok(output.equals(input));
      }
    });
  }

  test(`${name} compute: concurrent jobs of all sizes each call back exactly once`, async () => {
    const env = createEnv();
    const jobs = [10, 1_000_000, 10, 300_000, 50_000].flatMap((lengthBytes) =>
      CODECS.map(async (codec) => {
        const encoded = await compressed(env, codec, mixedBytes(lengthBytes), null);
        const output = await decompressed(env, codec, encoded, lengthBytes);
        assert.equal((output as Buffer).length, lengthBytes);
      }),
    );
    await Promise.all(jobs);
    // Allow time for any duplicate callback, which would fail the test.
    await env.advance(5);
  });
}

function outputLimitSuite(name: string, createEnv: () => ComputeEnv): void {
  for (const codec of CODECS) {
    test(`${name} compute: ${CODEC_NAMES[codec]} fails if the output exceeds the limit`, async () => {
      const env = createEnv();
      for (const lengthBytes of [1000, 2_000_000, 8_000_000]) {
        const encoded = await compressed(env, codec, Buffer.alloc(lengthBytes, 'abcd'), null);
        const result = await decompressed(env, codec, encoded, lengthBytes - 1);
        assert.equal((result as ComputeError).reason, 'limit-exceeded');
      }
    });

    if (codec === NO_COMPRESSION) continue;
    test(`${name} compute: truncated or corrupt ${CODEC_NAMES[codec]} input never crashes or exceeds the limit`, async () => {
      const env = createEnv();
      const input = mixedBytes(3000);
      const encoded = await compressed(env, codec, input, null);
      for (let i = 0; i < 60; i++) {
        const end = Math.floor((encoded.length * i) / 60);
        const truncated = await decompressed(env, codec, encoded.subarray(0, end), 3000);
        if (!Buffer.isBuffer(truncated)) assert.ok(['corrupt', 'limit-exceeded'].includes(truncated.reason));
        else assert.ok(truncated.length < 3000);
        const changed = Buffer.from(encoded);
        changed[end] = (changed[end] as number) ^ (1 << (i % 8));
        const result = await decompressed(env, codec, changed, 3000);
        if (Buffer.isBuffer(result)) assert.ok(result.length <= 3000);
        else assert.equal(result.name, 'ComputeError');
      }
    });
  }

  test(`${name} compute: zstd input with too many tiny frames is rejected`, async () => {
    const env = createEnv();
    const frame = await compressed(env, ZSTD, Buffer.from('x'), null);
    const many = Buffer.concat(Array.from({ length: 5000 }, () => frame));
    const result = await decompressed(env, ZSTD, many, 1_000_000);
    assert.equal((result as ComputeError).reason, 'limit-exceeded');
    const few = Buffer.concat(Array.from({ length: 20 }, () => frame));
    assert.equal(String(await decompressed(env, ZSTD, few, 20)), 'x'.repeat(20));
  });

  test(`${name} compute: zstd input that ends within a frame is corrupt`, async () => {
    const env = createEnv();
    const frame = await compressed(env, ZSTD, mixedBytes(100), null);
    for (let end = 1; end < frame.length; end++) {
      const result = await decompressed(env, ZSTD, Buffer.concat([frame, frame.subarray(0, end)]), 1000);
      assert.equal((result as ComputeError).reason, 'corrupt', `${end} bytes of the second frame`);
    }
  });

  test(`${name} compute: gzip ignores a partial trailing header, but not a complete one`, async () => {
    const env = createEnv();
    const member = await compressed(env, GZIP, Buffer.from('x'), null);
    for (let end = 1; end < member.length; end++) {
      const result = await decompressed(env, GZIP, Buffer.concat([member, member.subarray(0, end)]), 1000);
      assert.equal(Buffer.isBuffer(result) ? String(result) : result.reason, end < 10 ? 'x' : 'corrupt');
    }
  });

  test(`${name} compute: an unknown codec is unsupported`, async () => {
    const env = createEnv();
    const result = await decompressed(env, 5 as CompressionCodec, pattern(10), 100);
    assert.equal((result as ComputeError).reason, 'unsupported');
  });
}

function thirdPartyFormatSuite(name: string, createEnv: () => ComputeEnv): void {
  const expectText = async (codec: CompressionCodec, hex: string, text: string): Promise<void> => {
    const input = Buffer.from(hex.replaceAll(' ', ''), 'hex');
    const output = await decompressed(createEnv(), codec, input, 10_000);
    assert.equal(String(output), text);
  };

  test(`${name} compute: decompresses raw snappy blocks and concatenated snappy streams`, async () => {
    await expectText(SNAPPY, '05 10 68656c6c6f', 'hello');
    const header = '82534e4150505900 00000001 00000001';
    const block = '00000007 05 10 68656c6c6f';
    await expectText(SNAPPY, `${header} ${block} ${header} ${block}`, 'hellohello');
  });

  test(`${name} compute: a tiny snappy block that declares 4 GiB of output is corrupt`, async () => {
    const input = Buffer.from('ffffffff0f00', 'hex');
    const result = await decompressed(createEnv(), SNAPPY, input, 2 ** 31);
    assert.equal((result as ComputeError).reason, 'corrupt');
  });

  test(`${name} compute: decompresses LZ4 frames with a content size, checksums and stored blocks`, async () => {
    // Frames written by the `lz4` command. The last has a compressed block with a checksum, the others a
    // stored block.
    await expectText(LZ4, '04224d18 604082 05000080 68656c6c6f 00000000', 'hello');
    await expectText(LZ4, '04224d18 6440a7 05000080 68656c6c6f 00000000 f97700fb', 'hello');
    await expectText(LZ4, '04224d18 6c400500000000000000 2c 05000080 68656c6c6f 00000000 f97700fb', 'hello');
    await expectText(LZ4, '04224d18 7440bd 05000080 68656c6c6f f97700fb 00000000 f97700fb', 'hello');
    const repeated =
      '04224d18 7440bd 16000000 6168656c6c6f200600110a06000e0c00500a68656c6c 89703ff5 00000000 b62fa5a3';
    await expectText(LZ4, repeated, 'hello hello\n'.repeat(4).slice(0, 40));
  });

  test(`${name} compute: LZ4 frames with an invalid header or dependent blocks are rejected`, async () => {
    const reasonOf = async (hex: string): Promise<string> => {
      const input = Buffer.from(hex.replaceAll(' ', ''), 'hex');
      return ((await decompressed(createEnv(), LZ4, input, 100)) as ComputeError).reason;
    };
    // In order: a wrong header checksum, version 0, dependent blocks, an invalid maximum block size, an
    // oversized block, no end mark, and a wrong block checksum.
    assert.equal(await reasonOf('04224d18 60 40 83 05000080 68656c6c6f 00000000'), 'corrupt');
    assert.equal(await reasonOf('04224d18 20 40 82 05000080 68656c6c6f 00000000'), 'corrupt');
    assert.equal(await reasonOf('04224d18 40 40 c0 05000080 68656c6c6f 00000000'), 'unsupported');
    assert.equal(await reasonOf('04224d18 60 30 82 05000080 68656c6c6f 00000000'), 'corrupt');
    assert.equal(await reasonOf('04224d18 60 40 82 01000100 68656c6c6f 00000000'), 'corrupt');
    assert.equal(await reasonOf('04224d18 60 40 82 05000080 68656c6c6f'), 'corrupt');
    assert.equal(await reasonOf('04224d18 7440bd 05000080 68656c6c6f f97700fc 00000000'), 'corrupt');
  });

  test(`${name} compute: multiple zstd or gzip frames decompress to a single output`, async () => {
    for (const codec of [GZIP, ZSTD] as const) {
      const env = createEnv();
      for (const lengthBytes of [100, 900_000]) {
        const frame = await compressed(env, codec, mixedBytes(lengthBytes), null);
        const joined = Buffer.concat([frame, frame]);
        const output = await decompressed(env, codec, joined, 2 * lengthBytes);
        assert.ok(
          (output as Buffer).equals(Buffer.concat([mixedBytes(lengthBytes), mixedBytes(lengthBytes)])),
        );
        const bounded = await decompressed(env, codec, joined, 2 * lengthBytes - 1);
        assert.equal((bounded as ComputeError).reason, 'limit-exceeded');
      }
    }
  });
}

function referenceCrc32c(bytes: Buffer): number {
  let crc = ~0;
  for (const byte of bytes) {
    crc ^= byte;
    for (let bit = 0; bit < 8; bit++) crc = (crc >>> 1) ^ (crc & 1 ? 0x82f63b78 : 0);
  }
  return ~crc >>> 0;
}
