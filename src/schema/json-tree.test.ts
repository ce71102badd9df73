import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { MAX_SCHEMA_DEPTH } from './format.ts';
import { parseJson, printJson } from './json-tree.ts';

const reprint = (text: string): string => printJson(parseJson(text, 'VALUE_INVALID'));

test('number literals, key order and unusual keys survive', () => {
  const text = '{"b":9223372036854775807,"2":1.50,"1":-0,"__proto__":{"constructor":1E+400}}';
  assert.equal(reprint(text), text);
});

test('a duplicate key keeps its first position and its last value', () => {
  assert.equal(reprint('{"a":1,"b":2,"a":3}'), '{"a":3,"b":2}');
});

test('the parser agrees with JSON.parse on valid and on damaged text', async () => {
  const damage = fc.constantFrom('', '"', '\\', ',', '0', '-', '.', ']', '}', '/', '\n', '\u0001', '\ufeff');
  const property = fc.property(fc.json(), fc.nat(), damage, (json, position, inserted) => {
    const index = position % (json.length + 1);
    const text = json.slice(0, index) + inserted + json.slice(index);
    let expected: unknown;
    try {
      expected = JSON.parse(text);
    } catch {
      assert.throws(() => reprint(text), { code: 'VALUE_INVALID', message: /^Invalid JSON at position \d+/ });
      return;
    }
    assert.deepEqual(JSON.parse(reprint(text)), expected);
  });
  await fc.assert(property, { seed: 1, numRuns: 1_000 });
});

test('nesting and number length are limited', () => {
  const nested = (depth: number): string => '['.repeat(depth) + ']'.repeat(depth);
  assert.equal(reprint(nested(MAX_SCHEMA_DEPTH)), nested(MAX_SCHEMA_DEPTH));
  assert.throws(() => reprint(nested(MAX_SCHEMA_DEPTH + 1)), /nested more than 100 levels/);
  assert.throws(() => reprint('1'.repeat(1_001)), /number is longer than 1000/);
});
