import assert from 'node:assert/strict';
import test from 'node:test';
import * as fc from 'fast-check';
import type { ComputeEnv } from '../support/compute-helpers.ts';

interface TestRecord {
  readonly timestampDelta: bigint;
  readonly offsetDelta: number;
  readonly key: Buffer | null;
  readonly value: Buffer | null;
  readonly headers: readonly { readonly key: Buffer; readonly value: Buffer | null }[];
}

const bytes = fc.uint8Array({ maxLength: 40 }).map((array) => Buffer.from(array));
const record: fc.Arbitrary<TestRecord> = fc.record({
  timestampDelta: fc.bigInt({ min: -(2n ** 53n) + 1n, max: 2n ** 53n - 1n }),
  offsetDelta: fc.integer({ min: -(2 ** 31), max: 2 ** 31 - 1 }),
  key: fc.option(bytes),
  value: fc.option(bytes),
  headers: fc.array(fc.record({ key: bytes, value: fc.option(bytes) }), { maxLength: 3 }),
});

/** Conformance tests for `Compute.walkRecords`. */
export function recordWalkSuite(name: string, createEnv: () => ComputeEnv): void {
  validSuite(name, createEnv);
  malformedSuite(name, createEnv);
}

function validSuite(name: string, createEnv: () => ComputeEnv): void {
  test(`${name} compute: walkRecords reports the count, timestamps, offsets and null keys of valid records`, async () => {
    const { compute } = createEnv();
    await fc.assert(
      fc.property(
        fc.array(record, { maxLength: 6 }),
        fc.boolean(),
        fc.nat(9),
        (records, sequential, offset) => {
          const all = records.map((item, i) => (sequential ? { ...item, offsetDelta: i } : item));
          const encoded = Buffer.concat(all.map(encodeRecord));
          const buffer = Buffer.concat([Buffer.alloc(offset, 0xff), encoded, Buffer.alloc(3, 0xff)]);
          const walk = compute.walkRecords(buffer, offset, offset + encoded.length, all.length);
          const deltas = all.map((item) => Number(item.timestampDelta));
          const max = deltas.length === 0 ? 0 : Math.max(...deltas);
          assert.deepEqual(
            { ...walk },
            {
              status: 'ok',
              count: all.length,
              maxTimestampDelta: max,
              offsetDeltaOfMaxTimestamp: all[deltas.indexOf(max)]?.offsetDelta ?? -1,
              minTimestampDelta: deltas.length === 0 ? 0 : Math.min(...deltas),
              sequentialOffsets: all.every((item, i) => item.offsetDelta === i),
              hasNullKey: all.some((item) => item.key === null),
              firstNullKeyIndex: all.findIndex((item) => item.key === null),
            },
          );
        },
      ),
    );
  });
}

function malformedSuite(name: string, createEnv: () => ComputeEnv): void {
  test(`${name} compute: a wrong record count or truncated input is corrupt`, async () => {
    const { compute } = createEnv();
    await fc.assert(
      fc.property(fc.array(record, { minLength: 1, maxLength: 4 }), fc.nat(), (records, position) => {
        const encoded = Buffer.concat(records.map(encodeRecord));
        const status = (end: number, count: number): string =>
          compute.walkRecords(encoded, 0, end, count).status;
        assert.equal(status(encoded.length, records.length + 1), 'corrupt');
        assert.equal(status(encoded.length, records.length - 1), 'corrupt');
        assert.equal(status(position % encoded.length, records.length), 'corrupt');
      }),
    );
  });

  test(`${name} compute: walkRecords does not throw on random bytes`, async () => {
    const { compute } = createEnv();
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 100 }), fc.nat(5), (array, count) => {
        const { status } = compute.walkRecords(Buffer.from(array), 0, array.length, count);
        // A valid result has zero records if and only if the input is empty.
        assert.ok(status !== 'ok' || (count === 0) === (array.length === 0));
      }),
    );
  });

  test(`${name} compute: timestamp deltas of magnitude 2^53 or more are reported as an overflow instead of being rounded`, () => {
    const { compute } = createEnv();
    for (const timestampDelta of [2n ** 53n, -(2n ** 53n), 2n ** 63n - 1n, -(2n ** 63n)]) {
      const item = encodeRecord({ timestampDelta, offsetDelta: 0, key: null, value: null, headers: [] });
      assert.equal(compute.walkRecords(item, 0, item.length, 1).status, 'overflow');
    }
  });

  test(`${name} compute: overlong varints, negative header counts and null header keys are corrupt`, () => {
    const { compute } = createEnv();
    const status = (hex: string): string => {
      const encoded = Buffer.from(hex.replaceAll(' ', ''), 'hex');
      return compute.walkRecords(encoded, 0, encoded.length, 1).status;
    };
    // Length 6, then attributes, timestamp delta, offset delta, null key, null value and no headers.
    assert.equal(status('0c 00 00 00 01 01 00'), 'ok');
    // In order: a negative header count, a null header key, an empty header key (valid), an overlong varint,
    // a trailing byte, a length of 0, and a length of -1.
    assert.equal(status('0c 00 00 00 01 01 01'), 'corrupt');
    assert.equal(status('10 00 00 00 01 01 02 01 01'), 'corrupt');
    assert.equal(status('10 00 00 00 01 01 02 00 01'), 'ok');
    assert.equal(status('16 00 00 8080808080 00 01 01 00'), 'corrupt');
    assert.equal(status('0e 00 00 00 01 01 00 00'), 'corrupt');
    assert.equal(status('00'), 'corrupt');
    assert.equal(status('01'), 'corrupt');
  });
}

function encodeRecord(record: TestRecord): Buffer {
  const body = Buffer.concat([
    Buffer.alloc(1),
    varint(record.timestampDelta),
    varint(BigInt(record.offsetDelta)),
    lengthPrefixed(record.key),
    lengthPrefixed(record.value),
    varint(BigInt(record.headers.length)),
    ...record.headers.flatMap((header) => [lengthPrefixed(header.key), lengthPrefixed(header.value)]),
  ]);
  return Buffer.concat([varint(BigInt(body.length)), body]);
}

function lengthPrefixed(bytes: Buffer | null): Buffer {
  return bytes === null ? varint(-1n) : Buffer.concat([varint(BigInt(bytes.length)), bytes]);
}

/** Encodes a zigzag varint: seven bits per byte, least significant first. */
function varint(value: bigint): Buffer {
  const bytes: number[] = [];
  let rest = BigInt.asUintN(64, value < 0n ? -2n * value - 1n : 2n * value);
  while (rest >= 0x80n) {
    bytes.push(Number(rest & 0x7fn) | 0x80);
    rest >>= 7n;
  }
  return Buffer.from([...bytes, Number(rest)]);
}
