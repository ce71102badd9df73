import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  parseDurationMs,
  parseAddresses,
  parseKeyValuePairs,
  UsageError,
  parseInteger,
} from './command-options.ts';

const parse = (...values: string[]) => parseAddresses('-b', values);

test('parses comma-separated and repeated bootstrap servers, defaulting to port 9092', () => {
  assert.deepEqual(parse(), []);
  assert.deepEqual(parse('a:1, b', '[::1]', '[::1]:2'), ['a:1', 'b:9092', '[::1]:9092', '[::1]:2']);
  for (const bad of ['a:x', 'a:0', 'a:70000', '::1', 'a:1:2']) assert.throws(() => parse(bad), UsageError);
});

test('durations require a unit', () => {
  assert.deepEqual(
    ['500ms', '30s', '1.5m', '2h', '7d'].map((text) => parseDurationMs('--x', text)),
    [500, 30_000, 90_000, 7_200_000, 604_800_000],
  );
  for (const bad of ['5', '', 's', '-1s', '1w']) assert.throws(() => parseDurationMs('--x', bad), UsageError);
});

test('integers must be in range and key-value pairs must contain "="', () => {
  assert.equal(parseInteger('--n', '12', 1, 20), 12);
  for (const bad of ['0', '21', '1.5', 'x', ''])
    assert.throws(() => parseInteger('--n', bad, 1, 20), UsageError);
  assert.deepEqual(parseKeyValuePairs('--config', ['a=b=c', 'd=']), { a: 'b=c', d: '' });
  assert.throws(() => parseKeyValuePairs('--config', ['a']), /invalid --config "a": expected name=value/);
});
