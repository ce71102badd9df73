import assert from 'node:assert/strict';
import { test } from 'node:test';
import { UsageError } from '../command-options.ts';
import {
  parseShortOrIsoDurationMs,
  parseOffsetFile,
  parseResetTarget,
  parseTimestampMs,
} from './reset-target.ts';

test('requires exactly one reset target', () => {
  assert.deepEqual(parseResetTarget({ toEarliest: true }), { kind: 'earliest' });
  assert.deepEqual(parseResetTarget({ shiftBy: '-10' }), { kind: 'shift', count: -10 });
  assert.deepEqual(parseResetTarget({ byDuration: 'PT1H30M' }), { kind: 'relative', ms: 5_400_000 });
  assert.throws(() => parseResetTarget({}), UsageError);
  assert.throws(() => parseResetTarget({ toEarliest: true, toOffset: '1' }), UsageError);
  assert.throws(() => parseResetTarget({ toOffset: 'x' }), UsageError);
});

test('parses timestamps with and without a time zone, defaulting to UTC', () => {
  const noon = Date.UTC(2026, 0, 31, 12);
  for (const text of [
    '2026-01-31T12:00:00',
    '2026-01-31T12:00:00.000',
    '2026-01-31T12:00:00Z',
    '2026-01-31T14:00:00+02:00',
    '2026-01-31T14:00:00+0200',
    '2026-01-31T14:00:00.000+02',
    String(noon),
  ])
    assert.equal(parseTimestampMs('--to-datetime', text), noon, text);
  assert.equal(parseTimestampMs('--to-datetime', '2026-01-31'), Date.UTC(2026, 0, 31));
  for (const bad of ['noon', '2026-13-01T00:00:00', '2026-02-30', '2026-04-31T12:00', ''])
    assert.throws(() => parseTimestampMs('--x', bad), UsageError);
});

test('a time after a space is in UTC too', (t) => {
  const { TZ = 'UTC' } = process.env;
  t.after(() => {
    process.env['TZ'] = TZ;
  });
  process.env['TZ'] = 'Asia/Tokyo';
  assert.equal(parseTimestampMs('--since', '2026-01-31 12:00'), Date.UTC(2026, 0, 31, 12));
});

test('parses short and ISO 8601 durations', () => {
  assert.deepEqual(
    ['90m', 'PT1H30M', 'P1D', 'P1DT1S', 'PT0.5S'].map((text) => parseShortOrIsoDurationMs('--x', text)),
    [5_400_000, 5_400_000, 86_400_000, 86_401_000, 500],
  );
  for (const bad of ['P', 'PT', '1', 'PT1X'])
    assert.throws(() => parseShortOrIsoDurationMs('--x', bad), UsageError);
});

test('parses offset files with or without a group column and reports invalid lines', () => {
  assert.deepEqual(parseOffsetFile('f', 'a,0,5\r\n\n"b",1,6\n', 'g'), [
    { topic: 'a', partition: 0, offset: 5 },
    { topic: 'b', partition: 1, offset: 6 },
  ]);
  assert.deepEqual(parseOffsetFile('f', 'g,a,0,5\nh,a,0,6\n', 'g'), [
    { topic: 'a', partition: 0, offset: 5 },
  ]);
  for (const bad of ['a,0', 'a,x,1', 'a,0,-1', 'a,0,1,2,3'])
    assert.throws(() => parseOffsetFile('f', `a,0,1\n${bad}`, 'g'), /^UsageError: f:2: /);
});
