import assert from 'node:assert/strict';
import { test } from 'node:test';
import { formatBytes, formatDuration, formatInt, formatTime, MISSING } from './format.ts';

test('64-bit integers are not rounded', () => {
  assert.equal(formatInt('9223372036854775807'), '9,223,372,036,854,775,807');
  assert.equal(formatInt(null), MISSING);
});

test('sizes and durations use the largest unit that fits', () => {
  assert.deepEqual([1_023, '1536', 1_048_575].map(formatBytes), ['1023 B', '1.5 KiB', '1 MiB']);
  assert.deepEqual([250, 90_000, '604800000'].map(formatDuration), ['250 ms', '1 min 30 s', '7 d']);
});

test('a timestamp that is no date is shown exactly', () => {
  assert.equal(formatTime('9223372036854775807'), '9223372036854775807');
  assert.equal(formatTime('-1'), MISSING);
});
