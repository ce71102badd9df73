import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  expandUnits,
  parseBytes,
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

test('integers must be in range and key-value pairs must contain "="', () => {
  assert.equal(parseInteger('--n', '12', 1, 20), 12);
  for (const bad of ['0', '21', '1.5', 'x', ''])
    assert.throws(() => parseInteger('--n', bad, 1, 20), UsageError);
  assert.deepEqual(parseKeyValuePairs('--config', ['a=b=c', 'd=']), { a: 'b=c', d: '' });
  assert.throws(() => parseKeyValuePairs('--config', ['a']), /invalid --config: expected name=value/);
});

test('sizes take decimal and binary units', () => {
  const sizes = ['7', '7b', '10MB', '10 mb', '1.5k', '2MiB', '1Gi'].map((text) => parseBytes('-s', text, 1));
  assert.deepEqual(sizes, [7, 7, 10_000_000, 10_000_000, 1500, 2_097_152, 1_073_741_824]);
  for (const text of ['0', '0MB', '-1', '1.5', 'MB', '10XB', '99999TB'])
    assert.throws(() => parseBytes('-s', text, 1), /invalid -s/);
});

test('units are expanded only in configs that hold a duration or a size', () => {
  assert.equal(expandUnits('retention.ms', '7d'), '604800000');
  assert.equal(expandUnits('segment.bytes', '10MB'), '10000000');
  assert.equal(expandUnits('retention.bytes', '-1'), '-1');
  assert.equal(expandUnits('retention.ms', '10MB'), '10MB');
  assert.equal(expandUnits('ssl.key.password', '10m'), '10m');
});
