import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  InvalidTimeError,
  parseDurationMs,
  parseInstant,
  parsePointInTime,
  parseTimeMs,
  toEpochMs,
} from './time.ts';

const NOON = Date.UTC(2026, 0, 31, 12);

test('a time without a zone is in UTC, whatever the local zone is', (t) => {
  const { TZ = 'UTC' } = process.env;
  t.after(() => {
    process.env['TZ'] = TZ;
  });
  process.env['TZ'] = 'Asia/Tokyo';
  for (const text of [
    '2026-01-31T12:00:00',
    '2026-01-31 12:00',
    '2026-01-31T12:00:00.0009',
    '2026-01-31t12:00:00z',
    '2026-01-31T14:00:00+02:00',
    '2026-01-31T14:00:00+0200',
    '2026-01-31T14:00:00.000+02',
    '2026-01-31T13:00+01:00[Europe/Paris]',
    String(NOON),
  ])
    assert.equal(parseTimeMs('--since', text), NOON, text);
  assert.equal(parseTimeMs('--since', '2026-01-31'), Date.UTC(2026, 0, 31));
  assert.equal(parseTimeMs('--since', '0'), 0);
});

test('rejects times that are ambiguous or do not exist', () => {
  for (const text of [
    '',
    'noon',
    '2026-01-31 3:00 PM',
    '2026-01-31 03:00 PM',
    '2026-01-31 12:00 EST',
    '2026-01-31T12:00[Europe/Paris]',
    '01/02/2026',
    '2026-02-30',
    '2026-13-01',
    '2026-01-31T12:00:60',
    '2026-01-31T12:005',
    '1969-12-31T23:59:59.999',
    '-1',
    '2026',
    '202601311200',
    '20260131120000',
    `${NOON}000`,
  ])
    assert.throws(() => parseTimeMs('--before', text), InvalidTimeError, text);
  assert.throws(() => parseTimeMs('timestamp', '2026-01-31 12:00', { requireZone: true }), /with a zone/);
});

test('names the fix for epoch seconds and for a date without separators', () => {
  assert.throws(() => parseTimeMs('--before', '1769860800'), /--before "1769860800": .*write 1769860800000$/);
  assert.throws(() => parseTimeMs('--before', '20260131'), /write 2026-01-31$/);
});

test('an instant keeps nanoseconds and may end after the year', () => {
  assert.equal(parseInstant('1970-01-01T00:00:01.000000002Z')?.epochNanoseconds, 1_000_000_002n);
  assert.equal(parseInstant('1970-01-01T00:00:01.0000000029')?.epochNanoseconds, 1_000_000_002n);
  assert.equal(parseInstant('2026')?.epochMilliseconds, Date.UTC(2026, 0));
  assert.equal(parseInstant('20260131'), null);
});

test('parses short and ISO 8601 durations', () => {
  assert.deepEqual(
    ['90m', '1.5s', 'PT1H30M', 'P1D', 'P1DT1S', 'PT0.5S'].map((text) => parseDurationMs('--x', text)),
    [5_400_000, 1500, 5_400_000, 86_400_000, 86_401_000, 500],
  );
  for (const text of ['', 'P', 'PT', '1', '1M', 'PT1X', 'P1M', '-PT1H'])
    assert.throws(() => parseDurationMs('--x', text), InvalidTimeError, text);
});

test('a point in time is a time or an age, and is never before the epoch', () => {
  const resolve = (text: string) => toEpochMs(parsePointInTime('--since', text), NOON);
  assert.deepEqual(['1h', 'PT1H', '2026-01-31T11:00'].map(resolve), Array(3).fill(NOON - 3_600_000));
  assert.equal(resolve('36500d'), 0);
  assert.throws(() => resolve('2 days'), /expected a duration/);
});
