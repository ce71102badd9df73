import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decodeMetrics, MAX_FIELDS } from './otlp.ts';

/** Encodes a short length-delimited field, independently of the schema under test. */
function field(id: number, ...parts: (Buffer | string | number[])[]): Buffer {
  const content = Buffer.concat(parts.map((part) => Buffer.from(part)));
  return Buffer.concat([Buffer.from([(id << 3) | 2, content.length]), content]);
}

const MINUS_TWO = [0x31, 0xfe, ...Array.from({ length: 7 }, () => 0xff)];
const ZERO = [0x21, ...Array.from({ length: 8 }, () => 0)];
const PAYLOAD = field(
  1,
  field(1, field(1, field(1, 'k'), field(2, field(1, 'v')))),
  field(
    2,
    field(
      2,
      field(1, 's'),
      field(7, field(1, MINUS_TWO, field(7, field(1, 'n'), field(2, [0x18, 7]))), [0x10, 1]),
    ),
    field(2, field(1, 'g'), field(3, 'ms'), field(5, field(1, ZERO), field(1), field(1, ZERO, [0x40, 1]))),
    field(2, field(1, 'h'), field(9, field(1))),
  ),
);

test('integer and double points are decoded, and points without a value are skipped', () => {
  assert.deepEqual(decodeMetrics(PAYLOAD), {
    resource: [['k', 'v']],
    points: [
      { name: 's', kind: 'gauge', isDelta: true, attributes: [['n', '7']], value: -2 },
      { name: 'g', kind: 'gauge', isDelta: false, attributes: [], value: 0 },
    ],
    unsupported: 1,
  });
});

test('a truncated payload is corrupt, and no changed byte causes an exception', () => {
  for (let i = 1; i < PAYLOAD.length; i++) {
    assert.equal(decodeMetrics(PAYLOAD.subarray(0, i)), 'corrupt');
    for (const byte of [0, 1, 0x0a, 0x0b, 0x7f, 0xff])
      assert.doesNotThrow(() => decodeMetrics(Buffer.from(PAYLOAD).fill(byte, i, i + 1)));
  }
});

test('a payload with too many fields exceeds the limit', () => {
  assert.equal(decodeMetrics(Buffer.alloc(2 * (MAX_FIELDS + 1), field(1))), 'limit-exceeded');
});
